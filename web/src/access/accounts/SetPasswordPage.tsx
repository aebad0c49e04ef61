import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState, useSyncExternalStore } from "react";
import { checkPasswordLink, redeemPasswordLink } from "../../api/accounts.ts";
import { signIn } from "../../api/session.ts";
import { forgetKept } from "../../ui/kept.ts";
import { Logo } from "../../ui/Logo.tsx";
import { PasswordForm } from "./PasswordForm.tsx";

function onHashChange(notify: () => void): () => void {
  addEventListener("hashchange", notify);
  return () => removeEventListener("hashchange", notify);
}

/** The page of an invitation or reset link. It needs no session. */
export function SetPasswordPage(): ReactNode {
  const token = useSyncExternalStore(onHashChange, () => location.hash.slice(1));
  return (
    <main className="sign-in-page">
      <div className="sign-in">
        <Logo />
        <h1>Set your password</h1>
        <Redemption key={token} token={token} />
      </div>
    </main>
  );
}

function Redemption({ token }: { token: string }): ReactNode {
  const { data: user, error } = useQuery({
    queryKey: ["password link", token],
    queryFn: () => checkPasswordLink(token),
    staleTime: Number.POSITIVE_INFINITY,
  });
  const [signInFault, setSignInFault] = useState<string>();
  const fault = signInFault ?? error?.message;
  if (fault) {
    return (
      <>
        <p role="alert">{fault}</p>
        <a className="button" href="/">
          Go to sign-in
        </a>
      </>
    );
  }
  if (!user) return null;
  const save = async (password: string): Promise<void> => {
    await redeemPasswordLink(token, password);
    await signIn(user, password).then(
      () => {
        // Another user may have worked in this tab.
        forgetKept();
        location.replace("/");
      },
      (cause: Error) => setSignInFault(`Your password is set, but signing in failed: ${cause.message}`),
    );
  };
  return (
    <>
      <p>
        Your username is <b>{user}</b>.
      </p>
      <PasswordForm user={user} action="Set password and sign in" save={save} />
    </>
  );
}
