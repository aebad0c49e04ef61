/** Fields of the dialogs that aren't parameters of the action. */
import { type ReactNode, useId } from "react";
import { Control } from "../../form/Control.tsx";

interface InputProps {
  label: string;
  value: string;
  onChange: (value: string) => void;
  /** Turns the input into a drop-down. Each option is a value, or a value and its label. */
  options?: readonly (string | readonly [string, string])[];
  type?: "time" | "password";
  hint?: string;
  error?: string;
}

export function Input({ label, value, onChange, options, type, hint, error }: InputProps): ReactNode {
  const id = useId();
  const shared = {
    id,
    value,
    className: "input",
    "aria-invalid": error !== undefined,
    "aria-describedby": `${id}-about`,
    onChange: (event: { target: { value: string } }) => onChange(event.target.value),
  };
  const labels = new Map(options?.map(option => (typeof option === "string" ? [option, option] : option)));
  if (!labels.has(value)) labels.set(value, value);
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      {options ? (
        <select {...shared}>
          {[...labels].map(([option, text]) => (
            <option key={option} value={option}>
              {text}
            </option>
          ))}
        </select>
      ) : (
        <input
          {...shared}
          type={type}
          spellCheck={false}
          autoCapitalize="none"
          autoComplete={type === "password" ? "new-password" : undefined}
        />
      )}
      <small id={`${id}-about`}>{error ? <span role="alert">{error}</span> : hint}</small>
    </div>
  );
}

interface CheckboxProps {
  label: string;
  hint?: string;
  isOn: boolean;
  onChange: (isOn: boolean) => void;
}

export function Checkbox({ label, hint, isOn, onChange }: CheckboxProps): ReactNode {
  const field = { name: label, schema: { description: hint }, kind: "switch", isMain: true } as const;
  return (
    <Control field={field} text={String(isOn)} error={undefined} set={text => onChange(text === "true")} />
  );
}

/** Moves the focus to the first invalid field. Returns `false` if there is none. */
export function focusInvalid(form: HTMLElement | null): boolean {
  const invalid = form?.querySelector<HTMLElement>('[aria-invalid="true"]');
  invalid?.focus();
  return Boolean(invalid);
}
