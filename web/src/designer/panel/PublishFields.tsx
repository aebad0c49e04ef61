import type { ReactNode } from "react";
import { isFields } from "../../api/values.ts";
import { EditRefused } from "../../definitions/changes.ts";
import type { Path } from "../../definitions/source.ts";
import { Icon } from "../../ui/Icon.tsx";
import { parseValue, textOfValue } from "../fields.ts";
import { IconButton } from "../icons.tsx";
import { delimit } from "../text/conditions.ts";
import { namesIn } from "../text/workflow.ts";
import type { FormProps } from "./form.ts";
import { ValueField } from "./ValueField.tsx";

/** The variables that a transition publishes: a list, or in the short form one text. */
export function PublishFields({
  index,
  task,
  analysis,
  editing,
  scopeAt,
}: FormProps & { index: number }): ReactNode {
  const { edit } = editing;
  const path: Path = ["tasks", task.name, "next", index, "publish"];
  const transition: unknown = Array.isArray(task.data.next) && task.data.next[index];
  const publish = isFields(transition) ? transition.publish : undefined;
  if (typeof publish === "string") {
    const commit = (text: string): boolean =>
      edit(source => (text ? source.set(path, text) : source.remove(path, 2)));
    return <ValueField label="Publish" value={publish} scope={scopeAt("after")} onCommit={commit} />;
  }
  const variables: unknown[] = Array.isArray(publish) ? publish : [];
  const add = (): void => {
    let name = `${task.name}_result`;
    for (let number = 2; namesIn(variables).includes(name); number++) name = `${task.name}_result_${number}`;
    edit(source => source.push(path, { [name]: delimit("result()", analysis.dialect) }));
  };
  const rename = (at: Path, name: string): boolean =>
    edit(source => {
      if (!/^\w+$/.test(name))
        throw new EditRefused("Names can contain only letters, digits and underscores.");
      return source.rename(at, name);
    });
  return (
    <>
      {variables.map((variable, row) => {
        const [name, value] = (isFields(variable) && Object.entries(variable)[0]) || [];
        if (name === undefined) return null;
        const at = [...path, row, name];
        return (
          // biome-ignore lint/suspicious/noArrayIndexKey: a row stays the same when its variable is renamed.
          <div key={row} className="published">
            <ValueField
              label="Publish"
              value={name}
              tools={
                <IconButton
                  icon="close"
                  label={`Remove ${name}`}
                  onClick={() => edit(source => source.remove(at, 2))}
                />
              }
              onCommit={text => rename(at, text.trim())}
            />
            <ValueField
              label={`Value of ${name}`}
              value={textOfValue(value)}
              scope={scopeAt("after", namesIn(variables.slice(0, row)))}
              onCommit={text => edit(source => source.set(at, parseValue(text)))}
            />
          </div>
        );
      })}
      <button type="button" className="button quiet" onClick={add}>
        <Icon name="plus" /> Publish variable
      </button>
    </>
  );
}
