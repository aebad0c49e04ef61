/**
 * Places the nodes of a graph in layers: each edge leads down, except those that close a cycle. The steps are those of
 * Sugiyama, Tagawa and Toda, with positions by isotonic regression. Hundreds of nodes take a few milliseconds.
 */

export interface Layers {
  /** Centre of each node. */
  x: number[];
  /** Layer of each node, from 0. */
  layer: number[];
  /** For each edge, where it crosses the layers between its ends, from its beginning to its end. */
  bends: { x: number; layer: number }[][];
  /** Distance from the left edge of the first node to the right edge of the last one. */
  width: number;
}

/** How often the order within the layers, and the positions, are improved. */
const ORDER_ROUNDS = 12;
const POSITION_ROUNDS = 12;
/** Room for an edge that crosses a layer. */
const BEND_WIDTH = 8;

/** `gap` is the least distance between neighbours. Edges are pairs of indexes; those from a node to itself don't count. */
export function placeInLayers(widths: number[], edges: [from: number, to: number][], gap: number): Layers {
  const count = widths.length;
  const isBack = findBackEdges(count, edges);
  const down = edges.map(([from, to], index): [number, number] => (isBack[index] ? [to, from] : [from, to]));
  const layer = findLayers(
    count,
    down.filter(([from, to]) => from !== to),
  );

  // Long edges get a bend in each layer that they cross, which takes part in everything that follows.
  const sizes = [...widths];
  const layerOf = [...layer];
  const above: number[][] = widths.map(() => []);
  const below: number[][] = widths.map(() => []);
  const connect = (from: number, to: number): void => {
    below[from]?.push(to);
    above[to]?.push(from);
  };
  const chains = down.map(([from, to]) => {
    const chain: number[] = [];
    let last = from;
    for (let at = (layer[from] ?? 0) + 1; at < (layer[to] ?? 0); at++) {
      const bend = sizes.push(BEND_WIDTH) - 1;
      layerOf.push(at);
      above.push([]);
      below.push([]);
      connect(last, bend);
      chain.push(bend);
      last = bend;
    }
    if (from !== to) connect(last, to);
    return chain;
  });

  const rows = orderRows(layerOf, above, below);
  const x = findPositions(rows, sizes, above, below, gap);
  const left = x.reduce((least, at, node) => Math.min(least, at - (sizes[node] ?? 0) / 2), x[0] ?? 0);
  const right = x.reduce((most, at, node) => Math.max(most, at + (sizes[node] ?? 0) / 2), left);
  const bends = chains.map((chain, index) => {
    const places = chain.map(bend => ({ x: (x[bend] ?? 0) - left, layer: layerOf[bend] ?? 0 }));
    return isBack[index] ? places.reverse() : places;
  });
  return { x: x.slice(0, count).map(at => at - left), layer, bends, width: right - left };
}

/** Returns for each edge whether it leads back to a node on the way to its beginning. */
function findBackEdges(count: number, edges: [number, number][]): boolean[] {
  const isBack = edges.map(() => false);
  const leaving: number[][] = Array.from({ length: count }, () => []);
  const isEntered = Array.from({ length: count }, () => false);
  edges.forEach(([from, to], index) => {
    leaving[from]?.push(index);
    if (from !== to) isEntered[to] = true;
  });
  const state = new Uint8Array(count);
  const [isNew, isOpen, isDone] = [0, 1, 2];
  const visit = (root: number): void => {
    const path = [{ node: root, next: 0 }];
    state[root] = isOpen;
    for (let top = path.at(-1); top; top = path.at(-1)) {
      const edge = leaving[top.node]?.[top.next++];
      if (edge === undefined) {
        state[top.node] = isDone;
        path.pop();
        continue;
      }
      const to = edges[edge]?.[1] ?? 0;
      if (state[to] === isOpen) isBack[edge] = to !== top.node;
      else if (state[to] === isNew) {
        state[to] = isOpen;
        path.push({ node: to, next: 0 });
      }
    }
  };
  // Where nothing leads to, the graph begins.
  for (let node = 0; node < count; node++) if (!isEntered[node]) visit(node);
  for (let node = 0; node < count; node++) if (state[node] === isNew) visit(node);
  return isBack;
}

/** Returns the layer of each node: below all that lead to it, and a beginning just above what it leads to. */
function findLayers(count: number, edges: [number, number][]): number[] {
  const below: number[][] = Array.from({ length: count }, () => []);
  const open = new Array<number>(count).fill(0);
  for (const [from, to] of edges) {
    below[from]?.push(to);
    open[to] = (open[to] ?? 0) + 1;
  }
  const layer = new Array<number>(count).fill(0);
  const beginnings = open.flatMap((number, node) => (number === 0 ? [node] : []));
  const ready = [...beginnings];
  for (let node = ready.pop(); node !== undefined; node = ready.pop()) {
    for (const to of below[node] ?? []) {
      layer[to] = Math.max(layer[to] ?? 0, (layer[node] ?? 0) + 1);
      open[to] = (open[to] ?? 0) - 1;
      if (open[to] === 0) ready.push(to);
    }
  }
  for (const node of beginnings) {
    const next = (below[node] ?? []).map(to => layer[to] ?? 0);
    if (next.length > 0) layer[node] = Math.min(...next) - 1;
  }
  return layer;
}

/** Returns the nodes of each layer in an order with few crossings. */
function orderRows(layerOf: number[], above: number[][], below: number[][]): number[][] {
  let rows: number[][] = [];
  layerOf.forEach((layer, node) => {
    while (rows.length <= layer) rows.push([]);
    rows[layer]?.push(node);
  });
  const place = new Array<number>(layerOf.length).fill(0);
  const number = (row: number[]): void => {
    row.forEach((node, index) => {
      place[node] = index;
    });
  };
  rows.forEach(number);
  let best = rows;
  let fewest = countCrossings(rows, below, place);
  for (let round = 0; round < ORDER_ROUNDS && fewest > 0; round++) {
    const isDown = round % 2 === 0;
    const near = isDown ? above : below;
    const sorted = [...rows];
    for (let step = 0; step < rows.length; step++) {
      const at = isDown ? step : rows.length - 1 - step;
      const row = rows[at] ?? [];
      const middle = new Map(
        row.map(node => {
          const others = near[node] ?? [];
          const sum = others.reduce((sum, other) => sum + (place[other] ?? 0), 0);
          return [node, others.length > 0 ? sum / others.length : (place[node] ?? 0)];
        }),
      );
      sorted[at] = row.toSorted((a, b) => (middle.get(a) ?? 0) - (middle.get(b) ?? 0));
      number(sorted[at]);
    }
    rows = sorted;
    const crossings = countCrossings(rows, below, place);
    if (crossings < fewest) {
      fewest = crossings;
      best = rows;
    }
  }
  return best;
}

/** Counts the pairs of edges that cross between two layers, with a tree of sums. */
function countCrossings(rows: number[][], below: number[][], place: number[]): number {
  let crossings = 0;
  rows.forEach((row, index) => {
    const size = (rows[index + 1]?.length ?? 0) + 1;
    const sums = new Uint32Array(size + 1);
    let seen = 0;
    for (const node of row) {
      const ends = (below[node] ?? []).map(to => (place[to] ?? 0) + 1);
      for (const end of ends) {
        let before = 0;
        for (let at = end; at > 0; at -= at & -at) before += sums[at] ?? 0;
        crossings += seen - before;
      }
      for (const end of ends) {
        for (let at = end; at <= size; at += at & -at) sums[at] = (sums[at] ?? 0) + 1;
        seen++;
      }
    }
  });
  return crossings;
}

/** Returns the centres: as near to those of the neighbours above and below as the order and the gaps allow. */
function findPositions(
  rows: number[][],
  sizes: number[],
  above: number[][],
  below: number[][],
  gap: number,
): number[] {
  const x = new Array<number>(sizes.length).fill(0);
  // Distance of each node from the first of its row if all are as near as possible.
  const offset = new Array<number>(sizes.length).fill(0);
  for (const row of rows) {
    row.forEach((node, index) => {
      const before = row[index - 1];
      if (before === undefined) return;
      offset[node] = (offset[before] ?? 0) + ((sizes[before] ?? 0) + (sizes[node] ?? 0)) / 2 + gap;
    });
    const half = (offset[row.at(-1) ?? 0] ?? 0) / 2;
    for (const node of row) x[node] = (offset[node] ?? 0) - half;
  }
  const around = above.map((nodes, node) => nodes.concat(below[node] ?? []));
  for (let round = 0; round < POSITION_ROUNDS; round++) {
    const isDown = round % 2 === 0;
    // The last rounds look both ways.
    const isLast = round >= POSITION_ROUNDS - 4;
    const neighbours = isLast ? around : isDown ? above : below;
    for (let step = 0; step < rows.length; step++) {
      const row = rows[isDown ? step : rows.length - 1 - step] ?? [];
      const wanted = row.map(node => {
        const near = neighbours[node] ?? [];
        const sum = near.reduce((sum, other) => sum + (x[other] ?? 0), 0);
        return (near.length > 0 ? sum / near.length : (x[node] ?? 0)) - (offset[node] ?? 0);
      });
      ascending(wanted).forEach((start, index) => {
        const node = row[index] ?? 0;
        x[node] = start + (offset[node] ?? 0);
      });
    }
  }
  return x;
}

/** Returns the ascending numbers that are the nearest to the given ones: neighbours in the wrong order get their mean. */
function ascending(values: number[]): number[] {
  if (values.length < 2) return values;
  const blocks: { sum: number; count: number }[] = [];
  for (const value of values) {
    let block = { sum: value, count: 1 };
    for (
      let last = blocks.at(-1);
      last && last.sum / last.count > block.sum / block.count;
      last = blocks.at(-1)
    ) {
      block = { sum: last.sum + block.sum, count: last.count + block.count };
      blocks.pop();
    }
    blocks.push(block);
  }
  return blocks.flatMap(({ sum, count }) => new Array<number>(count).fill(sum / count));
}
