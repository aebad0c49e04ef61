import { expect, it } from "vitest";
import type { Histogram } from "../../api/executions.ts";
import { barsOf, pathsOf, peakOf, placesOf, sumGroups, withRoom, zoomTo } from "./bars.ts";

const histogram: Histogram = {
  start: "2026-12-24T10:00:00Z",
  end: "2026-12-24T10:09:30Z",
  seconds: 60,
  bars: [
    { start: "2026-12-24T10:00:00Z", counts: { succeeded: 99, failed: 1 } },
    { start: "2026-12-24T10:05:00Z", counts: { running: 20, timeout: 30 } },
  ],
};

it("places bars by their time, with failures on the ground", () => {
  const [first, second] = barsOf(histogram, []);
  expect(placesOf(histogram)).toBe(10);
  expect(peakOf(barsOf(histogram, []))).toBe(100);
  expect([first?.place, second?.place]).toEqual([0, 5]);
  expect(first?.parts).toEqual([
    { group: "failed", count: 1, from: 0, height: 0.05 },
    { group: "done", count: 99, from: 0.05, height: 0.99 },
  ]);
  expect(second?.parts.map(part => part.group)).toEqual(["failed", "active"]);
});

it("keeps few bars narrow by room before the first one", () => {
  const wide = withRoom(histogram);
  expect(wide.start).toBe("2026-12-24T09:30:00.000Z");
  expect(placesOf(wide)).toBe(40);
  expect(barsOf(wide, []).map(bar => bar.place)).toEqual([30, 35]);
  expect(placesOf(withRoom(wide))).toBe(40);
});

it("counts only the statuses of the list", () => {
  expect(barsOf(histogram, ["running"]).map(bar => bar.parts)).toEqual([
    [{ group: "active", count: 20, from: 0, height: 1 }],
  ]);
  expect([...sumGroups(histogram.bars.map(bar => bar.counts))]).toEqual([
    ["done", 99],
    ["failed", 31],
    ["active", 20],
  ]);
});

it("zooms to whole bars, dragged in either direction", () => {
  const expected = { since: "2026-12-24T10:02:00.000Z", until: "2026-12-24T10:05:00.000Z" };
  expect(zoomTo(histogram, 4, 2)).toEqual(expected);
  expect(zoomTo(histogram, 2, 4)).toEqual(expected);
});

it("draws all parts of a group as one path, none of them outside", () => {
  const paths = pathsOf(barsOf(histogram, []));
  expect([...paths.keys()]).toEqual(["failed", "done", "active"]);
  // The first bar is 4 % too high, because one failure among many is drawn larger.
  expect(paths.get("done")).toBe("M0.08 0.000h0.84v0.952h-0.84z");
  expect(paths.get("failed")).toBe("M0.08 0.952h0.84v0.048h-0.84zM5.08 0.712h0.84v0.288h-0.84z");
});
