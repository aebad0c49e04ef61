import { expect, it } from "vitest";
import { applyChanges } from "../../definitions/changes.ts";
import { Source } from "../../definitions/source.ts";
import { declareInput, removeInput, schemaOf, valuesOf, withSchema } from "./parameters.ts";

const METADATA = `---
name: release
parameters:
  # Which one
  version: {type: string, required: true, position: 0}  # semver
  count: {type: integer}
`;

it("changes only the parameter that is meant", () => {
  const longer = { type: "string", position: 0, description: "Of the release" };
  expect(withSchema(METADATA, "version", longer)).toBe(
    METADATA.replace("required: true, position: 0", "position: 0, description: Of the release"),
  );
  const added = withSchema(METADATA, "health", { type: "string", default: "fine" });
  expect(added).toBe(`${METADATA}  health:\n    type: string\n    default: fine\n`);
  expect(withSchema(added, "health", null)).toBe(METADATA);
  const first = withSchema("name: new\n", "version", { type: "string" });
  expect(first).toBe("name: new\nparameters:\n  version:\n    type: string\n");
  expect(withSchema(first, "version", null)).toBe("name: new\n");
});

it("declares the parameter in the workflow, once", () => {
  const changed = (text: string, change: typeof declareInput, name: string): string =>
    applyChanges(text, change(new Source(text), name));
  const empty = "version: 1.0\ntasks:\n  a:\n    action: core.noop\n";
  const one = changed(empty, declareInput, "version");
  expect(one).toBe(empty.replace("tasks:", "input:\n  - version\ntasks:"));
  expect(changed(one, declareInput, "version")).toBe(one);
  const two = one.replace("- version\n", "- version\n  - health: fine\n");
  expect(changed(two, declareInput, "health")).toBe(two);
  expect(changed(two, removeInput, "health")).toBe(one);
  expect(changed(one, removeInput, "version")).toBe(empty);
});

it("reads what it shows of a parameter", () => {
  for (const schema of [
    { type: "string", required: true, enum: ["a", "b"], position: 3 },
    { type: "array", default: ["a", "b"], description: "Hosts" },
    { type: "object", default: { a: 1 } },
    { type: "integer", default: 5, secret: true },
    { type: ["string", "null"] },
  ]) {
    expect(schemaOf(valuesOf("x", schema), schema)).toEqual(schema);
  }
  expect(schemaOf({ type: "integer", default: "many" })).toHaveProperty("error");
  expect(schemaOf({ description: "New" })).toEqual({ type: "string", description: "New" });
});
