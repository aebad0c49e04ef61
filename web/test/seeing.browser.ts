import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, finished, login, run, start, TIMEOUT } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  await run(api, "core.noop", {});
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

it("leads to each page by a menu on a phone", async () => {
  const phone = { ...signedIn, viewport: { width: 320, height: 640 }, hasTouch: true };
  const { id } = await run(api, "core.noop", {});
  const { context, page, faults } = await visit(browser, `/executions/${id}`, phone);
  await expect.poll(() => page.title(), { timeout: TIMEOUT }).toBe("Succeeded: core.noop - Squall");
  await page.getByRole("button", { name: /^Menu/ }).tap();
  const packs = page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Packs" });
  await packs.waitFor();
  await checkAccessibility(page);
  await picture(page, "menu-320");
  await packs.tap();
  await page.getByRole("heading", { name: "Packs" }).waitFor();
  await packs.waitFor({ state: "hidden" });
  expect(await page.title()).toBe("Packs - Squall");
  expect(faults).toEqual([]);
  await context.close();
});

it("leads to the others from what is gone", async () => {
  const { context, page, faults } = await visit(browser, "/rules/acme.gone", signedIn);
  await page.getByText("It may have been renamed or deleted.").waitFor();
  await checkAccessibility(page);
  await page.getByRole("link", { name: "View all rules" }).click();
  await page.getByRole("heading", { name: "Rules", exact: true }).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("shows a part of the time after a click on the chart", async () => {
  const { context, page, faults } = await visit(browser, "/executions?since=1h", signedIn);
  const chart = page.getByRole("img", { name: /^Executions over time: .*succeeded/ });
  const { width = 0 } = (await chart.boundingBox()) ?? {};
  await chart.click({ position: { x: width - 2, y: 10 } });
  await page.waitForURL(/until=/);
  await checkAccessibility(page);
  await page.getByRole("button", { name: /^Until/ }).click();
  await page.waitForURL(url => !url.search.includes("until"));
  expect(faults).toEqual([]);
  await context.close();
});

it("reads the first rows before it has everything counted", async () => {
  const paths: string[] = [];
  const { context, page } = await visit(browser, "/executions", signedIn, async page =>
    page.on("request", request => paths.push(new URL(request.url()).pathname)),
  );
  await page.getByRole("img", { name: /^Executions over time/ }).waitFor();
  const counts = paths.indexOf("/api/v1/executions/views/histogram");
  expect(paths.slice(0, counts)).toContain("/api/v1/executions");
  await context.close();
});

it("shows a workflow as a graph, with the tasks that were never reached", async () => {
  const { id } = await finished(api, (await start(api, "acme.release", { version: "3.0" })).id);
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  const tasks = page.getByRole("region", { name: "Tasks" });
  await tasks.waitFor();
  await page.keyboard.press("v");
  await page.waitForURL(/as=graph/);
  await tasks.locator('[data-begun="false"]').getByText("announce", { exact: true }).waitFor();
  await tasks.getByRole("link", { name: /build/ }).click();
  await page.getByRole("region", { name: "Log" }).getByText("building 3.0").waitFor();
  await checkAccessibility(page);
  await picture(page, "graph");
  expect(faults).toEqual([]);
  await context.close();
});

it("shows a result as a table and as text, and finds a value in it", async () => {
  const cmd = `echo '[{"host": "web1", "port": 80}, {"host": "db1", "port": 5432}]'`;
  const { id } = await finished(api, (await start(api, "core.local", { cmd })).id);
  const { context, page, faults } = await visit(browser, `/executions/${id}?show=result`, signedIn);
  await page.getByRole("row", { name: "db1 5432" }).waitFor();
  await checkAccessibility(page);
  await picture(page, "result-table");
  await page.getByRole("button", { name: "Text", exact: true }).click();
  await page.getByText('"host": "web1"').waitFor();
  await page.getByLabel("Search keys and values").fill("DB1");
  await page.getByText("result().stdout[1].host").waitFor();
  // The result is requested before the page knows whether anybody is signed in.
  await context.clearCookies();
  await page.reload();
  await signIn(page);
  await page.getByRole("button", { name: "Download CSV" }).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("finds packs by their names and executions by a text, from any page", async () => {
  await run(api, "core.local", { cmd: "echo from-anywhere" });
  const { context, page } = await visit(browser, "/cluster", signedIn);
  await page.getByRole("heading", { name: "Cluster" }).waitFor();
  await page.keyboard.press("Control+k");
  await page.keyboard.type("acme");
  await page.getByRole("option", { name: /^acme\s*Pack$/ }).click();
  await page.getByRole("heading", { name: "acme", exact: true }).waitFor();
  await page.keyboard.press("Control+k");
  await page.keyboard.type("from-anywhere");
  await page.getByRole("option", { name: /from-anywhere/ }).waitFor();
  await page.keyboard.press("Enter");
  await page.getByRole("row", { name: /echo from-anywhere/ }).waitFor();
  await context.close();
});

it("writes times as the user wants them", async () => {
  const { context, page } = await visit(browser, "/executions?action=core.noop", signedIn);
  const time = page.locator("td.started time").first();
  await time.waitFor();
  await page.getByTitle("Settings").click();
  await page.getByLabel("Time format").selectOption("Absolute");
  await expect.poll(() => time.textContent(), { timeout: TIMEOUT }).toMatch(/^\d\d:\d\d:\d\d$/);
  // Other tests read how long ago something was.
  const reset = page.waitForResponse(response => /times\W+ago/.test(response.request().postData() ?? ""));
  await page.getByLabel("Time format").selectOption("Relative");
  await reset;
  await context.close();
});

it("keeps lists under a name, and the theme, in every browser", async () => {
  const { context, page } = await visit(browser, "/executions?action=core.noop", signedIn);
  await page.getByRole("button", { name: "Views" }).click();
  await page.getByLabel("View name").fill("Nothing done");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByRole("link", { name: "Nothing done" }).waitFor();
  await page.keyboard.press("Escape");
  await page.getByTitle("Settings").click();
  const saved = page.waitForResponse(response => response.request().method() === "PUT");
  await page.getByLabel("Theme").selectOption("dark");
  expect((await saved).ok()).toBe(true);
  await context.close();

  const other = await visit(browser, "/executions");
  await signIn(other.page);
  await other.page.locator('html[data-theme="dark"]').waitFor();
  await other.page.getByRole("button", { name: "Views" }).click();
  await other.page.getByRole("link", { name: "Nothing done" }).click();
  await other.page.waitForURL(/action=core\.noop/);
  await other.page.getByRole("button", { name: "Delete Nothing done" }).click();
  await other.page.getByRole("link", { name: "Nothing done" }).waitFor({ state: "detached" });
  // Other tests take pictures.
  await other.page.keyboard.press("Escape");
  await other.page.getByTitle("Settings").click();
  const reset = other.page.waitForResponse(response => response.request().method() === "PUT");
  await other.page.getByLabel("Theme").selectOption("system");
  await reset;
  await other.context.close();
});
