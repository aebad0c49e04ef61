import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import { type KeyboardEvent, memo, type ReactNode, useId, useRef, useState } from "react";
import type { Histogram } from "../api/executions.ts";
import { getFilterValues } from "../api/executions.ts";
import { GROUPS, STATUSES } from "../api/status.ts";
import { useCan } from "../permissions.ts";
import { poolsQuery } from "../pools/usePools.ts";
import { useSession } from "../session.ts";
import { StatusIcon } from "../status/StatusIcon.tsx";
import { useZone } from "../time/zone.ts";
import { Icon } from "../ui/Icon.tsx";
import { useKeys } from "../ui/keys.ts";
import { sumGroups } from "./chart/bars.ts";
import {
  chipsOf,
  FIELDS,
  type Field,
  ID_START,
  type ListSearch,
  negate,
  otherRange,
  QUICK,
  RANGES,
  statusText,
} from "./search.ts";
import { parseConditions, type Suggestion, suggest, type Values } from "./suggest.ts";

interface Props {
  search: ListSearch;
  /** The counts beside the statuses; `undefined` until they are known. */
  histogram: Histogram | undefined;
}

/** Conditions of the list: statuses as buttons, the time, and everything else as chips. */
export const FilterBar = memo(function FilterBar({ search, histogram }: Props): ReactNode {
  const navigate = useNavigate({ from: "/executions" });
  const set = (changes: Partial<ListSearch>): void =>
    void navigate({ search: old => ({ ...old, ...changes }) as ListSearch });
  const counts = histogram && sumGroups(histogram.bars.map(bar => bar.counts));
  const zone = useZone();
  const other = otherRange(search, zone);
  return (
    <search className="filters">
      <nav className="quick" aria-label="Status">
        {QUICK.map(({ name, groups }) => {
          const status = statusText(groups) || undefined;
          const [group] = groups;
          return (
            <Link
              key={name}
              to="/executions"
              search={old => ({ ...old, status }) as ListSearch}
              activeOptions={{ exact: true }}
              aria-current={(search.status ?? "") === (status ?? "") ? "true" : undefined}
            >
              {group && <StatusIcon status={GROUPS[group][0]} />}
              {name}
              {group && (counts?.get(group) ?? 0) > 0 && (
                <small>{counts?.get(group)?.toLocaleString("en")}</small>
              )}
            </Link>
          );
        })}
      </nav>
      <select
        className="input"
        aria-label="Time"
        value={other === null ? (search.since ?? "") : OTHER}
        onChange={event => {
          if (event.target.value !== OTHER) set({ since: event.target.value, until: undefined } as Times);
        }}
      >
        <option value="">All time</option>
        {RANGES.map(([span, name]) => (
          <option key={span} value={span}>
            {name}
          </option>
        ))}
        {other !== null && <option value={OTHER}>{other}</option>}
      </select>
      <Conditions search={search} set={set} />
      <label className="with-tasks" title="Also list the steps and tasks of workflows">
        <input
          type="checkbox"
          checked={search.tasks === "yes" || search.host !== undefined}
          disabled={search.host !== undefined}
          onChange={event => set({ tasks: event.target.checked ? "yes" : undefined } as Partial<ListSearch>)}
        />
        Include steps
      </label>
    </search>
  );
});

type Times = Pick<ListSearch, "since" | "until">;

/** Value of the option for a range that isn't in the list. */
const OTHER = "other";

async function readValues(signal: AbortSignal): Promise<Values> {
  const found = await getFilterValues(["action", "user", "rule", "trigger_type"], signal);
  const texts = (values?: (string | null)[] | null): string[] =>
    values?.filter(value => value !== null) ?? [];
  return {
    action: texts(found.action),
    user: texts(found.user),
    rule: texts(found.rule),
    trigger: texts(found.trigger_type),
  };
}

/** A condition. A click on its name turns it into the opposite, where there is one. */
function Condition(props: { field: Field; value: string; set: (value: string) => void }): ReactNode {
  const { field, value, set } = props;
  const isNot = value.startsWith("!");
  const opposite = negate(field, value);
  const name = isNot ? `${FIELDS[field]} not` : FIELDS[field];
  return (
    <>
      {opposite === null ? (
        <small>{name}</small>
      ) : (
        <button
          type="button"
          className="condition-name"
          title={isNot ? "Include instead" : "Exclude instead"}
          onClick={() => set(opposite)}
        >
          {name}
        </button>
      )}
      {isNot ? value.slice(1) : value}
    </>
  );
}

/** Chips, and a field that finds values of all fields at once. */
function Conditions({
  search,
  set,
}: {
  search: ListSearch;
  set: (changes: Partial<ListSearch>) => void;
}): ReactNode {
  const [typed, setTyped] = useState("");
  const [isOpen, setOpen] = useState(false);
  const [active, setActive] = useState(0);
  const input = useRef<HTMLInputElement>(null);
  const id = useId();
  const navigate = useNavigate();
  const canList = useCan("execution_views_filters_list");
  const values = useQuery({
    queryKey: ["filter values"],
    queryFn: ({ signal }) => readValues(signal),
    enabled: isOpen && canList === true,
    staleTime: 60_000,
  });
  const { data: pools = [] } = useQuery({ ...poolsQuery, enabled: useCan("pool_list") === true && isOpen });
  const pool = pools.length > 1 ? pools.map(({ name }) => name) : [];
  useKeys([{ key: "/", does: "Filter", run: () => input.current?.focus() }]);

  const { user } = useSession();
  const chosen = chipsOf(search);
  const known = typed === "" ? values.data : { status: STATUSES, pool, ...values.data };
  const suggestions = isOpen ? suggest(typed, known ?? {}) : [];
  const apply = (conditions: ListSearch): void => {
    // The address has the name, as a link shows others the same.
    const name = conditions.user?.replace(/^(!?)me$/, `$1${user.name}`);
    set(name === undefined ? conditions : { ...conditions, user: name });
    setTyped("");
    setActive(0);
    setOpen(false);
  };
  const choose = ({ field, value }: Suggestion): void => apply({ [field]: value });
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) {
      event.preventDefault();
      setOpen(true);
      setActive((active + step + suggestions.length) % Math.max(1, suggestions.length));
    } else if (event.key === "Enter") {
      const id = typed.trim();
      const suggestion = suggestions[active];
      const conditions = parseConditions(typed);
      if (conditions) apply(conditions);
      else if (id.length === 24 && ID_START.test(id))
        void navigate({ to: "/executions/$id", params: { id } });
      else if (suggestion) choose(suggestion);
    } else if (event.key === "Escape") {
      if (isOpen) setOpen(false);
      else input.current?.blur();
    } else if (event.key === "Backspace" && typed === "") {
      const last = chosen.at(-1);
      if (last) set({ [last]: undefined });
    }
  };
  return (
    <div className="conditions">
      <Icon name="search" />
      {chosen.map(field => (
        <span className="chip" key={field}>
          <Condition field={field} value={search[field] ?? ""} set={value => set({ [field]: value })} />
          <button
            type="button"
            aria-label={`Remove ${FIELDS[field]} filter`}
            onClick={() => set({ [field]: undefined })}
          >
            <Icon name="close" />
          </button>
        </span>
      ))}
      <input
        ref={input}
        role="combobox"
        aria-label="Filter by action, user, rule, trigger or host, or go to an ID"
        aria-expanded={suggestions.length > 0}
        aria-controls={id}
        aria-autocomplete="list"
        aria-activedescendant={suggestions[active] && `${id}-${active}`}
        placeholder={chosen.length === 0 ? "Action, user, rule, trigger, host or ID" : ""}
        value={typed}
        onChange={event => {
          setTyped(event.target.value);
          setActive(0);
          setOpen(true);
        }}
        onFocus={() => setOpen(true)}
        onBlur={() => setOpen(false)}
        onKeyDown={onKeyDown}
      />
      {suggestions.length > 0 && (
        <div id={id} role="listbox" aria-label="Suggestions" className="suggestions">
          {suggestions.map((suggestion, index) => (
            // biome-ignore lint/a11y/useKeyWithClickEvents: the keys belong to the field, which keeps the focus.
            <div
              key={`${suggestion.field} ${suggestion.value}`}
              id={`${id}-${index}`}
              role="option"
              tabIndex={-1}
              aria-selected={index === active}
              onMouseDown={event => event.preventDefault()}
              onClick={() => choose(suggestion)}
            >
              <small>{FIELDS[suggestion.field]}</small>
              {suggestion.value}
            </div>
          ))}
        </div>
      )}
    </div>
  );
}
