import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import type { Action } from "../../api/actions.ts";
import { type ComparedRoute, compareRoutes, type Route, testRoute } from "../../api/notifications.ts";
import { reloadPack, routesQuery } from "../../catalog/packs.ts";
import { FileToCommit } from "../../definitions/FileToCommit.tsx";
import { useDestination, writeDefinition } from "../../definitions/storage.ts";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import { RouteForm } from "./RouteForm.tsx";

/** The routes that report on an action or could do so, and the form for one of them. */
export function NotifyPanel({ action }: { action: Action }): ReactNode {
  const {
    data: routes,
    error,
    refetch,
  } = useQuery({
    queryKey: [...routesQuery.queryKey, action.ref],
    queryFn: ({ signal }) => compareRoutes(action.ref, signal),
  });
  const [editing, setEditing] = useState<{ stored?: Route }>();
  if (!routes) return error ? <Failure error={error} retry={refetch} /> : <Skeleton />;
  const isUsed = (route: ComparedRoute): boolean => route.coverage.reports_failures;
  return (
    <>
      <p>A route tells people when a run fails, is late, recovers or needs approval.</p>
      {editing || routes.length === 0 ? (
        <RouteForm
          action={action}
          routes={routes}
          stored={editing?.stored}
          onDone={() => setEditing(undefined)}
        />
      ) : (
        <>
          <ul aria-label="Routes">
            {routes
              .toSorted((one, other) => Number(isUsed(other)) - Number(isUsed(one)))
              .map(route => (
                <Row key={route.ref} route={route} onEdit={() => setEditing({ stored: route })} />
              ))}
          </ul>
          <footer>
            <button type="button" className="button" onClick={() => setEditing({})}>
              Add route
            </button>
          </footer>
        </>
      )}
    </>
  );
}

function Row({ route, onEdit }: { route: ComparedRoute; onEdit: () => void }): ReactNode {
  const client = useQueryClient();
  const destination = useDestination({ pack: route.pack, path: route.metadata_file });
  const canEdit = destination.storage === "file" || destination.storage === "git";
  const isUsed = route.coverage.reports_failures;
  const wider = canEdit && route.coverage.widened;
  const testing = useMutation({ mutationFn: () => testRoute(route.ref) });
  const choosing = useMutation({
    mutationFn: (values: Record<string, unknown>) => writeDefinition(destination, values, false),
    onSuccess: () => reloadPack(client, route.pack),
  });
  const error = choosing.error ?? testing.error;
  return (
    <li className="existing">
      <div>
        <p>
          <b>{route.ref}</b> {isUsed ? "reports" : "doesn't report"} this action's failures.
        </p>
        <p className="hint">
          {route.destination.replace(/\{\{ config_context\.(\w+) \}\}/g, "the pack's setting $1")}
        </p>
        {error && <p role="alert">{error.message}</p>}
        {testing.isSuccess && <p role="status">The test message was delivered.</p>}
        {choosing.data && <FileToCommit {...choosing.data} onBack={choosing.reset} />}
      </div>
      {wider && (
        <button
          type="button"
          className="button"
          disabled={choosing.isPending}
          onClick={() => choosing.mutate(wider)}
        >
          Use this route
        </button>
      )}
      <button type="button" className="button" disabled={testing.isPending} onClick={() => testing.mutate()}>
        {testing.isPending ? "Sending…" : "Send a test"}
      </button>
      {canEdit && !route.chat && (
        <button type="button" className="button" aria-label={`Edit ${route.ref}`} onClick={onEdit}>
          Edit
        </button>
      )}
    </li>
  );
}
