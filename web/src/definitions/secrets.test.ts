import { expect, it } from "vitest";
import { hasSecretPart, isReference, withinPatterns } from "./secrets.ts";

it("takes only plain references for values without a secret", () => {
  const references = [
    "{{ st2kv.system.a.b | decrypt_kv }}",
    "{{st2kv.system['a-b']}}",
    "{{ config_context.key }}",
  ];
  const secrets = [
    "hunter2",
    "{{hunter2}}",
    "{{ st2kv.system.a | default('hunter2') }}",
    "{{ st2kv.system.a }}x",
  ];
  expect([...references, ...secrets].filter(isReference)).toEqual(references);
});

it("finds secrets within objects and lists", () => {
  expect(hasSecretPart({ items: { properties: { key: { secret: true } } } })).toBe(true);
  expect(hasSecretPart({ secret: false, properties: { secret: { type: "string" } } })).toBe(false);
});

it("names keys so that the pack's team owns them", () => {
  expect(withinPatterns("db.job", [])).toBe("db.job");
  expect(withinPatterns("db.job", ["other.*", "db.*"])).toBe("db.job");
  expect(withinPatterns("db.job", ["exact", "dba_*"])).toBe("dba_db.job");
});
