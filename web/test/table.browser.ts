/** The table of hosts by steps. The tests follow one rollout from its failure to its re-run. */
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { type Api, call, finished, login, run, start, TIMEOUT } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { createData, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";
import { DOWN_HOST, HOSTS, Rollout, SICK_HOST, SICKNESS } from "./rollout.ts";

const rollout = new Rollout();
let browser: Browser;
let data: string;
let node: TestNode;
let pages: Pages;
let api: Api;
let signedIn: BrowserContextOptions;
let failed: string;
let page: Page;
let faults: string[];

beforeAll(async () => {
  data = createData();
  node = await startNode(data, await rollout.prepare(data), "127.0.0.1:0");
  api = await login(node.base, PASSWORD);
  await rollout.register(api);
  failed = (await start(api, "ops.roll_out", { release: "v2" })).id;
  pages = await servePages(node.base);
  browser = await launch();
  const first = await visit(browser, "/", { baseURL: pages.base });
  await signIn(first.page);
  signedIn = { baseURL: pages.base, storageState: await first.context.storageState() };
  await first.context.close();
  await finished(api, failed);
});

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await picture(page, "table-failure");
  await page.context().close();
  expect(faults).toEqual([]);
});

afterAll(async () => {
  await browser?.close();
  await pages?.close();
  await node?.stop();
  await rollout.remove();
  if (data) removeData(data);
});

async function open(path: string, options: BrowserContextOptions = {}): Promise<void> {
  ({ page, faults } = await visit(browser, path, { ...signedIn, ...options }));
}

const region = (name: string) => page.getByRole("region", { name, exact: true });
const link = (name: string) => page.getByRole("link", { name, exact: true });
const rowOf = (name: string) =>
  page.locator(".item-rows tbody").filter({ has: page.getByRole("rowheader", { name, exact: true }) });
const summary = () => page.getByRole("navigation", { name: "Summary" }).getByRole("link").allInnerTexts();
const words = (texts: string[]): string[] => texts.map(text => text.replaceAll(/\s+/g, " "));
const expectSummary = (...texts: string[]) =>
  expect.poll(async () => words(await summary()), { timeout: TIMEOUT }).toEqual(texts);
const names = () => page.getByRole("rowheader").allInnerTexts();
const sidewaysOverflow = () => page.locator("main").evaluate(main => main.scrollWidth - main.clientWidth);

it("opens on the state of all 20 hosts, with the failures first and their whole causes", async () => {
  await open(`/executions/${failed}`);
  await expectSummary("20 hosts", "2 failed", "9 rolled back", "0 succeeded", "9 not started");
  await page.getByText("(of these, 1 rolled back, 1 never reached)").waitFor();
  const outcomes = await page.locator(".item-outcome").allInnerTexts();
  const touched = HOSTS.slice(0, 11).filter(host => host !== SICK_HOST && host !== DOWN_HOST);
  expect((await names()).map((name, at) => [name, outcomes[at]])).toEqual([
    [SICK_HOST, "Failed, rolled back"],
    [DOWN_HOST, "Failed, never reached"],
    ...touched.map(host => [host, "Rolled back"]),
    ...HOSTS.slice(11).map(host => [host, "Not started, untouched"]),
  ]);
  expect(HOSTS.filter(host => rollout.releaseOf(host) !== "v1")).toEqual([]);
  await rowOf(SICK_HOST).getByText(`check ${SICKNESS}`).waitFor();
  await rowOf(DOWN_HOST)
    .getByText(/^install .*Connection refused/)
    .waitFor();
  await rowOf(DOWN_HOST)
    .getByText(/^roll_back .*Connection refused/)
    .waitFor();
  await region("Cause")
    .getByRole("heading", { name: /^Step patch › (check failed on web08|install failed on web10)/ })
    .getByText(/\. In all, 2 of 20 hosts failed\. 1 host couldn't be reached\.$/)
    .waitFor();

  const last = await rowOf("web20").boundingBox();
  expect(last && last.y + last.height).toBeLessThanOrEqual(900);
  expect(await page.getByRole("button", { name: /re-run/i }).count()).toBe(1);
  expect(await page.getByRole("link", { name: /re-run/i }).count()).toBe(0);
  expect(await page.locator("main").innerText()).not.toMatch(/task|host:|patch\[/i);
  await picture(page, "table");
  await checkAccessibility(page);
});

it("opens the log of a cell by keyboard", async () => {
  await open(`/executions/${failed}`);
  await link("9 not started").focus();
  await page.keyboard.press("Tab");
  await page.keyboard.press("ArrowRight");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: `check on ${SICK_HOST}` }).waitFor();
  await region("Log").getByText(SICKNESS).waitFor();
  await picture(page, "table-log");
  await checkAccessibility(page);
  await page.keyboard.press("n");
  await page.getByRole("heading", { name: `install on ${DOWN_HOST}` }).waitFor();
  await page.keyboard.press("j");
  await page.getByRole("heading", { name: "install on web01" }).waitFor();
  await page.reload();
  await region("Log").getByText("installed v2").waitFor();
  await page.keyboard.press("Escape");
  await region("Log").waitFor({ state: "detached" });
  expect(page.url()).toMatch(new RegExp(`${failed}$`));
});

it("shows causes and logs on a phone, without scrolling sideways", async () => {
  await open(`/executions/${failed}`, { viewport: { width: 320, height: 640 }, hasTouch: true });
  await page.getByText(`check ${SICKNESS}`).waitFor();
  expect(await sidewaysOverflow()).toBe(0);
  expect(await page.locator(".item-rows").evaluate(rows => rows.scrollWidth - rows.clientWidth)).toBe(0);
  await checkAccessibility(page);
  await page.getByRole("link", { name: /^check Failed/ }).tap();
  const line = region("Log").getByText(SICKNESS);
  await line.waitFor();
  expect((await line.boundingBox())?.y).toBeLessThan(640);
  await page.getByRole("button", { name: "Close" }).tap();
  await line.waitFor({ state: "detached" });
});

it("names and counts all hosts in the timeline, and cuts nothing in the graph", async () => {
  await open(`/executions/${failed}`);
  await link("Timeline").click();
  await page.getByRole("row", { name: /patch 2 failed, 9 succeeded, 9 not started/ }).waitFor();
  for (const host of HOSTS.slice(0, 11)) await region("Steps").getByRole("link", { name: host }).waitFor();
  await picture(page, "table-timeline");
  await link("Graph").click();
  await page.getByRole("link", { name: /patch 20 items/ }).waitFor();
  const overflows = (boxes: Element[]) =>
    boxes.map(box => Math.max(box.scrollWidth - box.clientWidth, box.scrollHeight - box.clientHeight));
  expect(await page.locator(".graph li > *").evaluateAll(overflows)).toEqual([0, 0]);
  await picture(page, "table-graph");
});

it("follows a re-run live, and links both runs", async () => {
  await rollout.repair();
  const release = rollout.hold("web01");
  await open(`/executions/${failed}`);
  await page.getByRole("button", { name: "Re-run" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("patch on web01, web02").waitFor();
  expect(await dialog.innerText()).not.toMatch(/task|host:|patch\[/i);
  await picture(page, "table-rerun");
  await checkAccessibility(page);
  await dialog.getByRole("button", { name: "Re-run" }).click();

  await rowOf("web01")
    .getByRole("link", { name: /^install Running/ })
    .waitFor();
  await picture(page, "table-running");
  await link("Timeline").click();
  await page.getByRole("row", { name: /roll_back Earlier run/ }).waitFor();
  expect(await region("Cleanup").count()).toBe(0);
  expect(await page.getByRole("button", { name: "Force cancel" }).count()).toBe(0);
  await region("Steps").getByRole("link", { name: "Hosts" }).click();
  release();
  await expectSummary("20 hosts", "20 succeeded");
  await page.locator(".run-title").getByText("Succeeded").waitFor();
  expect(HOSTS.filter(host => rollout.releaseOf(host) !== "v2")).toEqual([]);
  await picture(page, "table-succeeded");

  // Without output, the workflow opens on its log, which asks for nothing host by host.
  const asked: string[] = [];
  page.on("request", request => asked.push(request.url()));
  await link("Entire workflow").click();
  await region("Log").locator(".line", { hasText: "web20" }).getByText("healthy").waitFor();
  const again = page.url().split(/[/?]/)[4] ?? "";
  expect(asked.filter(url => url.includes("/executions/") && !url.includes(again))).toEqual([]);

  await link("an earlier execution").click();
  await rowOf(SICK_HOST).getByText("Failed, rolled back").waitFor();
  await picture(page, "table-rerun-since");
  await region("Re-runs")
    .getByRole("link", { name: /Succeeded/ })
    .click();
  await page.waitForURL(new RegExp(again));
});

it("shows a command on several hosts, and finds a host's lines in its log", async () => {
  const { id } = await run(api, "core.remote", { hosts: "host:web01,host:web02", cmd: "echo up" });
  await open(`/executions/${id}`);
  await expectSummary("2 hosts", "2 succeeded");
  await rowOf("web02").getByRole("link", { name: "Succeeded" }).click();
  await page.locator('.line[data-marked="true"]').getByText("[web02] up").waitFor();
  await picture(page, "table-command");
});

it("has pages, a filter and a search, all in the address", async () => {
  const zones = Array.from({ length: 60 }, (_, at) => `zone${at}`);
  const steps = [{ name: "visit", for_each: zones, batch: "100%", action: "core.noop" }];
  await call(api, "POST", "/actions", { pack: "ops", name: "zones", steps });
  await open(`/executions/${(await run(api, "ops.zones", {})).id}`);
  await expectSummary("60 items", "60 succeeded");
  expect(await names()).toEqual(zones.slice(0, 50));
  await picture(page, "table-pages");
  await link("Next").click();
  await page.getByText("51–60 of 60").waitFor();
  await page.reload();
  await expect.poll(names).toEqual(zones.slice(50));
  await page.getByLabel("Search items").fill("zone42");
  await expect.poll(names).toEqual(["zone42"]);

  await page.goto(`/executions/${failed}`);
  await link("2 failed").click();
  await expect.poll(names).toEqual([SICK_HOST, DOWN_HOST]);
  expect(page.url()).toContain("state=failed");
});

it("doesn't call a rollback succeeded that has failed within max_failures", async () => {
  const each = { for_each: ["host:web01", "host:web02", "host:web03"], batch: "100%" };
  const on = { host: "{{ item }}", env: { NAME: "{{ item | host_name }}" } };
  const restore = { ...on, name: "restore", run: 'test "$NAME" = web01' };
  await call(api, "POST", "/actions", {
    pack: "ops",
    name: "lenient",
    steps: [{ ...each, ...on, name: "install", run: "exit 3" }],
    on_failure: [
      { ...each, name: "roll_back", max_failures: "100%", steps: [restore] },
      { name: "tell", action: "core.noop" },
    ],
  });
  await open(`/executions/${(await finished(api, (await start(api, "ops.lenient", {})).id)).id}`);
  await region("Cleanup").getByText("roll_back (restore failed on 2 hosts)").waitFor();
  await region("Cleanup").getByText("tell (succeeded)").waitFor();
  await region("Cause")
    .getByRole("heading", { name: "3 of 3 hosts failed. The rollback failed on 2 hosts." })
    .waitFor();
  await expectSummary("3 hosts", "3 failed", "0 succeeded");
  await picture(page, "table-failed-rollback");
});

it("names the hosts that have failed in a run that succeeded, whatever the filter", async () => {
  const each = { for_each: ["host:web01", "host:web02", "host:web03"], max_failures: 1, batch: "100%" };
  const check = { name: "check", host: "{{ item }}", env: { NAME: "{{ item | host_name }}" } };
  const steps = [{ ...each, ...check, run: 'test "$NAME" != web02' }];
  await call(api, "POST", "/actions", { pack: "ops", name: "tolerant", steps });
  const { id, status } = await finished(api, (await start(api, "ops.tolerant", {})).id);
  expect(status).toBe("succeeded");
  await open(`/executions/${id}?state=succeeded`);
  await region("Tolerated failures").getByText("The run succeeded, but 1 of 3 hosts failed.").waitFor();
  await region("Tolerated failures").getByText("check failed on web02.").waitFor();
  await picture(page, "table-tolerated-failures");
});

it("doesn't call a host rolled back whose own cleanup has failed", async () => {
  await call(api, "POST", "/actions", {
    pack: "ops",
    name: "balancer",
    steps: [{ name: "set", run: "exit 4" }],
  });
  const patch = {
    name: "patch",
    for_each: ["host:web01", "host:web02"],
    steps: [{ name: "upgrade", host: "{{ item }}", run: "exit 3" }],
    on_failure: [{ name: "restore", host: "{{ item }}", run: "date" }],
    finally: [{ name: "enable", action: "ops.balancer" }],
  };
  await call(api, "POST", "/actions", { pack: "ops", name: "drained", steps: [patch] });
  await open(`/executions/${(await finished(api, (await start(api, "ops.drained", {})).id)).id}`);
  await region("Cause").getByRole("heading", { name: "Cleanup enable › set failed on 1 host." }).waitFor();
  await page.getByRole("row", { name: /web01.*Failed, cleanup failed/ }).waitFor();
  await page.getByText("of these, 1 with a failed cleanup").waitFor();
  await picture(page, "table-failed-cleanup");
});
