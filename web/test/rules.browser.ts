import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, call, fileOf, login, TIMEOUT } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

const EVENTS = 200;
/** Events that are sent at a time. */
const BATCH = 10;

interface Sent {
  id: string;
}

interface Rule {
  id: string;
  ref: string;
  enabled: boolean;
  description?: string;
  criteria: Record<string, unknown>;
}

function send(level: number): Promise<Sent> {
  const payload = { level, host: `web${level}`, "x-zone": "eu" };
  return call(api, "POST", "/triggerinstances", { trigger: "acme.alarm", payload });
}

function makeRule(name: string): Promise<Rule> {
  const criteria = { "trigger.level": { type: "gt", pattern: 100 } };
  const rule = { pack: "acme", name, enabled: true, trigger: { type: "acme.alarm" }, criteria };
  return call(api, "POST", "/rules", { ...rule, action: { ref: "core.noop" } });
}

const getRule = (ref: string): Promise<Rule> => call(api, "GET", `/rules/${ref}`);

/** Returns the executions that an event started, once the rules engine is done with it. */
async function executionsOf(event: Sent): Promise<{ rule: { ref: string } }[]> {
  const deadline = Date.now() + TIMEOUT;
  while (Date.now() < deadline) {
    const { status } = await call<{ status: string }>(api, "GET", `/triggerinstances/${event.id}`);
    if (status === "processed") return call(api, "GET", `/executions?trigger_instance=${event.id}`);
    await new Promise(resolve => setTimeout(resolve, 50));
  }
  throw new Error(`Event ${event.id} isn't processed.`);
}

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  const properties = {
    level: { type: "integer" },
    host: { type: "string", description: "Where it happened" },
  };
  const type = { pack: "acme", name: "alarm", description: "Something is wrong" };
  await call(api, "POST", "/triggertypes", { ...type, payload_schema: { type: "object", properties } });
  for (let sent = 0; sent < EVENTS; sent += BATCH) {
    await Promise.all(Array.from({ length: BATCH }, (_, level) => send(level)));
  }
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

const recent = (page: Page) => page.getByRole("region", { name: "Recent events" });

it("makes a rule from an event, and says before what it then does", async () => {
  const { context, page, faults } = await visit(browser, "/events?type=acme.alarm", signedIn);
  await page.getByText("No rules fired").first().waitFor();
  await checkAccessibility(page);
  await picture(page, "events");
  await page.getByRole("table", { name: "Events" }).getByRole("link").first().click();
  await page.getByText("No rules use this trigger.").waitFor();
  await checkAccessibility(page);
  await page.getByRole("link", { name: "New rule from this event" }).click();

  await page.getByRole("button", { name: "Add condition" }).click();
  await page.getByLabel("Field", { exact: true }).fill("trigger.level");
  await page.getByLabel("Operator").selectOption("gt");
  await page.getByRole("textbox", { name: "Value", exact: true }).fill("6");
  await page.getByRole("combobox", { name: "Action", exact: true }).fill("core.local");
  await page.getByRole("textbox", { name: /^cmd/ }).fill("echo ");
  await page.getByLabel("Insert event field into cmd").selectOption("{{ trigger.host }}");
  await recent(page).getByLabel("Test against the last").selectOption("200");
  const said = page
    .locator('.dry-run[aria-busy="false"]')
    .getByText(/Would have fired for \d+ of the last (?!50 )\d+ events/);
  await said.waitFor();
  // A slow node tries fewer events in the time that it has.
  const [fires = 0, all = 0] = ((await said.textContent())?.match(/\d+/g) ?? []).map(Number);
  expect(Math.abs(fires - all * 0.3)).toBeLessThanOrEqual(3);
  await recent(page).getByText("trigger.level was 6").first().click();
  await checkAccessibility(page);
  await picture(page, "rule");
  await page.getByLabel("Name", { exact: true }).fill("on-call");
  await page.getByRole("button", { name: "Save" }).dblclick();
  await page.getByRole("heading", { name: "default.on-call" }).waitFor();

  expect(await executionsOf(await send(7))).toMatchObject([{ rule: { ref: "default.on-call" } }]);
  const refused = await send(6);
  expect(await executionsOf(refused)).toEqual([]);
  await page.goto(`/events/${refused.id}`);
  await page.getByText("trigger.level was 6").waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("switches a rule off in the list", async () => {
  await makeRule("switched");
  const { context, page, faults } = await visit(browser, "/rules?q=switched", signedIn);
  const switched = page.getByRole("switch", { name: "Enable acme.switched" });
  await switched.waitFor();
  await checkAccessibility(page);
  await picture(page, "rules");
  const saved = page.waitForResponse(response => response.request().method() === "PUT");
  await switched.click();
  expect((await saved).ok()).toBe(true);
  expect((await getRule("acme.switched")).enabled).toBe(false);
  await page.goto("/rules/acme.switched");
  await recent(page).getByText("This rule is disabled.").waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("leads by keyboard from a search to a rule, and back to its row", async () => {
  for (const name of ["walked-1", "walked-2"]) await makeRule(name);
  const { context, page, faults } = await visit(browser, "/rules", signedIn);
  await page.getByRole("link", { name: "walked-2", exact: true }).waitFor();
  await page.keyboard.press("/");
  await page.keyboard.type("walked");
  await expect.poll(() => page.getByRole("switch").count(), { timeout: TIMEOUT }).toBe(2);
  await page.keyboard.press("ArrowDown");
  await page.locator("a:focus", { hasText: "walked-1" }).waitFor();
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "acme.walked-2" }).waitFor();
  await page.goBack();
  await page.locator("a:focus", { hasText: "walked-2" }).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("switches all rules off that a search has found", async () => {
  for (const name of ["night-1", "night-2", "night-3"]) await makeRule(name);
  const { context, page, faults } = await visit(browser, "/rules?q=night-", signedIn);
  await page.getByRole("button", { name: "Disable 3" }).click();
  const dialog = page.getByRole("dialog", { name: "Disable: 3 rules" });
  await checkAccessibility(page);
  await dialog.getByRole("button", { name: "Disable 3" }).click();
  await page.getByRole("button", { name: "Enable 3" }).waitFor();
  for (const name of ["night-1", "night-2", "night-3"]) {
    expect((await getRule(`acme.${name}`)).enabled).toBe(false);
  }
  expect(faults).toEqual([]);
  await context.close();
});

it("puts the changes of two people together", async () => {
  const { id } = await makeRule("shared");
  const { context, page, faults } = await visit(browser, "/rules/acme.shared", signedIn);
  await page.getByRole("textbox", { name: "Value", exact: true }).fill("200");
  const others = { ...(await getRule("acme.shared")), description: "Theirs" };
  await call(api, "PUT", `/rules/${id}`, others);
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("Someone else changed this rule").waitFor();
  await checkAccessibility(page);
  await picture(page, "rule-conflict");
  await page.getByRole("button", { name: "Merge changes" }).click();
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("Saved.").waitFor();
  expect(await getRule("acme.shared")).toMatchObject({
    description: "Theirs",
    criteria: { "trigger.level": { type: "gt", pattern: 200 } },
  });
  expect(faults).toEqual([]);
  await context.close();
});

it("edits a rule as YAML, and keeps what was typed when the page is loaded again", async () => {
  await makeRule("text");
  const { context, page, faults } = await visit(browser, "/rules/acme.text?as=yaml", signedIn);
  const text = page.getByRole("textbox", { name: "YAML" });
  const before = await text.inputValue();
  await text.fill(before.replace("pattern: 100", "pattern: [100"));
  await page
    .getByRole("alert")
    .getByText(/line \d+/)
    .waitFor();
  expect(await page.getByRole("button", { name: "Save" }).isDisabled()).toBe(true);
  await text.fill(before.replace("pattern: 100", "pattern: 300"));
  await page.getByText("Would have fired for 0 of").first().waitFor();
  await checkAccessibility(page);
  await picture(page, "rule-yaml");
  await page.reload();
  await expect.poll(() => text.inputValue(), { timeout: TIMEOUT }).toContain("pattern: 300");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("Saved.").waitFor();
  expect((await getRule("acme.text")).criteria).toEqual({ "trigger.level": { type: "gt", pattern: 300 } });
  expect(faults).toEqual([]);
  await context.close();
});

it("keeps a long integer through the YAML text, a trial, a reload, the form and saving", async () => {
  const id = "1234567890123456789";
  await makeRule("long");
  const { context, page, faults } = await visit(browser, "/rules/acme.long?as=yaml", signedIn);
  const text = page.getByRole("textbox", { name: "YAML" });
  const tried = page.waitForRequest(request => request.postData()?.includes(`"pattern":${id}`) ?? false);
  await text.fill((await text.inputValue()).replace("pattern: 100", `pattern: ${id}`));
  await tried;
  await page.goto("/rules/acme.long?as=form");
  await expect.poll(() => page.getByRole("textbox", { name: "Value", exact: true }).inputValue()).toBe(id);
  const saved = page.waitForResponse(response => response.request().method() === "PUT");
  await page.getByRole("button", { name: "Save" }).click();
  expect(await (await saved).text()).toMatch(new RegExp(`"pattern": ?${id}`));
  expect(faults).toEqual([]);
  await context.close();
});

it("writes a changed rule to the file of its pack", async () => {
  const file = `# Who is called
name: filed
enabled: true
trigger: {type: acme.alarm}
criteria:
  trigger.level: {type: gt, pattern: 100}  # of 200
action: {ref: core.noop}
`;
  await call(api, "PUT", "/packs/acme/files", { files: { "rules/filed.yaml": file } });
  const { context, page, faults } = await visit(browser, "/rules/acme.filed", signedIn);
  await page.getByRole("textbox", { name: "Value", exact: true }).fill("150");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("Saved.").waitFor();
  await checkAccessibility(page);
  expect(await fileOf(api, "acme", "rules/filed.yaml")).toBe(file.replace("pattern: 100", "pattern: 150"));
  // The page goes on from what the registration of the file has stored.
  await page.getByRole("textbox", { name: "Value", exact: true }).fill("160");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("Saved.").waitFor();
  expect((await getRule("acme.filed")).criteria).toEqual({ "trigger.level": { type: "gt", pattern: 160 } });
  expect(faults).toEqual([]);
  await context.close();
});

it("sends a test event, and says what is wrong with one", async () => {
  const { context, page, faults } = await visit(browser, "/triggers/acme.alarm", signedIn);
  const payload = page.getByLabel("Payload as JSON");
  await payload.fill('{"level": "high"}');
  await checkAccessibility(page);
  await picture(page, "trigger");
  await page.getByRole("button", { name: "Send" }).click();
  await page.getByText("Trigger payload validation failed").waitFor();
  await payload.fill('{"level": 1, "host": "by hand"}');
  await page.getByRole("button", { name: "Send" }).click();
  await page.waitForURL(/\/events\/[0-9a-f]{24}$/);
  await page.getByText("by hand").first().waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("says when a timer fires next, and where a webhook takes its events", async () => {
  const make = (name: string, trigger: unknown, enabled = false): Promise<Rule> =>
    call(api, "POST", "/rules", { pack: "acme", name, enabled, trigger, action: { ref: "core.noop" } });
  await make("hourly", { type: "core.st2.IntervalTimer", parameters: { unit: "hours", delta: 1 } }, true);
  await make("yearly", { type: "core.st2.CronTimer", parameters: { month: 2, day: 29, hour: 3 } }, true);
  await make("hooked", { type: "core.st2.webhook", parameters: { url: "builds" } });
  const { context, page, faults } = await visit(browser, "/rules/acme.hourly", signedIn);
  await page.getByRole("heading", { name: /^Next runs/ }).waitFor();
  expect(await page.locator(".next-times time").count()).toBe(5);
  await page.getByRole("link", { name: "View trigger" }).click();
  // Triggers have no place of their own in the navigation.
  await page.locator('nav a[aria-current="page"]', { hasText: "Events" }).waitFor();
  const timers = page.getByRole("region", { name: "Parameters" });
  await timers
    .getByText(/^next (in \d+ min|\d\d:\d\d|tomorrow)/)
    .first()
    .waitFor();
  await checkAccessibility(page);
  await picture(page, "timers");
  await page.goto("/rules/acme.hooked");
  await page
    .getByText(/\/api\/v1\/webhooks\/builds$/)
    .first()
    .waitFor();
  await page.goto("/rules?q=yearly");
  await page.getByText(/hour 3.*, next \d{4}-02-29/).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("finds the events before a time", async () => {
  const { id } = await send(8);
  const berlin = { ...signedIn, timezoneId: "Europe/Berlin" };
  const { context, page, faults } = await visit(browser, "/events?type=acme.alarm", berlin);
  const table = page.getByRole("table", { name: "Events" });
  await table.locator(`a[href="/events/${id}"]`).waitFor();
  await page.getByLabel("Until").fill("2001-01-01T01:30");
  await page.getByText("No results").waitFor();
  expect(new URL(page.url()).searchParams.get("until")).toBe("2001-01-01T00:30:00.000Z");
  await page.reload();
  await page.getByText("No results").waitFor();
  expect(await page.getByLabel("Until").inputValue()).toBe("2001-01-01T01:30");
  await page.getByLabel("Until").fill("2099-01-01T00:00");
  await table.locator(`a[href="/events/${id}"]`).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("sends an event again", async () => {
  const { id } = await send(2);
  const { context, page, faults } = await visit(browser, `/events/${id}`, signedIn);
  await page.getByRole("button", { name: "Replay event" }).click();
  await page.getByText("Replayed as a new event.").waitFor();
  const [latest] = await call<Sent[]>(api, "GET", "/triggerinstances?trigger=acme.alarm&limit=1");
  expect(latest?.id).not.toBe(id);
  expect(await call(api, "GET", `/triggerinstances/${latest?.id}`)).toMatchObject({ payload: { level: 2 } });
  expect(faults).toEqual([]);
  await context.close();
});

it("shows rules and events on a phone", async () => {
  const phone = { ...signedIn, viewport: { width: 320, height: 640 }, hasTouch: true };
  const { context, page, faults } = await visit(browser, "/rules", phone);
  await page.getByRole("table", { name: "Rules" }).waitFor();
  await checkAccessibility(page);
  await picture(page, "rules-320");
  const cut = await page
    .getByRole("table", { name: "Rules" })
    .locator("td")
    .evaluateAll(cells => cells.filter(cell => cell.scrollWidth > cell.clientWidth + 1).length);
  expect(cut).toBe(0);
  const search = page.getByLabel("Search rules");
  expect(await search.evaluate(field => getComputedStyle(field).fontSize)).toBe("16px");
  await page.goto("/rules/new?trigger=acme.alarm");
  await page.getByRole("textbox", { name: "YAML" }).waitFor();
  for (const path of ["/events", "/rules", "/rules/new?trigger=acme.alarm"]) {
    await page.goto(path);
    await page.getByRole("heading", { level: 1 }).waitFor();
    const hidden = await page.getByRole("main").evaluate(main => main.scrollWidth - main.clientWidth);
    expect(hidden, path).toBeLessThanOrEqual(0);
  }
  expect(faults).toEqual([]);
  await context.close();
});
