import type { FileSchema } from "../../api/fileSchemas.ts";
import { isFields } from "../../api/values.ts";
import type { Suggestion } from "../expressions/complete.ts";

const fieldsOf = (value: unknown): FileSchema => (isFields(value) ? value : {});
const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);

/**
 * Returns the keys that a file with steps allows below `path`, other than those that are already `present`. If a key in
 * the path holds a list, the path continues in that list's elements.
 */
export function keysBelow(root: FileSchema, path: string[], present: string[]): Suggestion[] {
  const schema = path.reduce((outer, key) => entryOf(root, outer, key), root);
  const excluded = [...present, ...(path.length === 0 ? excludedBySteps(root) : [])];
  return Object.entries(fieldsOf(schema.properties))
    .filter(([key, entry]) => entry !== false && !excluded.includes(key) && fits(schema, key, present))
    .map(([label, entry]) => ({ label, detail: String(fieldsOf(entry).description ?? "") }));
}

function entryOf(root: FileSchema, outer: FileSchema, key: string): FileSchema {
  const entry = fieldsOf(fieldsOf(outer.properties)[key] ?? outer.additionalProperties);
  const element = fieldsOf(entry.items ?? entry);
  // A schema that narrows a definition has its reference in `allOf`.
  const [base = element] = listOf(element.allOf);
  const name = /^#\/definitions\/(.+)/.exec(String(fieldsOf(base).$ref))?.[1];
  if (!name) return element;
  const definition = fieldsOf(fieldsOf(root.definitions)[name]);
  return {
    ...definition,
    properties: { ...fieldsOf(definition.properties), ...fieldsOf(element.properties) },
  };
}

/** Returns `false` if a key needs one that isn't present, or conflicts with one that is. */
function fits(schema: FileSchema, key: string, present: string[]): boolean {
  const dependencies = fieldsOf(schema.dependencies);
  const alternatives = requiredBy(schema.oneOf);
  const forbids = (one: string, other: string): boolean =>
    fieldsOf(fieldsOf(dependencies[one]).properties)[other] === false;
  const conflicts = (other: string): boolean =>
    forbids(key, other) ||
    forbids(other, key) ||
    (alternatives.includes(key) && alternatives.includes(other));
  return (
    listOf(dependencies[key]).every(needed => present.includes(String(needed))) && !present.some(conflicts)
  );
}

/** Returns the keys of other actions, which the schema rules out if there are steps. */
function excludedBySteps(root: FileSchema): unknown[] {
  return requiredBy(fieldsOf(fieldsOf(root.then).not).anyOf);
}

function requiredBy(conditions: unknown): unknown[] {
  return listOf(conditions).flatMap(condition => fieldsOf(condition).required);
}
