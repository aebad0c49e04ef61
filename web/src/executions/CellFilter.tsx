import { useNavigate } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { Icon } from "../ui/Icon.tsx";
import type { Field } from "./search.ts";

interface Props {
  field: Field;
  value: string;
}

/** Buttons that show only the rows with this value, or all others. */
export function CellFilter({ field, value }: Props): ReactNode {
  const navigate = useNavigate({ from: "/executions" });
  const set = (wanted: string): void => void navigate({ search: search => ({ ...search, [field]: wanted }) });
  return (
    <span className="cell-filter">
      <button
        type="button"
        title={`Filter for ${value}`}
        aria-label={`Filter for ${value}`}
        onClick={() => set(value)}
      >
        <Icon name="filter" />
      </button>
      <button
        type="button"
        title={`Filter out ${value}`}
        aria-label={`Filter out ${value}`}
        onClick={() => set(`!${value}`)}
      >
        <Icon name="close" />
      </button>
    </span>
  );
}
