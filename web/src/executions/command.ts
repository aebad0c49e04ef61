import { queryOf } from "../api/executions.ts";
import { address } from "../api/routes.ts";
import { quote } from "../ui/commands.ts";
import { type ListSearch, statusesOf, toFilter } from "./search.ts";

/** Options of `st2 execution list` by condition. */
const OPTIONS: Partial<Record<keyof ListSearch, string>> = {
  status: "--status",
  action: "--action",
  user: "--user",
  host: "--host",
  trigger: "--trigger-type",
};

/**
 * Returns the same list as a command, for scripts and for colleagues without a browser: `st2`, or `curl` if `st2` lacks
 * one of the conditions.
 */
export function commandFor(search: ListSearch, origin: string, now: number): string {
  const conditions = Object.entries(search) as [keyof ListSearch, string][];
  const isKnown = conditions.every(
    ([name, value]) => OPTIONS[name] && !value.startsWith("!") && !value.endsWith("*"),
  );
  if (isKnown && statusesOf(search).length <= 1) {
    const options = conditions.map(([name, value]) => ` ${OPTIONS[name]} ${quote(value)}`);
    return `st2 execution list${options.join("")}`;
  }
  const path = address("GET /api/v1/executions", { query: queryOf(toFilter(search, now)) });
  return `curl -H "X-Auth-Token: $ST2_AUTH_TOKEN" ${quote(origin + path)}`;
}
