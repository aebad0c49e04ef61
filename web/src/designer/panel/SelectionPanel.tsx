import { type ReactNode, useState } from "react";
import { CopyButton } from "../../ui/CopyButton.tsx";
import { Skeleton } from "../../ui/Notice.tsx";
import type { Analysis, Problem } from "../analysis/analyze.ts";
import { ActionIcon } from "../canvas/ActionIcon.tsx";
import { scopeOf } from "../expressions/scope.ts";
import type { LoadSamples } from "../expressions/useSamples.ts";
import { IconButton } from "../icons.tsx";
import { SeverityIcon } from "../Problems.tsx";
import { addTask } from "../text/operations.ts";
import type { GraphEditing } from "../useGraphEditing.ts";
import type { FormProps } from "./form.ts";
import { Panel } from "./Panel.tsx";
import { PastValues } from "./PastValues.tsx";
import { TaskForm } from "./TaskForm.tsx";
import { EdgeForm } from "./Transitions.tsx";

/** More would cover the form. The bottom of the page lists all. */
const MAX_PROBLEMS = 3;

interface Props {
  /** The selected task and edge, and the execution whose values are shown. */
  name: string;
  edge: string | undefined;
  run: string | undefined;
  analysis: Analysis;
  /** The text has changed since the analysis. */
  isStale: boolean;
  problems: Problem[];
  canEdit: boolean;
  editing: GraphEditing;
  loadSamples: LoadSamples;
  textOfTask: () => string;
}

/** The form of the selected task or transition. */
export function SelectionPanel(props: Props): ReactNode {
  const { name, run, analysis, canEdit, editing } = props;
  // The selection and the analysis learn of a new name one after the other. The form stays, and so does the focus.
  const [renamed, setRenamed] = useState({ names: [name], key: name });
  const { names, key } = renamed.names.includes(name) ? renamed : { names: [name], key: name };
  const task =
    analysis.tasks.find(task => task.name === name) ??
    (props.isStale || name === names[0] ? analysis.tasks.find(task => names.includes(task.name)) : undefined);
  const close = (): void => editing.select();
  if (!task) {
    return (
      <Panel title={name} onClose={close}>
        {props.isStale ? (
          <Skeleton />
        ) : (
          <div className="panel-section">
            <p>Task “{name}” doesn't exist.</p>
            {canEdit && (
              <button
                type="button"
                className="button"
                onClick={() => editing.edit(source => addTask(source, name, "core.noop"))}
              >
                Create task
              </button>
            )}
          </div>
        )}
      </Panel>
    );
  }

  const form: FormProps = {
    task,
    analysis,
    editing,
    scopeAt: (stage, published) => ({
      dialect: analysis.dialect,
      load: async () =>
        scopeOf(analysis, { task: task.name, stage, published }, await props.loadSamples(task)),
    }),
  };
  const edge = analysis.drawing.edges.find(edge => edge.id === props.edge && edge.from === task.name);
  const problems = props.problems.filter(problem => problem.task === task.name).slice(0, MAX_PROBLEMS);
  const onRenamed = (to: string): void => {
    setRenamed({ names: [task.name, to], key });
    editing.select(to);
  };
  const heading = edge
    ? { title: `Transition from ${task.name}` }
    : {
        title: task.name,
        label: `Task ${task.name}`,
        icon: <ActionIcon action={task.action} />,
        tools: (
          <>
            <CopyButton text={props.textOfTask} name="Copy as YAML" />
            {canEdit && (
              <IconButton icon="trash" label="Delete task" onClick={() => editing.removeTask(task.name)} />
            )}
          </>
        ),
      };
  return (
    <Panel key={edge?.id ?? key} {...heading} onClose={close}>
      <fieldset className="parameters" disabled={!canEdit}>
        {edge ? <EdgeForm edge={edge} {...form} /> : <TaskForm {...form} onRenamed={onRenamed} />}
      </fieldset>
      {run && <PastValues run={run} task={task} />}
      {problems.length > 0 && (
        <ul className="panel-problems" aria-label="Problems of this task">
          {problems.map(problem => (
            <li key={`${problem.from} ${problem.message}`}>
              <SeverityIcon problem={problem} />
              {problem.message}
            </li>
          ))}
        </ul>
      )}
    </Panel>
  );
}
