import { Text } from "@codemirror/state";
import { expect, it } from "vitest";
import { parse } from "yaml";
import SCHEMA from "../../../../operations/workflow/src/steps/schema.yaml?raw";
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
  loadPackFiles: async () => ["files/pins", "pack.yaml"],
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
  expect(await keys("n")).toBe("name: ");
  expect(await keys("    i")).toBe("invented: env: steps: ");
  expect(await keys("    steps:\n      - invented:\n          i")).toBe("inner: ");
  expect(await keys("    env:\n      A")).toBeUndefined();
});

/** Returns what the schema of steps allows at the `|` of a file's second step. */
async function offered(step: string): Promise<string[]> {
  const { properties, step: definition } = parse(SCHEMA, { merge: true });
  const start = "steps:\n  - name: first\n    for_each: [a]\n    run: date\n";
  const text = `${start}${step}\n  - name: last\n    approve:\n`;
  const found = await suggest(Text.of(text.replace("|", "").split("\n")), text.indexOf("|"), {
    ...known,
    analysis: analyze(start).analysis,
    loadFileSchema: async () => ({ properties, definitions: { step: definition } }),
  });
  return found?.options.map(option => option.label.replace(": ", "")) ?? [];
}

it.each([
  ["  - name: b\n    action: core.noop\n    |", "if input for_each retry timeout allow_failure"],
  ["  - name: b\n    |\n\n# why\n    approve:\n      title: Go?", "if"],
  ["  - |\n    approve:", "name if"],
  [
    "  - name: b\n    run: >-\n      steps: 1\n    for_each: [a]\n    s|",
    "if host sudo secret env files input batch max_failures retry timeout allow_failure",
  ],
  [
    "  - name: b\n    steps:\n    - name: c\n      run: date\n    |",
    "if for_each retry timeout allow_failure on_failure finally",
  ],
  [
    "  - name: b\n    secret: true\n    |",
    "if run host sudo env files input for_each retry timeout allow_failure",
  ],
  [
    "  - name: b\n    finally:\n      - name: c\n        |",
    "if run action approve host sudo secret env files input for_each retry timeout allow_failure",
  ],
])("offers only the keys that fit in %j", async (step, keys) => {
  expect((await offered(step)).join(" ")).toBe(keys);
});

it("offers the pack's files as the values of a step's files", async () => {
  for (const step of [
    "  - name: b\n    files:\n      PINS: files/|",
    '  - name: b\n    files: {KEY: "{{ key }}", PINS: "|"}',
    "  - name: b\n    finally:\n      - {name: c, files: {PINS: fi|}}",
  ]) {
    expect(await offered(step), step).toEqual(["files/pins", "pack.yaml"]);
  }
  for (const step of [
    "  - name: b\n    files:\n      PI|",
    "  - name: b\n    input:\n      files:\n        a: fi|",
    "  - {name: b, files: {PINS: files/pins}, host: w|}",
  ]) {
    expect(await offered(step), step).toEqual([]);
  }
});
