import type { ReactNode } from "react";

export function Logo(): ReactNode {
  return (
    <svg className="logo" viewBox="0 0 32 32" aria-hidden="true">
      <path d="M5 12h14a3.5 3.5 0 1 0-3.4-4.4M5 17.5h18a3.5 3.5 0 1 1-3.4 4.4M5 23h7" />
    </svg>
  );
}
