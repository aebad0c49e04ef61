import { expect, it } from "vitest";
import type { Table, TableColumn } from "../../api/table.ts";
import { furtherFailures, stepFailures } from "./failures.ts";

function column(path: string, counts: TableColumn["counts"], cleanup?: TableColumn["cleanup"]): TableColumn {
  return {
    path,
    name: path.split(".").at(-1) ?? path,
    counts,
    cleanup,
    is_rollback: cleanup === "on_failure",
  };
}

/** The rows are absent, as they are under a filter. */
function tableOf(counts: Table["counts"], columns: TableColumn[], has_only_hosts = true): Table {
  const failures = { rolled_back: 0, rollback_failed: 0, unreached: 0 };
  return { columns, counts, failures, has_only_hosts, rows: [], total: 0, reruns: [], omissions: [] };
}

it("counts the failures of a step and of the steps below it", () => {
  const table = tableOf({ failed: 5 }, [
    column("undo.drain", { succeeded: 5 }, "on_failure"),
    column("undo.restore", { failed: 2, unknown: 1, succeeded: 2 }, "on_failure"),
    column("undo_dns", { failed: 1 }, "on_failure"),
    column("unlock", { succeeded: 5 }, "finally"),
  ]);
  expect(stepFailures(table, "undo")).toBe("restore failed on 2 hosts and has an unknown outcome on 1 host");
  expect(stepFailures(table, "undo_dns")).toBe("failed on 1 host");
  expect(stepFailures(table, "unlock")).toBe("");
});

it("adds to a headline only if there is more than its failure", () => {
  const check = column("check", { failed: 1 });
  const undo = column("undo", { succeeded: 3 }, "on_failure");
  expect(furtherFailures(tableOf({ failed: 1, rolled_back: 2 }, [check, undo]))).toEqual([]);
  const cleanups = [column("undo", { failed: 2 }, "on_failure"), column("unlock", { failed: 1 }, "finally")];
  const table = tableOf({ failed: 5, unknown: 1, not_started: 1994 }, cleanups, false);
  expect(
    furtherFailures({ ...table, failures: { rolled_back: 3, rollback_failed: 2, unreached: 0 } }),
  ).toEqual([
    "In all, 5 of 2,000 items failed.",
    "The rollback failed on 2 items.",
    "Cleanup unlock failed on 1 item.",
    "The state of 1 item is unknown.",
  ]);
});

it("names the cleanup step that has called a failed step", () => {
  const set = { ...column("patch.enable.set", { failed: 1 }, "finally"), cleanup_step: "enable" };
  expect(furtherFailures(tableOf({ failed: 1 }, [set]))).toEqual(["Cleanup enable › set failed on 1 host."]);
});
