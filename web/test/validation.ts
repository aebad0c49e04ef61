import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { expect } from "vitest";
import { type Api, TIMEOUT } from "./api.ts";
import { binary } from "./node.ts";

/** Exports a pack, checks that it passes strict validation, and returns its files by path. */
export function exportValidPack({ base, token }: Api, pack: string): Record<string, string> {
  const home = mkdtempSync(join(tmpdir(), "squall-export-"));
  const directory = join(home, pack);
  const env = {
    PATH: process.env.PATH,
    HOME: home,
    ST2_API_URL: `${base}/api/v1`,
    ST2_AUTH_URL: `${base}/auth/v1`,
    ST2_STREAM_URL: `${base}/stream/v1`,
    ST2_AUTH_TOKEN: token,
  };
  const run = (program: string, ...words: string[]): void => {
    const { status, stdout, stderr } = spawnSync(binary(program), words, {
      env,
      encoding: "utf8",
      timeout: TIMEOUT,
    });
    expect(status, stdout + stderr).toBe(0);
  };
  try {
    run("st2", "pack", "export", pack, directory);
    run("squall", "pack", "validate", "--strict", directory);
    const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter(entry =>
      entry.isFile(),
    );
    const paths = files.map(file => join(file.parentPath, file.name));
    return Object.fromEntries(paths.map(path => [relative(directory, path), readFileSync(path, "utf8")]));
  } finally {
    rmSync(home, { recursive: true });
  }
}
