import type { ComponentProps, ReactNode } from "react";

interface Props extends Omit<ComponentProps<"input">, "onChange"> {
  label: string;
  onChange: (text: string) => void;
}

/** An input of one line, with its label above. */
export function TextField({ label, onChange, ...input }: Props): ReactNode {
  return (
    <label className="field">
      <span>{label}</span>
      <input
        className="input"
        spellCheck={false}
        {...input}
        onChange={event => onChange(event.target.value)}
      />
    </label>
  );
}
