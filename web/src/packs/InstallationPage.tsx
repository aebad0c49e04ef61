import { useQuery, useQueryClient } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useEffect } from "react";
import { rollbackOf } from "../api/packs.ts";
import { namedParameters } from "../api/raw.ts";
import { isCompleted, isFailed } from "../api/status.ts";
import { reloadPack } from "../catalog/packs.ts";
import { useLog } from "../execution/log/useLog.ts";
import { executionQuery, resultQuery } from "../execution/queries.ts";
import { useFailure } from "../execution/useFault.ts";
import { useRunEvents } from "../execution/useRunEvents.ts";
import { useCanForPack } from "../permissions.ts";
import { StatusText } from "../status/StatusIcon.tsx";
import { withoutAnsi } from "../ui/ansi.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { Configuration } from "./Configuration.tsx";
import {
  installedPacks,
  installWarnings,
  type ReplacedRevision,
  replacedRevisions,
  titleOf,
} from "./installed.ts";
import { PackNodes } from "./PackNodes.tsx";
import { PlanButton } from "./PlanButton.tsx";
import "./packs.css";

const route = getRouteApi("/packs/installation/$id");

/** Lines of the output that are shown; the execution's page has all. */
const SHOWN_LINES = 15;

/** How an installation goes on, and then the configuration of what it has installed. */
export function InstallationPage(): ReactNode {
  const { id } = route.useParams();
  const client = useQueryClient();
  useRunEvents(id);
  const execution = useQuery(executionQuery(id));
  const status = execution.data?.status ?? "requested";
  const isOver = isCompleted(status);
  const result = useQuery({ ...resultQuery(id, status), enabled: isOver });
  const failure = useFailure({ id, status }, isFailed(status));
  useEffect(() => {
    // Other pages may have shown what was there before.
    for (const pack of installedPacks(result.data)) void reloadPack(client, pack);
  }, [client, result.data]);
  const fault = blockingError(execution);
  if (fault) return <Failure error={fault} retry={execution.refetch} />;
  if (!execution.data) return <Skeleton />;
  const { parameters } = execution.data;
  const asked = namedParameters(parameters).packs;
  const packs = installedPacks(result.data);
  return (
    <div className="page">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/packs">Packs</Link>
        </nav>
        <h1>{titleOf(asked)}</h1>
        <Link to="/executions/$id" params={{ id }}>
          <StatusText status={status} />
        </Link>
      </header>
      {failure.data && <p role="alert">{failure.data.cause}</p>}
      {failure.error && <Failure error={failure.error} retry={failure.refetch} />}
      {installWarnings(result.data).map(warning => (
        <p key={warning} className="callout">
          {warning}
        </p>
      ))}
      {replacedRevisions(result.data).map(replaced => (
        <Undo key={`${id} ${replaced.pack}`} {...replaced} />
      ))}
      <Progress id={id} />
      {packs.map(pack => (
        <section key={pack} aria-label={pack} className="installed">
          <h2>
            <Link to="/packs/$ref" params={{ ref: pack }}>
              {pack}
            </Link>
          </h2>
          <p>
            <Link to="/packs/$ref" params={{ ref: pack }} search={{ show: "revisions" }}>
              View history or roll back
            </Link>
          </p>
          <PackNodes pack={pack} />
          <Configuration pack={pack} />
        </section>
      ))}
    </div>
  );
}

const MAX_NAMED_FILES = 5;

function Undo({ pack, revision, edits }: ReplacedRevision): ReactNode {
  const canInstall = useCanForPack("pack_install", pack);
  const more = edits.length > MAX_NAMED_FILES ? ` and ${edits.length - MAX_NAMED_FILES} more` : "";
  return (
    <div className="buttons">
      <p>
        Replaced the previous revision of {pack}
        {edits.length > 0 && `, including edits to ${edits.slice(0, MAX_NAMED_FILES).join(", ")}${more}`}.
      </p>
      {canInstall && (
        <PlanButton action="Roll back" label="Undo" pack={pack} installation={rollbackOf(pack, revision)} />
      )}
    </div>
  );
}

function Progress({ id }: { id: string }): ReactNode {
  const log = useLog({ id, below: true, onlyErrors: false }, true);
  const lines = log.lines.slice(-SHOWN_LINES);
  if (lines.length === 0) return null;
  return (
    <pre className="progress" role="log" aria-label="Output">
      {lines.map(line => withoutAnsi(line.text)).join("\n")}
    </pre>
  );
}
