import { expect, it } from "vitest";
import type { CellState, RowState } from "../../api/table.ts";
import { failuresText, outcomeText } from "./words.ts";

it.each<[RowState, CellState | undefined, boolean, string]>([
  ["failed", undefined, false, "Failed"],
  ["failed", undefined, true, "Failed, not rolled back"],
  ["failed", "succeeded", true, "Failed, rolled back"],
  ["failed", "failed", true, "Failed, rollback failed"],
  ["failed", "unknown", true, "Failed, rollback unknown"],
  ["rolled_back", "succeeded", true, "Rolled back"],
  ["succeeded", undefined, false, "Succeeded"],
  ["succeeded", undefined, true, "Succeeded, not rolled back"],
  ["running", undefined, true, "Running"],
  ["unknown", undefined, true, "Unknown"],
  ["not_started", undefined, true, "Not started, untouched"],
])("describes the state %s with the rollback %s", (state, rollback, hasRollback, text) => {
  expect(outcomeText({ name: "web1", is_host: true, state, rollback, cells: [] }, hasRollback)).toBe(text);
});

it("counts the outcomes of the failed rows", () => {
  const failures = { rolled_back: 1, rollback_failed: 2, unreached: 0 };
  expect(failuresText({ failures })).toBe("of these, 1 rolled back, 2 with a failed rollback");
  expect(failuresText({ failures: { rolled_back: 0, rollback_failed: 0, unreached: 0 } })).toBeUndefined();
});

it("says that a cleanup has failed, unless the rollback has too", () => {
  const text = (rollback?: CellState) =>
    outcomeText(
      { name: "web1", is_host: true, state: "failed", rollback, failed_cleanup: "enable", cells: [] },
      true,
    );
  expect(text()).toBe("Failed, cleanup failed");
  expect(text("unknown")).toBe("Failed, cleanup failed");
  expect(text("failed")).toBe("Failed, rollback failed");
  const failures = { rolled_back: 1, rollback_failed: 0, cleanup_failed: 2, unreached: 0 };
  expect(failuresText({ failures })).toBe("of these, 1 rolled back, 2 with a failed cleanup");
});
