import { type ReactNode, useState } from "react";
import { Control } from "./Control.tsx";
import { type Field, parseField, textsOf, withParameter } from "./fields.ts";
import "./form.css";

interface Props {
  fields: Field[];
  values: Record<string, unknown>;
  /** Called at every change, with all values. */
  onChange: (values: Record<string, unknown>) => void;
  expressions?: string[];
}

/** The parameters of an action or a trigger, as a part of a larger form. */
export function ParameterFields({ fields, values, onChange, expressions }: Props): ReactNode {
  const [initial] = useState(values);
  const [texts, setTexts] = useState(() => textsOf(fields, values));
  const control = (field: Field): ReactNode => {
    const text = texts[field.name] ?? "";
    const parsed = text === "" ? null : parseField(field, text);
    return (
      <Control
        key={field.name}
        field={field}
        text={text}
        error={parsed && "error" in parsed ? parsed.error : undefined}
        set={text => {
          setTexts({ ...texts, [field.name]: text });
          onChange(withParameter(values, field, text, initial[field.name]));
        }}
        {...(expressions ? { expressions } : {})}
      />
    );
  };
  const more = fields.filter(field => !field.isMain);
  return (
    <div className="parameters">
      {fields.filter(field => field.isMain).map(control)}
      {more.length > 0 && (
        <details open={more.some(field => field.name in values)}>
          <summary>
            {more.length} more {more.length === 1 ? "parameter" : "parameters"}
          </summary>
          {more.map(control)}
        </details>
      )}
    </div>
  );
}
