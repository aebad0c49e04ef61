import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import { asAdministrator, checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";

const FIRST = 'fürst "pass": 🔑';
const SECOND = "the second password";
const PHONE = { viewport: { width: 390, height: 760 } };

let browser: Browser;

beforeAll(async () => {
  browser = await launch();
});

afterAll(() => browser?.close());

const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();

async function enter(page: Page, password: string, confirmation = password): Promise<void> {
  await page.getByLabel("New password").fill(password);
  await page.getByLabel("Confirm password").fill(confirmation);
  await page.keyboard.press("Enter");
}

async function expectError(page: Page, label: string, text: string): Promise<void> {
  const id = await page.getByRole("alert").filter({ hasText: text }).getAttribute("id");
  expect(await page.getByLabel(label).getAttribute("aria-describedby")).toBe(id);
}

it("invites a user, who changes the password, and is then disabled and removed", async () => {
  const { page, faults } = await visit(browser, "/access/users", await asAdministrator(browser));
  await press(page, "Add user");
  await page.getByLabel("Username").fill("st2admin");
  await press(page, "Create invitation");
  await expectError(page, "Username", "already exists");
  await page.getByLabel("Username").fill("ana");
  await page.reload();
  await page.getByRole("button", { name: "Create invitation" }).dblclick();
  const link = new URL(await page.getByLabel("Invitation link").inputValue());
  await page.getByRole("row", { name: /ana.*invited/ }).waitFor();
  await checkAccessibility(page);
  await picture(page, "account-invitation");

  const { page: phone, faults: phoneFaults } = await visit(browser, link.pathname + link.hash, PHONE);
  await enter(phone, FIRST, SECOND);
  await expectError(phone, "Confirm password", "don't match");
  await enter(phone, "short");
  await expectError(phone, "New password", "at least 12");
  await checkAccessibility(phone);
  await picture(phone, "account-set-password");
  await enter(phone, FIRST);
  await phone.waitForURL(url => url.pathname !== link.pathname);
  await phone.goto(link.href);
  await phone.getByText("was already used").waitFor();

  await phone.goto(`${link.origin}/access/users/ana`);
  await press(phone, "Change password");
  await phone.getByLabel("Current password").fill("wrong");
  await enter(phone, SECOND);
  await expectError(phone, "Current password", "incorrect");
  await picture(phone, "account-change-password");
  await phone.getByLabel("Current password").fill(FIRST);
  await press(phone, "Change password");
  await phone.getByText("Password changed").waitFor();

  await page.getByRole("link", { name: "ana", exact: true }).click();
  await press(page, "Reset password");
  await page.getByLabel("Reset link").waitFor();
  await checkAccessibility(page);
  await picture(page, "account");
  await press(page, "Disable user");
  await press(page, "Disable");
  await press(page, "Enable user");
  await press(page, "Enable");
  await page.getByText("Active.").waitFor();
  await phone.reload();
  await signIn(phone, "ana", SECOND);

  await press(page, "Remove user");
  await page.getByLabel("Type ana to confirm").fill("ana");
  await press(page, "Remove");
  await page.getByRole("table", { name: "Users" }).waitFor();
  await page.getByRole("link", { name: "ana", exact: true }).waitFor({ state: "detached" });
  expect([...faults, ...phoneFaults]).toEqual([]);
});
