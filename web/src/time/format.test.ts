import { describe, expect, it } from "vitest";
import { ago, duration, exact, localTime, moment, parseLocalTime, parseSpan } from "./format.ts";

describe("durations", () => {
  it.each([
    [0, "0 ms"],
    [850, "850 ms"],
    [12_400, "12.4 s"],
    [59_960, "1 min"],
    [200_000, "3 min 20 s"],
    [3_600_000, "1 h"],
    [7_500_000, "2 h 5 min"],
    [273_600_000, "3 d 4 h"],
  ])("%d ms is %s", (ms, text) => {
    expect(duration(ms)).toBe(text);
  });
});

describe("times", () => {
  const now = Date.parse("2026-12-24T14:02:11Z");

  it.each([
    ["2026-12-24T14:02:09Z", "just now"],
    ["2026-12-24T14:01:31Z", "40 s ago"],
    ["2026-12-24T13:05:11Z", "57 min ago"],
    ["2026-12-24T09:30:00Z", "10:30"],
    ["2026-12-23T20:00:00Z", "yesterday 21:00"],
    ["2026-12-01T20:00:00Z", "2026-12-01"],
    ["2026-12-24T14:02:51Z", "in 40 s"],
    ["2026-12-24T14:30:00Z", "in 27 min"],
    ["2026-12-24T20:00:00Z", "21:00"],
    ["2026-12-24T23:30:00Z", "tomorrow 00:30"],
    ["2027-01-01T20:00:00Z", "2027-01-01 21:00"],
  ])("%s is %s in Berlin", (at, text) => {
    expect(ago(Date.parse(at), now, "Europe/Berlin")).toBe(text);
  });

  it("have a date unless they are of today", () => {
    expect(moment(now, now, "Europe/Berlin")).toBe("15:02:11");
    expect(moment(now - 24 * 3_600_000, now, "Europe/Berlin")).toBe("2026-12-23 15:02");
  });

  it("are exact in the zone and in UTC", () => {
    expect(exact(now, "Asia/Tokyo")).toBe("2026-12-24 23:02:11.000 Asia/Tokyo (2026-12-24T14:02:11.000Z)");
    expect(exact(now, "UTC")).toBe("2026-12-24T14:02:11.000Z");
  });
});

it("parses spans", () => {
  expect(parseSpan("6h")).toBe(21_600_000);
  expect(parseSpan("90s")).toBe(90_000);
  for (const text of ["1h30m", "90 min", "1.5h", "PT1H30M"]) expect(parseSpan(text)).toBe(5_400_000);
  for (const text of ["", "90", "1h30", "1M", "P1M", "2026-12-24T14:02Z"]) expect(parseSpan(text)).toBeNull();
});

it.each([
  ["2026-07-01T14:02", "Europe/Berlin", "2026-07-01T12:02:00.000Z"],
  // Summer time begins half an hour later.
  ["2026-03-29T01:30", "Europe/Berlin", "2026-03-29T00:30:00.000Z"],
  ["2026-12-24T00:15", "Asia/Kolkata", "2026-12-23T18:45:00.000Z"],
])("reads %s in %s", (text, zone, utc) => {
  const at = parseLocalTime(text, zone) ?? Number.NaN;
  expect(new Date(at).toISOString()).toBe(utc);
  expect(localTime(at, zone)).toBe(text);
  expect(parseLocalTime("soon", zone)).toBeNull();
});
