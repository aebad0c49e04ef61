/**
 * From a script to a colleague's button, in the browser alone. The test needs no access to the server, so it also runs on
 * a new cluster or an installed package: see `SQUALL_TEST_URL` in setup.ts.
 */
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it, onTestFailed } from "vitest";
import { login, run } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { expectInvalid } from "./fields.ts";
import { exportValidPack } from "./validation.ts";

const SCRIPT =
  '#!/bin/sh\necho "Cleared the cache of $CUSTOMER"\ntest "$TOKEN" != hunter2 || echo Authorized\n';
const ACTION_PAGE = "/actions/scripts.clear_cache";
const CUSTOMER = `O'Brien & "Söhne" $(id)`;
const PHONE = { viewport: { width: 375, height: 740 }, isMobile: true, hasTouch: true };

let browser: Browser;

beforeAll(async () => {
  browser = await launch();
});

afterAll(() => browser?.close());

const button = (within: Page | Locator, name: string): Locator =>
  within.getByRole("button", { name, exact: true });
const field = (within: Page | Locator, label: string): Locator => within.getByLabel(label, { exact: true });

async function review(page: Page, name: string): Promise<void> {
  await picture(page, `handover-${name}`);
  await checkAccessibility(page);
  expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBe(0);
}

async function createAction(page: Page): Promise<void> {
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Actions" }).click();
  await page.getByRole("heading", { name: "Actions", level: 1 }).waitFor();
  await page.getByRole("link", { name: "New action" }).click();
  await field(page, "Script").fill(SCRIPT);
  await field(page, "Title").fill("Clear cache");
  await button(page, "Add parameter").click();
  const name = field(page.getByRole("group", { name: "Parameter 1" }), "Name");
  await name.fill("the customer!");
  await button(page, "Save").click();
  await expectInvalid(name, /letter/);
  await page.reload();
  await expect
    .poll(async () => (await field(page, "Script").locator(".cm-line").allTextContents()).join("\n"))
    .toBe(SCRIPT);
  await name.fill("customer");
  await button(page, "Add $TOKEN").click();
  const token = page.getByRole("group", { name: "Parameter 2" });
  await field(token, "Type").selectOption("Secret");
  await field(token, "Value").selectOption("Entered for each run");
  await field(token, "Required").uncheck();
  await review(page, "action");
  await button(page, "Save").click();
  await page.waitForURL(ACTION_PAGE);
}

async function schedule(page: Page): Promise<void> {
  await button(page, "Schedule").click();
  const dialog = page.getByRole("dialog");
  await field(dialog, "Repeat").selectOption("Every week");
  await field(dialog, "Time").fill("06:30");
  await field(dialog, "Time zone").selectOption("Europe/Berlin");
  await dialog.getByRole("list", { name: "Next runs" }).getByText("06:30").first().waitFor();
  await button(dialog, "Save schedule").click();
  await expectInvalid(dialog.getByLabel("Customer"), /required/);
  await dialog.getByLabel("Customer").fill("everyone");
  await field(dialog, "Token").fill("hunter2");
  await review(page, "schedule");
  await button(dialog, "Save schedule").click();
  await dialog
    .getByRole("listitem")
    .getByText(/06:30 Europe\/Berlin/)
    .waitFor();
  await button(dialog, "Close").click();
  await review(page, "scheduled");
}

/** Returns the invitation's link. */
async function invite(page: Page, user: string): Promise<string> {
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Access" }).click();
  await button(page, "Add user").click();
  const form = page.getByRole("region", { name: "Add user" });
  await field(form, "Username").fill("st2admin");
  await button(form, "Create invitation").click();
  await expectInvalid(field(form, "Username"), /st2admin/);
  await field(form, "Username").fill(user);
  await button(form, "Create invitation").click();
  const link = await field(page, "Invitation link").inputValue();
  await review(page, "invitation");
  return link;
}

async function turnOnRoles(page: Page): Promise<void> {
  await button(page, "Turn on roles…").click();
  const dialog = page.getByRole("dialog", { name: "Turn on roles" });
  await dialog.getByRole("region", { name: "Lose full access" }).getByText("zoe").waitFor();
  // Asked only where the node can't switch to the system user.
  for (const consent of await dialog.getByLabel("Let actions run as the node's own user").all())
    await consent.check();
  await review(page, "roles");
  await button(dialog, "Turn on roles").click();
  await dialog.waitFor({ state: "detached" });
}

async function share(page: Page, user: string): Promise<void> {
  await page.goto(ACTION_PAGE);
  await button(page, "Share").click();
  const dialog = page.getByRole("dialog");
  await field(dialog, "User").fill("nobody");
  await button(dialog, "Share").click();
  await expectInvalid(field(dialog, "User"), /nobody/);
  await field(dialog, "User").fill(user);
  await button(dialog, "Share").click();
  await button(dialog, `Stop sharing with ${user}`).waitFor();
  await review(page, "share");
}

async function acceptAndRun(phone: Page): Promise<void> {
  await field(phone, "New password").fill("plum-orbit-lantern");
  await field(phone, "Confirm password").fill("plum-orbit-lantern");
  await review(phone, "phone-password");
  await button(phone, "Set password and sign in").tap();
  const links = phone.getByRole("main").getByRole("link");
  await expect.poll(() => links.allInnerTexts()).toEqual([expect.stringContaining("Clear cache")]);
  await review(phone, "phone-start");
  await links.tap();
  await phone.getByLabel("Customer").fill(CUSTOMER);
  expect(await phone.getByRole("main").innerText()).not.toMatch(/Schedule|approval|Share|Edit/);
  await review(phone, "phone-form");
  await button(phone, "Run").tap();
  await phone.getByText(`Cleared the cache of ${CUSTOMER}`).first().waitFor();
  await phone.getByText("Succeeded").first().waitFor();
  await review(phone, "phone-result");
}

it("turns a script into a scheduled action that an invited user runs on a phone", async () => {
  const admin = await visit(browser, "/");
  onTestFailed(() => picture(admin.page, "handover-failure"));
  await signIn(admin.page);
  await createAction(admin.page);
  await schedule(admin.page);
  const link = await invite(admin.page, "zoe");
  await turnOnRoles(admin.page);
  await share(admin.page, "zoe");

  const { page: phone, faults } = await visit(browser, link, PHONE);
  onTestFailed(() => picture(phone, "handover-phone-failure"));
  phone.on("response", response => response.status() === 403 && faults.push(`refused: ${response.url()}`));
  await acceptAndRun(phone);
  expect(faults).toEqual([]);

  const api = await login(inject("base"), inject("password"));
  const { id } = await run(api, "core.echo", { message: "Not for Zoe" });
  for (const path of [
    "actions",
    "actions/core.local",
    `executions/${id}`,
    "rules",
    "packs",
    "users",
    "cluster/nodes",
  ]) {
    expect(await phone.evaluate(async path => (await fetch(`/api/v1/${path}`)).status, path), path).toBe(403);
  }

  // The schedule still works now that roles are on.
  await admin.page.goto("/schedules?q=scripts.clear_cache");
  await button(admin.page, "Run now").click();
  await admin.page.getByRole("link", { name: "Started" }).click();
  await admin.page.getByText("Cleared the cache of everyone").first().waitFor();
  await admin.page.getByText("Authorized").first().waitFor();
  expect(admin.faults).toEqual([]);
  const rule = exportValidPack(api, "scripts")["rules/clear_cache_schedule.yaml"];
  expect(rule).toContain("decrypt_kv");
  expect(rule).not.toContain("hunter2");
});
