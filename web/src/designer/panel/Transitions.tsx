import { memo, type ReactNode, useId, useState } from "react";
import type { Path } from "../../definitions/source.ts";
import { Icon } from "../../ui/Icon.tsx";
import { IconButton } from "../icons.tsx";
import { conditionsOf, delimit, summarize } from "../text/conditions.ts";
import { extendTransition, reconnect, separate } from "../text/operations.ts";
import { COMMANDS, type Edge, edgeId } from "../text/workflow.ts";
import type { FormProps } from "./form.ts";
import { PublishFields } from "./PublishFields.tsx";
import { ValueField } from "./ValueField.tsx";

/** All transitions of a task. */
export function Transitions(props: FormProps): ReactNode {
  const { task, analysis, editing } = props;
  const add = (): void => {
    const used = task.transitions.map(({ when }) => summarize(task.data, when).label);
    const unused = conditionsOf(task.data, analysis.dialect).find(({ label }) => !used.includes(label));
    const when = delimit(unused?.expression ?? "completed()", analysis.dialect);
    editing.edit(source => source.push(["tasks", task.name, "next"], { when }));
  };
  return (
    <>
      {task.transitions.map((_, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: transitions have no names.
        <TransitionFields key={index} index={index} {...props} />
      ))}
      <div className="panel-buttons">
        <button
          type="button"
          className="button"
          onClick={() => editing.chooseAction({ kind: "after", task: task.name, outcome: "success" })}
        >
          <Icon name="plus" /> Add next task
        </button>
        <button type="button" className="button" onClick={add}>
          Add transition
        </button>
      </div>
    </>
  );
}

/** The transition that an edge belongs to. */
export function EdgeForm({ edge, ...props }: FormProps & { edge: Edge }): ReactNode {
  const { task, editing } = props;
  const isShared = task.transitions[edge.transition]?.targets.some(target => target.name !== edge.to);
  const moveOut = (): void => {
    const moved = { ...edge, transition: task.transitions.length };
    if (editing.edit(source => separate(source, edge))) editing.select(task.name, edgeId(moved));
  };
  return (
    <div className="panel-section">
      {isShared && (
        <>
          <p className="hint">
            The condition applies to all targets of this transition, not only to {edge.to}.
          </p>
          <button type="button" className="button" onClick={moveOut}>
            Use a separate condition
          </button>
        </>
      )}
      <TransitionFields index={edge.transition} {...props} />
    </div>
  );
}

const CUSTOM = "Custom expression";

/** One transition: its condition, where it leads, and the variables that it publishes. */
function TransitionFields({ index, ...props }: FormProps & { index: number }): ReactNode {
  const { task, analysis, editing, scopeAt } = props;
  const { edit } = editing;
  const id = useId();
  const [wantsCustom, setWantsCustom] = useState(false);
  const { when = null, targets = [] } = task.transitions[index] ?? {};
  const path: Path = ["tasks", task.name, "next", index];
  const conditions = conditionsOf(task.data, analysis.dialect);
  const summary = summarize(task.data, when);
  const isCustom = wantsCustom || summary.isCustom;
  const edgeTo = (to: string) => ({ from: task.name, transition: index, to });
  const setWhen = (text: string): boolean =>
    edit(source => {
      const at = [...path, "when"];
      if (text) return source.set(at, text);
      if (!source.get(at)) return [];
      // A transition can't be empty.
      const isAlone = source.entries(source.get(path)).length === 1;
      return isAlone ? source.set(at, delimit("completed()", analysis.dialect)) : source.remove(at);
    });
  const choose = (label: string): void => {
    const condition = conditions.find(condition => condition.label === label);
    setWantsCustom(!condition);
    if (condition) setWhen(condition.expression ? delimit(condition.expression, analysis.dialect) : "");
  };
  return (
    <fieldset className="transition" data-outcome={summary.outcome} data-custom={summary.isCustom}>
      <legend className="offscreen">Transition {index + 1}</legend>
      <div className="transition-row">
        <label htmlFor={id}>When</label>
        <select
          id={id}
          className="input"
          value={isCustom ? CUSTOM : summary.label}
          onChange={event => choose(event.target.value)}
        >
          {conditions.map(({ label }) => (
            <option key={label}>{label}</option>
          ))}
          <option>{CUSTOM}</option>
        </select>
        <IconButton
          icon="trash"
          label="Delete transition"
          onClick={() => edit(source => source.remove(path, 2))}
        />
      </div>
      {isCustom && (
        <ValueField label="Condition" value={when ?? ""} scope={scopeAt("after")} onCommit={setWhen} />
      )}
      {/* The last row adds a target, and then is that target's row: it keeps the focus. */}
      {[...targets.map(target => target.name), ""].map((name, row) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: a row stays the same when its target changes.
        <div key={row} className="transition-row">
          <b>{row === 0 && "Run"}</b>
          <select
            className="input"
            aria-label={name ? `Target ${row + 1}` : "Add target"}
            data-empty={!name}
            value={name}
            onChange={({ target: { value } }) =>
              edit(source =>
                name ? reconnect(source, edgeTo(name), value) : extendTransition(source, edgeTo(value)),
              )
            }
          >
            <TargetOptions names={analysis.drawing.names} current={name} />
          </select>
          {name && (
            <>
              <IconButton
                icon="plus"
                label={`Insert task before ${name}`}
                disabled={name === "retry"}
                onClick={() => editing.chooseAction({ kind: "between", edge: edgeTo(name) })}
              />
              <IconButton
                icon="close"
                label={`Disconnect ${name}`}
                onClick={() => editing.removeEdge(edgeTo(name))}
              />
            </>
          )}
        </div>
      ))}
      <PublishFields index={index} {...props} />
    </fieldset>
  );
}

const COMMAND_EFFECTS: Record<string, string> = {
  continue: "end this branch",
  noop: "end this branch, ignoring a failure",
  fail: "fail the workflow",
  retry: "run this task again",
};

/** There may be hundreds of tasks, which aren't listed again at every key. */
const TargetOptions = memo(function TargetOptions({
  names,
  current,
}: {
  names: string[];
  current: string;
}): ReactNode {
  return (
    <>
      {!names.includes(current) && !COMMANDS.includes(current) && (
        <option value={current}>{current || "Add target…"}</option>
      )}
      <optgroup label="Tasks">
        {names.map(name => (
          <option key={name}>{name}</option>
        ))}
      </optgroup>
      <optgroup label="Commands">
        {COMMANDS.map(name => (
          <option key={name} value={name}>
            {name}: {COMMAND_EFFECTS[name]}
          </option>
        ))}
      </optgroup>
    </>
  );
});
