import { expect, it } from "vitest";
import { parse, stringify } from "yaml";
import { textOfDefinitions, withSources } from "./definitions.ts";

it("writes only what people have written, and reads it back", () => {
  const ana = { username: "ana", enabled: false, roles: ["ops"], file_path: "assignments/ana.yaml" };
  const definitions = {
    roles: [{ name: "ops", description: null, enabled: true, permission_grants: [] }],
    assignments: [{ ...ana, description: null }],
    mappings: [],
    users: [{ username: "hubot", description: null, is_service: true, nicknames: {} }],
  };
  const text = textOfDefinitions(definitions, stringify);
  expect(text).not.toMatch(/null|enabled: true/);
  expect(withSources(parse(text))).toEqual({
    roles: [{ name: "ops", permission_grants: [] }],
    assignments: [ana],
    mappings: [],
    users: [{ username: "hubot", is_service: true, nicknames: {} }],
  });
});

it("names a source for what was added by hand", () => {
  expect(withSources({ assignments: [{ username: "bob", roles: [] }], roles: null })).toEqual({
    assignments: [{ username: "bob", roles: [], file_path: "API" }],
    roles: [],
  });
  expect(withSources("text")).toBe("text");
});
