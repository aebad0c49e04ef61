import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, describe, expect, inject, it } from "vitest";
import { type Api, call, login, setKey, TIMEOUT } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

/** Returns the status of an answer to a credential. */
async function statusFor(headers: Record<string, string>): Promise<number> {
  return (await fetch(`${api.base}/api/v1/actions?limit=1`, { headers })).status;
}

it("ends the session of a program", async () => {
  const { token } = await login(api.base, inject("password"));
  const { context, page, faults } = await visit(browser, "/access", signedIn);
  await page.getByText("RBAC is disabled").waitFor();
  await checkAccessibility(page);
  await picture(page, "users");
  await page.getByRole("table", { name: "Users" }).getByRole("link", { name: "st2admin" }).click();
  // The one that ends last comes first.
  const program = page.getByRole("row", { name: /^API client/ }).first();
  await program.getByRole("button", { name: "Revoke" }).click();
  await expect.poll(() => statusFor({ "X-Auth-Token": token }), { timeout: TIMEOUT }).toBe(401);
  expect(await statusFor({ "X-Auth-Token": api.token })).toBe(200);
  expect(faults).toEqual([]);
  await context.close();
});

it("makes an API key, shows it once, and deletes it", async () => {
  const { context, page, faults } = await visit(browser, "/access/keys", signedIn);
  await page.getByRole("link", { name: "New API key" }).click();
  await page.getByLabel("Used by").fill("backup");
  await checkAccessibility(page);
  await page.getByRole("button", { name: "Create" }).click();
  await page.getByText("You won't be able to see it again").waitFor();
  const key = await page.getByRole("region", { name: "New API key" }).locator("code").textContent();
  expect(await statusFor({ "St2-Api-Key": key ?? "" })).toBe(200);
  await checkAccessibility(page);
  await picture(page, "api-key");
  await page.getByRole("button", { name: "Done" }).click();
  const row = page.getByRole("row", { name: /backup/ });
  await row.getByRole("switch").click();
  await row.getByRole("button", { name: "Delete" }).click();
  expect(await statusFor({ "St2-Api-Key": key ?? "" })).toBe(401);
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await row.waitFor({ state: "detached" });
  expect(faults).toEqual([]);
  await context.close();
});

const ROLES = `roles:
  - name: operators
    permission_grants:
      - {resource_uid: "pack:acme", permission_types: [action_execute]}
assignments:
  - {username: kim, roles: [operators]}
`;

it("checks roles before it applies them, and says what they allow", async () => {
  const { context, page, faults } = await visit(browser, "/access/definitions", signedIn);
  const text = page.getByLabel("Definitions as YAML");
  await text.fill(ROLES.replace("action_execute", "action_explode"));
  await page.getByRole("button", { name: "Review changes" }).click();
  await page
    .getByRole("alert")
    .getByText(/action_explode/)
    .waitFor();
  await text.fill(ROLES);
  await page.getByRole("button", { name: "Review changes" }).click();
  await page.getByText("New or changed roles: 1.").waitFor();
  await page.getByText("New assignments: 1.").waitFor();
  await page.getByText("You will no longer be an administrator").waitFor();
  await checkAccessibility(page);
  await picture(page, "definitions");
  await page.getByRole("button", { name: "Apply" }).click();
  await page.getByText("Applied.").waitFor();

  await page.getByRole("link", { name: "Roles", exact: true }).click();
  const role = page.getByRole("region", { name: "operators" });
  await role.getByText("run actions").waitFor();
  await checkAccessibility(page);
  await picture(page, "roles");
  await role.getByRole("link", { name: "kim" }).click();
  await page.getByLabel("Name", { exact: true }).fill("acme.probe");
  const permission = page.getByRole("row", { name: /action_execute/ });
  await permission.getByText(/Role operators/).waitFor();
  await checkAccessibility(page);
  await picture(page, "user");
  expect(faults).toEqual([]);
  await context.close();
});

it("says who changed what, and leads there", async () => {
  await setKey(api, "ui_audited", "1");
  const path = "/audit?resource=ui_audited";
  // The log is written a moment later.
  await expect.poll(() => call(api, "GET", path), { timeout: TIMEOUT }).toHaveLength(1);
  const { context, page, faults } = await visit(browser, "/audit?event=change", signedIn);
  await page.getByLabel("Resource name").fill("ui_audited");
  // The rows from before, which other tests have caused, stay until the answer comes.
  await expect.poll(() => page.locator("tr[data-index]").count()).toBe(1);
  const row = page.getByRole("row", { name: /st2admin.*updated key ui_audited/ });
  await row.getByText("Succeeded").waitFor();
  await checkAccessibility(page);
  await picture(page, "audit");
  await row.getByRole("link", { name: "ui_audited" }).click();
  await page.waitForURL(/\/datastore\?key=ui_audited/);
  expect(faults).toEqual([]);
  await context.close();
});

describe("on a phone, in the dark", () => {
  it.each([
    ["/access/users", "Users"],
    ["/access/users/st2admin", "Sessions"],
    ["/audit", "Audit log"],
  ])("%s fits", async (path, table) => {
    const options = { ...signedIn, viewport: { width: 320, height: 640 }, colorScheme: "dark" as const };
    const { context, page, faults } = await visit(browser, path, options);
    await page.locator(`table[aria-label="${table}"]`).waitFor();
    await checkAccessibility(page);
    await picture(page, `${table.toLowerCase().replace(" ", "-")}-320`);
    const hidden = await page.getByRole("main").evaluate(main => main.scrollWidth - main.clientWidth);
    expect(hidden).toBeLessThanOrEqual(0);
    expect(faults).toEqual([]);
    await context.close();
  });
});
