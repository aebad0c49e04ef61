import { type ReactNode, useId } from "react";
import { isFields } from "../api/values.ts";
import { ChoiceInput } from "./ChoiceInput.tsx";
import { DateTimeInput } from "./DateTimeInput.tsx";
import { ExpressionInput } from "./ExpressionInput.tsx";
import { FileInput } from "./FileInput.tsx";
import { type Field, hasChoices, textOf } from "./fields.ts";
import { HostPicker } from "./HostPicker.tsx";
import { TextInput } from "./TextInput.tsx";

interface ControlProps {
  field: Field;
  text: string;
  error: string | undefined;
  set: (text: string) => void;
  /** What can be inserted, such as `{{ trigger.body }}`. */
  expressions?: string[];
  /** The field can have an expression in place of a value. */
  expression?: { isOn: boolean; toggle: () => void };
}

/** One field of a form, with its name and what it is for. */
export function Control(props: ControlProps): ReactNode {
  const { field, text, error, set, expressions = [], expression } = props;
  const id = useId();
  const { name, schema, action } = field;
  // A date picker can't hold a rule's template.
  const kind = props.expressions && field.kind.startsWith("date") ? "text" : field.kind;
  const isLookup = action !== undefined && hasChoices(field);
  const attributes = {
    id,
    name,
    className: "input",
    "aria-invalid": error !== undefined,
    "aria-describedby": `${id}-about`,
    "aria-required": schema.required === true,
  };
  const shared = { ...attributes, value: text };
  const own = { attributes, text, set };
  const onChange = (event: { target: { value: string } }): void => set(event.target.value);
  const input = (): ReactNode => {
    if (expression?.isOn) return <ExpressionInput {...shared} onChange={onChange} />;
    if (isLookup) return <ChoiceInput {...own} field={field} action={action} />;
    if (action && kind === "file") return <FileInput {...own} field={field} action={action} />;
    switch (kind) {
      case "switch":
        return (
          <input
            {...shared}
            className="switch"
            type="checkbox"
            checked={text === "true"}
            onChange={event => set(String(event.target.checked))}
          />
        );
      case "choice": {
        // Without an option for the current text, a browser would show the first one as selected.
        const options = new Set([...(schema.enum ?? []).map(value => textOf(field, value)), text]);
        options.delete("");
        return (
          <select {...shared} onChange={onChange}>
            {(text === "" || !schema.required) && (
              <option value="">{schema.required ? "Select…" : ""}</option>
            )}
            {[...options].map(option => (
              <option key={option} value={option}>
                {option}
              </option>
            ))}
          </select>
        );
      }
      case "date":
        return <input {...shared} type="date" max="9999-12-31" onChange={onChange} />;
      case "date-time":
        return <DateTimeInput {...own} />;
      case "long text":
      case "list":
      case "object":
        return <textarea {...shared} rows={1} spellCheck={kind === "long text"} onChange={onChange} />;
      case "number":
        return <input {...shared} inputMode="decimal" onChange={onChange} />;
      default:
        return <TextInput {...own} isSecret={kind === "secret"} />;
    }
  };
  const hints = {
    list:
      isFields(schema.items) && /^(string|integer|number)$/.test(String(schema.items.type))
        ? "One item per line."
        : "One item per line, or JSON.",
    object: "JSON",
  } as Record<string, string>;
  const isDefaulted = text === "" && action !== undefined && !schema.required && kind !== "secret";
  const applied = isDefaulted ? textOf(field, schema.default) : "";
  return (
    <div className="field" data-kind={expression?.isOn ? "text" : kind} data-format={schema.format}>
      <label htmlFor={id}>
        {schema.title || name}
        {schema.required && <small> required</small>}
      </label>
      {input()}
      {field.takesHosts && !isLookup && !expression?.isOn && (
        <HostPicker action={action} text={text} separator={kind === "list" ? "\n" : ","} set={set} />
      )}
      {expressions.length > 0 && !/^(switch|choice|secret)$/.test(kind) && (
        <select
          className="input insert"
          aria-label={`Insert event field into ${name}`}
          value=""
          onChange={event => set(text + event.target.value)}
        >
          <option value="">Insert event field</option>
          {expressions.map(expression => (
            <option key={expression}>{expression}</option>
          ))}
        </select>
      )}
      {expression && (
        <button
          type="button"
          className="button quiet as-expression"
          aria-pressed={expression.isOn}
          aria-controls={id}
          aria-label="Use an expression"
          title="Use an expression"
          onClick={expression.toggle}
        >
          {"{ }"}
        </button>
      )}
      <small id={`${id}-about`}>
        {error && <span role="alert">{error} </span>}
        {schema.description} {!isLookup && hints[kind]}
        {applied && <b> If you leave this empty, the default applies: {applied.replaceAll("\n", ", ")}</b>}
      </small>
    </div>
  );
}
