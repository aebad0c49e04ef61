import { gzipSync } from "node:zlib";
import type { Plugin } from "vite";

/** Most bytes, compressed, that the first page loads, in at most so many files. */
const FIRST_PAGE_BYTES = 250 * 1024;
const FIRST_PAGE_FILES = 6;
/** Most bytes, compressed, that another page should load in addition. */
const LATER_PAGE_BYTES = 200 * 1024;
/** Most bytes, compressed, of everything that is embedded in the server. */
const TOTAL_BYTES = 900 * 1024;

interface File {
  name: string;
  bytes: number;
}

/** Fails a build whose files have outgrown their limits, and prints their sizes. */
export function budget(): Plugin {
  return {
    name: "squall-budget",
    apply: "build",
    writeBundle(_options, bundle) {
      const files: File[] = [];
      const first = new Set<string>();
      for (const [name, file] of Object.entries(bundle)) {
        const content = file.type === "chunk" ? file.code : file.source;
        files.push({ name, bytes: gzipSync(content).length });
        if (file.type === "chunk" && file.isEntry) {
          for (const part of [name, ...file.imports]) first.add(part);
        }
        if (name.endsWith(".css") || name.endsWith(".html")) first.add(name);
      }
      const sum = (some: File[]): number => some.reduce((bytes, file) => bytes + file.bytes, 0);
      const kib = (bytes: number): string => `${(bytes / 1024).toFixed(1)} KiB`;
      const loaded = sum(files.filter(file => first.has(file.name)));
      const total = sum(files);
      this.info(
        `first page: ${kib(loaded)} in ${first.size} files, of ${kib(FIRST_PAGE_BYTES)} in ${FIRST_PAGE_FILES}; ` +
          `everything: ${kib(total)} of ${kib(TOTAL_BYTES)} (gzip)`,
      );
      for (const [name, file] of Object.entries(bundle)) {
        if (file.type !== "chunk" || !file.isDynamicEntry) continue;
        const parts = new Set([name, ...file.imports].filter(part => !first.has(part)));
        const bytes = sum(files.filter(part => parts.has(part.name)));
        if (bytes > LATER_PAGE_BYTES)
          this.warn(`${name} loads ${kib(bytes)}, more than ${kib(LATER_PAGE_BYTES)}`);
      }
      if (loaded > FIRST_PAGE_BYTES || first.size > FIRST_PAGE_FILES || total > TOTAL_BYTES) {
        this.error("The web UI is over its budget: see the sizes above.");
      }
    },
  };
}
