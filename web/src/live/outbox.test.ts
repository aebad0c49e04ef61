import { expect, it } from "vitest";
import type { Row } from "../api/executions.ts";
import type { Message } from "./connection.ts";
import { MAX_KEPT, Outbox } from "./outbox.ts";

const row = (id: string, status: Row["status"] = "running"): Row => ({ id, status }) as Row;
const rows = (...rows: Row[]): Message => ({ kind: "rows", rows });
const many = (count: number): Message => rows(...Array.from({ length: count }, (_, id) => row(String(id))));

/** Returns an outbox, and what it has delivered. */
function open(): { outbox: Outbox; delivered: Message[] } {
  const delivered: Message[] = [];
  return { outbox: new Outbox(message => delivered.push(message)), delivered };
}

it("delivers the first change at once, and later ones together in their latest state", () => {
  const { outbox, delivered } = open();
  outbox.add(rows(row("a")));
  outbox.add(rows(row("a", "succeeded"), row("b")));
  outbox.add(rows(row("b", "failed")));
  expect(delivered).toEqual([rows(row("a"))]);
  outbox.next();
  expect(delivered.slice(1)).toEqual([rows(row("a", "succeeded"), row("b", "failed"))]);
  outbox.next();
  expect(delivered).toHaveLength(2);
  outbox.add(rows(row("c")));
  expect(delivered[2]).toEqual(rows(row("c")));
});

it("has a tab read its page again after it has missed too much", () => {
  const { outbox, delivered } = open();
  outbox.rest(undefined);
  outbox.add(many(MAX_KEPT + 1));
  outbox.add(rows(row("a")));
  expect(delivered).toEqual([]);
  outbox.next();
  expect(delivered).toEqual([{ kind: "lost" }]);
  outbox.next();
  expect(delivered).toHaveLength(1);
});

it("names each list once that has changed while the tab was hidden", () => {
  const { outbox, delivered } = open();
  outbox.rest(undefined);
  outbox.add({ kind: "collections", names: ["rules"] });
  outbox.add(rows(row("a")));
  outbox.add({ kind: "collections", names: ["keys", "rules"] });
  expect(delivered).toEqual([]);
  outbox.next();
  expect(delivered).toEqual([{ kind: "collections", names: ["rules", "keys"] }, rows(row("a"))]);
});

it("drops changes from before a loss", () => {
  const { outbox, delivered } = open();
  outbox.rest(undefined);
  outbox.add(rows(row("a")));
  outbox.add({ kind: "lost" });
  outbox.next();
  expect(delivered).toEqual([{ kind: "lost" }]);
});

it("tells a hidden tab only of the execution that it is about, and whether events come", () => {
  const { outbox, delivered } = open();
  outbox.rest("a");
  outbox.add(rows(row("a"), row("b")));
  outbox.add({ kind: "state", isLive: false });
  expect(delivered).toEqual([rows(row("a")), { kind: "state", isLive: false }]);
  outbox.next();
  expect(delivered[2]).toEqual(rows(row("a"), row("b")));
  outbox.add(rows(row("a", "succeeded")));
  expect(delivered).toHaveLength(3);
});
