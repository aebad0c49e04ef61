import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useMemo, useRef } from "react";
import type { ActionSummary } from "../api/actions.ts";
import { listExecutions } from "../api/executions.ts";
import { actionsQuery, useActivity } from "../catalog/actions.ts";
import { findActions } from "../catalog/find.ts";
import { usePacksFor } from "../catalog/usePacksFor.ts";
import { useCan } from "../permissions.ts";
import { useSession } from "../session.ts";
import { maintainedTeams } from "../teams.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { firstRows, useRowLimit } from "../ui/useRowLimit.tsx";
import { useFavourites } from "./favourites.ts";
import { LastDays } from "./LastDays.tsx";
import "./actions.css";

const route = getRouteApi("/actions");

/** Number of actions at the top, and of executions among which they are looked for. */
const RECENT_ACTIONS = 5;
const RECENT_EXECUTIONS = 50;

/** Returns the refs of the actions that the user has run last. */
function useRecentActions(): string[] {
  const { user } = useSession();
  const { data } = useQuery({
    queryKey: ["recent", "of", user.name],
    queryFn: ({ signal }) => listExecutions({ user: user.name }, { limit: RECENT_EXECUTIONS, signal }),
    enabled: useCan("execution_list") === true,
  });
  const refs = data?.rows.map(row => row.action) ?? [];
  return [...new Set(refs)].slice(0, RECENT_ACTIONS);
}

/** All actions by pack, searched as one types. Before a search, favourites and those that the user has run last come first. */
export function ActionsPage(): ReactNode {
  const page = useRef<HTMLDivElement>(null);
  useRowKeys(page);
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const actions = useQuery(actionsQuery);
  // A team's pack may not exist yet.
  const isMaintainer = maintainedTeams(useSession().user).length > 0;
  const canCreate = usePacksFor("action").length > 0 || isMaintainer;
  const text = useDeferredValue(q);
  const named = (refs: string[]): ActionSummary[] =>
    refs.flatMap(ref => actions.data?.find(action => action.ref === ref) ?? []);
  const favourites = named(useFavourites());
  const recent = named(useRecentActions());
  const found = useMemo(() => findActions(actions.data ?? [], text), [actions.data, text]);
  const packs = useMemo(() => {
    const byPack = new Map(found.map(({ pack }): [string, ActionSummary[]] => [pack, []]));
    for (const action of found) byPack.get(action.pack)?.push(action);
    return [...byPack];
  }, [found]);
  const [limit, more] = useRowLimit(`actions ${text}`, found.length);
  return (
    <div className="page actions" ref={page}>
      <header>
        <h1>Actions</h1>
        <SearchField
          name="Search actions"
          placeholder="Name, runner or description"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
        {canCreate && (
          <Link to="/actions/new" className="button primary">
            New action
          </Link>
        )}
      </header>
      {actions.isPending && <Skeleton />}
      {actions.error && <Failure error={actions.error} retry={actions.refetch} />}
      {actions.data && packs.length === 0 && (
        <Notice title={`No actions match "${text}"`}>
          <Link to="/actions" className="button">
            Clear search
          </Link>
        </Notice>
      )}
      {text === "" && favourites.length > 0 && <Group title="Favorites" actions={favourites} hasPacks />}
      {text === "" && recent.length > 0 && <Group title="Recently used" actions={recent} hasPacks />}
      {firstRows(packs, limit).map(([pack, actions]) => (
        <Group key={pack} title={pack} actions={actions} />
      ))}
      {more}
    </div>
  );
}

interface GroupProps {
  title: string;
  actions: ActionSummary[];
  /** The actions are from several packs. */
  hasPacks?: boolean;
}

function Group({ title, actions, hasPacks = false }: GroupProps): ReactNode {
  const activity = useActivity();
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      <ul>
        {actions.map(action => (
          <li key={action.ref} data-enabled={action.enabled}>
            <Link className="row-link" to="/actions/$ref" params={{ ref: action.ref }}>
              {action.title || (hasPacks ? action.ref : action.name)}
            </Link>
            <span>{action.description}</span>
            <LastDays action={action.ref} counts={activity?.get(action.ref)} />
          </li>
        ))}
      </ul>
    </section>
  );
}
