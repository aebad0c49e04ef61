import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useActions } from "../catalog/actions.ts";
import { routesQuery } from "../catalog/packs.ts";
import { usePolicies } from "../catalog/policies.ts";
import { triggerTypesQuery, useRules } from "../rules/queries.ts";
import { useSensors } from "../sensors/queries.ts";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice } from "../ui/Notice.tsx";

/** What a pack defines, with links. */
export function Contents({ pack }: { pack: string }): ReactNode {
  const actions = useActions();
  const rules = useRules();
  const sensors = useSensors();
  const triggers = useQuery(triggerTypesQuery);
  const policies = usePolicies();
  const routes = useQuery(routesQuery);
  const isOwn = (item: { pack: string }): boolean => item.pack === pack;
  if (
    [actions, rules, sensors, triggers, policies, routes].every(list => list.data && !list.data.some(isOwn))
  ) {
    return (
      <Notice title="No actions or rules yet">
        <p>
          Create a <Link to="/workflows">workflow</Link> or a <Link to="/rules">rule</Link> in this pack, or{" "}
          <Link to="/packs/$ref" params={{ ref: pack }} search={{ show: "files" }}>
            add files
          </Link>
          .
        </p>
      </Notice>
    );
  }
  return (
    <>
      <Part name="Actions" error={actions.error}>
        {actions.data?.filter(isOwn).map(({ ref, name, description }) => (
          <li key={ref}>
            <Link to="/actions/$ref" params={{ ref }}>
              {name}
            </Link>{" "}
            <span className="quiet-text">{description}</span>
          </li>
        ))}
      </Part>
      <Part name="Rules" error={rules.error}>
        {rules.data?.filter(isOwn).map(({ ref = "", name, description }) => (
          <li key={ref}>
            <Link to="/rules/$ref" params={{ ref }}>
              {name}
            </Link>{" "}
            <span className="quiet-text">{description}</span>
          </li>
        ))}
      </Part>
      <Part name="Sensors" all={sensors.data} error={sensors.error}>
        {sensors.data?.filter(isOwn).map(({ ref, name, description }) => (
          <li key={ref}>
            <Link to="/sensors/$ref" params={{ ref }}>
              {name}
            </Link>{" "}
            <span className="quiet-text">{description}</span>
          </li>
        ))}
      </Part>
      <Part name="Triggers" all={triggers.data} error={triggers.error}>
        {triggers.data?.filter(isOwn).map(({ ref, name, description }) => (
          <li key={ref}>
            <Link to="/triggers/$ref" params={{ ref }}>
              {name}
            </Link>{" "}
            <span className="quiet-text">{description}</span>
          </li>
        ))}
      </Part>
      <Part name="Policies" all={policies.data} error={policies.error}>
        {policies.data?.filter(isOwn).map(({ ref, name, resource_ref }) => (
          <li key={ref}>
            <Link to="/policies/$ref" params={{ ref }}>
              {name}
            </Link>{" "}
            <span className="quiet-text">{resource_ref}</span>
          </li>
        ))}
      </Part>
      <Part name="Routes" error={routes.error}>
        {routes.data?.filter(isOwn).map(({ ref, name, destination }) => (
          <li key={ref}>
            {name} <span className="quiet-text">{destination}</span>
          </li>
        ))}
      </Part>
    </>
  );
}

interface PartProps {
  name: string;
  /** The entries of all packs, if their number is limited. */
  all?: unknown[] | undefined;
  error: Error | null;
  children: ReactNode[] | undefined;
}

function Part({ name, all, error, children = [] }: PartProps): ReactNode {
  const limit = <ListLimit list={all} name={name.toLowerCase()} />;
  if (!error && children.length === 0) return limit;
  return (
    <section aria-label={name}>
      <h2>{name}</h2>
      {limit}
      {error && <Failure error={error} />}
      {children.length > 0 && <ul className="contents">{children}</ul>}
    </section>
  );
}
