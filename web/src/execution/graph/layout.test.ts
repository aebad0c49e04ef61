import { expect, it } from "vitest";
import type { Graph } from "../../api/workflow.ts";
import * as layout from "./layout.ts";

const place = (graph: Graph) => layout.place(graph, name => name.length * 9);

function graph(edges: [string, string][]): Graph {
  const names = [...new Set(edges.flat())];
  return {
    starts: [],
    nodes: names.map(name => ({ name, kind: "task", action: null })),
    edges: edges.map(([from, to]) => ({ from, to, transition: 0 })),
  };
}

it("places tasks below those that lead to them", () => {
  const { boxes, lines } = place(
    graph([
      ["a", "b"],
      ["a", "c"],
      ["b", "d"],
      ["c", "d"],
    ]),
  );
  const top = Object.fromEntries(boxes.map(box => [box.name, box.y]));
  expect(top.a).toBeLessThan(top.b ?? 0);
  expect(top.b).toBe(top.c);
  expect(top.c).toBeLessThan(top.d ?? 0);

  expect(lines.every(line => /^M[\d.]+,[\d.]+[QL]/.test(line.path))).toBe(true);
});

it("keeps boxes apart, and the lines around them", () => {
  const names = Array.from({ length: 30 }, (_, at) => `t${at}`);
  const { boxes, lines } = place(
    graph(
      names.flatMap((name, at) => [3, 7, 11].map((step): [string, string] => [name, `t${(at * step) % 30}`])),
    ),
  );
  for (const box of boxes) {
    const others = boxes.filter(other => other !== box && other.y === box.y);
    expect(others.every(other => other.x >= box.x + box.width || box.x >= other.x + other.width)).toBe(true);
  }
  expect(lines.every(line => line.path !== "" && !line.path.includes("NaN"))).toBe(true);
});

it("lays out 500 tasks and a loop", { timeout: 60_000 }, () => {
  const edges = Array.from({ length: 499 }, (_, at): [string, string][] => [
    [`t${at}`, `t${at + 1}`],
    [`t${at}`, `t${Math.min(499, at + 3 + ((at * 7) % 5))}`],
  ]);
  const { boxes, lines } = place(graph([...edges.flat(), ["t499", "t0"]]));
  expect(new Set(boxes.map(box => `${box.x} ${box.y}`)).size).toBe(500);
  expect(lines).toHaveLength(999);
});

it("makes a box as wide as its name needs", () => {
  const long = "take_the_host_out_of_the_load_balancer_and_wait";
  const { boxes } = place(graph([["a", long]]));
  expect(boxes.find(box => box.name === long)?.width).toBeGreaterThan(long.length * 9);
});
