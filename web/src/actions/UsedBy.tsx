import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { actionsQuery } from "../catalog/actions.ts";
import { usePermissions } from "../permissions.ts";
import { rulesQuery } from "../rules/queries.ts";
import { Failure } from "../ui/Notice.tsx";
import { findWorkflows } from "./uses.ts";

/** The rules and the workflows that use an action. */
export function UsedBy({ action }: { action: string }): ReactNode {
  const [canListRules, canListActions] =
    usePermissions([{ permission: "rule_list" }, { permission: "action_list" }]) ?? [];
  const rules = useQuery({ ...rulesQuery, enabled: canListRules === true });
  const own = rules.data?.filter(rule => rule.action.ref === action) ?? [];
  if (!canListRules && !canListActions) return null;
  return (
    <section className="used-by" aria-label="Used by">
      <h2>Used by</h2>
      {rules.data && own.length === 0 && <p>No rules use this action.</p>}
      <ul>
        {own.map(({ ref = "", enabled }) => (
          <li key={ref}>
            Rule{" "}
            <Link to="/rules/$ref" params={{ ref }}>
              {ref}
            </Link>
            {!enabled && " (disabled)"}
          </li>
        ))}
      </ul>
      {canListActions && <Workflows action={action} />}
    </section>
  );
}

/** Workflows are looked for on request, as all of their definitions have to be read. */
function Workflows({ action }: { action: string }): ReactNode {
  const [isWanted, setWanted] = useState(false);
  const actions = useQuery({ ...actionsQuery, enabled: isWanted });
  const found = useQuery({
    queryKey: ["workflows with", action],
    queryFn: ({ signal }) => findWorkflows(action, actions.data ?? [], signal),
    enabled: isWanted && actions.data !== undefined,
  });
  const error = actions.error ?? found.error;
  if (!isWanted) {
    return (
      <button type="button" className="button" onClick={() => setWanted(true)}>
        Search workflows
      </button>
    );
  }
  if (error) return <Failure error={error} />;
  if (!found.data) return <p role="status">Searching workflows…</p>;
  const { workflows, hidden } = found.data;
  return (
    <>
      {workflows.length === 0 && (
        <p role="status">No workflows {hidden > 0 && "that you can view "}use this action.</p>
      )}
      <ul>
        {workflows.map(ref => (
          <li key={ref}>
            Workflow{" "}
            <Link to="/workflows/$ref" params={{ ref }}>
              {ref}
            </Link>
          </li>
        ))}
      </ul>
      {workflows.length > 0 && hidden > 0 && <p>Workflows that you can't view weren't searched.</p>}
    </>
  );
}
