import { expect, it } from "vitest";
import { loadYaml } from "./yaml.ts";

const TEXTS = ["y", "N", ".", "-.5", "09", "0:30", "1e3", "1.0e3", "e5", "2026-12-24"];
const VALUES = {
  yes: true,
  Off: false,
  "0": 0,
  "-12": -12,
  "1234567890123456789": 1234567890123456789n,
  "-0x20000000000001": -9007199254740993n,
  "017": 15,
  "0x1F": 31,
  "0b11": 3,
  "1_000": 1000,
  "1:30": 90,
  "1.": 1,
  ".5": 0.5,
  "-1.5e+3": -1500,
  "1:30.5": 90.5,
  "-.inf": Number.NEGATIVE_INFINITY,
  "~": null,
};

it("reads plain values as the server does", async () => {
  const { read } = await loadYaml();
  for (const text of TEXTS) expect(read(`${text}: ${text}`)).toEqual({ [text]: text });
  for (const [text, value] of Object.entries(VALUES)) expect(read(text), text).toBe(value);
});

it("reads what it has written", async () => {
  const { read, write } = await loadYaml();
  const values = [...TEXTS, ...Object.keys(VALUES), ...Object.values(VALUES), 1e-7, -2e30];
  expect(read(write(values))).toEqual(values);
});
