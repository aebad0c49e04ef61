import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, call, login, TIMEOUT } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

const FLOW = {
  for_each: "trigger.body.alerts",
  key: "{{ item.host }}",
  while_running: "queue",
  cancel_when: { "item.status": { type: "equals", pattern: "resolved" } },
  throttle: { once_within: "15m" },
  max_rate: { executions: 2, within: "1h" },
};

function createRule(name: string): Promise<unknown> {
  const trigger = { type: "core.st2.webhook", parameters: { url: `storms/${name}` } };
  return call(api, "POST", "/rules", {
    pack: "storms",
    name,
    enabled: true,
    trigger,
    ...FLOW,
    action: { ref: "core.noop" },
  });
}

function send(name: string, ...hosts: string[]): Promise<unknown> {
  return call(api, "POST", `/webhooks/storms/${name}`, {
    alerts: hosts.map(host => ({ host, status: "firing" })),
  });
}

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

it("keeps flow control when a rule is switched or saved, and edits it", async () => {
  await createRule("edited");
  const stored = () => expect.poll(() => call(api, "GET", "/rules/storms.edited"), { timeout: TIMEOUT });
  const { context, page, faults } = await visit(browser, "/rules?q=storms.edited", signedIn);
  await page.getByRole("switch", { name: "storms.edited" }).click();
  await stored().toMatchObject({ ...FLOW, enabled: false });
  await page.getByRole("link", { name: "edited", exact: true }).click();
  await page.getByLabel("Description").fill("Kept");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("Saved.").waitFor();
  await stored().toMatchObject({ ...FLOW, description: "Kept" });

  await page.getByRole("combobox", { name: "Fire" }).selectOption("threshold");
  await page.getByRole("spinbutton", { name: "Number of events" }).fill("3");
  await page.getByLabel("While an execution").selectOption("replace");
  await page.getByLabel("Suspend the rule").fill("");
  await page.getByRole("button", { name: "Remove condition on item.status" }).click();
  await page.getByRole("button", { name: "Save" }).click();
  await stored().toMatchObject({
    key: FLOW.key,
    throttle: { threshold: 3, within: "10m" },
    while_running: "replace",
  });
  await stored().not.toHaveProperty("max_rate");
  await stored().not.toHaveProperty("cancel_when");

  const key = page.getByLabel("Key", { exact: true });
  await page.getByLabel("For each item of").fill("");
  await key.fill("trigger.body.host");
  const error = page.getByRole("region", { name: "Split and group" }).getByRole("alert");
  await error.waitFor();
  await picture(page, "flow-control-error");
  expect(await key.getAttribute("aria-invalid")).toBe("true");
  expect(await page.getByText("Invalid key").allTextContents()).toEqual([
    expect.stringContaining("{{ trigger.body.host }}"),
  ]);
  await key.fill("{{ trigger.body.host }}");
  await error.waitFor({ state: "detached" });
  await page.getByRole("button", { name: "Save" }).click();
  await stored().toMatchObject({ key: "{{ trigger.body.host }}" });
  expect(faults).toEqual([]);
  await context.close();
});

it("explains suppressed events in decisions, in the dry run and on the event's page", async () => {
  await createRule("repeated");
  await send("repeated", "web1");
  await send("repeated", "web1");
  const { context, page, faults } = await visit(browser, "/rules/storms.repeated", signedIn);
  const recent = page.getByRole("region", { name: "Recent events" });
  await recent.getByText("1 of the last 2 events. 1 suppressed.").waitFor();
  await recent.getByText("Suppressed", { exact: true }).click();
  await recent.getByRole("list", { name: "Decisions" }).getByText("throttled:").waitFor();
  const decision = page.getByRole("row", { name: /Suppressed web1 throttled:/ });
  await decision.waitFor();
  await checkAccessibility(page);
  await picture(page, "flow-control");
  await decision.getByRole("link").click();
  await page.getByRole("region", { name: "Outcome" }).getByText("throttled:").waitFor();
  await send("repeated", "web1", "web2");
  await page.goto("/events?type=core.st2.webhook");
  for (const name of [/repeated alerts=.* Suppressed$/, /repeated .* 1 execution, some suppressed$/])
    await page.getByRole("row", { name }).waitFor();
  await picture(page, "suppressed-events");
  expect(faults).toEqual([]);
  await context.close();
});

it("mutes, unmutes and resumes a rule", async () => {
  await createRule("braked");
  const { context, page, faults } = await visit(browser, "/rules/storms.braked", signedIn);
  await page.getByRole("button", { name: "Mute", exact: true }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("button", { name: "Mute" }).click();
  await dialog.getByText("Enter a reason.").waitFor();
  await dialog.getByLabel("Reason").fill("New disks");
  await dialog.getByLabel("Only for this key").fill("db1");
  await dialog.getByRole("button", { name: "Mute" }).click();
  const brakes = page.getByRole("list", { name: "Mutes and suspensions" });
  await brakes.getByText(/storms.braked for db1, by st2admin.*New disks/).waitFor();

  await send("braked", "web1", "web2", "web3");
  await brakes.getByText("Suspended:").waitFor();
  await checkAccessibility(page);
  await picture(page, "brakes");
  await page.goto(new URL("/rules?q=storms.braked", page.url()).href);
  await page.getByRole("row", { name: "braked Suspended" }).waitFor();
  await brakes.getByRole("button", { name: "Resume" }).click();
  await page.getByRole("row", { name: "braked Partly muted" }).waitFor();
  await brakes.getByRole("button", { name: "Unmute" }).click();
  await brakes.waitFor({ state: "detached" });
  expect(await call(api, "GET", "/rulemutes")).toEqual([]);
  expect(await call(api, "GET", "/rulesuspensions")).toEqual([]);
  expect(faults).toEqual([]);
  await context.close();
});

it("keeps a timer's expectation when its rule is saved, and edits it", async () => {
  const { id } = await call<{ id: string }>(api, "POST", "/rules", {
    pack: "storms",
    name: "yearly",
    trigger: { type: "core.st2.CronTimer", parameters: { crontab: "@yearly" } },
    expect: { success_within: "30m" },
    action: { ref: "core.noop" },
  });
  const stored = () => expect.poll(() => call(api, "GET", `/rules/${id}`), { timeout: TIMEOUT });
  const { context, page, faults } = await visit(browser, `/rules/${id}`, signedIn);
  const save = async (label: string, text: string): Promise<void> => {
    await page.getByLabel(label).fill(text);
    await page.getByRole("button", { name: "Save" }).click();
  };
  await save("Description", "Kept");
  await stored().toMatchObject({ description: "Kept", expect: { success_within: "30m" } });
  await page.getByLabel("Expect success within").fill("soon");
  await page.getByRole("region", { name: "When" }).getByText("is not a duration").waitFor();
  await picture(page, "rule-expectation");
  await save("Expect success within", "2h");
  await stored().toMatchObject({ expect: { success_within: "2h" } });
  await save("Expect success within", "");
  await stored().not.toHaveProperty("expect");
  expect(faults).toEqual([]);
  await context.close();
});
