import type { ReactNode } from "react";

interface Props {
  /** What is switched, for screen readers. */
  name: string;
  isOn: boolean;
  isDisabled: boolean;
  onChange: (isOn: boolean) => void;
}

/** Switches something on and off in its row of a table. */
export function Switch({ name, isOn, isDisabled, onChange }: Props): ReactNode {
  return (
    <input
      type="checkbox"
      // biome-ignore lint/a11y/useAriaPropsForRole: the element's own state says whether it is on.
      role="switch"
      className="switch"
      aria-label={`Enable ${name}`}
      checked={isOn}
      disabled={isDisabled}
      onChange={event => onChange(event.target.checked)}
    />
  );
}
