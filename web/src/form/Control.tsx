import { type ReactNode, useId } from "react";
import { ExpressionInput } from "./ExpressionInput.tsx";
import { type Field, textOf } from "./fields.ts";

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
  const { name, schema, kind } = field;
  const shared = {
    id,
    name,
    className: "input",
    value: text,
    "aria-invalid": error !== undefined,
    "aria-describedby": `${id}-about`,
    "aria-required": schema.required === true,
  };
  const onChange = (event: { target: { value: string } }): void => set(event.target.value);
  const input = (): ReactNode => {
    if (expression?.isOn) return <ExpressionInput {...shared} onChange={onChange} />;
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
      case "choice":
        return (
          <select {...shared} onChange={onChange}>
            {!schema.required && <option value="" />}
            {schema.enum?.map(value => (
              <option key={String(value)}>{textOf(field, value)}</option>
            ))}
          </select>
        );
      case "long text":
      case "list":
      case "object":
        return <textarea {...shared} rows={1} spellCheck={kind === "long text"} onChange={onChange} />;
      case "secret":
        return <input {...shared} type="password" autoComplete="new-password" onChange={onChange} />;
      default:
        return <input {...shared} inputMode={kind === "number" ? "decimal" : "text"} onChange={onChange} />;
    }
  };
  const hints = { list: "One item per line, or JSON.", object: "JSON" } as Record<string, string>;
  return (
    <div className="field" data-kind={expression?.isOn ? "text" : kind}>
      <label htmlFor={id}>
        {name}
        {schema.required && <small> required</small>}
      </label>
      {input()}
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
        {schema.description} {hints[kind]}
      </small>
    </div>
  );
}
