/** The processes of the cluster that `scripts/cluster.sh up` has started. */
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";

const ROOT = resolve("../target/cluster");
const PORT = Number(process.env.TRIAL_PORT ?? 21000);

export const BALANCER = `http://127.0.0.1:${PORT}`;
export const NODES = ["n1", "n2", "n3"];

export const readPassword = (): string =>
  readFileSync(join(ROOT, "nodes/n1/data/admin-password"), "utf8").trim();

/** Starts the nodes that don't run, and waits until all are ready. */
export async function startNodes(): Promise<void> {
  await promisify(execFile)("../scripts/cluster.sh", ["up"]);
}

/** Ends a node, and waits until it is gone. */
export async function endNode(name: string, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
  const pid = Number(readFileSync(join(ROOT, "nodes", name, "pid"), "utf8"));
  process.kill(pid, signal);
  const commandLine = `/proc/${pid}/cmdline`;
  await expect.poll(() => existsSync(commandLine) && readFileSync(commandLine, "utf8") !== "").toBe(false);
}

/** Returns a process and all that it has started. */
function withDescendants(pid: number): number[] {
  const tasks = `/proc/${pid}/task`;
  const children = readdirSync(tasks).flatMap(
    task => readFileSync(join(tasks, task, "children"), "utf8").match(/\d+/g) ?? [],
  );
  return [pid, ...children.flatMap(child => withDescendants(Number(child)))];
}

/** Lets `mongodb`, `rabbitmq` or `postgres` stand still while something is done. */
export async function whilePaused(server: string, work: () => Promise<void>): Promise<void> {
  const folder = join(ROOT, "servers", server);
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter(
    file => basename(file) === "pid",
  );
  const pids = files.flatMap(file => withDescendants(Number(readFileSync(join(folder, file), "utf8"))));
  expect(pids).not.toEqual([]);
  for (const pid of pids) process.kill(pid, "SIGSTOP");
  try {
    await work();
  } finally {
    for (const pid of pids) process.kill(pid, "SIGCONT");
  }
}
