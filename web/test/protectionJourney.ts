/** An administrator protects the group `prod` of `setUpHosts`, and approves a run on it. */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { checkAccessibility, picture } from "./browser.ts";
import { expectInvalid } from "./fields.ts";

export async function protectHosts(page: Page): Promise<void> {
  const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const protection = page.getByRole("region", { name: "Protection", exact: true });
  const target = protection.getByLabel(/^Applies to/);

  await page.goto("/hosts");
  await click("Require approval");
  await target.fill("prod");
  await protection.getByLabel(/^Name/).fill("production");
  await click("Save");
  await expectInvalid(target, /group:NAME/);
  await target.fill("group:prod");
  await click("Save");
  await page.getByRole("row", { name: /web1.*Approval \(group:prod\)/ }).waitFor();

  await click("Edit default.production");
  await protection.getByLabel(/^Exempt$/).fill("scripts.uptime");
  await checkAccessibility(page);
  await click("Save");
  await page.getByText("Whoever can edit scripts.uptime can get around the policy").waitFor();
  await protection.getByText("exempt: scripts.uptime").waitFor();
  await protection.getByRole("button", { name: "Require approval" }).waitFor();
  await picture(page, "hosts-protection");
  await page.goto("/hosts/web1");
  await protection.getByText("Runs need approval").waitFor();

  await page.goto("/actions/core.remote");
  await page.getByLabel(/^hosts/).fill("host:web2");
  await page.getByLabel(/^cmd/).fill("echo approved-$((6 * 7))");
  await page.getByText(/will wait for approval.*default.production protects web2/).waitFor();
  await picture(page, "hosts-will-wait");
  await click("Run");
  await page.getByRole("link", { name: "approved", exact: true }).waitFor();
  const run = page.url();
  expect(await page.getByText("approved-42").count()).toBe(0);
  await page.getByRole("link", { name: "approved", exact: true }).click();
  await page.getByText("Protected hosts (1): web2").first().waitFor();
  await picture(page, "hosts-approval");
  await click("Approve");
  await page.getByRole("button", { name: "Approve", exact: true }).waitFor({ state: "detached" });
  await page.goto(run);
  await page.getByText("approved-42").first().waitFor();
}
