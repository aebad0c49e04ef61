/** Places a workflow's nodes from top to bottom, routes its edges, and finds room for their labels. */
import { type Layers, placeInLayers } from "../../execution/graph/layers.ts";
import type { Outcome } from "../text/conditions.ts";
import type { GraphEdge, GraphNode } from "./drawing.ts";

export interface Point {
  x: number;
  y: number;
}

/** A node with its top left corner. */
export interface PlacedNode extends GraphNode, Point {
  width: number;
  height: number;
  layer: number;
}

export interface PlacedEdge extends GraphEdge {
  /** An SVG path. */
  path: string;
  start: Point;
  end: Point;
  labelAt: Point;
}

export interface Layout {
  /** In reading order. */
  nodes: PlacedNode[];
  edges: PlacedEdge[];
  width: number;
  height: number;
}

/** Where edges leave the bottom of a task, as a share of its width. */
export const PORTS: Record<Outcome, number> = { always: 0.2, success: 0.5, failure: 0.8 };

const TASK = { width: 216, height: 54 };
const COMMAND = { width: 88, height: 30 };
const BADGES_HEIGHT = 22;
const MARGIN = 48;
const LAYER_GAP = 68;
/** How often a gap between layers grows to make room for labels. */
const MAX_WIDENINGS = 4;
const NODE_GAP = 36;
/** Distance between the ends of edges at one node. */
const END_GAP = 20;
/** Distance of a loop from the nodes that it passes, and from those that it connects. */
const LOOP_GAP = 64;
const LOOP_TURN = 20;
/** Labels are placed before they are drawn, so their width is an estimate. */
const LABEL = { character: 7, padding: 20, maxWidth: 136, height: 22 };
/** Places along a curve that a label tries, from 0 at its start to 1 at its end. */
const LABEL_STOPS = [0.5, 0.62, 0.38, 0.74, 0.26, 0.8];

interface Route {
  edge: GraphEdge;
  source: PlacedNode;
  target: PlacedNode;
  start: Point;
  /** Where it enters and leaves each layer in between. */
  via: Point[];
  end: Point;
  isLoop: boolean;
}

/** Nodes in their layers, before the distances between the layers are known. */
interface Ranking {
  sized: (GraphNode & { width: number; height: number })[];
  forward: GraphEdge[];
  placed: Layers;
  loops: GraphEdge[];
}

export function layOut(nodes: GraphNode[], edges: GraphEdge[]): Layout {
  // Among neighbours, each node is on the side of the port that leads to it.
  const sides = new Map(edges.toReversed().map(edge => [edge.target, PORTS[edge.outcome]]));
  let ranking = rank(nodes, edges, sides);
  if (ranking.loops.length > 0) {
    // Loops pass to the right of the graph, so they need no room in it.
    for (const { from } of ranking.loops) sides.set(from, 1);
    ranking = rank(nodes, ranking.forward, sides);
  }
  const gaps: number[] = [];
  for (let round = 0; ; round++) {
    const { crowded, ...layout } = arrange(ranking, edges, gaps);
    if (crowded.length === 0 || round === MAX_WIDENINGS) return layout;
    for (const layer of crowded) gaps[layer] = (gaps[layer] ?? LAYER_GAP) + 2 * LABEL.height;
  }
}

function rank(nodes: GraphNode[], edges: GraphEdge[], sides: Map<string, number>): Ranking {
  const sideOf = (node: GraphNode): number => (node === nodes[0] ? 0 : (sides.get(node.id) ?? PORTS.success));
  const sized = nodes.toSorted((a, b) => sideOf(a) - sideOf(b)).map(node => ({ ...node, ...sizeOf(node) }));
  const indexes = new Map(sized.map((node, index) => [node.id, index]));
  const indexOf = (id: string): number => indexes.get(id) ?? 0;
  const placed = placeInLayers(
    sized.map(node => node.width),
    edges.map(edge => [indexOf(edge.from), indexOf(edge.target)]),
    NODE_GAP,
  );
  const layerOf = (id: string): number => placed.layer[indexOf(id)] ?? 0;
  const isLoop = (edge: GraphEdge): boolean => layerOf(edge.from) >= layerOf(edge.target);
  return { sized, placed, forward: edges.filter(edge => !isLoop(edge)), loops: edges.filter(isLoop) };
}

/** Returns the layout with these gaps below the layers, and the layers below which labels overlap. */
function arrange(
  { sized, placed, forward }: Ranking,
  edges: GraphEdge[],
  gaps: number[],
): Layout & { crowded: number[] } {
  const heights: number[] = [];
  placed.layer.forEach((layer, index) => {
    heights[layer] = Math.max(heights[layer] ?? 0, sized[index]?.height ?? 0);
  });
  const tops = [MARGIN];
  for (const [layer, height] of heights.entries())
    tops.push((tops.at(-1) ?? 0) + (height ?? 0) + (gaps[layer] ?? LAYER_GAP));
  const bottomOf = (layer: number): number => (tops[layer] ?? 0) + (heights[layer] ?? 0);
  const nodes = sized.map((node, index): PlacedNode => {
    const layer = placed.layer[index] ?? 0;
    return {
      ...node,
      layer,
      x: Math.round(MARGIN + (placed.x[index] ?? 0) - node.width / 2),
      y: tops[layer] ?? 0,
    };
  });

  const byId = new Map(nodes.map(node => [node.id, node]));
  const bends = new Map(forward.map((edge, index) => [edge, placed.bends[index] ?? []]));
  const routes = edges.flatMap((edge): Route[] => {
    const [source, target] = [byId.get(edge.from), byId.get(edge.target)];
    if (!source || !target) return [];
    const start = { x: source.x + source.width * PORTS[edge.outcome], y: bottomOf(source.layer) };
    const via = (bends.get(edge) ?? []).flatMap(({ x, layer }) => [
      { x: MARGIN + x, y: tops[layer] ?? 0 },
      { x: MARGIN + x, y: bottomOf(layer) },
    ]);
    const end = { x: target.x + target.width / 2, y: target.y };
    return [{ edge, source, target, start, via, end, isLoop: !bends.has(edge) }];
  });
  spreadEnds(routes);

  const lanes: number[] = [];
  for (const { layer, x, width } of nodes) lanes[layer] = Math.max(lanes[layer] ?? 0, x + width);
  const labels: Label[][] = heights.map(() => []);
  const drawn = routes.map(route => (route.isLoop ? drawLoop(route, lanes) : drawCurve(route, labels)));
  const rights = [...lanes, ...labels.flat().map(label => label.x + label.width / 2)];
  return {
    nodes: nodes.sort((a, b) => a.y - b.y || a.x - b.x),
    edges: drawn,
    crowded: labels.flatMap((row, layer) => (row.some(label => label.overlaps) ? [layer] : [])),
    width: rights.reduce((most, right) => Math.max(most, right ?? 0), placed.width + MARGIN) + MARGIN,
    height: bottomOf(heights.length - 1) + MARGIN,
  };
}

function sizeOf({ kind, badges }: GraphNode): { width: number; height: number } {
  if (kind === "command") return COMMAND;
  return { ...TASK, height: TASK.height + Math.ceil(badges.length / 2) * BADGES_HEIGHT };
}

/** Puts the ends of the edges at one node side by side, in the order in which they arrive. */
function spreadEnds(routes: Route[]): void {
  const arriving = new Map<PlacedNode, Route[]>(routes.map(route => [route.target, []]));
  for (const route of routes) arriving.get(route.target)?.push(route);
  const origin = ({ isLoop, via, start }: Route): number =>
    isLoop ? Number.MAX_VALUE : (via.at(-1) ?? start).x;
  for (const [node, all] of arriving) {
    const gap = Math.min(END_GAP, (node.width - END_GAP) / all.length);
    all.sort((a, b) => origin(a) - origin(b));
    all.forEach((route, index) => {
      route.end.x += (index - (all.length - 1) / 2) * gap;
    });
  }
}

interface Label extends Point {
  overlaps: boolean;
  width: number;
}

/** Draws an edge that leads down, and adds its label to those below its source's layer. */
function drawCurve({ edge, source, start, via, end }: Route, labels: Label[][]): PlacedEdge {
  const points = [start, ...via, end];
  const curves = points.slice(1).map((to, index) => {
    const from = points[index] ?? start;
    const middle = (from.y + to.y) / 2;
    return `C${at(from.x, middle)} ${at(to.x, middle)} ${at(to.x, to.y)}`;
  });
  const taken = labels[source.layer] ?? [];
  const width = Math.min(LABEL.maxWidth, edge.label.length * LABEL.character + LABEL.padding);
  const obstacle = ({ x, y }: Point): Label | undefined =>
    taken.find(
      other => Math.abs(other.x - x) < (other.width + width) / 2 && Math.abs(other.y - y) < LABEL.height,
    );
  const stops = LABEL_STOPS.map(stop => pointOn(start, via[0] ?? end, stop));
  const free = stops.find(stop => !obstacle(stop));
  const labelAt = free ?? stops[0] ?? start;
  taken.push({ ...labelAt, width, overlaps: !free });
  return {
    ...edge,
    path: `M${at(start.x, source.y + source.height)}V${start.y}${curves.join("")}`,
    start,
    end,
    labelAt,
  };
}

/** Returns a point of the Bézier curve that `drawCurve` draws between two points. */
function pointOn(from: Point, to: Point, t: number): Point {
  return {
    x: from.x + (to.x - from.x) * t * t * (3 - 2 * t),
    y: from.y + (to.y - from.y) * (1.5 * t * (1 - t) + t ** 3),
  };
}

/** Draws an edge that leads back, to the right of everything in the layers that it passes, and moves their `lanes`. */
function drawLoop({ edge, source, target, start, end }: Route, lanes: number[]): PlacedEdge {
  const [first, last] = [Math.min(source.layer, target.layer), Math.max(source.layer, target.layer)];
  const x = lanes.slice(first, last + 1).reduce((right, lane) => Math.max(right, lane), 0) + LOOP_GAP;
  lanes.fill(x + LOOP_GAP / 2, first, last + 1);
  const r = LOOP_TURN;
  const path =
    `M${at(start.x, source.y + source.height)}V${start.y}q0,${r} ${r},${r}H${x - r}q${r},0 ${r},${-r}` +
    `V${end.y}q0,${-r} ${-r},${-r}H${end.x + r}q${-r},0 ${-r},${r}`;
  return { ...edge, path, start, end, labelAt: { x, y: (start.y + end.y) / 2 } };
}

function at(x: number, y: number): string {
  return `${Math.round(x)},${Math.round(y)}`;
}
