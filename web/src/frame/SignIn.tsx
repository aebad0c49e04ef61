import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type FormEvent, type ReactNode, use, useEffect, useRef } from "react";
import { ApiError } from "../api/request.ts";
import { address } from "../api/routes.ts";
import { type Session, signIn } from "../api/session.ts";
import { SessionContext, sessionQuery } from "../session.ts";
import { Logo } from "../ui/Logo.tsx";
import "./sign-in.css";

interface Credentials {
  name: string;
  password: string;
}

/** The sign-in form: a page of its own, or above a page whose session has ended, which loses nothing. */
export function SignIn({
  ways,
  isAbovePage = false,
}: {
  ways: Session["ways"];
  isAbovePage?: boolean;
}): ReactNode {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    if (isAbovePage) dialog.current?.showModal();
  }, [isAbovePage]);
  const form = (
    <div className="sign-in">
      {!isAbovePage && <Logo />}
      <h1>{isAbovePage ? "Your session has expired" : "Sign in to Squall"}</h1>
      {ways.password ? <PasswordForm /> : !ways.singleSignOn && <ProxySignIn />}
      {ways.singleSignOn && (
        <a className="button" href={address("GET /auth/v1/sso/request", { query: { session_only: true } })}>
          Sign in with SSO
        </a>
      )}
    </div>
  );
  if (!isAbovePage) return <main className="sign-in-page">{form}</main>;
  return (
    <dialog ref={dialog} className="dialog" aria-label="Sign in" onCancel={event => event.preventDefault()}>
      {form}
    </dialog>
  );
}

/** Returns what signs in and lets the pages go on. */
function useSignIn(onError?: () => void) {
  const client = useQueryClient();
  const before = use(SessionContext);
  return useMutation({
    mutationFn: ({ name, password }: Credentials) => signIn(name, password),
    onSuccess: session => {
      // Nothing that another user could see stays in the page.
      if (before && before.user.name !== session.user?.name) {
        location.reload();
        return;
      }
      client.setQueryData(sessionQuery.queryKey, session);
      // Everything that failed without a session is read again.
      void client.invalidateQueries({ predicate: query => query.queryKey[0] !== sessionQuery.queryKey[0] });
    },
    onError,
  });
}

/** A proxy has signed the user in already, and says so in every request. */
function ProxySignIn(): ReactNode {
  const { mutate, error } = useSignIn();
  useEffect(() => mutate({ name: "", password: "" }), [mutate]);
  return <p role="alert">{error && `Proxy authentication failed: ${error.message}`}</p>;
}

function PasswordForm(): ReactNode {
  const password = useRef<HTMLInputElement>(null);
  const signingIn = useSignIn(() => password.current?.select());
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget);
    signingIn.mutate({ name: String(fields.get("username")), password: String(fields.get("password")) });
  };
  return (
    <form onSubmit={submit}>
      <label className="field">
        <span>Username</span>
        <input
          className="input"
          name="username"
          autoComplete="username"
          autoCapitalize="none"
          required
          // biome-ignore lint/a11y/noAutofocus: there is nothing else to do on this page.
          autoFocus
        />
      </label>
      <label className="field">
        <span>Password</span>
        <input
          ref={password}
          className="input"
          name="password"
          type="password"
          autoComplete="current-password"
          required
          aria-invalid={signingIn.isError}
          aria-describedby="sign-in-fault"
        />
      </label>
      <p id="sign-in-fault" role="alert">
        {signingIn.error && textFor(signingIn.error)}
      </p>
      <button type="submit" className="button primary" disabled={signingIn.isPending}>
        Sign in
      </button>
    </form>
  );
}

function textFor(error: Error): string {
  if (!(error instanceof ApiError)) return error.message;
  if (error.status === 401) return "Incorrect username or password.";
  return error.status === 429 && error.retryAfter
    ? `Too many attempts. Try again in ${error.retryAfter} s.`
    : error.message;
}
