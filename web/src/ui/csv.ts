import { toJson } from "../api/json.ts";

/** Spreadsheets evaluate text that starts like this, in some locales also with the full-width characters. */
const FORMULA = /^[\t\r\n]|^\s*[=+\-@＝＋－＠]/;
/** Where the separator is a semicolon or a tab, a cell can start in the middle of a text, despite its quotes. */
const INNER_FORMULA = /[;\t\r\n](?=[ "]*[=+\-@＝＋－＠])/g;
const NEGATIVE_NUMBER = /^-\d+(\.\d+)?$/;

function csvCell(value: unknown): string {
  if (value === null || value === undefined) return "";
  if (typeof value === "number") return String(value);
  const plain = typeof value === "string" ? value : toJson(value);
  const prefix = FORMULA.test(plain) && !NEGATIVE_NUMBER.test(plain) ? "'" : "";
  const text = prefix + plain.replace(INNER_FORMULA, "$&'");
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Returns rows as CSV, with an apostrophe before any text that a spreadsheet would take for a formula. */
export function csvOf(rows: unknown[][]): string {
  return rows.map(cells => `${cells.map(csvCell).join(",")}\r\n`).join("");
}
