import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { every } from "../api/every.ts";
import { dismissMessage, listUnsentMessages, retryMessage, type UnsentMessage } from "../api/outbox.ts";
import { useCan } from "../permissions.ts";
import { Time } from "../time/Time.tsx";
import { ShortList } from "../ui/ShortList.tsx";
import { LoadState, Panel } from "./Panel.tsx";

const OUTBOX_KEY = ["outbox"];

/** The messages that haven't reached their receivers. The panel is left out while there are none. */
export function UnsentMessages(): ReactNode {
  const messages = useQuery({
    queryKey: OUTBOX_KEY,
    queryFn: ({ signal }) => listUnsentMessages(signal),
    refetchInterval: every(15_000),
    enabled: useCan("pack_list") === true,
  });
  if (!messages.error && !messages.data?.length) return null;
  return (
    <Panel title="Unsent messages" link={null}>
      <LoadState of={[messages]} />
      <ShortList>
        {messages.data?.map(message => <Message key={message.id} message={message} />) ?? []}
      </ShortList>
    </Panel>
  );
}

function Message({ message }: { message: UnsentMessage }): ReactNode {
  const client = useQueryClient();
  const change = useMutation({
    mutationFn: (apply: (id: string) => Promise<void>) => apply(message.id),
    onSettled: () => client.invalidateQueries({ queryKey: OUTBOX_KEY }),
  });
  const isWaiting = message.status === "waiting";
  // The server shows a route's subjects, and the chat's messages, only to those who may manage them.
  const canManage = message.subject !== null || message.route === null;
  return (
    <li className="unsent">
      <b>{message.subject ?? "Message"}</b>
      <span className="state" data-group={isWaiting ? "waiting" : "failed"}>
        {isWaiting ? "Waiting" : "Undelivered"}
      </span>
      <p>
        To {message.receiver}, <Time at={Date.parse(message.created_at)} />.{" "}
        {message.error ?? "Not tried yet."}
      </p>
      {canManage && !isWaiting && (
        <>
          <button
            type="button"
            className="button"
            disabled={change.isPending}
            onClick={() => change.mutate(retryMessage)}
          >
            Retry
          </button>
          <button
            type="button"
            className="button"
            disabled={change.isPending}
            onClick={() => change.mutate(dismissMessage)}
          >
            Dismiss
          </button>
        </>
      )}
      {change.error && <p role="alert">{change.error.message}</p>}
    </li>
  );
}
