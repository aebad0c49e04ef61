import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, call, login, TIMEOUT } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

function createJob(name: string, cmd: string): Promise<unknown> {
  const parameters = { unit: "hours", delta: 6, timezone: "Asia/Tokyo" };
  const trigger = { type: "core.st2.IntervalTimer", parameters };
  const action = { ref: "core.local", parameters: { cmd } };
  return call(api, "POST", "/rules", { pack: "jobs", name, enabled: true, trigger, action });
}

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
  await createJob("backup", "true");
  await createJob("report", "echo 'error: disk full' >&2; exit 1");
  await call(api, "POST", "/schedules/jobs.report/run");
});

afterAll(() => browser?.close());

it("puts a failing job first, and runs, mutes and edits jobs", async () => {
  const { context, page, faults } = await visit(browser, "/schedules", signedIn);
  const rows = page.getByRole("table", { name: "Schedules" }).locator("tbody tr");
  await expect
    .poll(() => rows.first().textContent(), { timeout: TIMEOUT })
    .toMatch(/jobs.report.*Failing.*disk full.*every 6 hours.*\d\d:\d\d Asia\/Tokyo.*1 of 1 failed/);
  await page.getByText(/Busiest at .*, with 2 jobs/).waitFor();
  const backup = rows.filter({ hasText: "jobs.backup" });
  await backup.getByRole("button", { name: "Run now" }).dblclick();
  await backup.getByRole("link", { name: "Started" }).waitFor();
  await backup.getByRole("button", { name: "1 of 1 succeeded" }).click();
  await page.getByRole("dialog").getByText("Succeeded").waitFor();
  await page.getByRole("button", { name: "Close" }).click();
  await checkAccessibility(page);
  await picture(page, "schedules");

  await page.setViewportSize({ width: 320, height: 700 });
  expect(await page.locator("main").evaluate(main => main.scrollWidth - main.clientWidth)).toBe(0);
  await backup.getByRole("button", { name: "Mute" }).click();
  await page.getByLabel("Reason (required)").fill("New disks");
  await page.getByRole("dialog").getByRole("button", { name: "Mute" }).click();
  await page.getByRole("link", { name: "Muted 1" }).click();
  await expect.poll(() => rows.count(), { timeout: TIMEOUT }).toBe(1);
  await page.getByRole("button", { name: "Unmute" }).click();
  await page.getByRole("link", { name: "Show all" }).click();
  await backup.getByRole("link", { name: "Edit" }).click();
  // The form has clock times, and saving an interval as one would move its runs.
  await page.getByRole("dialog").getByRole("link", { name: "Open the rule editor" }).click();
  await page.waitForURL(/\/rules\/jobs\.backup/);
  expect(faults).toEqual([]);
  await context.close();
});

it("says why a job is never due", async () => {
  const trigger = { type: "core.st2.CronTimer", parameters: { crontab: "0 22-2 * * *" } };
  const action = { ref: "core.noop" };
  await call(api, "POST", "/rules", { pack: "jobs", name: "nights", enabled: true, trigger, action });
  const { context, page, faults } = await visit(browser, "/schedules?q=nights", signedIn);
  const row = page.getByRole("row").filter({ hasText: "jobs.nights" });
  expect(await row.textContent()).toMatch(/Never due.*never.*write 22-23,0-2.*Run now/);
  await picture(page, "schedules-never");
  expect(faults).toEqual([]);
  await context.close();
});

it("shows failed runs on the pages of the action and of the rules", async () => {
  const { context, page, faults } = await visit(browser, "/actions/core.local", signedIn);
  await page.getByRole("region", { name: "Schedules" }).getByText("1 of 1 failed").waitFor();
  await page
    .getByRole("region", { name: "Recent executions" })
    .getByText(/^[\d.]+ m?s$/)
    .first()
    .waitFor();
  await checkAccessibility(page);
  await page.getByRole("button", { name: "Schedule", exact: true }).click();
  await page.getByRole("button", { name: "Edit jobs.report" }).click();
  await page.getByRole("link", { name: "Open the rule editor" }).click();
  await page.locator('input[value="core.local"]').waitFor();
  await page.goto("/rules?q=jobs.report");
  await page.getByRole("img", { name: "1 fired, 1 failed" }).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});
