import { parseJson } from "./json.ts";

let listener: ((warnings: string[]) => void) | null = null;

/** Sets who shows what validation finds in saved resources. Returns the function that ends it. */
export function onWarnings(show: (warnings: string[]) => void): () => void {
  listener = show;
  return () => {
    listener = null;
  };
}

/** Replaces the findings of the previous save. */
export function reportWarnings(warnings: string[]): void {
  listener?.(warnings);
}

export const warningsIn = (headers: Headers): string[] => parseJson(headers.get("X-Squall-Warnings") ?? "[]");
