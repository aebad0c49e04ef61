import { expect, it } from "vitest";
import type { Row } from "../api/executions.ts";
import { everythingIn, kindsIn, operationsFor, select } from "./selection.ts";

it("selects single rows, and with Shift all between two", () => {
  const ids = ["a", "b", "c", "d"];
  const one = select(new Set(), ids, 1, null);
  expect([...one]).toEqual(["b"]);
  const range = select(one, ids, 3, 1);
  expect([...range]).toEqual(["b", "c", "d"]);
  expect([...select(range, ids, 2, 3)]).toEqual(["b"]);
});

it("means everything that the list shows, by the times of its rows", () => {
  const row = { started: 5000 } as Row;
  expect(everythingIn({ action: "core.local" }, [row], 9000)).toMatchObject({
    filter: { action: "core.local", before: 5001 },
  });
  const until = new Date(3000).toISOString();
  expect(everythingIn({ until }, [row], 9000)).toMatchObject({ filter: { before: 3000 } });
  expect(everythingIn({ sort: "longest" }, [row], 9000)).toMatchObject({ filter: { before: 9001 } });
});

it("offers what can be done with the statuses of the list", () => {
  expect(operationsFor(kindsIn({ status: "failed,timeout" }))).toEqual(["rerun"]);
  expect(operationsFor(kindsIn({}))).toEqual(["cancel", "pause", "resume", "rerun"]);
  expect(operationsFor([{ status: "running", isWorkflow: false }])).toEqual(["cancel"]);
});

it("selects only the rows at hand if the server can't match the list", () => {
  const row = { id: "a", started: 5000 } as Row;
  expect(everythingIn({ text: "web1" }, [row], 9000)).toEqual({ ids: ["a"] });
  expect(everythingIn({ over: "5m" }, [row], 9000)).toEqual({ ids: ["a"] });
});
