import { expect, it } from "vitest";
import type { Row } from "../api/executions.ts";
import { textOf } from "./export.ts";

const ROW: Row = {
  id: "6553f1000000000000000000",
  status: "failed",
  action: "core.local",
  isWorkflow: false,
  about: 'say "hi", twice',
  error: "=1+1",
  started: 0,
  ended: 1500,
  user: "ana",
  rule: null,
  parent: null,
  task: null,
  phases: [],
};

it("writes CSV that spreadsheets read as text", () => {
  const [names, line, end] = textOf([ROW], "csv", true).split("\r\n");
  expect(names).toBe("id,status,action,about,error,started,ended,seconds,user,rule,parent,approved_by");
  expect(line).toBe(
    `${ROW.id},failed,core.local,"say ""hi"", twice",'=1+1,1970-01-01T00:00:00.000Z,1970-01-01T00:00:01.500Z,1.5,ana,,,`,
  );
  expect(end).toBe("");
  expect(textOf([ROW], "csv", false).startsWith(ROW.id)).toBe(true);
});

it("writes a JSON object on each line", () => {
  const lines = textOf([ROW, ROW], "jsonl", true).trimEnd().split("\n");
  expect(lines.map(line => JSON.parse(line).error)).toEqual(["=1+1", "=1+1"]);
});
