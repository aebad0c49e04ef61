import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Row } from "../api/executions.ts";
import { isCompleted } from "../api/status.ts";
import { useSession } from "../session.ts";
import { useKeys } from "../ui/keys.ts";
import { Notice } from "../ui/Notice.tsx";
import { GraphView } from "./graph/GraphView.tsx";
import { workflowQuery } from "./queries.ts";
import type { RunSearch } from "./search.ts";
import { Timeline } from "./timeline/Timeline.tsx";
import { useFailedKeys } from "./useFailedKeys.ts";

interface Props {
  root: Row;
  selected: string;
  path: Row[];
  search: RunSearch;
}

/** The tasks of a workflow, in time or as a graph. */
export function Tasks({ root, selected, path, search }: Props): ReactNode {
  const navigate = useNavigate({ from: "/executions/$id" });
  const isGraph = search.as === "graph";
  const { data } = useQuery(workflowQuery(root.id, useSession().isOlder));
  const isEmpty = data?.tasks.length === 0 && data.graph.nodes.length === 0;
  useFailedKeys(root.id, selected);
  const show = (as: RunSearch["as"]): void =>
    void navigate({ search: old => ({ ...old, as }), replace: true });
  useKeys([
    { key: "t", does: "Show timeline", run: () => show(undefined) },
    { key: "v", does: "Show graph", run: () => show("graph") },
  ]);
  return (
    <section className="tasks" aria-label="Tasks">
      <header>
        <h2>
          <Link to="." search={old => ({ ...old, task: root.id, line: undefined })} replace>
            Entire workflow
          </Link>
        </h2>
        <nav className="tabs" aria-label="Layout">
          <Link
            to="."
            search={old => ({ ...old, as: undefined })}
            replace
            activeOptions={{ exact: true }}
            aria-current={isGraph ? undefined : "true"}
          >
            Timeline
          </Link>
          <Link
            to="."
            search={old => ({ ...old, as: "graph" as const })}
            replace
            activeOptions={{ exact: true }}
            aria-current={isGraph ? "true" : undefined}
          >
            Graph
          </Link>
        </nav>
      </header>
      {isEmpty ? (
        <div className="timeline">
          <Notice title={whyEmpty(root)} />
        </div>
      ) : isGraph ? (
        <GraphView root={root} selected={selected} />
      ) : (
        <Timeline root={root} selected={selected} path={path} zoom={search.zoom} />
      )}
    </section>
  );
}

/** Returns why the server has no tasks for a workflow. */
function whyEmpty({ status, phases }: Row): string {
  if (!isCompleted(status)) return "The workflow hasn't started yet";
  const hasStarted = phases.some(phase => phase.status === "running");
  if (status === "canceled" && !hasStarted) return "The workflow was canceled before it started";
  return "No tasks are recorded for this workflow";
}
