import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useMemo, useRef } from "react";
import { TIMERS } from "../api/events.ts";
import { type Activity, enableRule, type RuleSummary } from "../api/rules.ts";
import { usePacksFor } from "../catalog/usePacksFor.ts";
import { useCan, useChangeable } from "../permissions.ts";
import { Time, ZonedTime } from "../time/Time.tsx";
import { ActivityBars, sum } from "../ui/ActivityBars.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { Switch } from "../ui/Switch.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { firstRows, useRowLimit } from "../ui/useRowLimit.tsx";
import { BrakeList } from "./brakes/BrakeList.tsx";
import { brakesOf, labelOf, useBrakes } from "./brakes/useBrakes.ts";
import { FoundRules } from "./FoundRules.tsx";
import { findRules, groupRules } from "./find.ts";
import { activityQuery, rulesQuery } from "./queries.ts";
import { scheduleOf } from "./schedule.ts";
import { useNextTimes } from "./useNextTimes.ts";

const route = getRouteApi("/rules");

/** All rules, to switch them on and off and to see whether they fire. */
export function RulesPage(): ReactNode {
  const { q = "", by } = route.useSearch();
  const navigate = route.useNavigate();
  const rules = useQuery(rulesQuery);
  const { data: activity } = useQuery({
    ...activityQuery,
    enabled: useCan("rule_enforcement_list") === true,
  });
  const { data: brakes } = useBrakes();
  const text = useDeferredValue(q);
  const found = useMemo(() => findRules(rules.data ?? [], text), [rules.data, text]);
  const groups = useMemo(() => groupRules(found, by ?? "pack"), [found, by]);
  const [limit, more] = useRowLimit(`rules ${by} ${text}`, found.length);
  const changeable = useChangeable("rule", rules.data?.map(rule => rule.ref ?? "") ?? []);
  const nextTimes = useNextTimes(rules.data?.some(({ trigger }) => TIMERS.has(trigger?.type ?? "")) ?? false);
  const table = useRef<HTMLTableElement>(null);
  useRowKeys(table);
  return (
    <div className="page">
      <header>
        <h1>Rules</h1>
        <SearchField
          name="Search rules"
          placeholder="Name, trigger or action"
          text={q}
          onChange={q => void navigate({ search: old => ({ ...old, q }), replace: true })}
        />
        <label>
          Group by{" "}
          <select
            className="input"
            value={by ?? "pack"}
            onChange={event => {
              const { value } = event.target;
              void navigate({ search: old => ({ ...old, by: value === "trigger" ? value : undefined }) });
            }}
          >
            <option value="pack">pack</option>
            <option value="trigger">trigger</option>
          </select>
        </label>
        <NewRule />
      </header>
      {rules.data && <BrakeList />}
      {rules.isPending && <Skeleton />}
      {rules.error && (
        <Failure
          error={rules.error}
          retry={rules.refetch}
          asOf={rules.data ? rules.dataUpdatedAt : undefined}
        />
      )}
      {rules.data?.length === 0 && (
        <Notice title="No rules yet">
          <p>A rule runs an action when an event matches its conditions.</p>
          <NewRule />
          <pre>st2 rule create rule.yaml</pre>
        </Notice>
      )}
      {rules.data && rules.data.length > 0 && groups.length === 0 && (
        <Notice title={`No rules match "${text}"`}>
          <Link to="/rules" className="button">
            Clear search
          </Link>
        </Notice>
      )}
      {text !== "" && <FoundRules rules={found.filter(rule => changeable?.has(rule.ref ?? ""))} />}
      {groups.length > 0 && (
        <table className="rows" aria-label="Rules" ref={table}>
          <thead>
            <tr>
              <th>Enabled</th>
              <th>Rule</th>
              <th>Trigger</th>
              <th>Action</th>
              <th>Last active</th>
              <th>Last 7 days</th>
            </tr>
          </thead>
          {firstRows(groups, limit).map(([name, rules]) => (
            <tbody key={name}>
              <tr>
                <th scope="rowgroup" colSpan={6}>
                  {name}
                </th>
              </tr>
              {rules.map(rule => (
                <Line
                  key={rule.ref}
                  rule={rule}
                  brake={brakes && labelOf(brakesOf(brakes, rule))}
                  activity={activity && (activity[rule.ref ?? ""] ?? null)}
                  next={nextTimes.get(rule.trigger?.ref ?? "")}
                  canChange={changeable?.has(rule.ref ?? "") ?? false}
                />
              ))}
            </tbody>
          ))}
        </table>
      )}
      {more}
    </div>
  );
}

function NewRule(): ReactNode {
  return (
    usePacksFor("rule").length > 0 && (
      <Link to="/rules/new" className="button primary">
        <Icon name="plus" /> New rule
      </Link>
    )
  );
}

/** How often a rule has fired lately, and how often it or its execution has failed. */
function Fired({ activity }: { activity: Activity | null }): ReactNode {
  if (!activity) return <span className="quiet-text">No activity</span>;
  const { fired, failed_runs } = activity;
  const good = fired.map((count, day) => count - (failed_runs?.[day] ?? 0));
  const failed = activity.failed.map((count, day) => count + (failed_runs?.[day] ?? 0));
  const text = `${sum(fired)} fired, ${sum(failed)} failed`;
  return <ActivityBars counts={{ good, failed }} text={text} />;
}

interface LineProps {
  rule: RuleSummary;
  /** `null` if the rule did nothing lately, `undefined` while that isn't known. */
  activity: Activity | null | undefined;
  /** When the rule's timer fires next. */
  next: string | undefined;
  /** Label of a mute or suspension. */
  brake: string | undefined;
  canChange: boolean;
}

function Line({ rule, activity, next, brake, canChange }: LineProps): ReactNode {
  const { ref, name, description, enabled, trigger, action } = rule;
  const client = useQueryClient();
  const switching = useMutation({
    mutationFn: (isOn: boolean) => enableRule(ref, isOn),
    onSettled: () => client.invalidateQueries({ queryKey: ["rules"] }),
  });
  return (
    <tr>
      <td data-label="Enabled">
        <Switch
          name={ref}
          isOn={switching.isPending ? switching.variables : enabled}
          isDisabled={!canChange || switching.isPending}
          onChange={() => switching.mutate(!enabled)}
        />
        {switching.error && <span role="alert">{switching.error.message}</span>}
      </td>
      <td>
        <Link to="/rules/$ref" params={{ ref }}>
          {name}
        </Link>{" "}
        {brake && <b>{brake} </b>}
        <span className="quiet-text">{description}</span>
      </td>
      <td data-label="Trigger">
        {trigger?.type && (
          <Link to="/triggers/$ref" params={{ ref: trigger.type }}>
            {trigger.type}
          </Link>
        )}{" "}
        <span className="quiet-text">
          {trigger && scheduleOf(trigger)}
          {enabled && next && (
            <>
              , next <ZonedTime at={Date.parse(next)} zone={trigger?.parameters.timezone?.toString()} />
            </>
          )}
        </span>
      </td>
      <td data-label="Action">
        <Link to="/actions/$ref" params={{ ref: action.ref }}>
          {action.ref}
        </Link>
      </td>
      <td data-label="Last active">{activity?.last && <Time at={Date.parse(activity.last)} />}</td>
      <td data-label="Last 7 days">{activity !== undefined && <Fired activity={activity} />}</td>
    </tr>
  );
}
