import type { ReactNode } from "react";
import { PackIcon } from "../../packs/PackIcon.tsx";
import { DesignerIcon, type DesignerIconName } from "../icons.tsx";

/** Most workflows consist largely of the pack `core`, whose one icon wouldn't tell their tasks apart. */
const CORE_ICONS: [RegExp, DesignerIconName][] = [
  [/^core\.approve$/, "user"],
  [/^core\.ask$/, "inquiries"],
  [/^core\.(local|echo|error)/, "terminal"],
  [/^core\.(remote|winrm)/, "cluster"],
  [/^core\.http$/, "link"],
  [/^core\.pause$/, "delay"],
  [/^core\.noop$/, "minus"],
  [/^core\./, "actions"],
];

/** The icon of an action's pack. */
export function ActionIcon({ action }: { action: string | null }): ReactNode {
  const pack = /^([\w-]+)\./.exec(action ?? "")?.[1];
  const icon = CORE_ICONS.find(([pattern]) => pattern.test(action ?? "core.noop"))?.[1];
  return (
    <span className="action-icon" data-kind={icon} aria-hidden="true">
      {pack && !icon ? <PackIcon pack={pack} /> : <DesignerIcon name={icon ?? "braces"} />}
    </span>
  );
}
