import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { lazy, type ReactNode, Suspense, useState } from "react";
import type { Action } from "../api/actions.ts";
import { isForbidden } from "../api/every.ts";
import { listExecutions } from "../api/executions.ts";
import { namedParameters } from "../api/raw.ts";
import { actionQuery } from "../catalog/actions.ts";
import { isWorkflow } from "../catalog/runners.ts";
import { executionQuery } from "../execution/queries.ts";
import { fixedOf, withoutSecrets } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { useActionPermissions, useCan, useCanEdit } from "../permissions.ts";
import { ActionPolicies } from "../policies/ActionPolicies.tsx";
import { PoolSelect } from "../pools/PoolSelect.tsx";
import { ActionSchedules } from "../schedules/ActionSchedules.tsx";
import { StatusIcon } from "../status/StatusIcon.tsx";
import { duration, parseSpan } from "../time/format.ts";
import { Time } from "../time/Time.tsx";
import { blockingError } from "../ui/blockingError.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { st2Command } from "../ui/commands.ts";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { BlindRun } from "./BlindRun.tsx";
import { ChatCommands } from "./ChatCommands.tsx";
import { EditScriptLink } from "./EditScriptLink.tsx";
import { toggleFavourite, useFavourites } from "./favourites.ts";
import { Source } from "./Source.tsx";
import { Started } from "./Started.tsx";
import { SetupButtons } from "./setup/SetupButtons.tsx";
import { UsedBy } from "./UsedBy.tsx";
import { useRun } from "./useRun.ts";
import { useRunFields } from "./useRunFields.ts";
import "./actions.css";

const RunWaits = lazy(() => import("./RunWaits.tsx"));

const route = getRouteApi("/actions/$ref");

/** The form that runs an action, filled in from an earlier execution on request. */
export function ActionPage(): ReactNode {
  useBackKey("/actions");
  const { ref } = route.useParams();
  const { from } = route.useSearch();
  const action = useQuery(actionQuery(ref));
  const earlier = useQuery({ ...executionQuery(from ?? ""), enabled: from !== undefined });
  const permissions = useActionPermissions(ref);
  const canEdit = useCanEdit(ref);
  const canList = useCan("action_list");
  if (isForbidden(action.error) && permissions?.canRun) {
    return (
      <div className="action-page">
        <header>
          <h1>{ref}</h1>
        </header>
        <BlindRun action={ref} />
      </div>
    );
  }
  const error = blockingError(action) ?? blockingError(earlier);
  if (error) return <Failure error={error} retry={() => void action.refetch()} />;
  if (!action.data || !permissions || canEdit === undefined || (from && !earlier.data)) return <Skeleton />;
  const isRunbook = Boolean(action.data.title) && permissions.canRun && !canEdit;
  const parameters = earlier.data?.parameters;
  return (
    // Another action's page begins anew, with its own values.
    <div className="action-page" key={ref}>
      <header>
        <nav aria-label="Breadcrumb">
          {canList ? <Link to="/actions">Actions</Link> : <Link to="/">Overview</Link>}
        </nav>
        <h1>{action.data.title || ref}</h1>
        {action.data.title && !isRunbook && <code>{ref}</code>}
        <FavouriteButton action={ref} />
        {!isRunbook && isWorkflow(action.data.runner_type) && (
          <Link className="button" to="/workflows/$ref" params={{ ref }} search={from ? { run: from } : {}}>
            <Icon name={canEdit ? "edit" : "workflows"} /> {canEdit ? "Edit" : "View workflow"}
          </Link>
        )}
        <EditScriptLink action={action.data} />
        <SetupButtons action={action.data} canRun={permissions.canRun} />
        <p>{action.data.description}</p>
      </header>
      {!action.data.enabled && <Notice title="This action is disabled" />}
      {action.data.internal && (
        <Notice title={`This action is internal: only the workflows of ${action.data.pack} can run it`} />
      )}
      {action.data.enabled && !action.data.internal && permissions.canRun && (
        <Run
          key={from}
          action={action.data}
          from={from}
          isRunbook={isRunbook}
          initial={namedParameters(parameters)}
        />
      )}
      {action.data.enabled && !permissions.canRun && <p>You can view this action, but not run it.</p>}
      <div className="beside">
        <ActionSchedules action={ref} />
        <Recent action={ref} from={from} />
        {!isRunbook && <ActionPolicies action={ref} />}
        {!isRunbook && <UsedBy action={ref} />}
        <ChatCommands action={ref} />
      </div>
      {!isRunbook && <Source action={action.data} />}
    </div>
  );
}

function FavouriteButton({ action }: { action: string }): ReactNode {
  const isFavourite = useFavourites().includes(action);
  return (
    <button
      type="button"
      className="button favourite"
      aria-pressed={isFavourite}
      title="Favorites appear at the top of the action list"
      onClick={() => toggleFavourite(action)}
    >
      <Icon name="star" /> <span>Favorite</span>
    </button>
  );
}

/** On a touch screen, the focus in a field would open a keyboard over half of the page. */
const hasKeyboard = (): boolean => matchMedia("(pointer: fine)").matches;

interface RunProps {
  action: Action;
  /** The execution that the values are from. */
  from: string | undefined;
  initial: Record<string, unknown>;
  /** Leaves out what only authors need: expressions, commands and pools. */
  isRunbook: boolean;
}

function Run({ action, from, initial, isRunbook }: RunProps): ReactNode {
  const fields = useRunFields(action);
  const fixed = fixedOf(action.parameters);
  const [delay, setDelay] = useState("");
  const [pool, setPool] = useState<string>();
  const running = useRun(action.ref);
  if (running.data?.canView === false) return <Started onBack={running.reset} />;
  return (
    <ParameterForm
      fields={fields}
      initial={initial}
      takesExpressions={!isRunbook}
      keptAs={`run ${action.ref} ${from ?? ""}`}
      submit="Run"
      isPending={running.isPending}
      error={running.error}
      takesFocus={hasKeyboard()}
      onSubmit={parameters => running.mutate({ parameters, pool, delay: parseSpan(delay) ?? 0 })}
      more={parameters => (
        <>
          <select
            className="input"
            aria-label="Start time"
            value={delay}
            onChange={event => setDelay(event.target.value)}
          >
            <option value="">Now</option>
            {DELAYS.map(([span, name]) => (
              <option key={span} value={span}>
                {name}
              </option>
            ))}
          </select>
          {!isRunbook && <PoolSelect value={pool} onChange={setPool} unset="Pool: automatic" />}
          {!isRunbook && (
            <CopyButton
              text={st2Command(action.ref, withoutSecrets(fields, parameters), pool)}
              name="Copy as command"
              word="Command"
            />
          )}
          {!isRunbook && fixed.length > 0 && (
            <details className="fixed">
              <summary>Immutable parameters</summary>
              <code>{fixed.join(" ")}</code>
            </details>
          )}
          {action.hostParameters.length > 0 && (
            <Suspense>
              <RunWaits action={action.ref} options={{ parameters, pool, delay: parseSpan(delay) ?? 0 }} />
            </Suspense>
          )}
        </>
      )}
    />
  );
}

const DELAYS = [
  ["5m", "In 5 minutes"],
  ["15m", "In 15 minutes"],
  ["1h", "In 1 hour"],
  ["8h", "In 8 hours"],
  ["1d", "In 24 hours"],
] as const;

const RECENT = 10;

/** The last executions: each can fill in the form. */
function Recent({ action, from }: { action: string; from: string | undefined }): ReactNode {
  const { data } = useQuery({
    queryKey: ["recent", action],
    queryFn: ({ signal }) => listExecutions({ action, tasks: true }, { limit: RECENT, signal }),
    enabled: useCan("execution_list") === true,
  });
  if (!data || data.rows.length === 0) return null;
  return (
    <section className="recent" aria-label="Recent executions">
      <h2>
        Reuse parameters from{" "}
        <Link to="/executions" search={{ action, tasks: "yes" }}>
          recent executions
        </Link>
      </h2>
      <ul>
        {data.rows.map(row => (
          <li key={row.id}>
            <Link
              to="/actions/$ref"
              params={{ ref: action }}
              search={{ from: row.id }}
              aria-current={row.id === from ? "true" : undefined}
            >
              <StatusIcon status={row.status} label />
              <span>{row.about || "No parameters"}</span>
              {row.ended !== null && <small title="Duration">{duration(row.ended - row.started)}</small>}
              <Time at={row.started} />
            </Link>
          </li>
        ))}
      </ul>
    </section>
  );
}
