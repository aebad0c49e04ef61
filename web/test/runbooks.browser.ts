/** `bob` operates the team `support`, and `ana` maintains it. `sam` has a role that runs two actions. */
import { cpSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { type Api, call, get, login, run, setKey } from "./api.ts";
import { checkAccessibility, launch, openWhole, picture, signIn, visit } from "./browser.ts";
import { createData, defineAccess, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";

const DEFINITIONS = {
  "assignments/st2admin.yaml": { username: "st2admin", roles: ["admin"] },
  "assignments/sam.yaml": { username: "sam", roles: ["checker"] },
  "roles/checker.yaml": {
    name: "checker",
    permission_grants: [
      { resource_uid: "action:billing:check_orders", permission_types: ["action_execute", "action_view"] },
      { resource_uid: "action:billing:customers", permission_types: ["action_execute"] },
      { permission_types: ["stream_view"] },
    ],
  },
  "teams/support.yaml": {
    name: "support",
    packs: ["billing"],
    keys: ["billing.*"],
    webhooks: ["billing/*"],
    maintainers: ["ana"],
    operators: ["bob"],
  },
  "teams/shop.yaml": { name: "shop", packs: ["acme"] },
};
const PHONE = { viewport: { width: 375, height: 740 }, isMobile: true, hasTouch: true };

let browser: Browser;
let data: string;
let node: TestNode;
let pages: Pages;
let api: Api;
let page: Page;
let faults: string[];

beforeAll(async () => {
  data = createData();
  cpSync(resolve("test/packs/billing"), join(data, "packs/billing"), { recursive: true });
  node = await startNode(
    data,
    { SQUALL_RBAC__ENABLE: "true", SQUALL_SYSTEM__USER_REQUIRED: "false" },
    "127.0.0.1:0",
  );
  defineAccess(data, DEFINITIONS, ["ana", "bob", "sam"]);
  api = await login(node.base, PASSWORD);
  await run(api, "packs.load", { packs: ["acme", "billing"] });
  await setKey(api, "billing.regions", '["north", "south", "west"]');
  pages = await servePages(node.base);
  browser = await launch();
});

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await picture(page, "runbook-failure");
  await page.context().close();
  expect(faults).toEqual([]);
});

afterAll(async () => {
  await browser?.close();
  await pages?.close();
  await node?.stop();
  if (data) removeData(data);
});

/** Signs a user in. Any request that the server refuses fails the test. */
async function enter(user: string, path: string, options: BrowserContextOptions = {}): Promise<void> {
  ({ page, faults } = await visit(browser, path, { baseURL: pages.base, ...options }));
  page.on("response", response => {
    if (response.status() === 403) faults.push(`refused: ${response.url()} on ${page.url()}`);
  });
  await signIn(page, user);
}

const region = (name: string) => page.getByRole("region", { name, exact: true });
const button = (name: string) => page.getByRole("button", { name, exact: true });
const link = (name: string) => page.getByRole("link", { name });
const csv = (name: string, text: string) => ({ name, mimeType: "text/csv", buffer: Buffer.from(text) });

async function download(source: Locator): Promise<[name: string, text: string]> {
  const [file] = await Promise.all([page.waitForEvent("download"), source.click()]);
  return [file.suggestedFilename(), readFileSync(await file.path(), "utf8")];
}

/** Checks that the page fits the screen, and shows no JSON, no permission and nothing of the other team. */
async function checkScreen(name: string): Promise<void> {
  await picture(page, `runbook-${name}`);
  expect(await page.locator("body").innerText()).not.toMatch(
    /[{}[\]]|json|permission|_(list|view|execute|respond)\b|acme/i,
  );
  expect(await page.getByRole("main").evaluate(main => main.scrollWidth)).toBeLessThanOrEqual(
    page.viewportSize()?.width ?? 0,
  );
  await checkAccessibility(page);
}

it.each([
  ["bob", "desktop", {}],
  ["bob", "phone", PHONE],
  ["sam", "dark", { colorScheme: "dark" }],
] as const)(
  "%s picks a customer, uploads a CSV and downloads the report (%s)",
  async (user, screen, options) => {
    await enter(user, "/", options);
    await region("Run an action").getByRole("link", { name: "Check a customer's orders Compares" }).click();
    await page.getByRole("combobox", { name: "Customer" }).fill("logi");
    await expect.poll(() => page.getByRole("listbox").getByRole("option").count()).toBe(2);
    await checkScreen(`choices-${screen}`);
    await page.getByRole("option", { name: "Cedar Logistics" }).click();
    const [chooser] = await Promise.all([
      page.waitForEvent("filechooser"),
      page.getByLabel(/^Orders/).click(),
    ]);
    await chooser.setFiles(csv("orders.csv", "A1,paid\nA3,=1+1\n"));
    await page.getByText("16 B").waitFor();
    await page.getByLabel("First day").fill("2026-03-01");
    await checkScreen(`form-${screen}`);
    await button("Run").click();

    await page.getByRole("row", { name: "A3 =1+1" }).waitFor();
    await page.getByRole("definition").getByText("2026-03-01").waitFor();
    expect(await download(link("report.csv"))).toEqual(["report.csv", "c3,A1,paid\nc3,A3,=1+1\n"]);
    await checkScreen(`result-${screen}`);
    expect(await download(button("Download CSV"))).toEqual([
      "Orders.csv",
      "\uFEFFOrder,Remark\r\nA1,paid\r\nA3,'=1+1\r\n",
    ]);

    await button("Re-run").click();
    await link("Change parameters").click();
    await button("Remove orders.csv").waitFor();
    await page.getByLabel(/^Orders/).setInputFiles(csv("more.csv", "B7,open\n"));
    await button("Run").click();
    await page.getByRole("row", { name: "B7 open" }).waitFor();
    await link("Squall").click();
    await region("Your latest runs").getByText("more.csv").first().waitFor();
    await checkScreen(`start-${screen}`);
  },
);

it("confirms a run to a user who may not view it", async () => {
  await enter("sam", "/actions/billing.customers");
  await button("Run").click();
  await page.getByRole("heading", { name: "Started" }).waitFor();
});

it("sends what the form shows, and gives the approver the files", async () => {
  await enter("bob", "/actions/billing.refund", {
    timezoneId: "Europe/Berlin",
    permissions: ["clipboard-write"],
  });
  expect(await page.getByLabel("Method").inputValue()).toBe("");
  await page.getByLabel("Method").selectOption("card");
  await page.evaluate(() => navigator.clipboard.writeText("id\r\nA1\r\nA"));
  await page.getByLabel("Order numbers").press("ControlOrMeta+v");
  await page.keyboard.type("3");
  await page.getByLabel("Payment time").press("3");
  await button("Run").click();
  await page.getByText("The date or time is incomplete").waitFor();
  await page.getByLabel("Payment time").fill("2026-03-01T09:30");
  for (const name of ["west", "north"]) {
    await page.getByLabel("Regions").fill(name);
    await page.getByRole("option", { name }).waitFor();
    await page.keyboard.press("Enter");
  }
  await page.getByLabel("Receipts").setInputFiles([csv("a.csv", "1"), csv("b.csv", "2")]);
  await button("Remove b.csv").waitFor();
  await checkScreen("fields");
  await button("Run").click();
  await button("Approve").waitFor();
  expect((await get(api, new URL(page.url()).pathname.slice(-24))).parameters).toMatchObject({
    method: "card",
    ids: "id\nA1\nA3",
    at: "2026-03-01T08:30:00Z",
    regions: ["west", "north"],
    receipts: [{ name: "a.csv" }, { name: "b.csv" }],
  });
  await link("Squall").click();
  await region("Waiting for your decision").waitFor();
  await checkScreen("decision");
  await link("Pay the refund?").click();
  expect(await download(link("b.csv"))).toEqual(["b.csv", "2"]);
  await checkScreen("approval");
  await button("Approve").click();
  await page.getByText("Approved by bob").waitFor();
});

it.each(["bob", "ana"])("offers %s only pages that work", async user => {
  const trigger = { type: "core.st2.webhook", parameters: { url: `billing/${user}` } };
  await call(api, "POST", "/rules", {
    pack: "billing",
    name: user,
    enabled: true,
    trigger,
    action: { ref: "core.noop" },
  });
  await enter(user, "/");
  if (user === "bob") await button("More").click();
  const links = page.getByRole("navigation", { name: "Pages" }).getByRole("listitem").getByRole("link");
  await links.getByText("Packs").waitFor();
  const paths = await links.evaluateAll(found => found.map(link => link.getAttribute("href") ?? ""));
  const ofPack = ["contents", "config", "files", "revisions"].map(view => `/packs/billing?show=${view}`);
  for (const path of [
    ...paths,
    ...ofPack,
    `/access/users/${user}`,
    "/access/teams",
    "/datastore?key=billing.regions",
    "/actions/billing.compare",
    `/rules/billing.${user}`,
  ]) {
    await openWhole(page, path);
    expect.soft(await page.getByRole("main").innerText(), path).not.toMatch(/permission\b|acme/);
  }
  await page.getByRole("button", { name: "Mute" }).waitFor();
});

it.each([
  ["bob", 0],
  ["ana", 1],
])("offers %s new keys only where they can be set", async (user, count) => {
  await enter(user, "/datastore");
  await button("Export").waitFor();
  expect([await link("New key").count(), await button("Import").count()]).toEqual([count, count]);
  await page.getByRole("navigation", { name: "Scope" }).getByText("User").click();
  await link("New key").waitFor();
});

it("lets an operator replay an event of the team", async () => {
  const trigger = { type: "core.st2.webhook", parameters: { url: "billing/paid" } };
  const rule = { pack: "billing", name: "paid", enabled: true, trigger, action: { ref: "core.noop" } };
  await call(api, "POST", "/rules", rule);
  await call(api, "POST", "/webhooks/billing/paid", {});
  const events = () => call<{ id: string }[]>(api, "GET", "/triggerinstances?trigger_type=core.st2.webhook");
  await expect.poll(events).toHaveLength(1);
  await enter("bob", `/events/${(await events())[0]?.id}`);
  await button("Replay event").click();
  await expect.poll(events).toHaveLength(2);
});

it("creates, edits and deletes a team", async () => {
  await enter("st2admin", "/access/roles");
  await link("Teams").click();
  await button("New team").click();
  await page.getByLabel(/^Name/).fill("shop");
  await button("Create").click();
  await page.getByText("A team named shop already exists.").waitFor();
  await page.getByLabel(/^Name/).fill("db");
  await page.getByLabel("Packs").fill("db");
  await page.getByLabel("Offers").fill("db.restore: shop, support");
  await picture(page, "team-form");
  await button("Create").click();
  await region("db").getByRole("button", { name: "Edit" }).click();
  await region("db").getByLabel("Operators").fill("kim\ngroup:dba");
  await button("Save").click();
  await region("db").getByText("kim, group:dba").waitFor();
  expect(await call(api, "GET", "/teams/db")).toMatchObject({
    packs: ["db"],
    operators: ["kim", "group:dba"],
    offers: { "db.restore": ["shop", "support"] },
  });
  await checkAccessibility(page);
  await picture(page, "teams");
  await region("db").getByRole("button", { name: "Delete" }).click();
  await page.getByLabel("to confirm").fill("db");
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await region("db").waitFor({ state: "detached" });
});
