import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useMemo, useState } from "react";
import { actionQuery } from "../actions/queries.ts";
import { type Field, fieldsOf, textOf } from "../form/fields.ts";
import { useCanView } from "../permissions.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { Icon } from "../ui/Icon.tsx";
import type { Analysis, TaskDetail } from "./analysis/analyze.ts";
import { OPTIONS, type Option, optionOf, parseInput, parseOption } from "./fields.ts";
import { PastValues } from "./PastValues.tsx";
import { TextField } from "./TextField.tsx";
import { Transitions } from "./Transitions.tsx";
import type { Change } from "./text/changes.ts";
import { removeTask, renameTask } from "./text/operations.ts";
import type { Path, Source } from "./text/source.ts";

/** Changes the text by its syntax tree; returns `false` if that isn't possible, which the page explains. */
export type Edit = (make: (source: Source) => Change | Change[]) => boolean;

/** Where a new task is to be added. */
export type Spot = { after?: string } | { from: string; to: string };

export interface PanelProps {
  task: TaskDetail;
  analysis: Analysis;
  edit: Edit;
  /** Asks for the action of a new task. */
  onAdd: (spot: Spot) => void;
}

interface Props extends PanelProps {
  /** The execution whose values are shown. */
  run: string | undefined;
  textOfTask: () => string;
  onRename: (name: string) => void;
}

/** The selected task: its action with its input, when it runs, and what follows. */
export function TaskPanel({ run, textOfTask, onRename, ...props }: Props): ReactNode {
  const { task, edit, onAdd } = props;
  const path: Path = ["tasks", task.name];
  return (
    <section className="task-panel parameters" aria-label={`Task ${task.name}`}>
      <header>
        <TextField
          label="Name"
          value={task.name}
          onCommit={name => {
            if (edit(source => renameTask(source, task.name, name))) onRename(name);
          }}
        />
        <button type="button" className="button" onClick={() => onAdd({ after: task.name })}>
          <Icon name="plus" /> Add next task
        </button>
        <CopyButton text={textOfTask} name="Copy as YAML" word="Copy" />
        <button
          type="button"
          className="button quiet"
          onClick={() => edit(source => removeTask(source, task.name))}
        >
          <Icon name="close" /> Delete
        </button>
      </header>
      <TextField
        label="Action"
        value={textOfValue(task.data.action)}
        onCommit={text =>
          edit(source =>
            text ? source.set([...path, "action"], text) : source.remove([...path, "action"], 2),
          )
        }
      />
      <Input {...props} />
      <Transitions {...props} />
      <details open={OPTIONS.some(option => optionOf(task.data, option.path) !== undefined)}>
        <summary>Items, join, delay and retries</summary>
        {OPTIONS.map(option => (
          <TextField
            key={option.name}
            label={option.name}
            about={option.about}
            value={textOfValue(optionOf(task.data, option.path))}
            onCommit={text => edit(source => setOption(source, task, option, text))}
          />
        ))}
      </details>
      {run && <PastValues run={run} task={task} />}
    </section>
  );
}

function textOfValue(value: unknown): string {
  if (value === undefined || value === null) return "";
  return typeof value === "string" ? value : JSON.stringify(value);
}

function setOption(source: Source, task: TaskDetail, option: Option, text: string): Change {
  const path: Path = ["tasks", task.name, ...option.path];
  // Items alone may be written without a mapping around them.
  const short = option.path.length > 1 ? task.data[String(option.path[0])] : undefined;
  if (typeof short === "string") {
    const isItems = option.path[1] === "items";
    const above = path.slice(0, -1);
    if (isItems) return text ? source.set(above, text) : source.remove(above, 2);
    return source.set(above, { items: short, [String(option.path[1])]: parseOption(text) });
  }
  return text ? source.set(path, parseOption(text)) : source.remove(path, 2);
}

/** The parameters of the action. */
function Input({ task, edit }: PanelProps): ReactNode {
  const ref = task.action ?? "";
  const isKnown = /^[\w-]+\.[^\s<{]+$/.test(ref);
  const canView = useCanView(isKnown ? ref : null);
  const action = useQuery({ ...actionQuery(ref), enabled: canView === true });
  const fields = useMemo(
    () => (action.data ? fieldsOf(action.data.parameters, action.data.own) : []),
    [action.data],
  );
  const { input } = task.data;
  if (typeof task.data.action === "string" && /\s\w+=/.test(task.data.action)) {
    return <p className="hint">The input is defined inline, after the action name.</p>;
  }
  if (typeof input === "string") return <p className="hint">The input is a single expression: {input}</p>;
  if (canView === false)
    return <p className="hint">You don't have permission to view the parameters of {ref}.</p>;
  if (action.error) return <p className="hint">{action.error.message}</p>;
  const values = (input ?? {}) as Record<string, unknown>;
  const row = (field: Field): ReactNode => (
    <Parameter key={field.name} field={field} value={values[field.name]} task={task.name} edit={edit} />
  );
  const more = fields.filter(field => !field.isMain);
  return (
    <>
      {fields.filter(field => field.isMain).map(row)}
      {more.length > 0 && (
        <details open={more.some(field => field.name in values)}>
          <summary>{more.length} more parameters</summary>
          {more.map(row)}
        </details>
      )}
      {isKnown && (
        <Link to="/actions/$ref" params={{ ref }}>
          Open {ref}
        </Link>
      )}
    </>
  );
}

interface ParameterProps {
  field: Field;
  value: unknown;
  task: string;
  edit: Edit;
}

function Parameter({ field, value, task, edit }: ParameterProps): ReactNode {
  const [error, setError] = useState<string>();
  const path: Path = ["tasks", task, "input", field.name];
  const commit = (text: string): void => {
    const parsed = text === "" ? null : parseInput(field, text);
    setError(parsed && "error" in parsed ? parsed.error : undefined);
    if (!parsed) edit(source => source.remove(path, 2));
    else if ("value" in parsed) edit(source => source.set(path, parsed.value));
  };
  const fallback =
    field.schema.default === undefined ? "" : `Default: ${textOf(field, field.schema.default)}`;
  return (
    <TextField
      label={field.name}
      value={textOf(field, value)}
      about={[field.schema.description, fallback].filter(Boolean).join(" ")}
      error={error}
      isRequired={field.schema.required === true}
      onCommit={commit}
    />
  );
}
