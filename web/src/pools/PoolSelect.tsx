import type { ReactNode } from "react";
import { usePoolChoices } from "./usePools.ts";

interface Props {
  value: string | undefined;
  onChange: (pool: string | undefined) => void;
  /** Label of the option that leaves the choice to the server. */
  unset: string;
}

/** Selects the pool of a new execution. Hidden if there is nothing to choose. */
export function PoolSelect({ value, onChange, unset }: Props): ReactNode {
  const pools = usePoolChoices();
  if (pools.length === 0 && !value) return null;
  return (
    <select
      className="input"
      aria-label="Pool"
      value={value ?? ""}
      onChange={event => onChange(event.target.value || undefined)}
    >
      <option value="">{unset}</option>
      {pools.map(({ name, runners }) => (
        <option key={name} value={name}>
          Pool: {name}
          {runners.length === 0 && " (no runners)"}
        </option>
      ))}
    </select>
  );
}
