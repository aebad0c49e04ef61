import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import {
  changePassword,
  createPasswordLink,
  type Account as Data,
  getAccount,
  removeUser,
  setEnabled,
} from "../../api/accounts.ts";
import { useSession } from "../../session.ts";
import { ZonedTime } from "../../time/Time.tsx";
import { Confirm } from "../../ui/Confirm.tsx";
import { Failure } from "../../ui/Notice.tsx";
import { LinkField } from "./LinkField.tsx";
import { PasswordForm } from "./PasswordForm.tsx";

const STATUSES: Record<Data["status"], string> = {
  active: "Active.",
  invited: "Invited, and hasn't set a password yet.",
  disabled: "Disabled: sign-ins and API keys are rejected.",
  removed: "Removed.",
};

const SOURCES: Record<Data["source"], string> = {
  squall: "Added in Squall.",
  password_file: "Defined in the password file.",
  other: "Squall doesn't manage this user's password.",
};

/** A user's status. Users change their own password here, and administrators manage others. */
export function Account({ name }: { name: string }): ReactNode {
  const { user } = useSession();
  const isOwn = user.name === name;
  const { data, error, refetch } = useQuery({
    queryKey: ["users", "account", name],
    queryFn: ({ signal }) => getAccount(name, signal),
    enabled: isOwn || user.isAdmin,
    staleTime: 0,
  });
  if (!data) return error && <Failure error={error} retry={refetch} />;
  return (
    <section aria-label="Account" className="account-form">
      <h2>Account</h2>
      <p>
        {STATUSES[data.status]} {SOURCES[data.source]}{" "}
        {data.link_expires_at ? (
          <>
            A link to set the password is valid until <ZonedTime at={Date.parse(data.link_expires_at)} />.
          </>
        ) : (
          data.status === "invited" && "The invitation has expired."
        )}
      </p>
      {isOwn && data.source !== "other" && <OwnPassword name={name} />}
      {!isOwn && data.status !== "removed" && <Management name={name} account={data} />}
    </section>
  );
}

/** Returns a function that reloads what a change of an account affects. */
function useRefresh(): () => Promise<void> {
  const client = useQueryClient();
  const affected = ["users", "sessions", "api keys", "role assignments"];
  return () => client.invalidateQueries({ predicate: query => affected.includes(String(query.queryKey[0])) });
}

function OwnPassword({ name }: { name: string }): ReactNode {
  const refresh = useRefresh();
  const [step, setStep] = useState<"closed" | "open" | "changed">("closed");
  const save = async (password: string, current: string): Promise<void> => {
    await changePassword(current, password);
    setStep("changed");
    void refresh();
  };
  if (step === "open") {
    return (
      <div className="new-key">
        <PasswordForm user={name} needsCurrent action="Change password" save={save}>
          <button type="button" className="button" onClick={() => setStep("closed")}>
            Cancel
          </button>
        </PasswordForm>
      </div>
    );
  }
  return (
    <div className="buttons">
      <button type="button" className="button" onClick={() => setStep("open")}>
        Change password
      </button>
      {step === "changed" && <p role="status">Password changed. Your other sessions have ended.</p>}
    </div>
  );
}

const CHANGES = {
  Disable: {
    effect:
      "Their sessions end now, and their sign-ins and API keys are rejected. Their waiting requests fail. Their running executions and rules continue.",
    apply: (name: string) => setEnabled(name, false),
  },
  Enable: {
    effect: "They can sign in again, and their API keys work again.",
    apply: (name: string) => setEnabled(name, true),
  },
  Remove: {
    effect:
      "This permanently deletes their password, sessions, API keys and role assignments. Their history stays, so a name that has been in use can't be added again.",
    apply: removeUser,
  },
};
type Change = keyof typeof CHANGES;

function Management({ name, account }: { name: string; account: Data }): ReactNode {
  const client = useQueryClient();
  const refresh = useRefresh();
  const navigate = useNavigate();
  const [asked, setAsked] = useState<Change | null>(null);
  const mutationKey = ["password link", name];
  const linking = useMutation({
    mutationKey,
    mutationFn: () => createPasswordLink(name),
    onSettled: refresh,
    gcTime: 0,
  });
  const changing = useMutation({
    mutationFn: (change: Change) => CHANGES[change].apply(name),
    onSuccess: async (_, change) => {
      linking.reset();
      if (change === "Remove") await navigate({ to: "/access/users" });
      await refresh();
      setAsked(null);
    },
  });
  const isInvited = account.status === "invited";
  const changes: Change[] = [account.status === "disabled" ? "Enable" : "Disable"];
  if (account.source === "squall") changes.push("Remove");
  return (
    <>
      <div className="buttons">
        {account.source !== "other" && account.status !== "disabled" && (
          <button
            type="button"
            className="button"
            disabled={linking.isPending}
            onClick={() => client.isMutating({ mutationKey }) === 0 && linking.mutate()}
          >
            {isInvited ? "New invitation" : "Reset password"}
          </button>
        )}
        {changes.map(change => (
          <button key={change} type="button" className="button" onClick={() => setAsked(change)}>
            {change} user
          </button>
        ))}
      </div>
      {linking.error && <p role="alert">{linking.error.message}</p>}
      {linking.data && (
        <LinkField label={isInvited ? "Invitation link" : "Reset link"} user={name} link={linking.data} />
      )}
      {asked && (
        <Confirm
          title={`${asked} ${name}?`}
          action={asked}
          {...(asked === "Remove" && { typed: name })}
          isDestructive={asked !== "Enable"}
          isPending={changing.isPending}
          error={changing.error}
          onConfirm={() => changing.mutate(asked)}
          onClose={() => {
            changing.reset();
            setAsked(null);
          }}
        >
          <p>{CHANGES[asked].effect}</p>
        </Confirm>
      )}
    </>
  );
}
