import { createContext, type ReactNode, use, useId } from "react";
import type { ScriptPreview } from "../api/scriptActions.ts";

/** What the server has found in the form. */
export const Problems = createContext<Pick<ScriptPreview, "errors" | "warnings">>({
  errors: [],
  warnings: [],
});

interface Props<T extends string> {
  label: string;
  /** The field's path in the server's messages. */
  path?: string;
  hint?: ReactNode;
  value: T;
  onChange: (value: T) => void;
  placeholder?: string;
  /** Makes it a drop-down, with these labels by value. */
  options?: Record<T, string>;
  /** Makes it a text area. */
  rows?: number;
  /** Replaces the input, and gets its error. */
  editor?: (error: string | undefined) => ReactNode;
  list?: string;
  readOnly?: boolean;
}

/** A field of the form, with its hint and its problems below. */
export function Field<T extends string>({
  label,
  path,
  hint,
  onChange,
  options,
  editor,
  ...rest
}: Props<T>): ReactNode {
  const id = useId();
  const { errors, warnings } = use(Problems);
  const error = errors.find(({ field }) => field === path);
  const warning = warnings.flatMap(({ field, message }) => (field === path ? message : [])).join(" ");
  const attributes = {
    ...rest,
    id,
    className: "input",
    spellCheck: false,
    autoCapitalize: "off",
    autoComplete: "off",
    "aria-invalid": error !== undefined,
    "aria-describedby": `${id}-about`,
    onChange: (event: { target: { value: string } }) => onChange(event.target.value as T),
  };
  const Text = rest.rows ? "textarea" : "input";
  return (
    <div className="field" data-path={path}>
      <label htmlFor={id}>{label}</label>
      {editor ? (
        editor(error?.message)
      ) : options ? (
        <select {...attributes}>
          {Object.entries<string>(options).map(([value, name]) => (
            <option key={value} value={value}>
              {name}
            </option>
          ))}
        </select>
      ) : (
        <Text {...attributes} />
      )}
      <small id={`${id}-about`}>
        {error ? (
          <span role="alert">{error.message}</span>
        ) : warning ? (
          <span className="callout">{warning}</span>
        ) : (
          hint
        )}
      </small>
    </div>
  );
}

interface CheckboxProps {
  label: string;
  isOn: boolean;
  onChange: (isOn: boolean) => void;
}

export function Checkbox({ label, isOn, onChange }: CheckboxProps): ReactNode {
  return (
    <label className="script-check">
      <input
        type="checkbox"
        className="switch"
        checked={isOn}
        onChange={event => onChange(event.target.checked)}
      />
      {label}
    </label>
  );
}
