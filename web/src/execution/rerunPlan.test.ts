import { expect, it } from "vitest";
import { plannedSteps } from "./rerunPlan.ts";

const start = (task: string | null, hosts: string[] = [], item: string | null = null) => ({
  task,
  action: "ops.deploy",
  hosts,
  item,
});

it("names each step once, with its hosts and without the numbers of items", () => {
  const starts = [
    start("patch[1].check", ["web2"]),
    start("patch[3]", ["web4"]),
    start("patch[4]", ["web5"]),
  ];
  expect(plannedSteps(starts)).toEqual([
    { name: "patch › check", targets: "on web2" },
    { name: "patch", targets: "on web4, web5" },
  ]);
});

it("counts the items that have no name", () => {
  const targets = (...starts: ReturnType<typeof start>[]) => plannedSteps(starts).map(step => step.targets);
  expect(targets(start("each[0]"), start("each[1]"))).toEqual(["for 2 items"]);
  expect(targets(start("each[0]", [], "eu"), start("each[1]"))).toEqual(["for eu and 1 more"]);
  expect(targets(start("once"))).toEqual([""]);
});

it("names the action if all of it runs, and counts the hosts beyond the first 30", () => {
  const hosts = Array.from({ length: 1000 }, (_, number) => `h${number}`);
  const [step] = plannedSteps([start(null, hosts)]);
  expect(step?.name).toBe("ops.deploy");
  expect(step?.targets).toMatch(/^on h0, .*, h29 and 970 more$/);
});
