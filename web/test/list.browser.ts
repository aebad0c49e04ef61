import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, call, finished, get, login, start, TIMEOUT } from "./api.ts";
import { asAdministrator, checkAccessibility, hasLine, launch, picture, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;
/** An execution that took a second, between two short ones. */
let long: string;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  await finished(api, (await start(api, "core.local", { cmd: "echo first" })).id);
  long = (await start(api, "core.local", { cmd: "sleep 1; echo long" })).id;
  await finished(api, long);
  await finished(api, (await start(api, "core.local", { cmd: "exit 4" })).id);
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

function filterField(page: Page) {
  return page.getByRole("combobox", { name: /^Filter by/ });
}

it("takes several conditions at once, and shows those that no button has", async () => {
  const { context, page, faults } = await visit(browser, "/executions", signedIn);
  await filterField(page).fill("status:failed,succeeded action:core.* user:me");
  await page.keyboard.press("Enter");
  await page.waitForURL(/status=failed,succeeded&action=core\.\*&user=st2admin/);
  await page.getByRole("button", { name: "Remove Status filter" }).waitFor();
  await page.getByRole("row", { name: /exit 4/ }).waitFor();
  await checkAccessibility(page);
  await picture(page, "list-conditions");
  expect(faults).toEqual([]);
  await context.close();
});

it("previews executions beside the list", async () => {
  const { context, page, faults } = await visit(browser, "/executions?action=core.local", signedIn);
  const preview = page.getByRole("region", { name: "Preview" });
  await page.getByRole("row", { name: /exit 4/ }).waitFor();
  await page.keyboard.press("p");
  await preview.getByText("core.local failed with exit code 4").waitFor();
  await page.keyboard.press("ArrowDown");
  await preview.getByText("long", { exact: true }).waitFor();
  await checkAccessibility(page);
  await picture(page, "preview");
  await page.keyboard.press("Enter");
  await page.waitForURL(url => url.pathname === `/executions/${long}`);
  await page.goBack();
  await preview.getByText("long", { exact: true }).waitFor();
  // With a preview, a click changes it.
  await page
    .getByRole("row", { name: /echo first/ })
    .getByRole("link")
    .click();
  await preview.getByText("first", { exact: true }).waitFor();
  await page.keyboard.press("Escape");
  await preview.waitFor({ state: "detached" });
  await page.waitForURL(url => url.search === "?action=core.local");
  expect(faults).toEqual([]);
  await context.close();
});

it("shows only the preview where there is no room for the list", async () => {
  const phone = {
    ...signedIn,
    viewport: { width: 320, height: 640 },
    hasTouch: true,
    colorScheme: "dark" as const,
  };
  const { context, page, faults } = await visit(browser, `/executions?preview=${long}`, phone);
  await page.getByRole("region", { name: "Preview" }).getByText("long", { exact: true }).waitFor();
  await checkAccessibility(page);
  await picture(page, "preview-320-dark");
  const widest = await page.evaluate(() => document.documentElement.scrollWidth);
  expect(widest).toBeLessThanOrEqual(320);
  await page.getByRole("button", { name: "Close preview" }).tap();
  await page.getByRole("row", { name: /sleep 1/ }).waitFor();
  // The conditions take few lines, so that the list has room.
  await page.setViewportSize({ width: 412, height: 800 });
  const middle = async (part: Locator): Promise<number> => {
    const { y = 0, height = 0 } = (await part.boundingBox()) ?? {};
    return Math.round(y + height / 2);
  };
  const selectAll = page.getByRole("button", { name: /^Select all/ });
  expect(await middle(selectAll)).toBe(await middle(page.getByLabel("Time", { exact: true })));
  expect(faults).toEqual([]);
  await context.close();
});

it("shows only the rows with a cell's value, or all others", async () => {
  const { context, page } = await visit(browser, "/executions?action=core.local", signedIn);
  const failed = page.getByRole("row", { name: /exit 4/ });
  await failed.hover();
  await failed.getByRole("button", { name: "Filter out failed" }).click();
  await page.waitForURL(/status=!failed/);
  await failed.waitFor({ state: "hidden" });
  await page.getByRole("row", { name: /echo first/ }).waitFor();
  await context.close();
});

it("draws the outline of the row with the focus above its buttons", async () => {
  const { context, page } = await visit(browser, "/executions?action=core.local", signedIn);
  await page.getByRole("row", { name: /exit 4/ }).waitFor();
  await page.keyboard.press("j");
  const row = page.locator("tr:has(a:focus)");
  await row
    .getByRole("button", { name: /^Filter for/ })
    .first()
    .waitFor();
  const color = await row
    .locator("a:focus")
    .evaluate(link => getComputedStyle(link, "::before").outlineColor);
  const isWhole = async (): Promise<boolean> => {
    const { x, y, width, height } = (await row.boundingBox()) ?? { x: 0, y: 0, width: 0, height: 0 };
    const bottom = {
      x: Math.ceil(x) + 2,
      y: Math.round(y + height) - 4,
      width: Math.floor(width) - 4,
      height: 6,
    };
    return hasLine(page, bottom, color);
  };
  await expect.poll(isWhole, { timeout: TIMEOUT }).toBe(true);
  await context.close();
});

it("finds an execution by the beginning of its id", async () => {
  const { context, page } = await visit(browser, "/executions", signedIn);
  await filterField(page).fill(long.slice(0, 12));
  await page.getByRole("option", { name: /^ID/ }).click();
  await page.getByRole("row", { name: /sleep 1/ }).waitFor();
  await page.getByRole("row", { name: /echo first/ }).waitFor({ state: "hidden" });
  await context.close();
});

it("sorts by duration", async () => {
  const { context, page } = await visit(browser, "/executions?action=core.local", signedIn);
  await page.getByRole("button", { name: "Duration" }).click();
  await page.waitForURL(/sort=longest/);
  await page.locator('[aria-sort="descending"]', { hasText: "Duration" }).waitFor();
  const took = page.locator("tbody td.took");
  await expect
    .poll(async () => Number.parseFloat((await took.first().textContent()) ?? ""))
    .toBeGreaterThanOrEqual(1);
  await context.close();
});

it("offers to drop the condition that leaves nothing", async () => {
  const { context, page } = await visit(browser, "/executions?action=core.local&user=nobody", signedIn);
  await page.getByRole("button", { name: "Remove filter “User: nobody”" }).click();
  await page.getByRole("row", { name: /exit 4/ }).waitFor();
  expect(new URL(page.url()).search).toBe("?action=core.local");
  await context.close();
});

it("puts the server's error at the field that it is about", async () => {
  const { context, page } = await visit(browser, "/actions/core.local", signedIn);
  await page.getByLabel("cmd").fill("date");
  await page.getByText("more parameters").click();
  await page.getByLabel("timeout").fill("{{ 'soon' }}");
  await page.getByRole("button", { name: "Run", exact: true }).click();
  await page.getByText(/invalid literal for int/).waitFor();
  expect(await page.evaluate(() => document.activeElement?.getAttribute("name"))).toBe("timeout");
  await context.close();
});

it("cancels what is selected, after naming the number", async () => {
  const ids: string[] = [];
  for (const number of [1, 2, 3]) {
    ids.push((await start(api, "core.local", { cmd: `sleep 60${number}` })).id);
  }
  const { context, page, faults } = await visit(browser, "/executions?status=running", signedIn);
  const box = (cmd: string) => page.getByRole("row", { name: cmd }).getByRole("checkbox");
  await box("sleep 603").check();
  await box("sleep 601").click({ modifiers: ["Shift"] });
  await page.getByText("3 selected").waitFor();
  await picture(page, "list-selection");
  await checkAccessibility(page);
  await page.getByRole("button", { name: "Cancel", exact: true }).click();
  await picture(page, "list-confirm");
  await page.getByRole("button", { name: "Cancel 3" }).click();
  for (const id of ids) expect((await finished(api, id)).status).toBe("canceled");
  expect(faults).toEqual([]);
  await context.close();
});

it("cancels everything that matches, also what isn't loaded", async () => {
  // More than a page; they wait for an hour.
  const ids: string[] = [];
  for (let count = 0; count < 130; count++) {
    const body = { action: "core.noop", delay: 3_600_000 };
    ids.push((await call<{ id: string }>(api, "POST", "/executions", body)).id);
  }
  const address = "/executions?status=requested,scheduled,delayed&action=core.noop";
  const { context, page, faults } = await visit(browser, address, signedIn);
  await page.getByRole("button", { name: "Select all 130" }).click();
  await page.getByText("130 selected").waitFor();
  await page.getByRole("button", { name: "Cancel", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: "Cancel: 130 executions" });
  await checkAccessibility(page);
  await picture(page, "bulk-confirm");
  await dialog.getByRole("button", { name: "Cancel 130" }).dblclick();
  await dialog.getByText("130 of 130 canceled").waitFor();
  expect((await get(api, ids[0] ?? "")).status).toBe("canceled");
  expect((await get(api, ids[129] ?? "")).status).toBe("canceled");
  await dialog.getByRole("link", { name: "View details" }).click();
  await page.getByRole("heading", { name: "Cancel: 130 executions" }).waitFor();
  await page.getByText("Requested by st2admin").waitFor();
  // The audit log is written a moment later.
  const routes = async (): Promise<string[]> => {
    const entries = await call<{ route: string }[]>(api, "GET", "/audit?user=st2admin&event=change&limit=20");
    return entries.map(entry => entry.route);
  };
  await expect.poll(routes, { timeout: TIMEOUT }).toContain("/executions/bulk");
  await checkAccessibility(page);
  expect(faults).toEqual([]);
  await context.close();
});

it("draws few elements, however long the list is", async () => {
  const { context, page } = await visit(browser, "/executions", signedIn);
  await page.getByRole("table", { name: "Executions" }).waitFor();
  const scrollDown = (): Promise<number> =>
    page.evaluate(() => {
      const rows = document.querySelector(".long-list");
      rows?.scrollTo({ top: rows.scrollHeight });
      return Number([...document.querySelectorAll<HTMLElement>("tr[data-index]")].at(-1)?.dataset.index);
    });
  // That is on the second page.
  await expect.poll(scrollDown, { timeout: TIMEOUT }).toBeGreaterThan(120);
  expect(await page.evaluate(() => document.querySelectorAll("*").length)).toBeLessThan(1500);
  await context.close();
});

it("runs again what matches, on a phone", async () => {
  const cmd = "echo again on a phone";
  await finished(api, (await start(api, "core.echo", { message: cmd })).id);
  const phone = { ...signedIn, viewport: { width: 320, height: 640 }, hasTouch: true };
  const { context, page, faults } = await visit(
    browser,
    "/executions?action=core.echo&status=succeeded",
    phone,
  );
  await page.getByRole("button", { name: /^Select all/ }).tap();
  await page.getByRole("button", { name: "Re-run", exact: true }).tap();
  await picture(page, "bulk-320");
  await checkAccessibility(page);
  await page.getByRole("button", { name: /^Re-run \d+/ }).tap();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  const widest = await page.evaluate(() => document.documentElement.scrollWidth);
  expect(widest).toBeLessThanOrEqual(320);
  expect(faults).toEqual([]);
  await context.close();
});

it("shows what runs on a host, and who approved it", async () => {
  const parameters = { on: { type: "string", format: "host" } };
  await call(api, "POST", "/actions", { name: "patch", runner_type: "noop", parameters });
  const tasks = {
    check: { action: "default.patch", input: { on: "db1" }, next: [{ do: "gate" }] },
    gate: {
      action: "core.approve",
      input: { title: "Patch?", allow_requester: true },
      next: [{ do: "apply" }],
    },
    apply: { action: "default.patch", input: { on: "db1,db2" } },
  };
  const file = { file_path: "workflows/patching.yaml", content: JSON.stringify({ version: 1, tasks }) };
  const workflow = { name: "patching", runner_type: "orquesta", entry_point: file.file_path };
  await call(api, "POST", "/actions", { ...workflow, data_files: [file] });
  await start(api, "default.patching", {});
  const inquiries = () => call<{ id: string }[]>(api, "GET", "/inquiries");
  await expect.poll(inquiries, { timeout: TIMEOUT }).toHaveLength(1);

  const { context, page, faults } = await visit(browser, "/executions", signedIn);
  await filterField(page).fill("host:db1");
  await page.keyboard.press("Enter");
  const approvers = () => page.locator("td.approvers").allTextContents();
  await expect.poll(approvers, { timeout: TIMEOUT }).toEqual([""]);
  await call(api, "POST", `/inquiries/${(await inquiries())[0]?.id}/approve`, {});
  await expect.poll(approvers, { timeout: TIMEOUT }).toEqual(["st2admin", ""]);
  await picture(page, "host-history");
  await page.getByRole("link", { name: "default.patch", exact: true }).first().click();
  await page.getByText("Approved by st2admin").waitFor();
  await picture(page, "host-links");
  await page.getByRole("link", { name: "db2", exact: true }).click();
  await expect.poll(approvers, { timeout: TIMEOUT }).toEqual(["st2admin"]);
  expect(faults).toEqual([]);
  await context.close();
});
