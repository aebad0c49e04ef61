import { type ReactNode, useId } from "react";
import { usePoolChoices } from "../pools/usePools.ts";
import { TextField } from "../ui/TextField.tsx";

interface Props {
  pool: string;
  onChange: (pool: string | undefined) => void;
}

/** The pool in which a rule runs its action. */
export function PoolField({ pool, onChange }: Props): ReactNode {
  const id = useId();
  const pools = usePoolChoices();
  return (
    <>
      <TextField
        label="Pool"
        list={id}
        placeholder="The action's pool"
        value={pool}
        onChange={text => onChange(text || undefined)}
      />
      <datalist id={id}>
        {pools.map(({ name }) => (
          <option key={name}>{name}</option>
        ))}
      </datalist>
    </>
  );
}
