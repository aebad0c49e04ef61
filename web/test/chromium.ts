import { spawnSync } from "node:child_process";
import { type Browser, chromium } from "playwright-core";
import { TIMEOUT } from "./api.ts";

/** Finds the browser. The one without windows starts and loads pages in half the time. */
function executable(): string {
  if (process.env.CHROMIUM) return process.env.CHROMIUM;
  const names = ["chromium-headless-shell", "chromium"];
  const [found] = spawnSync("which", names, { encoding: "utf8" }).stdout.split("\n");
  if (!found) throw new Error("Chromium is missing: scripts/deps.sh test installs it.");
  return found;
}

export function launch(): Promise<Browser> {
  const args = [
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
  ];
  return chromium.launch({ executablePath: executable(), args, timeout: TIMEOUT });
}
