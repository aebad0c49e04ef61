import { expect, it } from "vitest";
import type { CellState, Table, TableColumn, TableRow } from "../../api/table.ts";
import { toleratedFailures, toleratedHeadline } from "./tolerated.ts";

function tableOf(
  counts: Table["counts"],
  steps: Record<string, TableColumn["counts"]>,
  rows: TableRow[],
): Table {
  const columns = Object.entries(steps).map(([name, counts]) => ({ path: name, name, counts }));
  const failures = { rolled_back: 0, rollback_failed: 0, unreached: 0 };
  return { columns, counts, failures, has_only_hosts: true, rows, total: 0, reruns: [], omissions: [] };
}

function row(name: string, ...states: CellState[]): TableRow {
  return { name, is_host: true, state: "failed", cells: states.map(state => ({ state })) };
}

it("names the hosts on which each step has failed, or may have", () => {
  const table = tableOf(
    { failed: 2, unknown: 1, succeeded: 1 },
    { install: { succeeded: 3, unknown: 1 }, check: { failed: 2, succeeded: 1 } },
    [row("web2", "succeeded", "failed"), row("web3", "succeeded", "failed"), row("web4", "unknown")],
  );
  expect(toleratedHeadline(table)).toBe("The run succeeded, but 2 of 4 hosts failed.");
  expect(toleratedFailures(table)).toEqual([
    "install has an unknown outcome on web4.",
    "check failed on web2, web3.",
  ]);
});

it("counts the hosts that it doesn't name", () => {
  const rows = Array.from("abcdefghijkl", name => row(name, "failed"));
  const table = tableOf({ succeeded: 2000 }, { warm: { failed: 1500 }, check: { failed: 2 } }, rows);
  expect(toleratedHeadline(table)).toBe("The run succeeded, but not every step did.");
  expect(toleratedFailures(table)).toEqual([
    "warm failed on a, b, c, d, e, f, g, h, i, j and 1,490 more.",
    "check failed on 2 hosts.",
  ]);
});
