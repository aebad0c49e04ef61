/** Numbers that keep their digits: an integer is a `bigint` if a `number` would round it. */

const INTEGER = /^[-+]?\d+$/;
const DECIMAL = /^[-+]?(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/i;

/** Reads a number in decimal notation. Returns `null` for any other text. */
export function parseNumber(text: string): number | bigint | null {
  const value = Number(text);
  if (INTEGER.test(text)) return Number.isSafeInteger(value) ? value : BigInt(text);
  return DECIMAL.test(text) && Number.isFinite(value) ? value : null;
}

/** Returns `true` for an integer that would lose digits on the server, where those beyond 64 bits become floats. */
export function isTooLong(value: unknown): boolean {
  if (typeof value !== "bigint") return false;
  return (value < -(2n ** 63n) || value >= 2n ** 64n) && String(Number(value)) !== String(value);
}
