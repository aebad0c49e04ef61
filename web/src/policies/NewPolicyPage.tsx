import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { policyTypesQuery } from "../catalog/policies.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { PolicyForm } from "./PolicyForm.tsx";

const route = getRouteApi("/policies/new");

/** The form for a new policy, which depends on its type. */
export function NewPolicyPage(): ReactNode {
  const { action } = route.useSearch();
  const navigate = route.useNavigate();
  const types = useQuery(policyTypesQuery);
  const [chosen, setChosen] = useState<string>();
  const fault = blockingError(types);
  if (fault) return <Failure error={fault} retry={types.refetch} />;
  if (!types.data) return <Skeleton />;
  const type = types.data.find(type => type.ref === chosen) ?? types.data[0];
  return (
    <div className="page narrow">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/policies">Policies</Link>
        </nav>
        <h1>New policy</h1>
      </header>
      <label className="field">
        <span>Type</span>
        <select className="input" value={type?.ref} onChange={event => setChosen(event.target.value)}>
          {types.data.map(type => (
            <option key={type.ref} value={type.ref}>
              {type.description}
            </option>
          ))}
        </select>
      </label>
      {type && (
        <PolicyForm
          key={type.ref}
          type={type}
          action={action}
          onSaved={({ ref }) => void navigate({ to: "/policies/$ref", params: { ref }, search: {} })}
        />
      )}
    </div>
  );
}
