import type { Graph as WorkflowGraph } from "../../api/workflow.ts";
import { placeInLayers } from "./layers.ts";

export interface Box {
  name: string;
  /** Engine commands as `fail` are smaller than tasks. */
  isTask: boolean;
  x: number;
  y: number;
  width: number;
  height: number;
}

export interface Line {
  from: string;
  to: string;
  /** As `takenOf` names it. */
  transition: string;
  /** The line as a path of SVG. */
  path: string;
}

export interface Layout {
  boxes: Box[];
  lines: Line[];
  width: number;
  height: number;
}

const HEIGHT = 44;
const MARGIN = 16;
/** Distance between the layers, and between neighbours. */
const LAYER_GAP = 40;
const GAP = 24;
/** Distance of the places at which lines begin and end, where a box has several. */
const PORT_GAP = 12;
const MIN_WIDTH = 88;
/** Room beside the name, for the padding and the status. */
const PADDING = 48;
/** Room for the longest note below a name, such as `100,000 items × 10`. */
const NOTE_WIDTH = 136;

/** Places the tasks of a workflow from top to bottom. `measure` returns the width of a name. */
export function place({ nodes, edges }: WorkflowGraph, measure: (name: string) => number): Layout {
  const widths = nodes.map(node =>
    Math.max(node.with_items ? NOTE_WIDTH : MIN_WIDTH, Math.ceil(measure(node.name)) + PADDING),
  );
  const indexes = new Map(nodes.map((node, index) => [node.name, index]));
  const pairs = edges.map(({ from, to }): [number, number] => [indexes.get(from) ?? 0, indexes.get(to) ?? 0]);
  const { x, layer, bends, width } = placeInLayers(widths, pairs, GAP);
  const top = (at: number): number => MARGIN + at * (HEIGHT + LAYER_GAP);
  const boxes = nodes.map((node, index) => ({
    name: node.name,
    isTask: node.kind === "task",
    x: MARGIN + (x[index] ?? 0) - (widths[index] ?? 0) / 2,
    y: top(layer[index] ?? 0),
    width: widths[index] ?? 0,
    height: HEIGHT,
  }));
  const middles = bends.map((line, index) => {
    const [from = 0, to = 0] = pairs[index] ?? [];
    const side = (HEIGHT / 2 + LAYER_GAP / 4) * ((layer[from] ?? 0) < (layer[to] ?? 0) ? 1 : -1);
    return line.flatMap(bend => {
      const [x, y] = [MARGIN + bend.x, top(bend.layer) + HEIGHT / 2];
      // Straight as long as there are boxes beside it.
      return [
        { x, y: y - side },
        { x, y: y + side },
      ];
    });
  });
  const ends = findEnds(boxes, pairs, middles);
  const lines = edges.map((edge, index) => {
    const [begin, end] = ends[index] ?? [];
    const points = begin && end ? [begin, ...(middles[index] ?? []), end] : [];
    return { from: edge.from, to: edge.to, transition: transitionName(edge), path: smooth(points) };
  });
  const height = top(Math.max(...layer, 0)) + HEIGHT + MARGIN;
  return { boxes, lines, width: width + 2 * MARGIN, height };
}

/** Returns where each line begins and ends. Lines at the same side of a box are side by side, in the order of their ways. */
function findEnds(boxes: Box[], pairs: [number, number][], middles: Point[][]): [Point, Point][] {
  const centre = ({ x, width }: Box): number => x + width / 2;
  const sides = new Map<string, { set: (x: number) => void; towards: number }[]>();
  const ends = pairs.map(([from, to], index): [Point, Point] => {
    const [source, target] = [boxes[from], boxes[to]];
    if (!source || !target) return [NOWHERE, NOWHERE];
    if (from === to) {
      // Beside the box.
      const right = source.x + source.width;
      middles[index] = [{ x: right + GAP, y: source.y + HEIGHT / 2 }];
      return [
        { x: right, y: source.y + HEIGHT / 4 },
        { x: right, y: source.y + (3 * HEIGHT) / 4 },
      ];
    }
    const isDown = source.y < target.y;
    const begin = { x: centre(source), y: source.y + (isDown ? HEIGHT : 0) };
    const end = { x: centre(target), y: target.y + (isDown ? 0 : HEIGHT) };
    const way = middles[index] ?? [];
    const join = (box: number, point: Point, towards: number): void => {
      const side = `${box} ${point.y}`;
      const set = (x: number): void => {
        point.x = x;
      };
      sides.set(side, [...(sides.get(side) ?? []), { set, towards }]);
    };
    join(from, begin, way[0]?.x ?? end.x);
    join(to, end, way.at(-1)?.x ?? begin.x);
    return [begin, end];
  });
  for (const [side, all] of sides) {
    const box = boxes[Number.parseInt(side, 10)];
    if (!box || all.length < 2) continue;
    const gap = Math.min(PORT_GAP, (box.width - PORT_GAP) / (all.length - 1));
    all.sort((a, b) => a.towards - b.towards);
    all.forEach(({ set }, index) => {
      set(centre(box) + (index - (all.length - 1) / 2) * gap);
    });
  }
  return ends;
}

/** Returns a name that identifies an edge within its graph. */
export function transitionName({ from, to, transition = 0 }: WorkflowGraph["edges"][number]): string {
  return `${from}__t${transition} ${to}`;
}

interface Point {
  x: number;
  y: number;
}

const NOWHERE: Point = { x: 0, y: 0 };

/** Returns a curve through the middles between the points, without corners. */
function smooth(points: Point[]): string {
  const [first, ...rest] = points;
  const last = rest.at(-1);
  if (!first || !last) return "";
  const curves = rest.slice(0, -1).map((point, index) => {
    const next = rest[index + 1] ?? last;
    const end = index === rest.length - 2 ? last : { x: (point.x + next.x) / 2, y: (point.y + next.y) / 2 };
    return `Q${round(point)} ${round(end)}`;
  });
  return `M${round(first)}${curves.join("") || `L${round(last)}`}`;
}

function round({ x, y }: Point): string {
  return `${x.toFixed(1)},${y.toFixed(1)}`;
}
