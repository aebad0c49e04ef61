import { toJson } from "../api/json.ts";

/** A line that both texts have, or only one of them. */
export interface DiffLine {
  kind: "same" | "removed" | "added";
  text: string;
}

/** Unchanged lines that are shown around a change. */
const CONTEXT = 3;
/** Size of the table of common lines up to which it is made: beyond, all lines between the ends count as changed. */
const MAX_CELLS = 4_000_000;

function linesOf(text: string): string[] {
  return text === "" ? [] : text.replace(/\n$/, "").split("\n");
}

/** Returns how one text becomes the other, line by line. */
export function diffLines(before: string, after: string): DiffLine[] {
  const [a, b] = [linesOf(before), linesOf(after)];
  let start = 0;
  while (start < a.length && start < b.length && a[start] === b[start]) start++;
  let end = 0;
  while (end < a.length - start && end < b.length - start && a.at(-1 - end) === b.at(-1 - end)) end++;
  const same = (text: string): DiffLine => ({ kind: "same", text });
  return [
    ...a.slice(0, start).map(same),
    ...changedLines(a.slice(start, a.length - end), b.slice(start, b.length - end)),
    ...a.slice(a.length - end).map(same),
  ];
}

/** Keeps as many lines as possible. */
function changedLines(a: string[], b: string[]): DiffLine[] {
  const removed = (text: string): DiffLine => ({ kind: "removed", text });
  const added = (text: string): DiffLine => ({ kind: "added", text });
  const width = b.length + 1;
  if ((a.length + 1) * width > MAX_CELLS) return [...a.map(removed), ...b.map(added)];
  // Each cell has the number of lines that the rests of both texts have in common.
  const common = new Uint32Array((a.length + 1) * width);
  const at = (i: number, j: number): number => common[i * width + j] ?? 0;
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      common[i * width + j] = a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
    }
  }
  const lines: DiffLine[] = [];
  let [i, j] = [0, 0];
  while (i < a.length || j < b.length) {
    const [x, y] = [a[i], b[j]];
    if (x !== undefined && x === y) {
      lines.push({ kind: "same", text: x });
      i++;
      j++;
    } else if (x !== undefined && (y === undefined || at(i + 1, j) >= at(i, j + 1))) {
      lines.push(removed(x));
      i++;
    } else if (y !== undefined) {
      lines.push(added(y));
      j++;
    }
  }
  return lines;
}

/** Lines that are shown together, after a number of unchanged ones that are left out. */
export interface DiffPart {
  hidden: number;
  lines: DiffLine[];
}

/** Leaves out unchanged lines that are far from any change. */
export function foldUnchanged(lines: DiffLine[]): DiffPart[] {
  const parts: DiffPart[] = [];
  let hidden = 0;
  lines.forEach((line, index) => {
    const near = lines.slice(Math.max(0, index - CONTEXT), index + CONTEXT + 1);
    if (near.every(({ kind }) => kind === "same")) {
      hidden++;
      return;
    }
    if (hidden > 0 || parts.length === 0) parts.push({ hidden, lines: [] });
    parts.at(-1)?.lines.push(line);
    hidden = 0;
  });
  if (hidden > 0) parts.push({ hidden, lines: [] });
  return parts;
}

/** Returns values as a text that can be compared: a line for each that there is, in the order of names. */
export function textOfValues(values: Record<string, unknown>): string {
  const known = Object.entries(values).filter(([, value]) => value !== undefined && value !== null);
  const lines = known.map(([name, value]) => `${name}: ${toJson(value)}`);
  return lines.sort().join("\n");
}
