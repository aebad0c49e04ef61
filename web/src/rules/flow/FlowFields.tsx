import { type ReactNode, useEffect, useId, useState } from "react";
import type { FlowControl } from "../../api/rules.ts";
import { TextField } from "../../ui/TextField.tsx";
import { CriteriaRows } from "../criteria/CriteriaRows.tsx";
import { expressionFor } from "../criteria/paths.ts";
import type { FlowErrors } from "./errors.ts";
import { hasFlowControl } from "./settings.ts";
import { ThrottleFields } from "./ThrottleFields.tsx";

interface Props {
  rule: FlowControl;
  onChange: (changed: FlowControl) => void;
  /** Places of values in an event. */
  paths: Map<string, unknown>;
  errors: FlowErrors | null;
}

const WHILE_RUNNING = [
  ["skip", "Skip the event"],
  ["queue", "Queue the event"],
  ["replace", "Cancel and replace the execution"],
] as const;

/** The settings for lists, repeats and storms of events. They are collapsed if the rule has none. */
export function FlowFields(props: Props): ReactNode {
  const { rule, onChange, paths, errors } = props;
  const [isOpen, setOpen] = useState(() => hasFlowControl(rule));
  const hasErrors = errors !== null && !errors.expect;
  useEffect(() => {
    if (hasErrors) setOpen(true);
  }, [hasErrors]);
  return (
    <details className="flow-control" open={isOpen} onToggle={event => setOpen(event.currentTarget.open)}>
      <summary>Flow control</summary>
      {isOpen && (
        <div className="steps">
          <Grouping {...props} />
          <section className="step" aria-label="Cancel">
            <h2>Cancel if all conditions match</h2>
            <p>A matching event cancels the key's execution and ends its window.</p>
            <CriteriaRows
              criteria={rule.cancel_when ?? {}}
              onChange={criteria =>
                onChange({ cancel_when: Object.keys(criteria).length > 0 ? criteria : undefined })
              }
              paths={paths}
              root={rule.for_each ? "item" : "trigger"}
            />
            {errors?.cancel_when && <p role="alert">{errors.cancel_when}</p>}
          </section>
          <Limits {...props} />
        </div>
      )}
    </details>
  );
}

function Grouping({ rule, onChange, paths, errors }: Props): ReactNode {
  const id = useId();
  const lists = [...paths.keys()].filter(
    path => path.startsWith("trigger") && Array.isArray(paths.get(path)),
  );
  return (
    <section className="step" aria-label="Split and group">
      <h2>Split and group</h2>
      <TextField
        label="For each item of"
        error={errors?.for_each}
        list={`${id}-lists`}
        placeholder="A list in the event"
        value={rule.for_each ?? ""}
        onChange={text => onChange({ for_each: text || undefined })}
      />
      <datalist id={`${id}-lists`}>
        {lists.map(path => (
          <option key={path} value={path} />
        ))}
      </datalist>
      <TextField
        label="Key"
        error={errors?.key}
        list={`${id}-keys`}
        placeholder="The same for all events"
        value={rule.key ?? ""}
        onChange={text => onChange({ key: text || undefined })}
      />
      <datalist id={`${id}-keys`}>
        {[...paths.keys()].map(path => (
          <option key={path} value={expressionFor(path)} />
        ))}
      </datalist>
      <p>Each key, such as a host name, has its own window and executions.</p>
    </section>
  );
}

function Limits({ rule: { throttle, while_running, max_rate }, onChange, errors }: Props): ReactNode {
  const setRate = (executions: string): void =>
    onChange({
      max_rate: executions ? { within: "1m", ...max_rate, executions: Number(executions) } : undefined,
    });
  return (
    <section className="step" aria-label="Limit">
      <h2>Limit</h2>
      <ThrottleFields throttle={throttle ?? {}} onChange={throttle => onChange({ throttle })} />
      {errors?.throttle && <p role="alert">{errors.throttle}</p>}
      <label className="field">
        <span>While an execution is running</span>
        <select
          className="input"
          value={while_running ?? "run"}
          onChange={event =>
            onChange({ while_running: WHILE_RUNNING.find(([name]) => name === event.target.value)?.[0] })
          }
        >
          <option value="run">Start another one</option>
          {WHILE_RUNNING.map(([name, words]) => (
            <option key={name} value={name}>
              {words}
            </option>
          ))}
        </select>
      </label>
      <TextField
        label="Suspend the rule above this many executions"
        type="number"
        min={1}
        placeholder="Only if it triggers itself"
        value={max_rate?.executions ?? ""}
        onChange={setRate}
      />
      {max_rate && (
        <TextField
          label="Within"
          value={max_rate.within}
          onChange={within => onChange({ max_rate: { ...max_rate, within } })}
        />
      )}
      {errors?.max_rate && <p role="alert">{errors.max_rate}</p>}
    </section>
  );
}
