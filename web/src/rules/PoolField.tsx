import { type ReactNode, useId } from "react";
import { usePoolChoices } from "../pools/usePools.ts";

interface Props {
  pool: string;
  onChange: (pool: string | undefined) => void;
}

/** The pool in which a rule runs its action. */
export function PoolField({ pool, onChange }: Props): ReactNode {
  const id = useId();
  const pools = usePoolChoices();
  return (
    <div className="field">
      <label htmlFor={id}>Pool</label>
      <input
        id={id}
        className="input"
        list={`${id}-pools`}
        placeholder="The action's pool"
        spellCheck={false}
        value={pool}
        onChange={event => onChange(event.target.value || undefined)}
      />
      <datalist id={`${id}-pools`}>
        {pools.map(({ name }) => (
          <option key={name}>{name}</option>
        ))}
      </datalist>
    </div>
  );
}
