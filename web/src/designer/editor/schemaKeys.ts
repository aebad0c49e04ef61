import type { FileSchema } from "../../api/fileSchemas.ts";
import { isFields } from "../../api/values.ts";
import type { Suggestion } from "../expressions/complete.ts";

const fieldsOf = (value: unknown): FileSchema => (isFields(value) ? value : {});

/** Returns the keys that a file with steps may have below a path of keys. Lists on the way are entered. */
export function keysBelow(root: FileSchema, path: string[]): Suggestion[] {
  const schema = path.reduce((outer, key) => entryOf(root, outer, key), root);
  const excluded = path.length === 0 ? excludedBySteps(root) : [];
  return Object.entries(fieldsOf(schema.properties))
    .filter(([key]) => !excluded.includes(key))
    .map(([label, entry]) => ({ label, detail: String(fieldsOf(entry).description ?? "") }));
}

function entryOf(root: FileSchema, outer: FileSchema, key: string): FileSchema {
  const entry = fieldsOf(fieldsOf(outer.properties)[key] ?? outer.additionalProperties);
  const element = fieldsOf(entry.items ?? entry);
  const name = /^#\/definitions\/(.+)/.exec(String(element.$ref))?.[1];
  return name ? fieldsOf(fieldsOf(root.definitions)[name]) : element;
}

/** Returns the keys of other actions, which the schema rules out if there are steps. */
function excludedBySteps(root: FileSchema): unknown[] {
  const { anyOf } = fieldsOf(fieldsOf(root.then).not);
  return [anyOf].flat().flatMap(condition => fieldsOf(condition).required);
}
