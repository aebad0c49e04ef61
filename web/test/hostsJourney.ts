/** An administrator sets up three hosts in a browser. The only thing done outside it is pasting the public key. */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { checkAccessibility, picture } from "./browser.ts";
import { expectInvalid, retype } from "./fields.ts";
import { type Fleet, USER } from "./sshd.ts";

export async function setUpHosts(page: Page, fleet: Fleet): Promise<void> {
  const field = (label: string) => page.getByLabel(label, { exact: true });
  const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const follow = (name: string) => page.getByRole("link", { name, exact: true }).first().click();
  const region = (name: string) => page.getByRole("region", { name, exact: true });
  const pick = async (name: string): Promise<void> => {
    await field("Add a host or group").click();
    await page.getByRole("option", { name, exact: true }).click();
  };
  const review = async (name: string): Promise<void> => {
    await picture(page, `hosts-${name}`);
    await checkAccessibility(page);
  };
  const runScript = async (): Promise<void> => {
    await page.goto("/actions/scripts.uptime");
    await click("Run");
    await page.waitForURL(/executions\/\w+/);
  };

  await follow("Hosts");
  await follow("generate an SSH key");
  await field("Name of a new key").fill("web");
  await click("Generate key");
  const publicKey = await region("web").getByText("ssh-ed25519").innerText();
  await review("keys");

  for (const [name, sshd] of Object.entries(fleet.hosts)) {
    await follow("Hosts");
    await click("New host");
    await page.getByLabel(/^Name/).fill(name);
    await field("Address").fill(`${USER}@${name}.internal`);
    await field("Port").fill(String(sshd.port));
    await field("User").fill(USER);
    await field("Groups").fill("web, prod");
    await click("Add host");
    await expectInvalid(field("Address"), /Set the user and the port separately/);
    await review("new");
    await field("Address").fill(`${name}.internal `);
    await click("Add host");
    await click("Test login");
    await region("Login test").getByText(publicKey).waitFor();
    await picture(page, "hosts-refused");
    sshd.authorize(publicKey);
    await click("Test login");
    await region("Login test").getByText("The login works").waitFor();
    await region("Login test").getByText("Logged in to gate").waitFor();
  }

  await page.goto("/actions/new");
  await field("Title").fill("Uptime");
  await retype(field("Script"), 'echo "Hello from $HOME"\n');
  await field("Run on").selectOption("hosts");
  await pick("group:web (3 hosts)");
  await review("script");
  await click("Save and try");
  await click("Run");
  for (const { directory } of Object.values(fleet.hosts))
    await region("Preview").getByText(`Hello from ${directory}`).first().waitFor();

  const fingerprint = await fleet.hosts.web2.install();
  await runScript();
  await page.getByText(`The host's key has changed: it is now ${fingerprint}`).first().waitFor();
  expect(fleet.hosts.web2.log).not.toContain("publickey");
  await follow("Hosts");
  await page
    .getByRole("row", { name: /web2.*Host key rejected/ })
    .getByRole("link")
    .click();
  await region("Rejected host key").getByText(fingerprint).waitFor();
  await region("History")
    .getByRole("row", { name: /Failed.*scripts.uptime/ })
    .waitFor();
  await review("changed-key");
  await click("Trust the presented key");
  await click("Trust");
  await region("Login test").getByText("The login works").waitFor();

  await page.goto("/hosts/web3");
  await click("Start maintenance");
  await field("Reason").fill("new disk");
  await click("Start");
  await region("Maintenance").waitFor();
  await review("maintenance");
  await runScript();
  await page.getByText("Skipped (out of service): web3").waitFor();
  await page.getByText(`Hello from ${fleet.hosts.web2.directory}`).first().waitFor();
  expect(fleet.gate.log).not.toContain("Failed publickey");

  await page.goto("/actions/linux.wait_for_ssh");
  await pick("host:web1");
  expect(await page.getByLabel(/^hostname/).inputValue()).toBe("host:web1");

  await page.goto("/actions/core.remote");
  await pick("group:prod (3 hosts, 1 in maintenance)");
  expect(await page.getByLabel(/^hosts/).inputValue()).toBe("group:prod");
  await review("form");
}
