/** Replaces a part of a text. */
export interface Change {
  from: number;
  to: number;
  insert: string;
}

/** A change that the text's form doesn't allow. The message tells the user why. */
export class EditRefused extends Error {
  override readonly name = "EditRefused";
}

/** Returns the text after changes, whose places are those of the text before. */
export function applyChanges(text: string, changes: Change[]): string {
  let changed = "";
  let at = 0;
  for (const change of inOrder(changes)) {
    changed += text.slice(at, change.from) + change.insert;
    at = change.to;
  }
  return changed + text.slice(at);
}

/** Returns the changes in the order of their places. The same change of a shared part is made once. */
export function inOrder(changes: Change[]): Change[] {
  const sorted = changes.toSorted((a, b) => a.from - b.from || a.to - b.to);
  const ordered: Change[] = [];
  for (const change of sorted) {
    const before = ordered.at(-1);
    if (before?.from === change.from && before.to === change.to) {
      if (change.from === change.to) before.insert += change.insert;
    } else if (before && change.from < before.to) {
      // Removed neighbours in one line have the comma between them in common.
      before.to = Math.max(before.to, change.to);
    } else {
      ordered.push({ ...change });
    }
  }
  return ordered;
}

export function lineStart(text: string, at: number): number {
  return text.lastIndexOf("\n", at - 1) + 1;
}

/** Returns the start of the line after a place; the text's length on the last line. */
export function nextLine(text: string, at: number): number {
  const end = text.indexOf("\n", at);
  return end < 0 ? text.length : end + 1;
}

/** Returns the column of a place, counted from 0. */
export function columnOf(text: string, at: number): number {
  return at - lineStart(text, at);
}

/** Returns the lines with blanks before those that aren't empty. */
export function indent(lines: string, width: number): string {
  return lines.replace(/^(?!$)/gm, " ".repeat(width));
}
