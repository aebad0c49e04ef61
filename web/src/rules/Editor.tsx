import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useMemo, useRef, useState } from "react";
import { namedParameters } from "../api/raw.ts";
import { address } from "../api/routes.ts";
import type { Rule, Version } from "../api/rules.ts";
import { useNamedAction } from "../catalog/actions.ts";
import { DestinationNote } from "../definitions/DestinationNote.tsx";
import { placeOf, useDestination } from "../definitions/storage.ts";
import { fieldsOf } from "../form/fields.ts";
import { useChangeable } from "../permissions.ts";
import { isOvertaken } from "../ui/Conflict.tsx";
import { CopyButton } from "../ui/CopyButton.tsx";
import { curlCommand, hasSecrets } from "../ui/commands.ts";
import { BrakeList } from "./brakes/BrakeList.tsx";
import { MuteButton } from "./brakes/MuteButton.tsx";
import { Conflict } from "./Conflict.tsx";
import { CriteriaRows } from "./criteria/CriteriaRows.tsx";
import { pathsOf, pathsOfSchema, withItemPaths } from "./criteria/paths.ts";
import { DecisionTable } from "./DecisionTable.tsx";
import { DeleteButton } from "./DeleteButton.tsx";
import { DryRun, Outlook } from "./DryRun.tsx";
import { missingIn, writtenPart } from "./draft.ts";
import { ExpectField } from "./ExpectField.tsx";
import { flowErrorsOf } from "./flow/errors.ts";
import { FlowFields } from "./flow/FlowFields.tsx";
import { type Draft, forgetDraft, keepDraft, keptDraft } from "./keptDraft.ts";
import { isSame } from "./merge.ts";
import { Names } from "./Names.tsx";
import { exampleQuery, triggerTypesQuery, useTrials } from "./queries.ts";
import { Then } from "./Then.tsx";
import { refusalsOf } from "./trials.ts";
import { useSaving } from "./useSaving.ts";
import { When } from "./When.tsx";
import { YamlText } from "./YamlText.tsx";
import "./editor.css";

interface Props {
  /** The rule as it is stored, or a new one. */
  stored: Version;
  isText: boolean;
  onText: (isText: boolean) => void;
}

const LIMIT = 50;

/** A rule as a form in three steps or as YAML, with what it would do. */
export function Editor({ stored, isText, onText }: Props): ReactNode {
  const { ref } = stored.rule;
  const [draft, setDraft] = useState(() => startingDraft(stored));
  // Fields that keep their own text begin anew when something else than themselves has changed the rule.
  const [epoch, setEpoch] = useState(0);
  const [fault, setFault] = useState<string | null>(null);
  const [limit, setLimit] = useState(LIMIT);
  const { rule, base } = draft;
  const changeable = useChangeable("rule", ref ? [ref] : []);
  const isAllowed = !ref || changeable?.has(ref);
  const { trials, isBehind } = useTrials(isAllowed === false ? base.rule : rule, limit, isAllowed);
  const paths = usePaths(rule);
  const action = useNamedAction(rule.action.ref);
  const destination = useDestination(placeOf("rules", rule, ref ? base.rule : undefined));
  const saving = useSaving(destination, (sent, version) => {
    // What was typed while the rule was on its way stays.
    setDraft(now => ({ rule: now.rule === sent ? version.rule : now.rule, base: version }));
    // The fields of secrets are empty again, as the server has them now.
    if (hasSecrets(namedParameters(version.rule.action.parameters))) setEpoch(epoch + 1);
  });

  const setRule = (rule: Rule): void => {
    const next = { rule, base };
    // A save may have completed since this render. With the former base, the next one would conflict with it.
    setDraft(now => ({ rule, base: now.base }));
    // Until the action is known, nobody can tell which of its parameters are secret.
    if (action) keepDraft(next, fieldsOf(action.parameters, action.own));
    else if (Object.keys(namedParameters(rule.action.parameters)).length === 0) keepDraft(next, []);
  };
  const change = (changed: Partial<Rule>): void => setRule({ ...rule, ...changed });
  const replace = (next: Draft): void => {
    forgetDraft(ref);
    setDraft(next);
    setEpoch(epoch + 1);
    saving.reset();
  };
  const isChanged = !isSame(writtenPart(rule), writtenPart(base.rule));
  const hasConflict = isOvertaken(saving.error);
  // The form shows errors of flow control at their fields, until the rule is changed.
  const atField = (error: Error | null) => (isText ? null : flowErrorsOf(error));
  const flowErrors =
    (saving.variables?.rule === rule ? atField(saving.error) : null) ??
    (isBehind ? null : atField(trials.error));
  const missing =
    fault ??
    missingIn(rule) ??
    (flowErrors && `Fix the error under “${flowErrors.expect ? "When" : "Flow control"}”.`);
  const refusals = useMemo(() => refusalsOf(trials.data?.trials ?? []), [trials.data]);
  const canSave =
    Boolean(destination.storage ?? destination.error) &&
    !saving.isPending &&
    missing === null &&
    isAllowed === true &&
    (isChanged || !ref);
  // The second click of a double click would send a version that is old by then.
  const isSending = useRef(false);
  const save = (): void => {
    if (!canSave || isSending.current) return;
    isSending.current = true;
    saving.mutate(draft, {
      onSettled: () => {
        isSending.current = false;
      },
    });
  };
  return (
    <form
      className="page rule"
      aria-label="Rule"
      // Enter in a field isn't meant for the whole rule.
      onSubmit={event => event.preventDefault()}
      onKeyDown={event => {
        if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) save();
      }}
    >
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/rules">Rules</Link>
        </nav>
        <h1>{ref ?? "New rule"}</h1>
        <fieldset className="views-of-rule end">
          <legend className="offscreen">Edit as</legend>
          <button
            type="button"
            className="button"
            aria-pressed={!isText}
            disabled={fault !== null}
            onClick={() => onText(false)}
          >
            Form
          </button>
          <button type="button" className="button" aria-pressed={isText} onClick={() => onText(true)}>
            YAML
          </button>
        </fieldset>
        {isChanged && (
          <button
            type="button"
            className="button"
            onClick={() => replace({ rule: stored.rule, base: stored })}
          >
            Discard changes
          </button>
        )}
        {ref && (
          <Link to="/executions" search={{ rule: base.rule.name }} className="button">
            View executions
          </Link>
        )}
        <CopyButton text={() => storeCommand(rule)} name="Copy as curl command" />
        {ref && <MuteButton rule={base.rule} />}
        {ref && <DeleteButton version={base} />}
        <button
          type="button"
          className="button primary"
          disabled={!canSave}
          title="Ctrl-Enter"
          onClick={save}
        >
          Save
        </button>
      </header>
      {ref && <BrakeList among={[base.rule]} />}
      <p role="status" className="outlook">
        {isAllowed === false && "You have read-only access to this rule. "}
        {isAllowed === false && isChanged && "Recent events are tested against the saved rule."}
        {isAllowed && (isChanged || !ref) && missing}
        {isAllowed && isChanged && !missing && rule.enabled && <Outlook trials={trials.data?.trials ?? []} />}
        {!isChanged && saving.isSuccess && "Saved."}
      </p>
      {isAllowed && destination.storage !== "git" && <DestinationNote {...destination} />}
      {hasConflict && <Conflict draft={draft} onChoose={replace} />}
      {saving.error && !hasConflict && !atField(saving.error) && <p role="alert">{saving.error.message}</p>}
      {isText ? (
        <YamlText key={epoch} rule={rule} onChange={setRule} onFault={setFault} />
      ) : (
        <div className="steps" key={epoch}>
          <Names rule={rule} onChange={change} />
          <When
            trigger={rule.trigger}
            onChange={trigger => change({ trigger })}
            nextTimes={trials.data?.next_times ?? []}
          >
            <ExpectField rule={rule} onChange={change} error={flowErrors?.expect} />
          </When>
          <section className="step" aria-label="If">
            <h2>If all conditions match</h2>
            <CriteriaRows
              criteria={rule.criteria}
              onChange={criteria => change({ criteria })}
              paths={paths}
              refusals={refusals}
              root={rule.for_each ? "item" : "trigger"}
            />
          </section>
          <Then action={rule.action} onChange={action => change({ action })} paths={paths} />
          <FlowFields errors={flowErrors} rule={rule} onChange={change} paths={paths} />
        </div>
      )}
      {ref && <DecisionTable rule={ref} />}
      <DryRun
        rule={rule}
        trials={trials}
        isBehind={isBehind}
        limit={limit}
        onLimit={setLimit}
        isErrorShown={atField(trials.error) !== null}
      />
    </form>
  );
}

/** Returns a call of the API that stores the rule. */
function storeCommand(rule: Rule): string {
  const path = rule.id
    ? address("PUT /api/v1/rules/{ref}", { path: { ref: rule.id } })
    : address("POST /api/v1/rules");
  return curlCommand(rule.id ? "PUT" : "POST", location.origin + path, writtenPart(rule));
}

/** Returns what was typed before the page was loaded again, if it belongs to this rule. */
function startingDraft(stored: Version): Draft {
  const { ref, trigger } = stored.rule;
  const kept = keptDraft(ref);
  const isMeant = ref !== undefined || kept?.base.rule.trigger.type === trigger.type;
  return kept && isMeant ? kept : { rule: stored.rule, base: stored };
}

/** Places of values in the latest event, or those that the trigger's schema names. */
function usePaths(rule: Rule): Map<string, unknown> {
  const { data: example } = useQuery(exampleQuery(rule));
  const { data: types } = useQuery(triggerTypesQuery);
  return useMemo(() => {
    if (example) return withItemPaths(pathsOf(example.payload), rule.for_each);
    return pathsOfSchema(types?.find(type => type.ref === rule.trigger.type)?.payload_schema ?? {});
  }, [example, types, rule.trigger.type, rule.for_each]);
}
