import { expect, it } from "vitest";
import { dayFrom, positionsOf, slotOf } from "./timeline.ts";

const now = slotOf(Date.parse("2027-03-27T22:05:00Z"));

it("labels the hours of the user's zone, also when its clocks change", () => {
  expect(dayFrom(now, "Europe/Berlin").hours.join(" ")).toBe("4,00:00 24,06:00 48,12:00 72,18:00 96,00:00");
  expect(dayFrom(now, "Asia/Kathmandu").hours[0]).toEqual([9, "06:00"]);
});

it("leaves out times that have passed or are more than a day away", () => {
  const job = { next_time: "2027-03-27T21:59:00Z", upcoming: [0, 600, 3660, 86_460, 90_000] };
  expect(positionsOf(job, dayFrom(now, "UTC"))).toEqual([0, 4, 96]);
});
