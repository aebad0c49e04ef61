import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useRef } from "react";
import type { TriggerType } from "../api/events.ts";
import { triggerTypesQuery, useRules } from "../rules/queries.ts";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { hasWords } from "../ui/words.ts";
import "../actions/actions.css";

const route = getRouteApi("/triggers");

/** All kinds of events by pack, with the number of rules that wait for them. */
export function TriggersPage(): ReactNode {
  const page = useRef<HTMLDivElement>(null);
  useRowKeys(page);
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const types = useQuery(triggerTypesQuery);
  const { data: rules } = useRules();
  const found = (types.data ?? []).filter(type => hasWords(q, [type.ref, type.description]));
  const packs = [...new Set(found.map(type => type.pack))];
  return (
    <div className="page actions" ref={page}>
      <header>
        <h1>Triggers</h1>
        <SearchField
          name="Search triggers"
          placeholder="Name or description"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
        <Link to="/events" className="button">
          Events
        </Link>
      </header>
      {types.isPending && <Skeleton />}
      <ListLimit list={types.data} name="triggers" />
      {types.error && <Failure error={types.error} retry={types.refetch} />}
      {types.data && found.length === 0 && (
        <Notice title={`No triggers match "${q}"`}>
          <Link to="/triggers" className="button">
            Clear search
          </Link>
        </Notice>
      )}
      {packs.map(pack => (
        <section key={pack} aria-label={pack}>
          <h2>{pack}</h2>
          <ul>
            {found
              .filter(type => type.pack === pack)
              .map(type => (
                <Line
                  key={type.ref}
                  type={type}
                  rules={rules?.filter(rule => rule.trigger?.type === type.ref).length}
                />
              ))}
          </ul>
        </section>
      ))}
    </div>
  );
}

function Line({ type, rules }: { type: TriggerType; rules: number | undefined }): ReactNode {
  return (
    <li>
      <Link className="row-link" to="/triggers/$ref" params={{ ref: type.ref }}>
        {type.name}
      </Link>
      <span>
        {rules ? `${rules === 1 ? "1 rule" : `${rules} rules`}. ` : ""}
        {type.description}
      </span>
    </li>
  );
}
