import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { Source } from "../../definitions/source.ts";
import { analyze } from "../analysis/analyze.ts";
import { placeOf } from "./workflow.ts";

const FOLDER = new URL("../../../../packs/examples/actions", import.meta.url).pathname;

function graphIn(file: string): { language: string | undefined; ways: string[] } {
  return graphOf(readFileSync(join(FOLDER, file), "utf8"));
}

function graphOf(text: string): { language: string | undefined; ways: string[] } {
  const { analysis } = analyze(text);
  return {
    language: analysis?.language,
    ways: analysis?.drawing.edges.map(edge => `${edge.from} > ${edge.to}`) ?? [],
  };
}

it("draws action chains", () => {
  expect(graphIn("chains/chain_sequential.yaml")).toEqual({
    language: "chain",
    ways: ["task1 > task2", "task2 > task3"],
  });
});

it("draws Mistral workflows, with commands that have messages and conditions", () => {
  expect(graphIn("workflows/mistral-error-handling.yaml")).toEqual({
    language: "mistral",
    ways: ["check > advise", "check > fail"],
  });
  expect(graphIn("workflows/mistral-join.yaml").ways).toEqual(["left > meet", "right > meet"]);
  const { analysis } = analyze(readFileSync(join(FOLDER, "workflows/mistral-workbook.yaml"), "utf8"));
  expect(analysis?.tasks.map(task => task.name)).toEqual(["main.greet_each", "greet.say"]);
});

it("draws what Mistral tasks require, and their defaults", () => {
  const flow = (fields: string, tasks: string): string =>
    `version: '2.0'\nacme.flow:\n  ${fields}\n  tasks:\n${tasks}`;
  const reverse = flow("type: reverse", "    a: {}\n    b: {requires: a}\n    c: {requires: [a, b]}\n");
  expect(graphOf(reverse)).toEqual({ language: "mistral", ways: ["a > b", "a > c", "b > c"] });
  const defaults = flow(
    "task-defaults: {on-error: [c]}",
    "    a: {on-success: b}\n    b: {on-error: fail}\n    c: {}\n",
  );
  expect(graphOf(defaults).ways).toEqual(["a > b", "a > c", "b > fail"]);
});

it("finds what an inspection names, also behind names with dots", () => {
  const text =
    "version: '2.0'\nacme.flow:\n  tasks:\n    a:\n      action: x.y\n      next:\n        - do: b\n        - do: c\n";
  const found = (path: string | null): string => {
    const { from, to } = placeOf(new Source(text), path);
    return text.slice(from, to);
  };
  expect(found("acme.flow.tasks.a.action")).toBe("x.y");
  expect(found("acme.flow.tasks.a.next[1].do")).toBe("c");
  expect(found("acme.flow.tasks.a.input.missing")).toBe("a");
  expect(found(null)).toBe("");
});
