import { readdirSync, readFileSync } from "node:fs";
import { assert, expect, it } from "vitest";
import { analyze } from "./analyze.ts";

const TEXT = `version: 1.0
tasks:
  build:
    action: core.local cmd="date"
    next:
      - when: <% succeeded() %>
        do: deploy
  deploy:
    action: core.noop
`;

it("draws the graph again only if it has changed", () => {
  const before = analyze(TEXT).analysis?.drawing;
  const after = (from: string, to: string) => analyze(TEXT.replace(from, to), before).analysis?.drawing;
  expect(after("date", "uptime")).toBe(before);
  expect(after("core.noop", "core.echo")?.nodes[1]?.action).toBe("core.echo");
  expect(after("succeeded", "failed")?.edges).toMatchObject([{ outcome: "failure" }]);
  expect(after("do: deploy", "do: fail")?.nodes).toHaveLength(3);
  expect(after("  deploy:", "  install:")?.names).toEqual(["build", "install"]);
});

it("draws the cleanup of a nested list beside the main steps", () => {
  const text = `steps:
  - name: patch
    steps: [{name: upgrade, run: x}]
    on_failure: [{name: undo, run: x}]
    finally: [{name: enable, run: x}, {name: tell, run: x}]
  - {name: report, run: x}
finally: [{name: last, run: x}]
`;
  const drawing = analyze(text).analysis?.drawing;
  assert(drawing);
  expect(drawing.edges.map(({ from, to }) => `${from} ${to}`)).toEqual([
    "patch upgrade",
    "upgrade report",
    "enable tell",
  ]);
  expect(
    drawing.nodes.filter(node => node.cleanup).map(node => [node.name, node.cleanup, node.list]),
  ).toEqual([
    ["undo", "on_failure", "patch"],
    ["enable", "finally", "patch"],
    ["last", "finally", undefined],
  ]);
});

it("draws every example inside the canvas, with nothing on top of anything else", () => {
  const folder = new URL("../../../../packs/examples/actions/workflows/", import.meta.url);
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter(name =>
    name.endsWith(".yaml"),
  );
  expect(files.length).toBeGreaterThan(50);
  for (const file of files) {
    const drawing = analyze(readFileSync(new URL(file, folder), "utf8")).analysis?.drawing;
    assert(drawing, file);
    const labels = drawing.edges.map(({ labelAt: { x, y } }) => ({
      x: x - 30,
      y: y - 10,
      width: 60,
      height: 20,
    }));
    const boxes = [...drawing.nodes, ...labels];
    for (const a of boxes) {
      expect(a.x >= 0 && a.x + a.width <= drawing.width && a.y + a.height <= drawing.height, file).toBe(true);
      const touched = boxes.filter(
        b => a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height,
      );
      expect(touched, file).toEqual([a]);
    }
  }
}, 60_000);

it("draws workflows that are unfinished", () => {
  for (const text of [
    "",
    "tasks: {}",
    "tasks:\n  a:",
    "tasks: {a: {next: [null, {do: [a, a, b]}], retry: 1}}",
  ]) {
    const { width = 0, height = 0 } = analyze(text).analysis?.drawing ?? {};
    expect(width * height, text).toBeGreaterThan(0);
  }
});
