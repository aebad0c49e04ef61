/** Consecutive lines of one kind. `text` lines are outside of all hunks. */
export interface DiffRun {
  kind: "added" | "removed" | "context" | "header" | "text";
  lines: string[];
}

const HUNK = /^@@ -\d+(?:,(\d+))? \+\d+(?:,(\d+))? @@/m;
const FILE_HEADER = /^(?:---|\+\+\+) /;

export function containsDiff(text: string): boolean {
  return HUNK.test(text);
}

/** Classifies all lines of a text that contains unified diffs. A hunk's header says where the hunk ends. */
export function splitDiff(text: string): DiffRun[] {
  const runs: DiffRun[] = [];
  let remaining = 0;
  for (const line of text.trimEnd().split("\n")) {
    const hunk = line.startsWith("@@") ? HUNK.exec(line) : null;
    let kind: DiffRun["kind"] = hunk || FILE_HEADER.test(line) ? "header" : "text";
    if (hunk) {
      remaining = Number(hunk[1] ?? 1) + Number(hunk[2] ?? 1);
    } else if (remaining > 0) {
      kind = line.startsWith("+") ? "added" : line.startsWith("-") ? "removed" : "context";
      // An unchanged line counts on both sides.
      remaining -= kind !== "context" ? 1 : line.startsWith(" ") ? 2 : 0;
    }
    const last = runs.at(-1);
    if (last?.kind === kind) last.lines.push(line);
    else runs.push({ kind, lines: [line] });
  }
  return runs;
}
