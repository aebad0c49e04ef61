import type { Histogram } from "../../api/executions.ts";
import { type Group, groupOf, isStatus, type Status } from "../../api/status.ts";

/** From the ground up: what failed is compared best there. */
const ORDER: Group[] = ["failed", "asking", "waiting", "active", "stopped", "done"];

/** Share of the height that even one execution among many has. */
const MIN_HEIGHT = 0.05;

export interface Part {
  group: Group;
  count: number;
  /** As shares of the highest bar. */
  from: number;
  height: number;
}

export interface Bar {
  /** Number of the bar from the left. */
  place: number;
  at: number;
  parts: Part[];
}

/** Sums the counts by group of statuses. */
export function sumGroups(counts: Partial<Record<Status, number>>[]): Map<Group, number> {
  const sums = new Map<Group, number>();
  for (const one of counts) {
    for (const [status, count] of Object.entries(one)) {
      const group = isStatus(status) ? groupOf(status) : "waiting";
      sums.set(group, (sums.get(group) ?? 0) + count);
    }
  }
  return sums;
}

/** Returns how many bars fit into the histogram's time, empty ones too. */
export function placesOf({ start, end, seconds }: Histogram): number {
  return Math.max(1, Math.floor((Date.parse(end) - Date.parse(start)) / (seconds * 1000)) + 1);
}

/** Fewest bars for which there is room: a few would be as wide as a hand. */
const MIN_PLACES = 40;

/** Lets a histogram that begins with the first execution begin earlier, so that its bars are narrow. */
export function withRoom(histogram: Histogram): Histogram {
  const missing = Math.max(0, MIN_PLACES - placesOf(histogram));
  const start = Date.parse(histogram.start) - missing * histogram.seconds * 1000;
  return { ...histogram, start: new Date(start).toISOString() };
}

/** Returns the bars with the executions of these statuses; all if there are none. */
export function barsOf(histogram: Histogram, statuses: Status[]): Bar[] {
  const isShown = (status: string): boolean =>
    statuses.length === 0 || statuses.some(shown => shown === status);
  const start = Date.parse(histogram.start);
  const sums = histogram.bars.map(bar => ({
    at: Date.parse(bar.start),
    groups: sumGroups([Object.fromEntries(Object.entries(bar.counts).filter(([status]) => isShown(status)))]),
  }));
  const total = (groups: Map<Group, number>): number => [...groups.values()].reduce((a, b) => a + b, 0);
  const most = Math.max(1, ...sums.map(({ groups }) => total(groups)));
  const bars = sums.map(({ at, groups }) => {
    let from = 0;
    const parts = ORDER.flatMap(group => {
      const count = groups.get(group) ?? 0;
      if (count === 0) return [];
      const part = { group, count, from, height: Math.max(MIN_HEIGHT, count / most) };
      from += part.height;
      return [part];
    });
    return { place: Math.round((at - start) / (histogram.seconds * 1000)), at, parts };
  });
  return bars.filter(bar => bar.parts.length > 0);
}

/** Returns the number of executions in the highest bar. */
export function peakOf(bars: Bar[]): number {
  return Math.max(1, ...bars.map(({ parts }) => parts.reduce((sum, { count }) => sum + count, 0)));
}

/** Width of a bar, as a share of its place. */
const WIDTH = 0.84;

/**
 * Returns an SVG path for each group, with its parts of all bars: the chart has few elements, however many bars it has.
 * Each place is 1 wide, and all are 1 high.
 */
export function pathsOf(bars: Bar[]): Map<Group, string> {
  // Small parts are drawn larger than they are, so a bar can be higher than its count says.
  const highest = Math.max(1, ...bars.map(({ parts }) => parts.reduce((sum, { height }) => sum + height, 0)));
  const share = (number: number): string => (number / highest).toFixed(3);
  const paths = new Map<Group, string>();
  for (const { place, parts } of bars) {
    const left = (place + (1 - WIDTH) / 2).toFixed(2);
    for (const { group, from, height } of parts) {
      const top = share(highest - from - height);
      const rectangle = `M${left} ${top}h${WIDTH}v${share(height)}h-${WIDTH}z`;
      paths.set(group, (paths.get(group) ?? "") + rectangle);
    }
  }
  return paths;
}

/** Returns the conditions for the time between two bars, both included. */
export function zoomTo(histogram: Histogram, one: number, other: number): { since: string; until: string } {
  const start = Date.parse(histogram.start);
  const step = histogram.seconds * 1000;
  const at = (place: number): string => new Date(start + place * step).toISOString();
  return { since: at(Math.min(one, other)), until: at(Math.max(one, other) + 1) };
}
