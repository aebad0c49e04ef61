import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { listFailedEnforcements, MAX_FAILED_ENFORCEMENTS } from "../api/events.ts";
import { every } from "../api/every.ts";
import { useCan } from "../permissions.ts";
import { Time } from "../time/Time.tsx";
import { ListLimit } from "../ui/ListLimit.tsx";
import { ShortList } from "../ui/ShortList.tsx";
import { LoadState } from "./Panel.tsx";

const DAY = 86_400_000;
const REFRESH_INTERVAL = 30_000;

/** The rules that matched an event in the last 24 hours but couldn't start their action, each with its latest error. */
export function RuleFailures(): ReactNode {
  const canList = useCan("rule_enforcement_list") === true;
  const failures = useQuery({
    queryKey: ["rule failures"],
    queryFn: ({ signal }) => listFailedEnforcements(Date.now() - DAY, signal),
    refetchInterval: every(REFRESH_INTERVAL),
    staleTime: 0,
    enabled: canList,
  });
  if (!canList) return null;
  const all = failures.data ?? [];
  const ofRule = (ref: string) => all.filter(({ rule }) => rule.ref === ref);
  const latest = all.filter(failure => ofRule(failure.rule.ref)[0] === failure);
  return (
    <>
      <LoadState of={[failures]} />
      <ShortList>
        {latest.map(({ rule: { ref }, failure_reason, enforced_at }) => {
          const count = ofRule(ref).reduce((sum, failure) => sum + (failure.count ?? 1), 0);
          return (
            <li key={ref}>
              <Link to="/rules/$ref" params={{ ref }}>
                {ref}
              </Link>
              <span className="state" data-group="failed">
                {count === 1 ? "1 failure" : `${count} failures`}
              </span>
              <p>
                {failure_reason} · Last seen <Time at={Date.parse(enforced_at)} />
              </p>
            </li>
          );
        })}
      </ShortList>
      <ListLimit list={failures.data} name="failures" limit={MAX_FAILED_ENFORCEMENTS} />
    </>
  );
}
