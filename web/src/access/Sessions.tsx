import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { endAllSessions, endSession } from "../api/access.ts";
import { Time } from "../time/Time.tsx";
import { Confirm } from "../ui/Confirm.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { sessionsQuery } from "./queries.ts";

/** Browsers and programs in which a user is signed in. */
export function Sessions({ user }: { user: string }): ReactNode {
  const client = useQueryClient();
  const sessions = useQuery(sessionsQuery(user));
  const [isAsking, setAsking] = useState(false);
  const reload = (): Promise<void> => client.invalidateQueries({ queryKey: sessionsQuery(user).queryKey });
  const ending = useMutation({ mutationFn: (id: string) => endSession(user, id), onSettled: reload });
  const endingAll = useMutation({
    mutationFn: () => endAllSessions(user),
    onSuccess: async () => {
      setAsking(false);
      await reload();
    },
  });
  if (sessions.data === null) return null;
  return (
    <section aria-label="Sessions">
      <h2>Sessions</h2>
      {sessions.isPending && <Skeleton />}
      {sessions.error && <Failure error={sessions.error} retry={sessions.refetch} />}
      {sessions.data?.length === 0 && <p className="quiet-text">{user} has no active sessions.</p>}
      {ending.error && <p role="alert">{ending.error.message}</p>}
      {sessions.data && sessions.data.length > 0 && (
        <>
          <table className="rows" aria-label="Sessions">
            <thead>
              <tr>
                <th>Client</th>
                <th>Signed in</th>
                <th>Expires</th>
                <th>
                  <span className="offscreen">Revoke</span>
                </th>
              </tr>
            </thead>
            <tbody>
              {sessions.data.map(({ id, is_browser, is_current, signed_in_at, expires_at }) => (
                <tr key={id}>
                  <td>{is_current ? "Current session" : is_browser ? "Browser" : "API client"}</td>
                  <td data-label="Signed in">
                    <Time at={Date.parse(signed_in_at)} />
                  </td>
                  <td data-label="Expires">
                    <Time at={Date.parse(expires_at)} />
                  </td>
                  <td>
                    {!is_current && (
                      <button
                        type="button"
                        className="button quiet"
                        disabled={ending.isPending}
                        onClick={() => ending.mutate(id)}
                      >
                        Revoke
                      </button>
                    )}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
          <div>
            <button type="button" className="button danger" onClick={() => setAsking(true)}>
              Revoke all
            </button>
          </div>
        </>
      )}
      {isAsking && (
        <Confirm
          title={`Sign ${user} out everywhere?`}
          action="Sign out"
          isPending={endingAll.isPending}
          error={endingAll.error}
          onConfirm={endingAll.mutate}
          onClose={() => setAsking(false)}
        >
          <p>All browsers and API clients must sign in again. API keys remain valid.</p>
        </Confirm>
      )}
    </section>
  );
}
