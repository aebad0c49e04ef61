import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { isFields } from "../../api/values.ts";
import { actionQuery } from "../../catalog/actions.ts";
import type { Path } from "../../definitions/source.ts";
import { type Field, fieldsOf, textOf } from "../../form/fields.ts";
import { useCanView } from "../../permissions.ts";
import { Skeleton } from "../../ui/Notice.tsx";
import { parseInput, parseValue, textOfInput, textOfValue } from "../fields.ts";
import { IconButton } from "../icons.tsx";
import type { FormProps } from "./form.ts";
import { ValueField } from "./ValueField.tsx";

/** Optional parameters of runners that most tasks set. */
const USUAL = ["cmd", "details", "method"];

export function isActionRef(text: string | null): text is string {
  return /^[\w-]+\.[^\s<{]+$/.test(text ?? "");
}

/** The parameters of a task's action. */
export function InputFields(props: FormProps): ReactNode {
  const { task, editing, scopeAt } = props;
  const ref = isActionRef(task.action) ? task.action : null;
  const canView = useCanView(ref);
  const action = useQuery({ ...actionQuery(ref ?? ""), enabled: canView === true });
  const { input } = task.data;
  const values = isFields(input) ? input : {};
  // A field doesn't move when it gets or loses its value.
  const [given] = useState(Object.keys(values));
  const path: Path = ["tasks", task.name, "input"];
  const set = (at: Path, text: string): boolean =>
    editing.edit(source => (text ? source.set(at, parseValue(text)) : source.remove(at, 2)));

  if (typeof task.data.action === "string" && /\s\w+=/.test(task.data.action)) {
    return <p className="hint">The input is defined inline, after the action name.</p>;
  }
  if (typeof input === "string") {
    return (
      <ValueField label="Input" value={input} scope={scopeAt("action")} onCommit={text => set(path, text)} />
    );
  }
  if (action.isLoading) return <Skeleton />;
  const fields = action.data ? fieldsOf(action.data.parameters, action.data.own) : [];
  const isShown = ({ name, isMain }: Field): boolean =>
    isMain || USUAL.includes(name) || given.includes(name);
  const more = fields.filter(field => !isShown(field));
  const others = Object.keys(values).filter(name => !fields.some(field => field.name === name));
  const row = (field: Field): ReactNode => (
    <Parameter key={field.name} field={field} value={values[field.name]} {...props} />
  );
  return (
    <>
      {canView === false && (
        <p className="hint">You don't have permission to view the parameters of {ref}.</p>
      )}
      {action.error && <p className="hint">{action.error.message}</p>}
      {action.data && fields.length === 0 && <p className="hint">This action has no parameters.</p>}
      {fields.filter(isShown).map(row)}
      {others.map(name => (
        <ValueField
          key={name}
          label={name}
          value={textOfValue(values[name])}
          error={action.data && `${ref} doesn't accept this parameter.`}
          scope={scopeAt("action")}
          tools={
            <IconButton icon="trash" label={`Remove ${name}`} onClick={() => set([...path, name], "")} />
          }
          onCommit={text => set([...path, name], text)}
        />
      ))}
      {more.length > 0 && (
        <details>
          <summary>More parameters ({more.length})</summary>
          {more.map(row)}
        </details>
      )}
    </>
  );
}

const HINTS: Partial<Record<Field["kind"], string>> = {
  list: "JSON, or one item per line (Shift-Enter).",
  secret: "The workflow is stored as plain text: read secrets from an input or the datastore.",
};

function Parameter({
  field,
  value,
  task,
  editing,
  scopeAt,
}: FormProps & { field: Field; value: unknown }): ReactNode {
  const [error, setError] = useState<string>();
  const { name, kind, schema } = field;
  const path: Path = ["tasks", task.name, "input", name];
  const commit = (text: string): void => {
    const parsed = text === "" ? null : parseInput(field, text, value);
    setError(parsed && "error" in parsed ? parsed.error : undefined);
    if (!parsed) editing.edit(source => (source.get(path) ? source.remove(path, 2) : []));
    else if ("value" in parsed) editing.edit(source => source.set(path, parsed.value));
  };
  return (
    <ValueField
      label={name}
      value={textOfInput(field, value)}
      placeholder={textOf(field, schema.default)}
      about={[schema.description, HINTS[kind]].filter(Boolean).join(" ")}
      error={error}
      isRequired={schema.required === true && schema.default === undefined}
      choices={kind === "switch" ? ["true", "false"] : schema.enum?.map(choice => textOf(field, choice))}
      scope={scopeAt("action")}
      onCommit={commit}
    />
  );
}
