/** These tests have a node of their own: the overview counts everything on it, and a drain stops all work. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { parse } from "yaml";
import { type Api, call, cancel, finished, get, login, run, start } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { createData, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";

const DEMO = resolve("../packs/demo");

let data: string;
let node: TestNode;
let pages: Pages;
let browser: Browser;
let api: Api;
let page: Page;
let faults: string[];

beforeAll(async () => {
  data = createData();
  cpSync(DEMO, join(data, "packs/demo"), { recursive: true, filter: path => path !== join(DEMO, "rules") });
  writeFileSync(join(data, "packs/acme/sensors/watch.sh"), "#!/bin/sh\nexit 3\n");
  node = await startNode(data, {}, "127.0.0.1:0");
  pages = await servePages(node.base);
  api = await login(node.base, PASSWORD);
  await run(api, "packs.load", { packs: ["acme", "demo"] });
  browser = await launch();
  ({ page, faults } = await visit(browser, "/", { baseURL: pages.base }));
  await signIn(page);
});

afterEach(() => expect(faults).toEqual([]));

afterAll(async () => {
  await browser?.close();
  await pages?.close();
  await node?.stop();
  if (data) removeData(data);
});

const region = (name: string) => page.getByRole("region", { name, exact: true });

async function addCondition(step: Locator, field: string, value: string): Promise<void> {
  await step.getByRole("button", { name: "Add condition" }).click();
  const row = step.getByRole("listitem").last();
  await row.getByLabel("Field").fill(field);
  await row.getByLabel("Value").fill(value);
  expect((await row.getByLabel("Value").boundingBox())?.y).toBe(
    (await row.getByLabel("Field").boundingBox())?.y,
  );
}

/** Checks the page wide and light, and narrow and dark. */
async function checkLayouts(name: string): Promise<void> {
  for (const [width, colorScheme] of [
    [375, "dark"],
    [1440, "light"],
  ] as const) {
    await page.setViewportSize({ width, height: 1100 });
    await page.emulateMedia({ colorScheme });
    await picture(page, `${name}-${width}`);
    await checkAccessibility(page);
    expect(await page.getByRole("main").evaluate(main => main.scrollWidth)).toBeLessThanOrEqual(width);
  }
}

it("writes the demo's alert rule in the form, and shows its webhook's deliveries", async () => {
  // The form writes the short name of each operator.
  const demo = parse(readFileSync(join(DEMO, "rules/disk_full.yaml"), "utf8").replaceAll("equals", "eq"));
  await page.getByRole("link", { name: "Webhooks" }).click();
  await page.getByRole("link", { name: "New webhook rule" }).click();
  await page.getByLabel("Name", { exact: true }).fill("disk_full");
  await page.getByRole("combobox", { name: "Pack" }).selectOption("demo");
  await page.getByLabel("Description").fill(demo.description);
  await region("When").getByLabel(/^URL/).fill("demo/alerts");
  // A draft survives a reload before it has an action.
  await page.reload();
  await page.getByText("Flow control").click();
  await page.getByLabel("For each item of").fill("trigger.body.alerts");
  await page.getByLabel("Key", { exact: true }).fill("{{ item.labels.instance }}");
  for (const [step, status] of [
    ["If", "firing"],
    ["Cancel", "resolved"],
  ] as const) {
    await addCondition(region(step), "item.labels.alertname", "DiskFull");
    await addCondition(region(step), "item.status", status);
  }
  await page.getByRole("combobox", { name: "Fire" }).selectOption("Once per window");
  await page.getByLabel("While an execution").selectOption("Skip the event");
  await region("Then").getByLabel("Action", { exact: true }).fill("demo.free_disk");
  await region("Then").getByLabel(/^host/).fill("{{ item.labels.instance }}");
  await page.getByRole("button", { name: /^(Save|Create)/ }).click();
  await page.waitForURL(/\/rules\/demo\.disk_full/);
  expect(await call(api, "GET", "/rules/demo.disk_full")).toMatchObject(demo);
  await checkLayouts("alert-rule");

  const alerts = ["web1", "web2"].map(instance => ({
    status: "firing",
    labels: { alertname: "DiskFull", instance },
  }));
  await call(api, "POST", "/webhooks/demo/alerts", { status: "firing", alerts });
  await call(api, "PUT", "/keys/hook", { name: "hook", value: "correct-horse-battery", secret: true });
  await call(api, "POST", "/webhooksettings", {
    pack: "acme",
    name: "pushes",
    url: "pushes",
    sender: "github",
    secret_keys: ["hook"],
  });
  await page.goto("/webhooks");
  for (const text of [`${pages.base}/api/v1/webhooks/demo/alerts`, "demo.disk_full", "2 executions"])
    await region("demo/alerts").getByText(text).waitFor();
  for (const text of ["GitHub", "No rule uses this URL"]) await region("pushes").getByText(text).waitFor();
  await call(api, "POST", "/webhooks/demo/alerts", { status: "firing", alerts });
  await expect(call(api, "POST", "/webhooks/demo/alerts", 5)).rejects.toThrow();
  for (const text of ["Suppressed", "400: The JSON body must be"])
    await region("demo/alerts").getByText(text).waitFor();
  await checkLayouts("webhooks");
  await page.getByRole("link", { name: "View all deliveries" }).click();
  await page.getByRole("link", { name: "Webhook: demo/alerts" }).first().click();
  await page.getByRole("heading", { name: "Webhook: demo/alerts" }).waitFor();
});

it("shows what needs a person on the start page", async () => {
  let latest = "";
  for (const error of ["No space left on device", "Connection to db1 refused", "Connection to db2 refused"]) {
    latest = (await start(api, "core.local", { cmd: `echo ${error} >&2; exit 1` })).id;
    await finished(api, latest);
  }
  await start(api, "core.approve", { title: "Fail over the orders database?" });
  await call(api, "POST", "/executions", { action: "core.noop", delay: 3_600_000 });
  await call(api, "POST", "/rulemutes", { pack: "demo", duration: "2h", reason: "Replacing disks" });
  await call(api, "PUT", "/sensortypes/acme.Watch", { enabled: true });
  const trigger = { type: "core.st2.webhook", parameters: { url: "keyed" } };
  const rule = { pack: "acme", name: "keyed", enabled: true, trigger, key: "{{ trigger.body.host }}" };
  await call(api, "POST", "/rules", { ...rule, action: { ref: "core.noop" } });
  await call(api, "POST", "/webhooks/keyed", { name: "web1" });
  await expect.poll(() => call(api, "GET", "/ruleenforcements?rule_ref=acme.keyed")).toHaveLength(1);
  await page.goto("/");
  await region("Rules")
    .getByRole("listitem")
    .filter({ hasText: "acme.keyed" })
    .getByText("1 failure")
    .waitFor();
  await region("Last 24 hours").getByRole("link", { name: "3 Failed" }).waitFor();
  await region("Needs approval").getByRole("link", { name: "Fail over the orders database?" }).waitFor();
  await region("Workload").getByRole("link", { name: "Delayed 1" }).waitFor();
  await region("Sensors").getByText("Restarting after failure").waitFor();
  await region("Cluster").getByText("The cluster is healthy.").waitFor();
  const cause = region("Failures by cause").getByRole("listitem").first();
  await cause.getByText("2 failures").waitFor();
  await checkLayouts("overview");
  await region("Rules").getByRole("button", { name: "Unmute" }).click();
  await region("Rules").getByText("No rules are suspended or muted.").waitFor();
  await cause.getByRole("link", { name: "Connection to db2 refused" }).click();
  await page.waitForURL(new RegExp(latest));
});

it("shows why a message is unsent, and retries or dismisses it", async () => {
  const register = async (enabled: boolean) => {
    mkdirSync(join(data, "packs/acme/routes"), { recursive: true });
    const route = { name: "oncall", enabled, webhook: { url: `${node.base}/api/v1/webhooks/oncall` } };
    writeFileSync(join(data, "packs/acme/routes/oncall.yaml"), JSON.stringify(route));
    await run(api, "packs.load", { packs: ["acme"] });
  };
  const outbox = () => call(api, "GET", "/outbox");
  await register(true);
  for (const subject of ["Disk full on db1", "Backup is late"])
    await run(api, "core.notify", { route: "acme.oncall", subject, text: "See the log." });
  await register(false);
  await expect.poll(outbox).toMatchObject([{ status: "undelivered" }, { status: "undelivered" }]);
  await register(true);
  await page.goto("/");
  const panel = region("Unsent messages");
  await panel.getByRole("button", { name: "Retry" }).first().click();
  await expect.poll(outbox).toMatchObject([{ error: expect.stringContaining("The webhook answered") }, {}]);
  await page.reload();
  await panel.getByText("The webhook answered").waitFor();
  await checkLayouts("unsent");
  await panel.getByRole("button", { name: "Dismiss" }).click();
  await panel.getByText("Backup is late").waitFor({ state: "detached" });
});

it("drains a node, and uncordons it", async () => {
  const running = await start(api, "acme.hold", {});
  await expect.poll(() => get(api, running.id)).toMatchObject({ status: "running" });
  await page.goto("/cluster");
  await page.getByRole("button", { name: "Drain" }).click();
  await page.getByRole("dialog").getByText("No other node can run actions.").waitFor();
  await page.getByRole("button", { name: "Cordon and drain" }).click();
  await region("Nodes").getByText("1 action still running").waitFor();
  const queued = await start(api, "core.echo", { message: "later" });
  await cancel(api, running.id);
  await region("Nodes").getByText("Drained").waitFor();
  await page.getByRole("list", { name: "Problems" }).getByText("No node accepts new executions.").waitFor();
  await page.getByRole("link", { name: "is in maintenance" }).waitFor();
  await checkLayouts("drain");
  expect(["requested", "scheduled"]).toContain((await get(api, queued.id)).status);
  await page.getByRole("button", { name: "Uncordon" }).click();
  await page.getByText("The cluster is healthy.").waitFor();
  expect((await finished(api, queued.id)).status).toBe("succeeded");
});
