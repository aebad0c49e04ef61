import { queryOptions, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { type HostChoice, listHostChoices } from "../api/hosts.ts";
import { Lookup, lookupStatus } from "./Lookup.tsx";

const LABEL = "Add a host or group";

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

const choicesQuery = (action: string | undefined, search: string) =>
  queryOptions({
    queryKey: ["hosts", "choices", action, search],
    queryFn: ({ signal }) => listHostChoices(action, search, signal),
  });

/** Adds a registered host or group to a list. It appears only if the user may use some. The node does the search. */
export function HostPicker({ action, text, separator, set }: Props): ReactNode {
  const [search, setSearch] = useState<string | null>(null);
  const first = useQuery(choicesQuery(action, ""));
  const { data, error, isPending } = useQuery(choicesQuery(action, search?.trim() ?? ""));
  if (!first.data?.total) return null;
  const { entries = [], total = 0 } = data ?? {};
  const listed = new Set(text.split(/[\s,]+/));
  const before = text.trim() === "[]" ? "" : text.trim();
  const options = entries
    .filter(({ selector }) => !listed.has(selector))
    .map(choice => ({
      key: choice.selector,
      label: labelOf(choice),
      choose: () => set(before ? before + separator + choice.selector : choice.selector),
    }));
  return (
    <Lookup
      attributes={{
        className: "input insert",
        "aria-label": LABEL,
        placeholder: LABEL,
        spellCheck: false,
        autoCapitalize: "none",
      }}
      search={search}
      setSearch={setSearch}
      options={options}
      status={error?.message ?? lookupStatus(search, options.length, total - entries.length, isPending)}
    />
  );
}
