import type { ReactNode } from "react";
import { Icon } from "../ui/Icon.tsx";

interface Props {
  name: string;
  children?: ReactNode;
  onRemove: () => void;
}

/** A selected value or file in a list. */
export function Chip({ name, children = name, onRemove }: Props): ReactNode {
  return (
    <li>
      {children}
      <button type="button" className="button quiet" aria-label={`Remove ${name}`} onClick={onRemove}>
        <Icon name="close" />
      </button>
    </li>
  );
}
