import type { ComponentProps, ReactNode } from "react";
import { Icon, type IconName } from "../ui/Icon.tsx";

/** Icons that only the designer loads. */
const PATHS = {
  undo: "M5.5 3 2.5 6l3 3M2.5 6H10a3.5 3.5 0 0 1 0 7H7",
  redo: "m10.5 3 3 3-3 3M13.5 6H6a3.5 3.5 0 0 0 0 7h3",
  minus: "M3 8h10",
  terminal: "m3 4 4 4-4 4M8.5 12H13",
  fit: "M2.5 6V2.5H6M10 2.5h3.5V6M13.5 10v3.5H10M6 13.5H2.5V10",
  trash: "M2.5 4h11M6 4V2h4v2M4 4l.5 10h7L12 4M6.7 7v4M9.3 7v4",
  warning: "M8 2 14.5 13.5h-13zM8 6.5v3M8 11.5v.1",
  error: "M8 14A6 6 0 1 0 8 2a6 6 0 0 0 0 12zM6 6l4 4M10 6l-4 4",
  items: "M8 2 14 5 8 8 2 5zM2 8l6 3 6-3M2 11l6 3 6-3",
  join: "M3 2c0 5 5 3 5 8v4M13 2c0 5-5 3-5 8M5.5 11.5 8 14l2.5-2.5",
  delay: "M8 14A6 6 0 1 0 8 2a6 6 0 0 0 0 12zM8 4.5V8l2.5 1.5",
  timeout: "M4 2h8M4 14h8M5 2v3l6 6v3M11 2v3l-6 6v3",
  pool: "M2 2.5h12V7H2zM2 9h12v4.5H2z",
  braces: "M6 2.5C2.5 2.5 6 8 2 8c4 0 .5 5.5 4 5.5M10 2.5c3.5 0 0 5.5 4 5.5-4 0-.5 5.5-4 5.5",
} as const;

export type DesignerIconName = keyof typeof PATHS | IconName;

const isOwn = (name: string): name is keyof typeof PATHS => name in PATHS;

export function DesignerIcon({ name }: { name: DesignerIconName }): ReactNode {
  if (!isOwn(name)) return <Icon name={name} />;
  return (
    <svg className="icon" viewBox="0 0 16 16" aria-hidden="true" data-icon={name}>
      <path d={PATHS[name]} />
    </svg>
  );
}

interface ButtonProps extends ComponentProps<"button"> {
  icon: DesignerIconName;
  label: string;
}

export function IconButton({ icon, label, ...rest }: ButtonProps): ReactNode {
  return (
    <button type="button" className="button quiet" aria-label={label} title={label} {...rest}>
      <DesignerIcon name={icon} />
    </button>
  );
}
