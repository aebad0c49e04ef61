/** `ana` has nothing but a shared workflow, which runs on three hosts. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { type Api, call, login, run, TIMEOUT } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { createData, defineAccess, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";
import { Fleet, USER } from "./sshd.ts";

const TIDY = `while [ -d "$HOME" ] && [ ! -e "$HOME/go" ]; do sleep 0.1; done
echo checking
if [ -e "$HOME/full" ]; then echo "Read-only file system" >&2; exit 3; fi
printf 'freed 12 MB'`;
const ACTION = {
  name: "disk",
  title: "Check disks",
  parameters: { hosts: { title: "Hosts", type: "array", format: "host", default: ["group:web"] } },
  steps: [
    { name: "tidy", for_each: "{{ hosts }}", batch: "100%", host: "{{ item }}", run: TIDY },
    { name: "summary", run: "echo all done" },
  ],
};

const fleet = new Fleet();
let browser: Browser;
let data: string;
let node: TestNode;
let pages: Pages;
let api: Api;
let page: Page;
let faults: string[];

beforeAll(async () => {
  data = createData();
  mkdirSync(join(data, "packs/ops/actions"), { recursive: true });
  const manifest = { name: "ops", description: "Disks", version: "1.0.0", author: "Ops", edition: 2 };
  writeFileSync(join(data, "packs/ops/pack.yaml"), JSON.stringify(manifest));
  writeFileSync(join(data, "packs/ops/actions/disk.yaml"), JSON.stringify(ACTION));
  const roles = { SQUALL_RBAC__ENABLE: "true", SQUALL_SYSTEM__USER_REQUIRED: "false" };
  node = await startNode(data, { ...(await fleet.start()), ...roles }, "127.0.0.1:0");
  defineAccess(data, { "assignments/st2admin.yaml": { username: "st2admin", roles: ["admin"] } }, ["ana"]);
  api = await login(node.base, PASSWORD);
  const key = await call<{ public_key: string }>(api, "POST", "/ssh_keys", { name: "web" });
  for (const [name, sshd] of Object.entries(fleet.hosts)) {
    sshd.authorize(key.public_key);
    const host = { address: `${name}.internal`, port: sshd.port, user: USER, key: "web", groups: ["web"] };
    await call(api, "PUT", `/hosts/${name}`, host);
  }
  await run(api, "packs.load", { packs: ["ops"] });
  await call(api, "POST", "/rbac/shares/ops.disk", { user: "ana" });
  pages = await servePages(node.base);
  browser = await launch();
});

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await picture(page, "shared-run-failure");
  await page.context().close();
  expect(faults).toEqual([]);
});

afterAll(async () => {
  await browser?.close();
  await pages?.close();
  await node?.stop();
  await fleet.remove();
  if (data) removeData(data);
});

/** Signs her in. Any request that the API refuses fails the test. */
async function enter(path: string): Promise<void> {
  ({ page, faults } = await visit(browser, path, { baseURL: pages.base }));
  page.on("response", response => {
    if (response.status() === 403 && response.url().includes("/api/"))
      faults.push(`refused: ${response.url()}`);
  });
  await signIn(page, "ana");
}

const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
const status = (word: string) => page.locator(".run-title").getByText(word, { exact: true }).waitFor();
const release = (): void => {
  for (const { directory } of Object.values(fleet.hosts)) writeFileSync(join(directory, "go"), "");
};

it("finds the action in the search, and learns what an empty field means", async () => {
  await enter("/");
  await page.getByRole("button", { name: /^Search/ }).click();
  const search = page.getByRole("combobox", { name: "Action, page or ID" });
  await search.fill("no such thing");
  await page.getByRole("dialog").getByText("No matches.").waitFor();
  await search.fill("disk");
  await page.getByRole("option", { name: "Check disks" }).click();
  await page.getByLabel("Hosts", { exact: true }).fill("");
  await page.getByText("If you leave this empty, the default applies: group:web").waitFor();
});

it("sees at once that a cancellation has begun", async () => {
  await enter("/actions/ops.disk");
  await page.getByLabel("Hosts", { exact: true }).waitFor();
  // The worker that polls for all tabs would have a clock of its own.
  await page.addInitScript(() => Reflect.deleteProperty(globalThis, "SharedWorker"));
  await page.clock.install();
  await page.reload();
  await click("Run");
  await page.getByText("3 running").waitFor();
  // She has no event stream, and with the clock stopped the page doesn't poll.
  await page.clock.pauseAt(Date.now() + TIMEOUT);
  await click("Cancel");
  await expect
    .poll(async () => {
      await page.clock.runFor(1);
      return page.locator(".run-title").innerText();
    })
    .toContain("Canceling");
  await page.clock.resume();
  release();
  await status("Canceled");
});

it("follows a run within seconds, although she has no event stream", async () => {
  const steps = [{ name: "ask", approve: { title: "Go?" } }, ACTION.steps[0]];
  await call(api, "POST", "/actions", { ...ACTION, pack: "ops", name: "asks", title: "Ask first", steps });
  await call(api, "POST", "/rbac/shares/ops.asks", { user: "ana" });
  for (const { directory } of Object.values(fleet.hosts)) rmSync(join(directory, "go"), { force: true });
  await enter("/actions/ops.asks");
  await page.getByLabel("Hosts", { exact: true }).waitFor();
  // Without the slow reads of all pages, only the run's page can notice a change.
  await page.addInitScript(() => {
    Reflect.deleteProperty(globalThis, "SharedWorker");
    const later = setTimeout;
    Object.assign(globalThis, {
      setTimeout: (run: () => void, delay = 0) => (delay < 10_000 ? later(run, delay) : 0),
    });
  });
  await page.reload();
  await click("Run");
  await status("Needs approval");
  const [{ id }] = await call<[{ id: string }]>(api, "GET", "/inquiries");
  await call(api, "PUT", `/inquiries/${id}`, { id, response: { approved: true } });
  await status("Running");
  await page.getByText("3 running").waitFor();
  release();
  await status("Succeeded");
});

it("reads the log in order, with the host of each line", async () => {
  release();
  await enter("/actions/ops.disk");
  await click("Run");
  await status("Succeeded");
  await page.getByRole("link", { name: "Entire workflow" }).click();
  await page.getByRole("link", { name: "Log", exact: true }).click();
  const lines = page.locator(".line");
  await expect.poll(() => lines.count()).toBe(7);
  expect(await lines.last().innerText()).toContain("all done");
  for (const host of Object.keys(fleet.hosts))
    await lines.filter({ hasText: host }).getByText("freed 12 MB").waitFor();
  await picture(page, "shared-run-log");
  await checkAccessibility(page);
});

it("finds out why each host has failed", async () => {
  release();
  await fleet.hosts.web2.stop();
  writeFileSync(join(fleet.hosts.web3.directory, "full"), "");
  await enter("/actions/ops.disk");
  await click("Run");
  await status("Failed");
  const hosts = page.getByRole("region", { name: "Hosts", exact: true });
  await expect.poll(() => hosts.getByRole("rowheader").allInnerTexts()).toEqual(["web2", "web3", "web1"]);
  await hosts.getByText(/^tidy .*web2/).waitFor();
  await hosts.getByText("tidy Read-only file system").waitFor();
  await page.keyboard.press("n");
  await page.getByRole("heading", { name: "tidy on web2" }).waitFor();
  await page.keyboard.press("n");
  await page.getByRole("region", { name: "Log" }).getByText("Read-only file system").waitFor();
  expect(await hosts.evaluate(table => table.scrollWidth - table.clientWidth)).toBe(0);
  expect(await page.getByTitle("What ran on web1").count()).toBe(0);
  await picture(page, "shared-run-failed");
});
