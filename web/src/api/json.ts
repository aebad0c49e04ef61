/** The UI's only reader and writer of JSON. Unlike the built-in ones, they keep long integers, as `bigint`. */
// biome-ignore-all lint/style/noRestrictedGlobals: this module wraps the built-in functions.
import { parseNumber } from "./numbers.ts";
import { isFields } from "./values.ts";

/** Starts a string that carries an integer through the built-in functions. It is random, so no data can imitate it. */
const MARK = `integer-${crypto.getRandomValues(new Uint32Array(4)).join("-")}:`;
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, "g");
/** Integers of up to 15 digits are exact as a `number`. */
const LONG_NUMBER = /(?:^|[\s:,[])-?\d{16}/;
const ESCAPE_QUOTE_OR_NUMBER = /\\.|"|-?\d[\d.eE+-]*/g;

/** Throws a `SyntaxError` for invalid JSON. The type is the caller's claim, and isn't checked. */
export function parseJson<T = unknown>(text: string): T {
  // Errors have to refer to the text as it was written.
  const rounded = JSON.parse(text);
  if (!LONG_NUMBER.test(text)) return rounded;
  let isInString = false;
  const marked = text.replace(ESCAPE_QUOTE_OR_NUMBER, token => {
    if (token === '"') isInString = !isInString;
    return !isInString && typeof parseNumber(token) === "bigint" ? `"${MARK}${token}"` : token;
  });
  return JSON.parse(marked, (_, part) =>
    typeof part === "string" && part.startsWith(MARK) ? BigInt(part.slice(MARK.length)) : part,
  );
}

/** Writes a value as JSON, and `undefined` as nothing. `convert` is applied to the value and to each of its parts. */
export function toJson(value: unknown, indent = 0, convert = (part: unknown): unknown => part): string {
  const mark = (_: string, part: unknown): unknown => {
    const converted = convert(part);
    return typeof converted === "bigint" ? `${MARK}${converted}` : converted;
  };
  return value === undefined ? "" : JSON.stringify(value, mark, indent).replace(MARKED, "$1");
}

/** Returns a text that is the same for equal values, whatever the order of their fields. */
export function toCanonicalJson(value: unknown): string {
  return toJson(value ?? null, 0, part =>
    isFields(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part,
  );
}
