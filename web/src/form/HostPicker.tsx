import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { type HostChoice, listHostChoices } from "../api/hosts.ts";

/** Groups come first. Further hosts have to be typed. */
const MAX_OPTIONS = 1000;

interface Props {
  action: string | undefined;
  text: string;
  separator: string;
  set: (text: string) => void;
}

function labelOf({ selector, hosts, in_maintenance }: HostChoice): string {
  if (selector.startsWith("host:")) return in_maintenance ? `${selector} (in maintenance)` : selector;
  const skipped = in_maintenance ? `, ${in_maintenance} in maintenance` : "";
  return `${selector} (${hosts} ${hosts === 1 ? "host" : "hosts"}${skipped})`;
}

/** Adds a registered host or group to a list. It appears only if the user may use some. */
export function HostPicker({ action, text, separator, set }: Props): ReactNode {
  const { data = [] } = useQuery({
    queryKey: ["hosts", "choices", action],
    queryFn: ({ signal }) => listHostChoices(action, signal),
  });
  if (data.length === 0) return null;
  const listed = new Set(text.split(/[\s,]+/));
  const before = text.trim() === "[]" ? "" : text.trim();
  return (
    <select
      className="input insert"
      aria-label="Add a host or group"
      value=""
      onChange={({ target }) => set(before ? before + separator + target.value : target.value)}
    >
      <option value="">Add a host or group</option>
      {data.slice(0, MAX_OPTIONS).map(choice => (
        <option key={choice.selector} value={choice.selector} disabled={listed.has(choice.selector)}>
          {labelOf(choice)}
        </option>
      ))}
    </select>
  );
}
