/**
 * The table that scripts/measure-web.sh prints. Each figure is the worst one of its repeats, except the medians of cold starts, which use
 * the whole machine. A figure over its limit fails no test: the table says so.
 */
import { appendFileSync } from "node:fs";
import { resolve } from "node:path";
import type { Page } from "playwright-core";

export const TABLE = resolve("../target/web/figures.md");

interface Figure {
  name: string;
  result: number;
  limit: number;
  unit: string;
}

/** Adds a row to the table. */
export function report({ name, result, limit, unit }: Figure): void {
  const text = (value: number): string => `${Number(value.toFixed(2))} ${unit}`.trim();
  appendFileSync(
    TABLE,
    `| ${name} | ${text(result)} | ${text(limit)} | ${result <= limit ? "yes" : "**no**"} |\n`,
  );
}

/** Returns the seconds from the beginning of a change until the page has this text. */
export async function untilShown(page: Page, text: string, change: () => Promise<unknown>): Promise<number> {
  const shown = page.evaluate(
    text =>
      new Promise<number>(resolve => {
        const look = (): void => {
          if (document.querySelector("main")?.textContent?.includes(text)) resolve(Date.now());
          else requestAnimationFrame(look);
        };
        look();
      }),
    text,
  );
  const begin = Date.now();
  const [end] = await Promise.all([shown, change()]);
  return (end - begin) / 1000;
}
