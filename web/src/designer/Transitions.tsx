import { memo, type ReactNode } from "react";
import { Icon } from "../ui/Icon.tsx";
import type { PanelProps } from "./TaskPanel.tsx";
import { TextField } from "./TextField.tsx";
import { connect, disconnect } from "./text/operations.ts";
import type { Path, Source } from "./text/source.ts";
import { COMMANDS } from "./text/workflow.ts";

type Fields = Record<string, unknown>;

/** What follows a task: when, which variables it publishes, and where it leads to. */
export function Transitions({ task, analysis, edit, onAdd }: PanelProps): ReactNode {
  const data = Array.isArray(task.data.next) ? (task.data.next as Fields[]) : [];
  const next: Path = ["tasks", task.name, "next"];
  return (
    <div className="transitions">
      <h3>Transitions</h3>
      {task.transitions.map((transition, index) => {
        const path = [...next, index];
        return (
          // biome-ignore lint/suspicious/noArrayIndexKey: transitions have no names.
          <fieldset key={index}>
            <legend className="offscreen">Transition {index + 1}</legend>
            <TextField
              label="When"
              value={transition.when ?? ""}
              about={transition.when === null ? "Always" : undefined}
              onCommit={text =>
                edit(source =>
                  text ? source.set([...path, "when"], text) : source.remove([...path, "when"]),
                )
              }
            />
            <Published publish={data[index]?.publish} path={[...path, "publish"]} edit={edit} />
            <ul>
              {transition.targets.map(target => (
                <li key={target.name}>
                  <b>{target.name}</b>
                  <button
                    type="button"
                    className="button quiet"
                    title={`Insert task between ${task.name} and ${target.name}`}
                    onClick={() => onAdd({ from: task.name, to: target.name })}
                  >
                    <Icon name="plus" /> Insert
                  </button>
                  <button
                    type="button"
                    className="button quiet"
                    title={`Remove transition to ${target.name}`}
                    aria-label={`Remove transition to ${target.name}`}
                    onClick={() => edit(source => disconnect(source, task.name, target.name))}
                  >
                    <Icon name="close" />
                  </button>
                </li>
              ))}
            </ul>
          </fieldset>
        );
      })}
      <NewTarget task={task.name} names={analysis.drawing.names} edit={edit} />
    </div>
  );
}

interface NewTargetProps {
  task: string;
  /** Names of all tasks. */
  names: string[];
  edit: PanelProps["edit"];
}

/** Leads from the task to another one. There may be hundreds, which aren't listed again at every key. */
const NewTarget = memo(function NewTarget({ task, names, edit }: NewTargetProps): ReactNode {
  return (
    <select
      className="input"
      aria-label="Add transition"
      value=""
      onChange={event => edit(source => connect(source, task, event.target.value))}
    >
      <option value="">Add transition to…</option>
      {[...names, ...COMMANDS].map(name => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
});

interface PublishedProps {
  publish: unknown;
  path: Path;
  edit: PanelProps["edit"];
}

/** The variables that a transition publishes: a list, or in the short form one text. */
function Published({ publish, path, edit }: PublishedProps): ReactNode {
  const set = (path: Path, text: string): boolean =>
    edit((source: Source) => (text ? source.set(path, text) : source.remove(path, 4)));
  if (typeof publish === "string") {
    return <TextField label="Publish" value={publish} onCommit={text => set(path, text)} />;
  }
  const variables = Array.isArray(publish) ? (publish as Fields[]) : [];
  return (
    <>
      {variables.flatMap((variable, index) =>
        Object.entries(variable ?? {}).map(([name, value]) => (
          <TextField
            key={name}
            label={`Publish ${name}`}
            value={typeof value === "string" ? value : JSON.stringify(value)}
            onCommit={text => set([...path, index, name], text)}
          />
        )),
      )}
      <TextField
        key={variables.length}
        label="Publish another variable"
        value=""
        about="name = <% result() %>"
        onCommit={text => {
          const [, name, value] = /^\s*(\w+)\s*=\s*([\s\S]+)$/.exec(text) ?? [];
          if (name && value) edit(source => source.push(path, { [name]: value.trim() }));
        }}
      />
    </>
  );
}
