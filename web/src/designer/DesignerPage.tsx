import { useQuery } from "@tanstack/react-query";
import { getRouteApi } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { getWorkflowDefinition } from "../api/workflows.ts";
import { READ_ONLY_PACK } from "../catalog/packState.ts";
import { isWorkflow } from "../catalog/runners.ts";
import { uidOf, usePermissions } from "../permissions.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { useAnalysis } from "./analysis/useAnalysis.ts";
import { Designer } from "./Designer.tsx";
import "./designer.css";

const route = getRouteApi("/workflows/$ref");

/** A workflow as a graph and as its text, which are one document. */
export function DesignerPage(): ReactNode {
  const { ref } = route.useParams();
  return <WorkflowPage key={ref} name={ref} />;
}

function WorkflowPage({ name }: { name: string }): ReactNode {
  // Its worker starts while the definition is on its way.
  const [known, analyse] = useAnalysis();
  const workflow = useQuery({
    queryKey: ["workflow definition", name],
    queryFn: ({ signal }) => getWorkflowDefinition(name, signal),
    // Read once each time that the page is opened: what is in the editor belongs to the user.
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });
  const allowed = usePermissions([{ permission: "action_modify", uid: uidOf("action", name) }]);
  const fault = blockingError(workflow);
  if (fault) return <Failure error={fault} retry={workflow.refetch} />;
  if (!workflow.data || !allowed) return <Skeleton />;
  const { action } = workflow.data;
  if (!isWorkflow(action.runner_type)) return <Notice title={`${name} is not a workflow`} />;
  const isReadOnly = action.pack === READ_ONLY_PACK || !allowed[0];
  return <Designer workflow={workflow.data} isReadOnly={isReadOnly} known={known} analyse={analyse} />;
}
