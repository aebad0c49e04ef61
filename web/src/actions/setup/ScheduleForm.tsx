import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useEffect, useRef } from "react";
import type { Action } from "../../api/actions.ts";
import { namedParameters } from "../../api/raw.ts";
import { getRule, type Rule, type Version } from "../../api/rules.ts";
import { reloadPack } from "../../catalog/packs.ts";
import { DestinationNote } from "../../definitions/DestinationNote.tsx";
import { FileToCommit } from "../../definitions/FileToCommit.tsx";
import { hasSecretPart } from "../../definitions/secrets.ts";
import { NameTakenError, useDestination, useVersionCheck } from "../../definitions/storage.ts";
import { type Field, runFields, withKeptSecrets } from "../../form/fields.ts";
import { ParameterForm } from "../../form/ParameterForm.tsx";
import { useCan } from "../../permissions.ts";
import { hasSecrets } from "../../ui/commands.ts";
import { keep } from "../../ui/kept.ts";
import { Checkbox, focusInvalid, Input } from "./inputs.tsx";
import { saveSchedule } from "./saveSchedule.ts";
import { TimingFields } from "./TimingFields.tsx";
import { CRON_TIMER, type Timing, timerParameters } from "./timing.ts";
import { useDraft } from "./useDraft.ts";
import { usePackChoice } from "./usePackChoice.ts";

interface Props {
  action: Action;
  /** The schedule to edit. */
  stored?: Version;
  name: string;
  timing: Timing;
  onSaved: () => void;
  onCancel?: () => void;
}

const NAME = /^\w[\w-]{0,99}$/;

/** Adds or edits a schedule. */
export function ScheduleForm({ action, stored, name, timing, onSaved, onCancel }: Props): ReactNode {
  const client = useQueryClient();
  const old = stored?.rule;
  const packs = usePackChoice("rule", action);
  const keptAs = `schedule ${action.ref} ${old?.ref ?? ""}`;
  const skips = !old || old.while_running === "skip";
  const { draft, change, forget } = useDraft(keptAs, {
    ...timing,
    name,
    pack: old?.pack ?? packs[0],
    skips,
    within: old?.expect?.success_within ?? "",
  });
  const destination = useDestination({
    pack: draft.pack,
    path: old ? (old.metadata_file ?? "") : `rules/${draft.name}.yaml`,
  });
  const initial = namedParameters(old?.action.parameters);
  const fields = scheduleFields(action, initial);
  const secrets = fields.filter(field => field.kind === "secret").map(field => field.name);
  const canTry = useCan("trigger_list") === true;
  const checkVersion = useVersionCheck(stored?.tag ?? null);

  const ruleOf = (typed: Record<string, unknown>, base?: Rule): Rule => {
    const kept = Object.entries(initial).filter(([name]) => secrets.includes(name));
    const { catch_up, daylight_saving } = base?.trigger.parameters ?? {};
    const parameters = { ...timerParameters(draft), catch_up, daylight_saving };
    return {
      ...(base ?? { pack: draft.pack, name: draft.name, enabled: true, criteria: {} }),
      ...((draft.skips || skips) && { while_running: draft.skips ? "skip" : undefined }),
      expect: draft.within.trim() ? { success_within: draft.within.trim() } : undefined,
      trigger: { type: CRON_TIMER, parameters },
      action: { ...base?.action, ref: action.ref, parameters: { ...Object.fromEntries(kept), ...typed } },
    };
  };
  const leave = (next: () => void): void => {
    forget();
    keep(`${keptAs} parameters`, null);
    next();
  };
  const saving = useMutation({
    mutationFn: async (typed: Record<string, unknown>) => {
      const current = old?.ref ? await getRule(old.ref) : undefined;
      const tag = current?.tag ?? null;
      checkVersion(tag);
      const rule = ruleOf(typed, current?.rule);
      return saveSchedule({ rule, tag, destination, canTry, secrets: secrets.filter(name => name in typed) });
    },
    onSuccess: async file => {
      if (file) return;
      await reloadPack(client, draft.pack);
      leave(onSaved);
    },
  });

  const settings = useRef<HTMLDivElement>(null);
  const taken = saving.error instanceof NameTakenError ? saving.error.message : undefined;
  useEffect(() => {
    if (taken) focusInvalid(settings.current);
  }, [taken]);
  const rename = (values: { name?: string; pack?: string }): void => {
    change(values);
    if (taken) saving.reset();
  };
  return (
    <>
      {saving.data && <FileToCommit {...saving.data} onBack={saving.reset} />}
      <div className="parameters" hidden={Boolean(saving.data)}>
        <div className="parameters" ref={settings}>
          <TimingFields pack={draft.pack} timing={draft} onChange={change} />
          <Checkbox
            label="Skip a run if the previous one hasn't finished"
            isOn={draft.skips}
            onChange={skips => change({ skips })}
          />
          <Input
            label="Expect success within (optional)"
            hint="A run that takes longer, or is missed, is reported as late."
            value={draft.within}
            error={
              /^\s*(\d+(ms|[smhdw])\s*)*$/.test(draft.within)
                ? undefined
                : "Enter a duration such as 30m or 2h."
            }
            onChange={within => change({ within })}
          />
          {!old && (
            <div className="side-by-side">
              <Input
                label="Schedule name"
                value={draft.name}
                error={
                  NAME.test(draft.name)
                    ? taken
                    : "Use 1 to 100 letters (a–z), digits, underscores or hyphens."
                }
                onChange={name => rename({ name })}
              />
              <Input
                label="Save in pack"
                options={packs}
                value={draft.pack}
                onChange={pack => rename({ pack })}
              />
            </div>
          )}
          <DestinationNote {...destination} />
        </div>
        {fields.some(field => field.isMain) && <h2>Parameters for each run</h2>}
        <ParameterForm
          fields={fields}
          initial={initial}
          takesExpressions
          keptAs={`${keptAs} parameters`}
          isDone={saving.data === null}
          submit={destination.storage === "git" ? "Show file to commit" : "Save schedule"}
          isPending={saving.isPending || !destination.storage}
          error={taken ? null : saving.error}
          onSubmit={typed => focusInvalid(settings.current) || saving.mutate(typed)}
          more={() =>
            onCancel && (
              <button type="button" className="button" onClick={() => leave(onCancel)}>
                Cancel
              </button>
            )
          }
        />
      </div>
    </>
  );
}

/** Returns the parameters that a rule can pass. One with a secret anywhere in it is treated as a secret as a whole. */
function scheduleFields(action: Action, stored: Record<string, unknown>): Field[] {
  const fields = runFields(action)
    .filter(field => field.kind !== "file")
    .map((field): Field => {
      if (!hasSecretPart(field.schema) && !hasSecrets({ value: stored[field.name] })) return field;
      const description = `${field.schema.description ?? ""} Stored encrypted in the datastore, not in the pack.`;
      return { ...field, kind: "secret", schema: { ...field.schema, description } };
    });
  const kept = fields.filter(field => field.kind === "secret" && field.name in stored);
  return withKeptSecrets(fields, new Set(kept.map(field => field.name)));
}
