import { expect, it } from "vitest";
import { readKeys, writeKeys } from "./files.ts";

it("reads what it has written", async () => {
  const keys = [
    { name: "port", value: "080", secret: false },
    { name: "text", value: "a: b\nno\n", secret: false },
    { name: "token", value: "00AF", secret: true },
  ];
  expect(await readKeys(await writeKeys("system", keys))).toEqual([
    { name: "port", value: "080", scope: "system" },
    { name: "text", value: "a: b\nno\n", scope: "system" },
    { name: "token", value: "00AF", scope: "system", secret: true, encrypted: true },
  ]);
});

it("reads JSON, and values that aren't texts", async () => {
  expect(await readKeys('[{"name": "a", "value": {"b": 1}, "ttl": 60, "scope": "st2kv.user"}]')).toEqual([
    { name: "a", value: '{"b":1}', ttl: 60, scope: "user" },
  ]);
  await expect(readKeys("- value: 1")).rejects.toThrow("Entry 1 has no name.");
  await expect(readKeys("- name: a")).rejects.toThrow("Key a has no value.");
});
