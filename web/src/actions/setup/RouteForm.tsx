import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type FormEvent, type ReactNode, useState } from "react";
import type { Action } from "../../api/actions.ts";
import type { Route } from "../../api/notifications.ts";
import { reloadPack } from "../../catalog/packs.ts";
import { DestinationNote } from "../../definitions/DestinationNote.tsx";
import { FileToCommit } from "../../definitions/FileToCommit.tsx";
import { placeOf, useDestination } from "../../definitions/storage.ts";
import { Checkbox, Input } from "./inputs.tsx";
import { saveRoute, settingOf, settingsOf } from "./route.ts";
import { useDraft } from "./useDraft.ts";
import { usePackChoice } from "./usePackChoice.ts";

const KINDS = [
  ["mail", "Email"],
  ["slack", "Slack or Mattermost"],
  ["teams", "Microsoft Teams"],
  ["pagerduty", "PagerDuty"],
  ["json", "Another webhook"],
] as const;
const SECRET_LABELS: Record<string, string> = { mail: "Password", pagerduty: "Integration key" };

interface Props {
  action: Action;
  routes: Route[];
  /** The route to edit. */
  stored?: Route;
  onDone: () => void;
}

/** Adds a route, or edits its receiver. */
export function RouteForm({ action, routes, stored, onDone }: Props): ReactNode {
  const client = useQueryClient();
  const [best] = usePackChoice("rule", action);
  const pack = stored?.pack ?? best;
  const { draft, change, forget } = useDraft(
    `route ${stored?.ref ?? action.ref}`,
    settingsOf(stored, "alerts"),
  );
  const [secret, setSecret] = useState("");
  const [hasTried, setTried] = useState(false);
  const destination = useDestination(placeOf("routes", { pack, name: draft.name }, stored));
  const leave = (): void => {
    forget();
    onDone();
  };
  const isMail = draft.kind === "mail";
  const hasSecret = !isMail || draft.username !== "";
  const asksSecret = hasSecret && destination.storage !== "git";
  const saving = useMutation({
    mutationFn: () => saveRoute(draft, asksSecret ? secret : "", destination, stored ? null : action.ref),
    onSuccess: async file => {
      if (file) return;
      await reloadPack(client, pack);
      leave();
    },
  });
  const isTaken =
    !stored && routes.some(route => route.pack === pack && settingOf(route.name) === settingOf(draft.name));
  const problems = {
    to: isMail && !/[@{]/.test(draft.to) && "Enter at least one email address.",
    from: isMail && !/[@{]/.test(draft.from) && "Enter an email address.",
    server: isMail && !draft.server.trim() && "Enter the name of your mail server.",
    username: false,
    name: isTaken
      ? "The pack already has a route with this name."
      : !stored && !/^\w[\w-]{0,99}$/.test(draft.name) && "Use letters, digits, underscores or hyphens.",
    secret: asksSecret && !stored && !secret && "This is required.",
  } as const;
  const field = (name: Exclude<keyof typeof problems, "secret">) => ({
    value: draft[name],
    error: (hasTried && problems[name]) || undefined,
    onChange: (value: string) => change({ [name]: value }),
  });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    const isValid = !Object.values(problems).some(Boolean);
    setTried(!isValid);
    if (isValid) saving.mutate();
  };
  if (saving.data)
    return (
      <>
        <FileToCommit {...saving.data} onBack={saving.reset} />
        {hasSecret && !stored && (
          <p>
            Also add <code>{`${settingOf(draft.name)}: {type: string, secret: true}`}</code> to
            config.schema.yaml. After the deployment, enter it in the pack's configuration.
          </p>
        )}
      </>
    );
  if (destination.storage === "database")
    return <p>To add or change a route, you need permission to install the pack {pack}.</p>;
  return (
    <form className="parameters" onSubmit={submit} noValidate>
      {!stored && (
        <div className="side-by-side">
          <Input label="Send by" options={KINDS} value={draft.kind} onChange={kind => change({ kind })} />
          <Input label="Route name" {...field("name")} />
        </div>
      )}
      {isMail && (
        <div className="side-by-side">
          <Input label="To" hint="Separate addresses with commas." {...field("to")} />
          <Input label="From" {...field("from")} />
          <Input label="Mail server" hint="Such as mail.example.org:587" {...field("server")} />
          <Input label="Username (optional)" {...field("username")} />
        </div>
      )}
      {asksSecret && (
        <Input
          label={SECRET_LABELS[draft.kind] ?? "Webhook URL"}
          type="password"
          hint={stored ? "Leave it empty to keep it." : "Stored encrypted in the pack's configuration."}
          value={secret}
          error={(hasTried && problems.secret) || undefined}
          onChange={setSecret}
        />
      )}
      {!stored && pack === action.pack && (
        <Checkbox
          label={`Report on all actions of the pack ${pack}`}
          isOn={draft.isForPack}
          onChange={isForPack => change({ isForPack })}
        />
      )}
      <DestinationNote {...destination} />
      {saving.error && <p role="alert">{saving.error.message}</p>}
      <footer>
        <button type="submit" className="button primary" disabled={saving.isPending || !destination.storage}>
          {destination.storage === "git" ? "Show file to commit" : "Save route"}
        </button>
        {routes.length > 0 && (
          <button type="button" className="button" onClick={leave}>
            Cancel
          </button>
        )}
      </footer>
    </form>
  );
}
