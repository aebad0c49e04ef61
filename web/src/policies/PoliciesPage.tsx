import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useRef } from "react";
import { policiesQuery } from "../catalog/policies.ts";
import { usePacksFor } from "../catalog/usePacksFor.ts";
import { Icon } from "../ui/Icon.tsx";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { hasWords } from "../ui/words.ts";
import { describePolicy } from "./describe.ts";
import { PolicyTarget } from "./PolicyTarget.tsx";

const route = getRouteApi("/policies");

/** What limits and repeats the executions of actions. */
export function PoliciesPage(): ReactNode {
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const policies = useQuery(policiesQuery);
  const canCreate = usePacksFor("policy").length > 0;
  const text = useDeferredValue(q);
  const table = useRef<HTMLTableElement>(null);
  useRowKeys(table);
  const found = (policies.data ?? []).filter(policy =>
    hasWords(text, [policy.ref, policy.resource_ref, policy.description, describePolicy(policy)]),
  );
  return (
    <div className="page">
      <header>
        <h1>Policies</h1>
        <SearchField
          name="Search policies"
          placeholder="Name or action"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
        {canCreate && (
          <Link className="button primary" to="/policies/new">
            <Icon name="plus" /> New policy
          </Link>
        )}
      </header>
      {policies.isPending && <Skeleton />}
      <ListLimit list={policies.data} name="policies" />
      {policies.error && <Failure error={policies.error} retry={policies.refetch} />}
      {policies.data && found.length === 0 && (
        <Notice title={text ? `No policies match "${text}"` : "No policies yet"}>
          {text ? (
            <Link className="button" to="/policies">
              Clear search
            </Link>
          ) : (
            <p>Policies limit an action's concurrency, keep it to a window, require approval, or retry it.</p>
          )}
          {!text && canCreate && (
            <Link className="button primary" to="/policies/new">
              Create a policy
            </Link>
          )}
        </Notice>
      )}
      {found.length > 0 && (
        <table className="rows" aria-label="Policies" ref={table}>
          <thead>
            <tr>
              <th>Policy</th>
              <th>Applies to</th>
              <th>Effect</th>
            </tr>
          </thead>
          <tbody>
            {found.map(policy => (
              <tr key={policy.ref}>
                <td>
                  <Link to="/policies/$ref" params={{ ref: policy.ref }}>
                    {policy.ref}
                  </Link>
                </td>
                <td data-label="Applies to">
                  <PolicyTarget target={policy.resource_ref} />
                </td>
                <td data-label="Effect">
                  {describePolicy(policy)}
                  {!policy.enabled && <span className="quiet-text"> (off)</span>}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </div>
  );
}
