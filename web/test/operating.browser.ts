import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import {
  type Api,
  call,
  cancel,
  createWorkflow,
  limitToOne,
  login,
  manyTasks,
  setKey,
  start,
  TIMEOUT,
} from "./api.ts";
import { asAdministrator, checkAccessibility, launch, openWhole, picture, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

/** Replaces the text in a field, and saves it. */
async function write(page: Page, field: string, text: string): Promise<void> {
  await page.getByLabel(field).fill(text);
  await page.getByRole("button", { name: "Save", exact: true }).click();
}

it("sets keys, and shows a secret for a moment", async () => {
  const { context, page, faults } = await visit(browser, "/datastore", signedIn);
  await page.getByRole("link", { name: "New key" }).click();
  await page.getByLabel("Name", { exact: true }).fill("ui.token");
  await page.getByRole("textbox", { name: "Value", exact: true }).fill("abc123");
  await page.getByLabel("Encrypt as a secret").check();
  await page.getByLabel("Expires after").fill("15m");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByRole("button", { name: "Reveal for 30 seconds" }).click();
  await page.getByText("abc123").waitFor();
  await page.getByText(/^expires in 1[45] min/).waitFor();
  await checkAccessibility(page);
  await picture(page, "datastore");
  await page.getByRole("button", { name: "Hide" }).click();
  await page.getByText("abc123").waitFor({ state: "detached" });
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await page.getByRole("link", { name: /ui\.token/ }).waitFor({ state: "detached" });
  expect(faults).toEqual([]);
  await context.close();
});

it("leads through the tree of keys by keyboard", async () => {
  for (const name of ["ui_tree.a", "ui_tree.b"]) await setKey(api, name, "1");
  const { context, page } = await visit(browser, "/datastore?q=ui_tree", signedIn);
  await page.getByRole("link", { name: /^b/ }).waitFor();
  // The branch, its first key and its second one.
  for (let row = 0; row < 3; row++) await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await page.waitForURL(/key=ui_tree\.b/);
  await context.close();
});

it("shows both values if somebody else has changed a key", async () => {
  await setKey(api, "ui_port", "80");
  const { context, page } = await visit(browser, "/datastore?key=ui_port", signedIn);
  await page.getByRole("textbox", { name: "Value", exact: true }).fill("81");
  await setKey(api, "ui_port", "8080");
  // What was typed survives a reload.
  await page.reload();
  await page.getByRole("textbox", { name: "Value", exact: true }).waitFor();
  expect(await page.getByRole("textbox", { name: "Value", exact: true }).inputValue()).toBe("81");
  await setKey(api, "ui_port", "9090");
  await page.getByRole("button", { name: "Save" }).click();
  const conflict = page.getByRole("alert", { name: "Edit conflict" });
  await conflict.getByText("9090").waitFor();
  await checkAccessibility(page);
  await conflict.getByRole("button", { name: "Overwrite" }).click();
  await page.getByRole("link", { name: /ui_port\s*81/ }).waitFor();
  await context.close();
});

it("takes keys back from the file that it has saved", async () => {
  await setKey(api, "ui_moved", "before");
  const { context, page, faults } = await visit(browser, "/datastore?q=ui_moved", signedIn);
  await page.getByRole("link", { name: /ui_moved/ }).waitFor();
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: "Export" }).click();
  const file = await (await download).path();
  await setKey(api, "ui_moved", "after");
  await page.getByLabel("File to import").setInputFiles(file);
  await page.getByText("1 key imported").waitFor();
  expect(await call(api, "GET", "/keys/ui_moved")).toMatchObject({ value: "before" });
  expect(faults).toEqual([]);
  await context.close();
});

it("says what a pack has, and names what uses it before it is removed", async () => {
  const trigger = { type: "core.st2.webhook", parameters: { url: "needs-acme" } };
  const rule = {
    pack: "default",
    name: "needs-acme",
    enabled: false,
    trigger,
    action: { ref: "acme.probe" },
  };
  await call(api, "POST", "/rules", rule);
  await call(api, "POST", "/triggertypes", {
    pack: "acme",
    name: "smoke",
    payload_schema: { type: "object" },
  });
  const { context, page, faults } = await visit(browser, "/packs/acme", signedIn);
  await page.getByRole("region", { name: "Triggers" }).getByRole("link", { name: "smoke" }).waitFor();
  await page.getByRole("button", { name: "Remove", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: "Remove pack acme?" });
  await dialog.getByText(/^Rules: .*default\.needs-acme/).waitFor();
  await checkAccessibility(page);
  await page.keyboard.press("Escape");
  await dialog.waitFor({ state: "detached" });
  expect(faults).toEqual([]);
  await context.close();
});

it("says who runs under a policy and who waits, and changes it", async () => {
  await limitToOne(api, "keep");
  const ids: string[] = [];
  for (let count = 0; count < 2; count++) ids.push((await start(api, "acme.keep", {})).id);
  const { context, page, faults } = await visit(browser, "/policies?q=one-keep", signedIn);
  await page.getByText("1 at a time, others are queued").waitFor();
  await checkAccessibility(page);
  await picture(page, "policies");
  await page.getByRole("link", { name: "acme.one-keep" }).click();
  await page.getByRole("heading", { name: "Running: 1" }).waitFor();
  await page.getByRole("heading", { name: "Waiting: 1" }).waitFor();
  await checkAccessibility(page);
  await picture(page, "policy");
  await page.getByLabel("threshold").fill("2");
  // While the server is away, the page keeps what it has read, and what was typed.
  let refused = 0;
  await page.route("**/permits", route => {
    refused++;
    return route.abort();
  });
  await expect.poll(() => refused, { timeout: TIMEOUT }).toBeGreaterThan(4);
  await page.getByRole("heading", { name: "Running: 1" }).waitFor();
  await page.unroute("**/permits");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByRole("heading", { name: "Running: 2" }).waitFor();
  expect(faults).toEqual([]);
  for (const id of ids) await cancel(api, id);
  await context.close();
});

it("makes a policy for an action", async () => {
  const { context, page } = await visit(browser, "/policies/new?action=acme.probe", signedIn);
  await page.getByLabel("Type").selectOption("action.retry");
  await page.locator('input[name="name"]').fill("again");
  await checkAccessibility(page);
  await page.getByRole("button", { name: "Save" }).click();
  await page.waitForURL(/\/policies\/acme\.again$/);
  await page.getByText("Up to 2 retries on failure").waitFor();
  await page.getByRole("button", { name: "Remove policy" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Remove" }).click();
  await page.waitForURL(/\/policies$/);
  await context.close();
});

it("restarts a sensor and shows what it prints", async () => {
  const { context, page, faults } = await visit(browser, "/sensors", signedIn);
  const row = page.getByRole("row", { name: /acme\.Watch/ });
  await row.getByText("Running").waitFor();
  await checkAccessibility(page);
  await picture(page, "sensors");
  await row.getByRole("link", { name: "acme.Watch" }).click();
  const output = page.getByRole("region", { name: "Recent output" });
  await output
    .getByText(/^watching/)
    .first()
    .waitFor();
  const lines = await output.getByText(/^watching/).count();
  await page.getByRole("button", { name: "Restart" }).click();
  await output
    .getByText(/^watching/)
    .nth(lines)
    .waitFor();
  await checkAccessibility(page);
  await picture(page, "sensor");
  await page.getByRole("button", { name: "Disable" }).click();
  await page.getByRole("region", { name: "Status" }).getByText("Disabled").waitFor();
  await page.getByRole("button", { name: "Enable" }).click();
  await page.getByRole("region", { name: "Status" }).getByText("Running").waitFor();
  // Escape leads back to the row.
  await page.keyboard.press("Escape");
  await page.locator("a:focus", { hasText: "acme.Watch" }).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("says that all is well with a single node", async () => {
  const { context, page, faults } = await visit(browser, "/executions", signedIn);
  await page.getByRole("link", { name: "Healthy" }).click();
  await page.getByText("The cluster is healthy.").first().waitFor();
  await page.getByRole("region", { name: "Nodes" }).getByText("Ready (leader)").waitFor();
  await page.getByRole("region", { name: "Duties" }).getByText("Timers").waitFor();
  expect(await page.getByRole("region", { name: "Redundancy" }).count()).toBe(0);
  await checkAccessibility(page);
  await picture(page, "cluster");
  expect(faults).toEqual([]);
  await context.close();
});

it("says that no node answers if a load balancer answers in their place", async () => {
  // With a real one: scripts/test-web-cluster.sh.
  const { context, page, faults } = await visit(browser, "/cluster", signedIn, page =>
    page.route("/healthz/ready", route =>
      route.fulfill({ status: 503, json: { faultstring: "No node is ready." } }),
    ),
  );
  await page.getByRole("list", { name: "Problems" }).getByText("No node is reachable").waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("configures a pack and keeps its secret", async () => {
  const { context, page, faults } = await visit(browser, "/packs?q=acme", signedIn);
  await page.getByRole("link", { name: "acme" }).waitFor();
  await checkAccessibility(page);
  await picture(page, "packs");
  await page.getByRole("link", { name: "acme" }).click();
  await page.getByRole("link", { name: "Configuration" }).click();
  await page.getByLabel("token").fill("s3cret");
  await page.getByRole("button", { name: "Save configuration" }).click();
  await page.getByText("Saved.").waitFor();
  await page.getByText("Leave blank to keep the current value.").waitFor();
  await page.getByLabel("region").fill("south");
  const saved = page.waitForResponse(response => response.request().method() === "PUT");
  await page.getByRole("button", { name: "Save configuration" }).click();
  expect((await saved).ok()).toBe(true);
  await page.reload();
  await page.getByLabel("region").waitFor();
  expect(await page.getByLabel("region").inputValue()).toBe("south");
  await checkAccessibility(page);
  await picture(page, "pack-configuration");
  expect(faults).toEqual([]);
  await context.close();
});

const ONE_PIXEL_PNG =
  "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==";

it("installs a pack, changes a file and takes the change back", async () => {
  const pack = join(mkdtempSync(join(tmpdir(), "squall-pack-")), "tidy");
  mkdirSync(join(pack, "aliases"), { recursive: true });
  const manifest = "ref: tidy\nname: tidy\ndescription: Tidies up.\nversion: 1.0.0\nauthor: Squall\n";
  writeFileSync(join(pack, "pack.yaml"), manifest);
  writeFileSync(join(pack, "README.md"), "First\n");
  writeFileSync(join(pack, "config.schema.yaml"), "room: {type: string, required: true}\n");
  writeFileSync(join(pack, "icon.png"), ONE_PIXEL_PNG, "base64");
  const { context, page, faults } = await visit(browser, "/packs?q=tidy", signedIn);
  // No installed pack matches, so the page offers others.
  await page.getByLabel("Pack name or repository URL").fill(`file://${pack}`);
  await page.getByRole("button", { name: "Install", exact: true }).click();
  await page.waitForURL(/\/packs\/installation\//);
  await page.getByLabel("room").waitFor();
  await picture(page, "installation");
  await page.goto("/packs?q=tidy");
  const icon = page.getByRole("link", { name: "tidy" }).locator("img");
  await expect.poll(() => icon.evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(1);
  await page.getByRole("link", { name: "Needs configuration" }).click();
  await page.getByText("Required options aren't set: room.").waitFor();
  await page.getByLabel("room").fill("kitchen");
  await page.getByRole("button", { name: "Save configuration" }).click();
  await page.getByText("Needs configuration").waitFor({ state: "detached" });

  await page.goto("/packs/tidy?show=files&file=README.md");
  await write(page, "Contents of README.md", "Second\n");
  await page.getByText("Saved. Deploying to all nodes.").waitFor();
  await checkAccessibility(page);
  await picture(page, "pack-files");
  await page.goto("/packs/tidy?show=files&file=aliases/bad.yaml");
  await write(page, "Contents of aliases/bad.yaml", "name: [");
  await page
    .getByRole("alert")
    .getByText(/aliases\/bad\.yaml/)
    .waitFor();

  await page.getByText("1 file was edited since").click();
  await page.getByRole("list", { name: "Edited files" }).getByText("README.md (changed)").waitFor();
  await page.getByRole("link", { name: "History" }).click();
  await page.getByRole("row", { name: /1\.0\.0.*st2admin Files edited: README\.md Current/ }).waitFor();
  await page.getByRole("link", { name: "Compare with current" }).click();
  await page.getByRole("region", { name: "Changes" }).getByText("Second").waitFor();
  await checkAccessibility(page);
  await picture(page, "pack-revisions");
  await page.getByRole("button", { name: "Roll back tidy" }).click();
  const plan = page.getByRole("dialog");
  await plan.getByRole("deletion").getByText("Second").waitFor();
  await plan.getByRole("button", { name: "Roll back" }).click();
  await page.getByText("including edits to README.md.").waitFor();
  await page.getByRole("log").getByText("registering tidy").waitFor();
  await picture(page, "pack-rollback");
  expect(await page.getByRole("main").textContent()).not.toMatch(/\{"|st2 pack rollback/);
  await page.getByRole("button", { name: "Undo tidy" }).click();
  await plan.getByRole("insertion").getByText("Second").waitFor();
  await page.goto("/packs/tidy?show=files&file=README.md");
  expect(await page.getByLabel("Contents of README.md").inputValue()).toBe("First\n");

  writeFileSync(join(pack, "pack.yaml"), manifest.replace("1.0.0", "1.1.0"));
  mkdirSync(join(pack, "actions"));
  writeFileSync(join(pack, "actions/sweep.yaml"), "name: [");
  await page.getByRole("button", { name: "Update tidy" }).click();
  await plan.getByRole("alert").getByText("sweep.yaml").waitFor();
  expect(await plan.getByRole("button", { name: "Update" }).isDisabled()).toBe(true);
  writeFileSync(join(pack, "actions/sweep.yaml"), "name: sweep\nrunner_type: noop\n");
  await plan.getByRole("button", { name: "Try again" }).click();
  await plan.getByText("tidy 1.0.0 → 1.1.0").waitFor();
  await plan.getByText("Add action tidy.sweep").waitFor();
  await checkAccessibility(page);
  await picture(page, "pack-plan");
  expect(await call(api, "GET", "/packs/tidy")).toMatchObject({ version: "1.0.0" });
  await plan.getByRole("button", { name: "Update" }).click();
  await page.waitForURL(/\/packs\/installation\//);
  await page.getByLabel("room").waitFor();
  await page.getByRole("link", { name: "tidy", exact: true }).click();
  await page.getByText("1.1.0 by Squall").waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("creates a pack, which then can hold rules", async () => {
  const { context, page, faults } = await visit(browser, "/packs", signedIn);
  await page.getByRole("button", { name: "New pack" }).click();
  const dialog = page.getByRole("dialog");
  const create = async (name: string): Promise<void> => {
    await dialog.getByLabel("Name").fill(name);
    await dialog.getByRole("button", { name: "Create" }).click();
  };
  await create("acme");
  await dialog.getByRole("alert").getByText("exists").waitFor();
  await create("Fresh");
  await page.getByText("No actions or rules yet").waitFor();
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Rules" }).click();
  await page.getByRole("link", { name: "New rule" }).first().click();
  await expect.poll(() => page.getByRole("combobox", { name: "Pack" }).inputValue()).toBe("fresh");

  await createWorkflow(api, "fresh.first", "orquesta", manyTasks(1));
  await openWhole(page, "/packs/fresh?show=revisions");
  await page.getByText(/Files edited: .*first\.yaml/).waitFor();
  await picture(page, "pack-created");
  expect(await page.getByText("Drift").count()).toBe(0);
  expect(faults).toEqual([]);
  await context.close();
});
