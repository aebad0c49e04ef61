import { parseSpan } from "../time/format.ts";

/** Returns `true` for what the field for the time to live takes: nothing, seconds, or a duration. */
export function isTtl(text: string): boolean {
  return /^([1-9]\d*)?$/.test(text.trim()) || (parseSpan(text) ?? 0) > 0;
}

/** Returns the seconds that `900` or `15m` stand for; `undefined` for an empty field. */
export function ttlOf(text: string): number | undefined {
  if (text.trim() === "") return undefined;
  const span = parseSpan(text);
  return span === null ? Number(text) : Math.ceil(span / 1000);
}

/** Returns the seconds that are left until a key is deleted, as its field has them. */
export function ttlLeft(expiry: string | null | undefined): string {
  if (!expiry) return "";
  return String(Math.max(1, Math.ceil((Date.parse(expiry) - Date.now()) / 1000)));
}
