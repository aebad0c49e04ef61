import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { preview } from "vite";

/** First port that is tried for the files if the node hasn't these: some tests start a second node with its own. */
const FIRST_PORT = Number(process.env.SQUALL_TEST_FILES_PORT ?? 4173);

export interface Pages {
  /** Address of the pages, which also answers the API. */
  base: string;
  close: () => Promise<void>;
}

/** Returns `true` if the node has the files that were built last. Their names change with their content. */
async function hasBuiltPages(node: string): Promise<boolean> {
  const page = await fetch(node, { headers: { Accept: "text/html" } });
  return (await page.text()) === readFileSync(resolve("dist/ui/index.html"), "utf8");
}

/**
 * Finds the pages of a node. One without an embedded UI, or with that of an earlier build, gets the built files from a
 * server beside it.
 */
export async function servePages(node: string): Promise<Pages> {
  if (await hasBuiltPages(node)) return { base: node, close: async () => {} };
  process.env.API_URL = node;
  const files = await preview({ logLevel: "warn", preview: { port: FIRST_PORT } });
  const base = (files.resolvedUrls?.local[0] ?? "").replace(/\/$/, "");
  return { base, close: () => files.close() };
}
