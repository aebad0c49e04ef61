import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { listExecutions } from "../api/executions.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { Notice } from "../ui/Notice.tsx";
import { FIELDS, type Field, type ListSearch, toFilter } from "./search.ts";

/** In place of an empty list: what to drop from the conditions, or how to begin. */
export function Nothing({ search }: { search: ListSearch }): ReactNode {
  const { sort, tasks, ...conditions } = search;
  if (Object.keys(conditions).length > 0) return <NothingMatches search={search} />;
  const command = "st2 run core.local cmd='echo hello'";
  return (
    <Notice title="No executions yet">
      <p>Executions appear here when you or a rule run an action.</p>
      <Link to="/actions" className="button primary">
        Run an action
      </Link>
      <pre>{command}</pre>
      <CopyButton text={command} name="Copy command" word="Copy" />
    </Notice>
  );
}

/** A change of the conditions, with the number of rows that it would show. */
interface Way {
  name: string;
  search: ListSearch;
  count: number;
}

/** Returns the list without one of its conditions, for each of them, and with tasks. */
export function waysOut(search: ListSearch): Omit<Way, "count">[] {
  const names = { ...FIELDS, since: "Time", until: "Time" } as Record<keyof ListSearch, string>;
  const conditions = Object.keys(search).filter(name => name !== "sort" && name !== "tasks");
  const ways = (conditions as (Field | "since" | "until")[]).map(field => {
    const { [field]: value, ...rest } = search;
    return { name: `Remove filter “${names[field]}: ${value}”`, search: rest };
  });
  if (!search.tasks && !search.parent && !search.id && !search.host) {
    ways.push({ name: "Include steps", search: { ...search, tasks: "yes" } });
  }
  return ways;
}

function NothingMatches({ search }: { search: ListSearch }): ReactNode {
  const navigate = useNavigate({ from: "/executions" });
  const { data: best } = useQuery({
    queryKey: ["ways out", search],
    queryFn: async ({ signal }) => {
      const count = async (way: Omit<Way, "count">): Promise<Way> => {
        const page = await listExecutions(toFilter(way.search, Date.now()), { limit: 1, signal });
        return { ...way, count: page.total ?? page.rows.length };
      };
      const ways = await Promise.all(waysOut(search).map(count));
      return ways.sort((a, b) => b.count - a.count).find(way => way.count > 0) ?? null;
    },
  });
  return (
    <Notice title="No results">
      {best && (
        <button
          type="button"
          className="button primary"
          onClick={() => void navigate({ search: best.search })}
        >
          {best.name}
        </button>
      )}
      <button type="button" className="button" onClick={() => void navigate({ search: {} })}>
        Clear filters
      </button>
    </Notice>
  );
}
