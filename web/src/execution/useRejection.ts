import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import { type Filter, listExecutions, type Row, readRows } from "../api/executions.ts";
import { useCan } from "../permissions.ts";
import { batched } from "./batch.ts";

/** Rows that appear within this time share their requests, in milliseconds. */
const COLLECT_DELAY = 250;
const MAX_PAGES = 10;
const MAX_DEPTH = 20;
const CLOCK_TOLERANCE = 60_000;
const CACHE_TTL = 10_000;

/** Returns the approvals that were rejected or expired while these workflows ran, the newest first. */
async function listRejections(workflows: Row[]): Promise<Row[]> {
  const filter: Filter = {
    action: "core.approve",
    status: ["failed", "timeout"],
    tasks: true,
    after: Math.min(...workflows.map(row => row.started)) - CLOCK_TOLERANCE,
    before: Math.max(...workflows.map(row => row.ended ?? row.started)) + CLOCK_TOLERANCE,
  };
  const rows: Row[] = [];
  let after: string | null | undefined;
  for (let pages = 0; pages < MAX_PAGES && after !== null; pages++) {
    const page = await listExecutions(filter, { after });
    rows.push(...page.rows);
    after = page.next;
  }
  return rows;
}

/** Returns the same by the IDs of all workflows above them. */
async function readRejections(workflows: Row[]): Promise<Map<string, Row>> {
  const found = new Map<string, Row>();
  let level = await listRejections(workflows);
  for (let depth = 0; depth < MAX_DEPTH && level.length > 0; depth++) {
    const parents: string[] = [];
    for (const row of level) {
      if (!row.parent || found.has(row.parent)) continue;
      found.set(row.parent, found.get(row.id) ?? row);
      parents.push(row.parent);
    }
    level = await readRows(parents);
  }
  return found;
}

const findRejections = batched(readRejections, COLLECT_DELAY);

/** Returns `true` if the status may hide a rejection: a workflow succeeds if a failure branch handles one. */
export function canHideRejection(row: Row): boolean {
  return row.isWorkflow && row.status === "succeeded";
}

/** Looks up the approval that wasn't granted in a completed workflow, or in one below it. */
export function useRejection(workflow: Row): UseQueryResult<Row | null> {
  return useQuery({
    queryKey: ["rejection", workflow.id],
    queryFn: async () => (await findRejections(workflow)).get(workflow.id) ?? null,
    enabled: useCan("execution_list") === true,
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: CACHE_TTL,
  });
}
