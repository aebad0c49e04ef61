import { EditorState, type Extension, Text } from "@codemirror/state";
import { applyChanges, type Change, EditRefused, inOrder } from "../../definitions/changes.ts";
import { Source } from "../../definitions/source.ts";

/** Makes `sliceDoc()` return the text with the line ends that it came with. */
export function keepLineEnds(text: string): Extension {
  const hasReturns = /\r\n/.test(text) && !/(^|[^\r])\n/.test(text);
  return EditorState.lineSeparator.of(hasReturns ? "\r\n" : "\n");
}

/** The text that was read last: a change mostly begins with what the one before has made. */
let latest: Source | undefined;

export function sourceOf(text: string): Source {
  if (latest?.text !== text) latest = new Source(text);
  return latest;
}

/** Returns a change of the syntax tree as one of the editor's text. Throws `EditRefused` if it isn't possible. */
export function changesOf(
  doc: Text,
  make: (source: Source) => Change | Change[],
): { from: number; to: number; insert: Text }[] {
  const source = sourceOf(doc.toString());
  if (source.errors.length > 0) throw new EditRefused("Fix the YAML syntax errors first.");
  const changes = inOrder([make(source)].flat());
  const changed = new Source(applyChanges(source.text, changes));
  if (changed.errors.length > 0) {
    throw new EditRefused("This part can't be edited in the graph. Edit the YAML instead.");
  }
  latest = changed;
  return changes.map(change => ({ ...change, insert: Text.of(change.insert.split("\n")) }));
}
