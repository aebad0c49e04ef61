import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import {
  appendFileSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { homedir, tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";

export const PASSWORD = "correct-horse-battery";
/** For machines that do much else meanwhile: a node that fails is noticed at once. */
const START_TIMEOUT = 300_000;
/** Time that a node gets to end by itself. */
const STOP_TIMEOUT = 30_000;
/** The node's log, for after a failure. */
const LOG = resolve("../target/web/node.log");
/** Address for the node. */
const LISTEN = process.env.SQUALL_TEST_LISTEN ?? "127.0.0.1:0";

/** A running node. */
export interface TestNode {
  base: string;
  stop: () => Promise<void>;
  /** Ends it at once, as a power failure would. */
  crash: () => Promise<void>;
}

/** Returns the path of a built program. */
export function binary(name: string): string {
  const target = process.env.CARGO_TARGET_DIR ?? join(homedir(), ".cache/squall/target");
  const file = join(process.env.SQUALL_TEST_BIN_DIR ?? join(target, "debug"), name);
  if (!existsSync(file)) throw new Error(`There is no ${file}: build it with Cargo first.`);
  return file;
}

/** Creates a data directory that has the tests' pack `acme`, and an index that offers the pack `lamp`. */
export function createData(): string {
  const data = mkdtempSync(join(tmpdir(), "squall-web-"));
  mkdirSync(join(data, "packs"));
  cpSync(resolve("test/packs/acme"), join(data, "packs/acme"), { recursive: true });
  const offered = join(data, "offered/lamp");
  cpSync(resolve("test/packs/lamp"), offered, { recursive: true });
  const lamp = { name: "lamp", description: "Switches lamps.", repo_url: `file://${offered}` };
  writeFileSync(join(data, "index.json"), JSON.stringify({ packs: { lamp } }));
  return data;
}

/** Applies RBAC definitions, given by file name, to a running node, and adds users with `PASSWORD`. */
export function defineAccess(data: string, definitions: Record<string, unknown>, users: string[]): void {
  const directory = join(data, "rbac");
  for (const [file, content] of Object.entries(definitions)) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    // JSON is YAML, too.
    writeFileSync(join(directory, file), JSON.stringify(content));
  }
  execFileSync(binary("squall"), ["rbac", "apply", "--data-dir", data, "--dir", directory]);
  const hash = createHash("sha1").update(PASSWORD).digest("base64");
  for (const user of users) appendFileSync(join(data, "htpasswd"), `\n${user}:{SHA}${hash}\n`);
}

export function removeData(data: string): void {
  // Processes of the node may still be writing.
  rmSync(data, { recursive: true, force: true, maxRetries: 10 });
}

/** Waits until the node has written the address that it listens on. */
async function addressOf(node: ChildProcess, data: string): Promise<string> {
  const address = (): string | null => {
    try {
      return JSON.parse(readFileSync(join(data, "addresses.json"), "utf8")).combined;
    } catch {
      // It isn't there yet, or is being written.
      return null;
    }
  };
  const deadline = Date.now() + START_TIMEOUT;
  while (Date.now() < deadline && node.exitCode === null && node.signalCode === null) {
    const found = address();
    if (found) return `http://${found}`;
    await new Promise(resolve => setTimeout(resolve, 20));
  }
  throw new Error(`The node didn't start:\n${readFileSync(join(data, "node.log"), "utf8")}`);
}

/** Starts a node on a data directory, which may be that of a stopped one. `settings` are environment variables. */
export async function startNode(
  data: string,
  settings: Record<string, string> = {},
  listen = LISTEN,
): Promise<TestNode> {
  const program = binary("squall");
  // A former node's address.
  rmSync(join(data, "addresses.json"), { force: true });
  const log = openSync(join(data, "node.log"), "a");
  const node = spawn(program, ["dev", "--listen", listen, "--data-dir", data], {
    env: {
      ...process.env,
      SQUALL_ADMIN_PASSWORD: PASSWORD,
      SQUALL_CONTENT__BASE_REQUIREMENTS: "[]",
      SQUALL_CONTENT__INDEX_URLS: JSON.stringify([join(data, "index.json")]),
      ...settings,
    },
    stdio: ["ignore", log, log],
  });
  const ended = new Promise(resolve => node.once("exit", resolve));
  const kill = (): boolean => node.kill("SIGKILL");
  // Whatever ends the tests, no node stays behind.
  process.once("exit", kill);
  const crash = async (): Promise<void> => {
    kill();
    await ended;
    process.off("exit", kill);
  };
  const stop = async (): Promise<void> => {
    node.kill("SIGTERM");
    const timer = setTimeout(kill, STOP_TIMEOUT);
    await ended;
    clearTimeout(timer);
    process.off("exit", kill);
    mkdirSync(dirname(LOG), { recursive: true });
    copyFileSync(join(data, "node.log"), LOG);
  };
  try {
    return { base: await addressOf(node, data), stop, crash };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Returns `true` if the node has the built files of the UI. */
export async function hasPages(base: string): Promise<boolean> {
  const page = await fetch(base, { headers: { Accept: "text/html" } });
  return page.ok && (await page.text()).includes('id="app"');
}
