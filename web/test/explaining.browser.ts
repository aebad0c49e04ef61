/** What pages say about workflows and lists in unusual states. */
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, call, cancel, createWorkflow, finished, get, login, start } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, openWhole, picture, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

/** Creates a workflow with these tasks, and returns the ID of a completed execution of it. */
async function runWorkflow(name: string, tasks: string): Promise<string> {
  await createWorkflow(api, `acme.${name}`, "orquesta", `version: 1.0\ntasks:${tasks}`);
  return (await finished(api, (await start(api, `acme.${name}`, {})).id)).id;
}

const cause = (page: Page) => page.getByRole("region", { name: "Cause" });
const edges = (page: Page, isTaken: boolean) => page.locator(`.graph path[data-taken="${isTaken}"]`);

it("names the task that failed before a fail command, and marks the edges that were taken", async () => {
  const id = await runWorkflow(
    "paged",
    `
  deploy:
    action: core.local cmd="echo disk is full >&2; exit 1"
    next:
      - {when: <% succeeded() %>, do: announce}
      - {when: <% failed() %>, do: [page_oncall, fail]}
  announce: {action: core.noop}
  page_oncall: {action: core.noop}
`,
  );
  const { context, page, faults } = await visit(browser, `/executions/${id}?as=graph`, signedIn);
  await cause(page).getByRole("heading", { name: "Task deploy failed with exit code 1" }).waitFor();
  await cause(page).getByText("disk is full").waitFor();
  await expect.poll(() => edges(page, true).count()).toBe(2);
  expect(await edges(page, false).count()).toBe(1);
  await picture(page, "fail-command");
  expect(faults).toEqual([]);
  await context.close();
});

it("marks the edges that a Mistral workflow has taken", async () => {
  const text = `version: '2.0'
acme.branched:
  tasks:
    first: {action: core.noop, on-success: [second], on-error: [other]}
    second: {action: core.noop}
    other: {action: core.noop}
`;
  await createWorkflow(api, "acme.branched", "mistral-v2", text);
  const { id } = await finished(api, (await start(api, "acme.branched", {})).id);
  const { context, page } = await visit(browser, `/executions/${id}?as=graph`, signedIn);
  await expect.poll(() => edges(page, true).count()).toBe(1);
  expect(await edges(page, false).count()).toBe(1);
  await context.close();
});

it.each([
  ["gives_up", "{do: fail}", "Task look ran the fail command"],
  ["bad_publish", "{publish: [{a: <% result().x.y %>}], do: noop}", "Task look failed in a transition"],
])("names the task whose transition ended the workflow %s", async (name, transition, heading) => {
  const id = await runWorkflow(name, `\n  look: {action: core.noop, next: [${transition}]}\n`);
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  await cause(page).getByRole("heading", { name: heading }).waitFor();
  await picture(page, name);
  expect(faults).toEqual([]);
  await context.close();
});

it("gives the node's cause in the list and on the page, not a failure that was handled", async () => {
  const id = await runWorkflow(
    "handled",
    `
  probe: {action: core.local cmd="echo tolerated >&2; exit 1", next: [{when: <% failed() %>, do: look}]}
  look: {action: core.noop, next: [{publish: [{a: <% result().x.y %>}], do: noop}]}
`,
  );
  const failure = await call<{ cause: string }>(api, "GET", `/executions/${id}/failure`);
  expect(failure).toMatchObject({ tasks: ["look"], origin: "transition" });
  expect(failure.cause).toContain("result().x.y");
  const { context, page } = await visit(browser, "/executions?action=acme.handled", signedIn);
  await page
    .getByRole("row", { name: /result\(\)\.x\.y/ })
    .getByRole("link")
    .click();
  await cause(page).getByText(failure.cause).waitFor();
  await context.close();
});

it("says that a policy's canceled workflow never started", async () => {
  await createWorkflow(api, "acme.single", "orquesta", "version: 1.0\ntasks:\n  wait: {action: acme.hold}\n");
  const policy = { name: "single", pack: "acme", resource_ref: "acme.single" };
  const parameters = { threshold: 1, action: "cancel" };
  await call(api, "POST", "/policies", { ...policy, policy_type: "action.concurrency", parameters });
  const first = await start(api, "acme.single", {});
  await expect.poll(async () => (await get(api, first.id)).status).toBe("running");
  const { id } = await finished(api, (await start(api, "acme.single", {})).id);
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  await page.getByText("The workflow was canceled before it started").waitFor();
  expect(await page.getByRole("alert").count()).toBe(0);
  await picture(page, "canceled-by-policy");
  expect(faults).toEqual([]);
  await context.close();
  await cancel(api, first.id);
});

it("names items by their values, in the timeline and in the cause", async () => {
  const id = await runWorkflow(
    "each_host",
    `
  check:
    with: <% list(web1, db1, web2) %>
    action: core.local cmd="test <% item() %> != db1"
`,
  );
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  await cause(page).getByRole("heading", { name: "Task check (db1) failed with exit code 1" }).waitFor();
  const tasks = page.getByRole("region", { name: "Tasks" });
  await tasks.getByRole("link", { name: "Timeline" }).click();
  for (const name of ["db1", "web1", "web2"]) await tasks.getByRole("link", { name, exact: true }).waitFor();
  await picture(page, "items");
  expect(faults).toEqual([]);
  await context.close();
});

it("colors standard error by level, and shortens the paths in a traceback", async () => {
  const content = `from st2common.runners.base_action import Action

class Noisy(Action):
    def run(self):
        self.logger.info("connecting")
        self.logger.warning("slow response")
        raise ValueError("no such host")
`;
  const action = { pack: "acme", name: "noisy", runner_type: "python-script", entry_point: "noisy.py" };
  await call(api, "POST", "/actions", { ...action, data_files: [{ file_path: "noisy.py", content }] });
  const { id } = await finished(api, (await start(api, "acme.noisy", {})).id);
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  const frame = 'File "acme/actions/noisy.py", line 7';
  await cause(page).getByText(frame).waitFor();
  await page.getByRole("region", { name: "Log" }).getByText(frame).waitFor();
  const background = (text: string): Promise<string> =>
    page.locator(".line", { hasText: text }).evaluate(line => getComputedStyle(line).backgroundColor);
  const colors = await Promise.all(["connecting", "slow response", "ValueError: no"].map(background));
  expect(colors[0]).toBe("rgba(0, 0, 0, 0)");
  expect(new Set(colors).size).toBe(3);
  await checkAccessibility(page);
  await picture(page, "traceback");
  expect(faults).toEqual([]);
  await context.close();
});

it("gives parameters the room of an empty reason", async () => {
  const message = "a message that is too long for one of the two columns";
  await finished(api, (await start(api, "core.echo", { message })).id);
  const { context, page } = await visit(browser, "/executions?action=core.echo", signedIn);
  const cell = page.locator("td.action", { hasText: message });
  expect(await cell.evaluate(cell => cell.scrollWidth - cell.clientWidth)).toBeLessThanOrEqual(0);
  await context.close();
});

it("re-runs only after a confirmation", async () => {
  const id = await runWorkflow("confirmed", "\n  only: {action: core.noop}\n");
  const executions = (): Promise<unknown[]> => call(api, "GET", "/executions?action=acme.confirmed");
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  const dialog = page.getByRole("dialog", { name: "Re-run acme.confirmed?" });
  await page.getByRole("button", { name: "Re-run", exact: true }).click();
  await checkAccessibility(page);
  await picture(page, "rerun-confirm");
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await dialog.waitFor({ state: "detached" });
  expect(await executions()).toHaveLength(1);

  await page.keyboard.press("r");
  await dialog.getByRole("button", { name: "Re-run" }).click();
  await page.getByText("Re-run of").waitFor();
  expect(await executions()).toHaveLength(2);
  expect(faults).toEqual([]);
  await context.close();
});

it("says that a list ends at 10,000 entries", async () => {
  const { context, page, faults } = await visit(browser, "/datastore", signedIn, page =>
    page.route(/\/api\/v1\/keys\?scope=system/, route => {
      const offset = Number(new URL(route.request().url()).searchParams.get("offset"));
      const key = (index: number) => ({ name: `key${offset + index}`, value: "1", secret: false });
      return route.fulfill({ json: Array.from({ length: 100 }, (_, index) => key(index)) });
    }),
  );
  await page.getByText("Only the first 10,000 keys are loaded.").waitFor();
  await picture(page, "list-limit");
  expect(faults).toEqual([]);
  await context.close();
});

it.each([
  ["/packs?show=available", "Available"],
  ["/datastore?scope=user", "User"],
])("highlights one tab at %s", async (path, tab) => {
  const { context, page } = await visit(browser, path, signedIn);
  await page.locator(".tabs").getByRole("link", { name: tab }).waitFor();
  expect(await page.locator(".tabs a[aria-current]").allTextContents()).toEqual([tab]);
  await context.close();
});

it("requests nothing that is missing for a user without saved settings", async () => {
  const removal = { method: "DELETE", headers: { "X-Auth-Token": api.token } };
  expect([204, 404]).toContain((await fetch(`${api.base}/api/v1/keys/squall.ui?scope=user`, removal)).status);
  const { context, page } = await visit(browser, "/", signedIn);
  const missing: string[] = [];
  page.on("response", response => {
    if (response.status() === 404) missing.push(response.url());
  });
  for (const path of ["/", "/executions", "/webhooks", "/rules", "/packs"]) await openWhole(page, path);
  expect(missing).toEqual([]);
  await context.close();
});

it("says when a window opens, and overrides it with a reason", async () => {
  await createWorkflow(api, "acme.frozen", "orquesta", "version: 1.0\ntasks:\n  go: {action: core.noop}\n");
  const policy = { name: "frozen", pack: "acme", resource_ref: "acme.frozen", policy_type: "action.window" };
  const parameters = { timezone: "UTC", except: [{ from: "2000-01-01", to: "2090-06-15" }] };
  await call(api, "POST", "/policies", { ...policy, parameters });
  const { id } = await start(api, "acme.frozen", {});
  const { context, page } = await visit(browser, `/executions/${id}`, signedIn);
  await page.getByRole("heading", { name: /^Starts on .*2090/ }).waitFor();
  await page.getByLabel("Reason for the override").fill("Outage");
  await page.getByRole("button", { name: "Override window" }).click();
  expect((await finished(api, id)).status).toBe("succeeded");
  await context.close();
});
