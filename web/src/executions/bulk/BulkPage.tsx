import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { Time } from "../../time/Time.tsx";
import { OPERATIONS } from "../selection.ts";
import { BulkProgress } from "./BulkProgress.tsx";
import { bulkQuery } from "./queries.ts";

const route = getRouteApi("/executions/bulk/$id");

/** A change of many executions: who asked for it, and how far it has come. */
export function BulkPage(): ReactNode {
  const { id } = route.useParams();
  const { data } = useQuery(bulkQuery(id));
  return (
    <div className="page narrow">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/executions">Executions</Link>
        </nav>
        <h1>
          {data
            ? `${OPERATIONS[data.change].name}: ${data.total.toLocaleString("en")} executions`
            : "Bulk operation"}
        </h1>
        {data && (
          <p>
            Requested by {data.user}, <Time at={Date.parse(data.created_at)} />
          </p>
        )}
      </header>
      <BulkProgress id={id} />
    </div>
  );
}
