import { afterEach, expect, it, vi } from "vitest";
import { paced } from "./lists.ts";

afterEach(() => vi.useRealTimers());

it("reads at once, and once more for all changes that come meanwhile", async () => {
  vi.useFakeTimers();
  const read = vi.fn(() => new Promise(resolve => setTimeout(resolve, 1000)));
  const ask = paced(read);
  for (let count = 0; count < 3; count++) ask();
  await vi.advanceTimersByTimeAsync(4999);
  expect(read).toHaveBeenCalledTimes(1);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(read).toHaveBeenCalledTimes(2);
  ask();
  expect(read).toHaveBeenCalledTimes(3);
});
