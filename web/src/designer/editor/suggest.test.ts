import { Text } from "@codemirror/state";
import { expect, it } from "vitest";
import { analyze } from "../analysis/analyze.ts";
import { type Known, keysAround, suggest } from "./suggest.ts";

const TEXT = `vars:
  - hosts: []
tasks:
  build:
    action: core.local
    next:
      - publish: version=1
        do: deploy
  deploy:
    action: core.noop
`;

const known: Known = {
  loadActions: async () => [
    { ref: "core.local", pack: "core", name: "local", enabled: true, runner_type: "local-shell-cmd" },
  ],
  analysis: analyze(TEXT).analysis,
  loadSamples: async () => ({}),
  parametersOf: async action => [{ label: `parameter of ${action}` }],
  loadFileSchema: async () => ({
    properties: { name: {}, runner_type: {}, steps: { items: { $ref: "#/definitions/step" } } },
    // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
    then: { not: { anyOf: [{ required: ["runner_type"] }] } },
    definitions: {
      step: {
        properties: {
          invented: { properties: { inner: {} } },
          env: { type: "object" },
          steps: { items: { $ref: "#/definitions/step" } },
        },
      },
    },
  }),
};

async function labels(end: string): Promise<string[] | undefined> {
  return (await suggest(Text.of(end.split("\n")), end.length, known))?.options.map(option => option.label);
}

it("suggests what fits at the cursor", async () => {
  expect(await labels("    action: co")).toEqual(["core.local"]);
  expect(await labels("        do: build, de")).toEqual([
    "build",
    "deploy",
    "continue",
    "noop",
    "fail",
    "retry",
  ]);
  expect(await labels("        do:\n          - de")).toContain("deploy");
  expect(await labels("tasks:\n  build:\n    delay: <% ctx(")).toEqual(["ctx(hosts)", "ctx(st2)"]);
  expect(await labels("tasks:\n  deploy:\n    delay: <% 1 + ctx().ver")).toEqual(["version"]);
  expect(await labels("output:\n  - v: <% ver")).toEqual(["ctx(version)"]);
  expect(await labels("tasks:\n  build:\n    next:\n      - when: <% succ")).toEqual(["succeeded()"]);
  expect(await labels("tasks:\n  build:\n    input:\n      a: 1\n      c")).toEqual([
    "parameter of core.local: ",
  ]);
  expect(await labels("version: 1")).toBeUndefined();
  expect(await labels("    when: <% succeeded() %> x")).toBeUndefined();
});

it("finds the entries around a line", () => {
  const keys = (...lines: string[]): string[] => [...keysAround(Text.of(lines), lines.join("\n").length)];
  expect(keys("tasks:", "  a:", "    input:", "      x: 1", "      y")).toEqual(["input", "a", "tasks"]);
  expect(keys("tasks:", "  a:", "    next:", "      - when: x", "        do: ")).toEqual([
    "next",
    "a",
    "tasks",
  ]);
});

it("takes the keys of steps from the node's schema", async () => {
  const start = "steps:\n  - name: a\n";
  const keys = async (end: string) => {
    const text = start + end;
    const ofSteps = { ...known, analysis: analyze(start).analysis };
    const found = await suggest(Text.of(text.split("\n")), text.length, ofSteps);
    return found?.options.map(option => option.label).join("");
  };
  expect(await keys("n")).toBe("name: steps: ");
  expect(await keys("    i")).toBe("invented: env: steps: ");
  expect(await keys("    steps:\n      - invented:\n          i")).toBe("inner: ");
  expect(await keys("    env:\n      A")).toBeUndefined();
});
