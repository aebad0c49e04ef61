import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import type { TestProject } from "vitest/node";
import { finished, login, run, start } from "../api.ts";
import { binary, createData, hasPages, PASSWORD, removeData, startNode, type TestNode } from "../node.ts";
import { TABLE } from "./measure.ts";

/** Number of executions that the node has stored, besides a few that really ran. */
export const STORED = 100_000;

/** Starts a node with a long history: copies of some executions that succeeded and some that failed. */
export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  const data = createData();
  let node: TestNode | undefined;
  const stop = async (): Promise<void> => {
    await node?.stop();
    removeData(data);
  };
  try {
    node = await startNode(data);
    if (!(await hasPages(node.base))) throw new Error("The node lacks the web UI: build that first.");
    await runSamples(node.base);
    await node.stop();
    node = undefined;
    execFileSync(binary("squall-bench"), ["fill", data, String(STORED)], { stdio: "inherit" });
    node = await startNode(data);
    writeFileSync(TABLE, "| measurement | result | limit | holds |\n|---|---|---|---|\n");
    project.provide("base", node.base);
    project.provide("password", PASSWORD);
  } catch (error) {
    await stop();
    throw error;
  }
  return async () => {
    await stop();
    console.log(readFileSync(TABLE, "utf8"));
  };
}

/** Runs what the history then has copies of. */
async function runSamples(base: string): Promise<void> {
  const api = await login(base, PASSWORD);
  await run(api, "packs.load", { packs: ["acme"] });
  const samples: [string, Record<string, unknown>][] = [
    ["core.noop", {}],
    ["core.local", { cmd: "uptime" }],
    ["core.local", { cmd: "echo no space left on /var/lib >&2; exit 3" }],
    ["acme.release", { version: "1.4.1", health: "fine" }],
    ["acme.release", { version: "1.4.2" }],
  ];
  for (const [action, parameters] of samples) await finished(api, (await start(api, action, parameters)).id);
}
