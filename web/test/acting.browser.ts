import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, BrowserContextOptions, Route } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import {
  type Api,
  call,
  cancel,
  clone,
  createNoop,
  define,
  finished,
  get,
  limitToOne,
  login,
  setKey,
  start,
  TIMEOUT,
} from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

/** Returns the id in the address of an execution's page. */
function idOf(url: string): string {
  return /executions\/([0-9a-f]{24})/.exec(url)?.[1] ?? "";
}

/** Returns a workflow whose first task waits for a file. */
function pausable(file: string): string {
  return `version: 1.0
input:
  - version
  - health
tasks:
  first:
    action: core.local
    input:
      cmd: while [ ! -e ${file} ]; do sleep 0.05; done
    next:
      - do: second
  second:
    action: core.noop
`;
}

it("runs an action that was found by a part of its name, by keyboard alone", async () => {
  const { context, page, faults } = await visit(browser, "/executions", signedIn);
  await page.getByRole("navigation", { name: "Pages" }).waitFor();
  await page.keyboard.press("Control+k");
  await page.keyboard.type("core loc");
  await page
    .getByRole("option", { name: /core\.local/ })
    .first()
    .waitFor();
  await page.keyboard.press("Enter");
  await page.locator('[name="cmd"]:focus').waitFor();
  await page.keyboard.type("echo by hand");
  // One key alone starts nothing.
  await page.keyboard.press("Enter");
  await checkAccessibility(page);
  await picture(page, "run");
  expect(page.url()).toContain("/actions/core.local");
  await page.keyboard.press("Control+Enter");
  await page.getByRole("region", { name: "Log" }).getByText("by hand", { exact: true }).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("lists the actions first that the user has run last", async () => {
  await finished(api, (await start(api, "acme.probe", { health: "fine" })).id);
  const { context, page, faults } = await visit(browser, "/actions", signedIn);
  const recent = page.getByRole("region", { name: "Recently used" });
  await recent.getByRole("link", { name: "acme.probe" }).waitFor();
  const bars = recent.locator("li", { hasText: "acme.probe" }).getByRole("img");
  expect(await bars.getAttribute("aria-label")).toMatch(/^\d+ executions? in 7 days, \d+ failed$/);
  await checkAccessibility(page);
  await picture(page, "actions");
  await page.getByLabel("Search actions").fill("core local");
  await recent.waitFor({ state: "detached" });
  await page.getByRole("link", { name: "local", exact: true }).click();
  await page.waitForURL(/actions\/core\.local/);
  expect(faults).toEqual([]);
  await context.close();
});

it("lists favourites first", async () => {
  const { context, page, faults } = await visit(browser, "/actions/acme.hold", signedIn);
  const favourite = page.getByRole("button", { name: "Favorite" });
  const actions = page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Actions" });
  await favourite.click();
  await actions.click();
  const favourites = page.getByRole("region", { name: "Favorites" });
  await favourites.getByRole("link", { name: "acme.hold" }).click();
  await favourite.click();
  await actions.click();
  await page.getByRole("link", { name: "hold", exact: true }).waitFor();
  expect(await favourites.count()).toBe(0);
  expect(faults).toEqual([]);
  await context.close();
});

it("keeps a choice that is made while an earlier one is being saved", async () => {
  const { context, page, faults } = await visit(browser, "/actions/acme.probe", signedIn);
  const favourite = page.getByRole("button", { name: "Favorite" });
  const saves: Route[] = [];
  await page.route("**/keys/squall.ui*", route =>
    route.request().method() === "PUT" ? void saves.push(route) : route.continue(),
  );
  const countSaves = (count: number) => expect.poll(() => saves.length, { timeout: TIMEOUT }).toBe(count);
  await favourite.click();
  await countSaves(1);
  await favourite.click();
  await saves[0]?.continue();
  await countSaves(2);
  expect(await favourite.getAttribute("aria-pressed")).toBe("false");
  await Promise.all([saves[1]?.request().response(), saves[1]?.continue()]);
  expect(faults).toEqual([]);
  await context.close();
});

it("keeps the user's menu in view in a low window", async () => {
  const viewport = { width: 1280, height: 700 };
  const { context, page } = await visit(browser, "/actions", { ...signedIn, viewport });
  await page.getByText("Healthy").waitFor();
  const box = await page.getByTitle("Settings").boundingBox();
  expect(box && box.y + box.height).toBeLessThanOrEqual(viewport.height);
  await picture(page, "low-window");
  await checkAccessibility(page);
  await context.close();
});

it("names what uses an action, and shows its source", async () => {
  const alias = { pack: "acme", name: "probe", action_ref: "acme.probe", formats: ["probe {{ health }}"] };
  await call(api, "POST", "/actionalias", alias);
  const trigger = { type: "core.st2.generic.actiontrigger" };
  const rule = { pack: "acme", name: "probe_after", enabled: false, trigger, criteria: {} };
  await call(api, "POST", "/rules", { ...rule, action: { ref: "acme.probe" } });
  const { context, page, faults } = await visit(browser, "/actions/acme.probe", signedIn);
  const users = page.getByRole("region", { name: "Used by" });
  await users.getByRole("link", { name: "acme.probe_after" }).waitFor();
  await users.getByRole("button", { name: "Search workflows" }).click();
  await users.getByRole("link", { name: "acme.deploy" }).waitFor();
  const commands = page.getByRole("region", { name: "Chat commands" });
  await commands.getByLabel("Command to test").fill("probe fine");
  await page.keyboard.press("Enter");
  await commands.getByText("Would run this action").waitFor();
  await page.getByText("Source", { exact: true }).click();
  await page.getByText("GET http://web1/health").waitFor();
  await checkAccessibility(page);
  await picture(page, "action");
  expect(faults).toEqual([]);
  await context.close();
});

it("takes an expression, and offers the keys of the datastore", async () => {
  await setKey(api, "ui_words", "from the datastore");
  const { context, page, faults } = await visit(browser, "/actions/core.echo", signedIn);
  const field = page.locator('.field:has([name="message"])');
  await field.getByRole("button", { name: "Use an expression" }).click();
  const expression = "{{ st2kv.system.ui_words }}";
  await page.locator(`datalist option[value="${expression}"]`).waitFor({ state: "attached" });
  await page.getByLabel("message").fill(expression);
  await checkAccessibility(page);
  await page.getByRole("button", { name: "Run", exact: true }).click();
  await page.getByText("from the datastore").first().waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("keeps what was typed after a reload, until it has run", async () => {
  const { context, page, faults } = await visit(browser, "/actions/core.local", signedIn);
  await page.getByLabel("cmd").fill("echo kept");
  await page.reload();
  await page.getByLabel("cmd").waitFor();
  expect(await page.getByLabel("cmd").inputValue()).toBe("echo kept");
  await page.getByRole("button", { name: "Run", exact: true }).click();
  await page.getByRole("region", { name: "Log" }).getByText("kept", { exact: true }).waitFor();
  await page.goto("/actions/core.local");
  await page.getByLabel("cmd").waitFor();
  expect(await page.getByLabel("cmd").inputValue()).toBe("");
  expect(faults).toEqual([]);
  await context.close();
});

it("forgets what was typed when somebody signs out", async () => {
  const { context, page } = await visit(browser, "/actions/core.local");
  await signIn(page);
  await page.getByLabel("cmd").fill("echo for me only");
  await page.getByTitle("Settings").click();
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("heading", { name: "Sign in to Squall" }).waitFor();
  await signIn(page);
  await page.getByLabel("cmd").waitFor();
  expect(await page.getByLabel("cmd").inputValue()).toBe("");
  await context.close();
});

it("begins with an empty form for another action", async () => {
  const { context, page } = await visit(browser, "/actions/core.local_sudo", signedIn);
  const go = async (name: string): Promise<void> => {
    await page.keyboard.press("Control+k");
    await page.getByLabel("Action, page or ID").fill(name);
    await page.getByRole("option", { name }).first().click();
    await page.getByRole("heading", { name, exact: true }).waitFor();
  };
  await page.getByLabel("cmd").waitFor();
  await go("core.local");
  await page.getByLabel("cmd").fill("echo only here");
  await go("core.local_sudo");
  expect(await page.getByLabel("cmd").inputValue()).toBe("");
  await context.close();
});

it("says at the field what is wrong", async () => {
  const { context, page } = await visit(browser, "/actions/core.local", signedIn);
  await page.getByRole("button", { name: "Run" }).click();
  await page.getByText("This field is required.").waitFor();
  expect(await page.evaluate(() => document.activeElement?.getAttribute("name"))).toBe("cmd");
  await context.close();
});

it("runs a workflow again from the task that failed, or with other parameters", async () => {
  const { id } = await finished(api, (await start(api, "acme.release", { version: "2.0" })).id);
  const { context, page } = await visit(browser, `/executions/${id}`, signedIn);
  await page.getByRole("button", { name: "Re-run", exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Re-run" }).click();
  await page.getByText("Re-run of").waitFor();
  const again = idOf(page.url());
  expect(again).not.toBe(id);
  expect((await finished(api, again)).status).toBe("failed");
  await page.goto(`/executions/${id}`);
  await page.getByRole("button", { name: "Re-run", exact: true }).click();
  await page.getByRole("link", { name: "Change parameters" }).click();
  await page.getByLabel("health").fill("fine");
  expect(await page.getByLabel("version").inputValue()).toBe("2.0");
  await page.getByRole("button", { name: "Run", exact: true }).dblclick();
  await page.waitForURL(/\/executions\/[0-9a-f]{24}$/);
  expect((await finished(api, idOf(page.url()))).status).toBe("succeeded");
  await context.close();
});

it("runs a workflow again from a task with other values", async () => {
  const { id } = await finished(api, (await start(api, "acme.release", { version: "2.0" })).id);
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  await page.getByRole("button", { name: "Re-run", exact: true }).click();
  await page.getByRole("link", { name: "Change input" }).click();
  await page.getByRole("heading", { name: "Re-run from deploy › verify" }).waitFor();
  await page.getByText("may also run after deploy: announce").waitFor();
  await page.getByLabel("health").fill("fine");
  // A script can do the same as the form.
  await context.grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.getByRole("button", { name: "Copy as command" }).click();
  const copied = (): Promise<string> => page.evaluate(() => navigator.clipboard.readText());
  await expect.poll(copied, { timeout: TIMEOUT }).toContain('"tasks":["deploy.verify"]');
  // What was typed survives a reload.
  await page.reload();
  await page.getByLabel("health").waitFor();
  expect(await page.getByLabel("health").inputValue()).toBe("fine");
  await checkAccessibility(page);
  await picture(page, "rerun");
  await page.getByRole("button", { name: "Run", exact: true }).click();
  await page.waitForURL(/\/executions\/[0-9a-f]{24}$/);
  expect((await finished(api, idOf(page.url()))).status).toBe("succeeded");
  expect(faults).toEqual([]);
  await context.close();
});

it("runs a workflow that has succeeded again from any task", async () => {
  const values = { version: "2.1", health: "fine" };
  const { id } = await finished(api, (await start(api, "acme.release", values)).id);
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  await page.getByRole("link", { name: "Timeline" }).click();
  await page
    .getByRole("region", { name: "Tasks" })
    .getByRole("link", { name: "deploy", exact: true })
    .click();
  await page.getByRole("region", { name: "deploy" }).waitFor();
  await page.getByRole("button", { name: "Re-run", exact: true }).click();
  await page.getByRole("radio", { name: "From task deploy" }).check();
  await page.getByRole("list", { name: "Will run" }).getByText("deploy", { exact: true }).waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Re-run" }).click();
  await page.getByText("Re-run of").waitFor();
  expect((await finished(api, idOf(page.url()))).status).toBe("succeeded");
  expect(faults).toEqual([]);
  await context.close();
});

it("pauses a workflow, which goes on later", async () => {
  const signal = join(mkdtempSync(join(tmpdir(), "squall-signal-")), "go");
  await clone(api, "release", "pausable");
  await define(api, "acme.pausable", pausable(signal));
  const { id } = await start(api, "acme.pausable", { version: "2.0" });
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  await page.getByRole("button", { name: "Pause", exact: true }).click();
  await page.getByText("Pausing").first().waitFor();
  writeFileSync(signal, "");
  await page.getByText("Paused by st2admin").waitFor();
  await page.getByRole("button", { name: "Resume", exact: true }).click();
  expect((await finished(api, id)).status).toBe("succeeded");
  expect(faults).toEqual([]);
  await context.close();
});

it("takes the answer to an inquiry on a phone", async () => {
  const properties = { go: { type: "boolean", description: "Deploy 2.0 to production?", required: true } };
  const { id } = await start(api, "core.ask", { schema: { type: "object", properties } });
  const phone = { ...signedIn, viewport: { width: 320, height: 640 }, hasTouch: true };
  const { context, page, faults } = await visit(browser, "/inquiries", phone);
  await page.getByText("Deploy 2.0 to production?").waitFor();
  await checkAccessibility(page);
  await picture(page, "inquiry-320");
  await page.getByRole("button", { name: "Yes" }).tap();
  await page.getByText("Response submitted.").waitFor();
  await finished(api, id);
  expect(await get(api, id)).toMatchObject({ status: "succeeded", result: { response: { go: true } } });
  expect(faults).toEqual([]);
  await context.close();
});

it("says who was faster with the answer to an inquiry", async () => {
  const properties = { rack: { type: "string", description: "Which rack is too hot?" } };
  const { id } = await start(api, "core.ask", { schema: { type: "object", properties } });
  const { context, page, faults } = await visit(browser, "/inquiries", signedIn);
  await page.getByText("Which rack is too hot?").waitFor();
  await call(api, "PUT", `/inquiries/${id}`, { id, response: { rack: "12" } });
  await page.getByText("st2admin has already responded.").waitFor();
  await checkAccessibility(page);
  const card = page.getByRole("article").filter({ hasText: "st2admin has already responded." });
  await card.getByRole("link", { name: "View execution" }).click();
  await page.getByText("Answered by st2admin").waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("counts an inquiry as soon as it is asked", async () => {
  // Without polling, only the event stream can update the count.
  const { context, page } = await visit(browser, "/executions", signedIn, page =>
    page.addInitScript("window.setInterval = () => 0"),
  );
  await page.getByText("Healthy").waitFor();
  const link = page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: /^Approvals/ });
  const count = async (): Promise<number> => Number((await link.textContent())?.replace(/\D/g, ""));
  const path = "/inquiries?view=row&limit=100";
  const waiting = await call<{ may_answer: boolean }[]>(api, "GET", path);
  const before = waiting.filter(inquiry => inquiry.may_answer).length;
  await expect.poll(count, { timeout: TIMEOUT }).toBe(before);
  await start(api, "core.ask", { schema: { type: "object", properties: {} } });
  await expect.poll(count, { timeout: TIMEOUT }).toBe(before + 1);
  await context.close();
});

it("says whom an inquiry is for", async () => {
  const { id } = await start(api, "core.ask", { users: ["ana"] });
  const { context, page } = await visit(browser, `/executions/${id}`, signedIn);
  await page.getByText("Assigned to ana").waitFor();
  await page.getByText("You aren't allowed to respond to this request.").waitFor();
  expect(await page.getByRole("button", { name: "Submit" }).count()).toBe(0);
  await context.close();
});

it("names the policy, the place in its line and who is in the way", async () => {
  await limitToOne(api, "hold");
  const ids: string[] = [];
  for (let count = 0; count < 3; count++) ids.push((await start(api, "acme.hold", {})).id);
  const { context, page, faults } = await visit(browser, "/executions?action=acme.hold", signedIn);
  await page.getByText("1st in queue for policy acme.one-hold").waitFor();
  await checkAccessibility(page);
  await picture(page, "waiting");
  await page.getByText("2nd in queue for policy acme.one-hold").click();
  await page.waitForURL(/\/executions\/[0-9a-f]{24}$/);
  expect(await get(api, idOf(page.url()))).toMatchObject({ status: "running" });
  expect(faults).toEqual([]);
  // The last one first: none of them begins meanwhile.
  for (const id of ids.reverse()) await cancel(api, id);
  await context.close();
});

it("draws a long list of actions as far as somebody scrolls, and finds those further down", async () => {
  const names = Array.from({ length: 210 }, (_, number) => `long${1000 + number}`);
  for (const name of names) await createNoop(api, name);
  const { context, page, faults } = await visit(browser, "/actions?q=acme.long", signedIn);
  const rows = page.getByRole("region", { name: "acme", exact: true }).getByRole("listitem");
  await expect.poll(() => rows.count()).toBe(200);
  await page.getByRole("button", { name: "10 more" }).evaluate(button => button.scrollIntoView());
  await expect.poll(() => rows.count()).toBe(210);
  await page.getByLabel("Search actions").fill("long1209");
  await expect.poll(() => rows.count()).toBe(1);
  expect(faults).toEqual([]);
  await context.close();
  // They would push the actions of other tests out of the first rows.
  const removal = { method: "DELETE", headers: { "X-Auth-Token": api.token } };
  for (const name of names) {
    expect((await fetch(`${api.base}/api/v1/actions/acme.${name}`, removal)).status).toBe(204);
  }
});
