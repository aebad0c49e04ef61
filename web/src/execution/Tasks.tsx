import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import { lazy, type ReactNode, Suspense } from "react";
import type { Row } from "../api/executions.ts";
import { isCompleted } from "../api/status.ts";
import type { Table } from "../api/table.ts";
import { useKeys } from "../ui/keys.ts";
import { Notice, Skeleton } from "../ui/Notice.tsx";
import { workflowQuery } from "./queries.ts";
import type { RunSearch } from "./search.ts";
import { useStepWord } from "./stepWord.ts";
import { Timeline } from "./timeline/Timeline.tsx";
import { useFailedKeys } from "./useFailedKeys.ts";

const GraphView = lazy(async () => ({ default: (await import("./graph/GraphView.tsx")).GraphView }));
const TableView = lazy(async () => ({ default: (await import("./table/TableView.tsx")).TableView }));

export type Layout = "table" | "timeline" | "graph";

interface Props {
  root: Row;
  layout: Layout;
  /** Absent unless there are several items. */
  table: Table | undefined;
  selected: string;
  path: Row[];
  search: RunSearch;
}

/** The work of an execution: by item, in time or as a graph. */
export function Tasks(props: Props): ReactNode {
  const { root, layout, table, search } = props;
  const { Step } = useStepWord();
  return (
    <section className="tasks" aria-label={root.isWorkflow ? `${Step}s` : undefined}>
      {root.isWorkflow && <Header {...props} />}
      <Suspense fallback={<Skeleton />}>
        {layout === "table" && table ? <TableView table={table} search={search} /> : <Flow {...props} />}
      </Suspense>
    </section>
  );
}

function Header({ root, layout, table }: Props): ReactNode {
  const navigate = useNavigate({ from: "/executions/$id" });
  const tabs: { layout: Layout; name: string; key: string; as: RunSearch["as"] }[] = [
    { layout: "timeline", name: "Timeline", key: "t", as: table && "timeline" },
    { layout: "graph", name: "Graph", key: "v", as: "graph" },
  ];
  if (table) {
    tabs.unshift({
      layout: "table",
      name: table.has_only_hosts ? "Hosts" : "Items",
      key: "h",
      as: undefined,
    });
  }
  const withLayout =
    (tab: (typeof tabs)[number]) =>
    (old: RunSearch): RunSearch => ({
      ...old,
      as: tab.as,
      zoom: tab.layout === "table" ? undefined : old.zoom,
    });
  useKeys(
    tabs.map(tab => ({
      key: tab.key,
      does: `Show ${tab.name.toLowerCase()}`,
      run: () => void navigate({ search: withLayout(tab), replace: true }),
    })),
  );
  return (
    <header>
      <nav className="tabs" aria-label="Layout">
        {tabs.map(tab => (
          <Link
            key={tab.layout}
            from="/executions/$id"
            to="."
            search={withLayout(tab)}
            replace
            activeOptions={{ exact: true }}
            aria-current={tab.layout === layout ? "true" : undefined}
          >
            {tab.name}
          </Link>
        ))}
      </nav>
      <h2>
        <Link to="." search={old => ({ ...old, task: root.id, host: undefined, line: undefined })} replace>
          Entire workflow
        </Link>
      </h2>
    </header>
  );
}

/** The tasks of a workflow, in time or as a graph. */
function Flow({ root, layout, selected, path, search }: Props): ReactNode {
  const { data } = useQuery(workflowQuery(root.id));
  const { step } = useStepWord();
  useFailedKeys(root.id, selected);
  if (data?.tasks.length === 0 && data.graph.nodes.length === 0) {
    return (
      <div className="timeline">
        <Notice title={whyEmpty(root, step)} />
      </div>
    );
  }
  if (layout === "graph") return <GraphView root={root} selected={selected} />;
  return <Timeline root={root} selected={selected} path={path} zoom={search.zoom} />;
}

/** Returns why the server has no tasks for a workflow. */
function whyEmpty({ status, phases }: Row, step: string): string {
  if (!isCompleted(status)) return "The workflow hasn't started yet";
  const hasStarted = phases.some(phase => phase.status === "running");
  if (status === "canceled" && !hasStarted) return "The workflow was canceled before it started";
  return `No ${step}s are recorded for this workflow`;
}
