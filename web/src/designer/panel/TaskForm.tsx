import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { useActions } from "../../catalog/actions.ts";
import { OPTIONS, optionOf, textOfValue } from "../fields.ts";
import { renameTask, replaceAction } from "../text/operations.ts";
import type { FormProps } from "./form.ts";
import { InputFields, isActionRef } from "./InputFields.tsx";
import { OptionFields } from "./OptionFields.tsx";
import { Transitions } from "./Transitions.tsx";
import { ValueField } from "./ValueField.tsx";

/** A task's name, its action with its input, its transitions and its options. */
export function TaskForm({
  onRenamed,
  ...props
}: FormProps & { onRenamed: (name: string) => void }): ReactNode {
  const { task, editing, scopeAt } = props;
  const { edit } = editing;
  const description = useActions().data?.find(action => action.ref === task.action)?.description;
  const [hasOptions] = useState(OPTIONS.some(option => optionOf(task.data, option.path) !== undefined));
  return (
    <>
      <div className="panel-section">
        <ValueField
          label="Name"
          value={task.name}
          onCommit={text => {
            if (edit(source => renameTask(source, task.name, text.trim()))) onRenamed(text.trim());
          }}
        />
        <ValueField
          label="Action"
          value={textOfValue(task.data.action ?? undefined)}
          about={description ?? undefined}
          scope={scopeAt("action")}
          tools={
            <>
              {isActionRef(task.action) && (
                <Link
                  className="button quiet"
                  to="/actions/$ref"
                  params={{ ref: task.action }}
                  aria-label={`Open ${task.action}`}
                >
                  Open
                </Link>
              )}
              <button
                type="button"
                className="button quiet"
                onClick={() => editing.chooseAction({ kind: "replace", task: task.name })}
              >
                Change
              </button>
            </>
          }
          onCommit={text =>
            edit(source =>
              text
                ? replaceAction(source, task.name, text)
                : source.remove(["tasks", task.name, "action"], 2),
            )
          }
        />
      </div>
      <div className="panel-section">
        <h3>Input</h3>
        <InputFields key={task.action} {...props} />
      </div>
      <div className="panel-section">
        <h3>Transitions</h3>
        <Transitions {...props} />
      </div>
      <div className="panel-section">
        <details open={hasOptions}>
          <summary>Join, items, timing, retries and pool</summary>
          <OptionFields {...props} />
        </details>
      </div>
    </>
  );
}
