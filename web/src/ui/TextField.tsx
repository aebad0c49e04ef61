import { type ComponentProps, type ReactNode, useId } from "react";

interface Props extends Omit<ComponentProps<"input">, "onChange"> {
  label: string;
  error?: string | undefined;
  onChange: (text: string) => void;
}

/** An input of one line, with its label above and its error below. */
export function TextField({ label, error, onChange, ...input }: Props): ReactNode {
  const errorId = useId();
  return (
    <>
      <label className="field">
        <span>{label}</span>
        <input
          className="input"
          spellCheck={false}
          aria-invalid={error !== undefined}
          aria-describedby={error && errorId}
          {...input}
          onChange={event => onChange(event.target.value)}
        />
      </label>
      {error && (
        <p id={errorId} role="alert">
          {error}
        </p>
      )}
    </>
  );
}
