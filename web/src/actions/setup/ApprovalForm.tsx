import { useMutation, useQueryClient } from "@tanstack/react-query";
import type { FormEvent, ReactNode } from "react";
import type { Action } from "../../api/actions.ts";
import { getPolicy, type StoredPolicy } from "../../api/policies.ts";
import { reloadPack } from "../../catalog/packs.ts";
import { DestinationNote } from "../../definitions/DestinationNote.tsx";
import { FileToCommit } from "../../definitions/FileToCommit.tsx";
import { useDestination, useVersionCheck } from "../../definitions/storage.ts";
import { Approvers } from "./Approvers.tsx";
import { policyName, saveApproval, settingsOf, ttlOf } from "./approval.ts";
import { Checkbox, focusInvalid, Input } from "./inputs.tsx";
import { useSchedules } from "./queries.ts";
import { useDraft } from "./useDraft.ts";
import { usePackChoice } from "./usePackChoice.ts";

interface Props {
  action: Action;
  /** The policy to edit. */
  stored?: StoredPolicy;
  onSaved: () => void;
  onCancel?: () => void;
}

/** Adds or edits an approval policy. */
export function ApprovalForm({ action, stored, onSaved, onCancel }: Props): ReactNode {
  const client = useQueryClient();
  const old = stored?.policy;
  const packs = usePackChoice("policy", action);
  const initial = settingsOf(old?.parameters ?? { allow_requester: false });
  const { draft, change, forget } = useDraft(`approval ${action.ref}`, { ...initial, pack: packs[0] });
  const destination = useDestination({
    pack: old?.pack ?? draft.pack,
    path: old?.metadata_file ?? `policies/${policyName(action)}.yaml`,
  });
  const schedules = new Set([
    ...initial.exempt,
    ...(useSchedules(action.ref).data ?? []).map(job => job.ref),
  ]);
  const checkVersion = useVersionCheck(stored?.version ?? null);
  const leave = (next: () => void): void => {
    forget();
    next();
  };
  const saving = useMutation({
    mutationFn: async () => {
      const current = old && (await getPolicy(old.ref));
      checkVersion(current?.version ?? null);
      return saveApproval(action, draft, destination, current);
    },
    onSuccess: async file => {
      if (file) return;
      await reloadPack(client, destination.pack);
      leave(onSaved);
    },
  });
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    if (!focusInvalid(event.currentTarget)) saving.mutate();
  };
  if (saving.data) return <FileToCommit {...saving.data} onBack={saving.reset} />;
  return (
    <form className="parameters" onSubmit={submit} noValidate>
      <Approvers action={action.ref} settings={draft} onChange={change} />
      <Checkbox
        label="Require a second person"
        hint="Nobody can approve a run that they started, not even an administrator."
        isOn={draft.needsSecondPerson}
        onChange={needsSecondPerson => change({ needsSecondPerson })}
      />
      {[...schedules].map(ref => (
        <Checkbox
          key={ref}
          label={`Exempt the schedule ${ref}`}
          hint="Its runs start without approval, except with Run now. Whoever can edit it chooses their parameters."
          isOn={draft.exempt.includes(ref)}
          onChange={isOn =>
            change({ exempt: isOn ? [...draft.exempt, ref] : draft.exempt.filter(other => other !== ref) })
          }
        />
      ))}
      <div className="side-by-side">
        <Input
          label="Expires after"
          hint="Without a decision by then, the run fails."
          value={draft.expiry}
          error={
            ttlOf(draft.expiry) === null ? 'Enter a duration such as 30m, 4h or 2d, or "never".' : undefined
          }
          onChange={expiry => change({ expiry })}
        />
        {!old && (
          <Input
            label="Save in pack"
            options={packs}
            value={draft.pack}
            onChange={pack => change({ pack })}
          />
        )}
      </div>
      <DestinationNote {...destination} />
      {saving.error && <p role="alert">{saving.error.message}</p>}
      <footer>
        <button type="submit" className="button primary" disabled={saving.isPending || !destination.storage}>
          {destination.storage === "git" ? "Show file to commit" : old ? "Save" : "Require approval"}
        </button>
        {onCancel && (
          <button type="button" className="button" onClick={() => leave(onCancel)}>
            Cancel
          </button>
        )}
      </footer>
    </form>
  );
}
