import { toJson } from "../api/json.ts";
import { applyChanges } from "./changes.ts";
import { type Path, Source } from "./source.ts";

type Fields = Record<string, unknown>;

const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Returns `true` for what says the same as nothing. */
function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === "") return true;
  return typeof value === "object" && Object.keys(value).length === 0;
}

interface Difference {
  path: Path;
  /** `undefined` if there is none any more. */
  value: unknown;
}

function differences(before: Fields, after: Fields, path: Path): Difference[] {
  return Object.entries(after).flatMap(([name, value]): Difference[] => {
    const [old, place] = [before[name], [...path, name]];
    if (toJson(old) === toJson(value) || (isEmpty(old) && isEmpty(value))) return [];
    if (!isFields(old) || !isFields(value) || isEmpty(value)) return [{ path: place, value }];
    // What the file has beside the values of an object isn't there any more.
    const gone = Object.keys(old).map(name => [name, undefined]);
    return differences(old, { ...Object.fromEntries(gone), ...value }, place);
  });
}

/**
 * Returns a metadata file with these values of its resource: only lines that say something else change. Fields that
 * `values` doesn't have stay, and those that are `undefined` in it are removed.
 */
export function withValues(text: string, values: Fields): string {
  const source = new Source(text);
  const before = source.data(source.get([]));
  if (source.errors.length > 0 || !isFields(before)) throw new Error("The file isn't valid YAML.");
  return differences(before, values, []).reduce((changed, { path, value }) => {
    const source = new Source(changed);
    return applyChanges(changed, [value === undefined ? source.remove(path, 1) : source.set(path, value)]);
  }, text);
}
