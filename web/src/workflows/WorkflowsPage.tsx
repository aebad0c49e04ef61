import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useRef, useState } from "react";
import { LastDays } from "../actions/LastDays.tsx";
import { createSteps, createWorkflow } from "../api/workflows.ts";
import { actionsQuery, useActivity } from "../catalog/actions.ts";
import { findActions } from "../catalog/find.ts";
import { FIRST_PACK, preferredPack } from "../catalog/preferredPack.ts";
import { isWorkflow } from "../catalog/runners.ts";
import { usePacksFor } from "../catalog/usePacksFor.ts";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { useRowLimit } from "../ui/useRowLimit.tsx";
import { NameDialog } from "./NameDialog.tsx";
import "../actions/actions.css";

const route = getRouteApi("/workflows");

/** The actions that are workflows. Each opens in the designer. */
export function WorkflowsPage(): ReactNode {
  const page = useRef<HTMLDivElement>(null);
  useRowKeys(page);
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const actions = useQuery(actionsQuery);
  const activity = useActivity();
  const [isNaming, setNaming] = useState(false);
  const workflows = (actions.data ?? []).filter(action => isWorkflow(action.runner_type));
  const found = findActions(workflows, q);
  const [limit, more] = useRowLimit(`workflows ${q}`, found.length);
  const canCreate = usePacksFor("action").length > 0;
  return (
    <div className="page actions" ref={page}>
      <header>
        <h1>Workflows</h1>
        <SearchField
          name="Search workflows"
          placeholder="Name or description"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
        {canCreate && (
          <button type="button" className="button primary" onClick={() => setNaming(true)}>
            <Icon name="plus" /> New workflow
          </button>
        )}
      </header>
      {actions.isPending && <Skeleton />}
      {actions.error && <Failure error={actions.error} retry={actions.refetch} />}
      {actions.data && found.length === 0 && (
        <Notice title={workflows.length === 0 ? "No workflows yet" : `No workflows match "${q}"`}>
          {workflows.length > 0 ? (
            <Link to="/workflows" className="button">
              Clear search
            </Link>
          ) : (
            <p>A workflow runs multiple actions in sequence or in parallel.</p>
          )}
        </Notice>
      )}
      <ul aria-label="Workflows">
        {found.slice(0, limit).map(action => (
          <li key={action.ref} data-enabled={action.enabled}>
            <Link className="row-link" to="/workflows/$ref" params={{ ref: action.ref }}>
              {action.ref}
            </Link>
            <span>{action.description}</span>
            <LastDays action={action.ref} counts={activity?.get(action.ref)} />
          </li>
        ))}
      </ul>
      {more}
      {isNaming && (
        <NewWorkflow taken={workflows.map(action => action.name)} onClose={() => setNaming(false)} />
      )}
    </div>
  );
}

function NewWorkflow({ taken, onClose }: { taken: string[]; onClose: () => void }): ReactNode {
  let name = "new_workflow";
  for (let number = 2; taken.includes(name); number++) name = `new_workflow_${number}`;
  const navigate = route.useNavigate();
  const client = useQueryClient();
  const [format, setFormat] = useState("steps");
  const making = useMutation({
    mutationFn: ({ pack, name }: { pack: string; name: string }) =>
      (format === "steps" ? createSteps : createWorkflow)(pack, name),
    onSuccess: action => {
      void client.invalidateQueries({ queryKey: actionsQuery.queryKey });
      return navigate({ to: "/workflows/$ref", params: { ref: action.ref }, search: {} });
    },
  });
  return (
    <NameDialog
      title="New workflow"
      submit="Create"
      name={name}
      isPending={making.isPending}
      error={making.error}
      pack={preferredPack() === "default" ? FIRST_PACK : undefined}
      onSubmit={making.mutate}
      onClose={onClose}
    >
      <label className="field">
        <span>Format</span>
        <select className="input" value={format} onChange={event => setFormat(event.target.value)}>
          <option value="steps">Steps that run in order</option>
          <option value="orquesta">Orquesta graph with parallel branches</option>
        </select>
      </label>
    </NameDialog>
  );
}
