import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { parse } from "yaml";
import {
  type Api,
  call,
  createWorkflow,
  definitionOf,
  type Execution,
  fileOf,
  finished,
  login,
  run,
  start,
} from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, visit } from "./browser.ts";
import { button, drag, dragOver, node, offered, panel, port } from "./designer.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

const PHONE = { width: 375, height: 720 };

const untilSaved = (page: Page): Promise<void> =>
  page.getByRole("status").getByText("Saved", { exact: true }).waitFor();
const childrenOf = (id: string): Promise<Execution[]> => call(api, "GET", `/executions/${id}/children`);
const actionsOf = async (id: string) => (await childrenOf(id)).map(child => child.action?.ref).sort();

it("builds five tasks with an approval and a failure branch by mouse, runs them, and approves on a phone", async () => {
  const { context, page, faults } = await visit(browser, "/workflows", signedIn);
  const insert = async (task: string, field: string, expression: string): Promise<void> => {
    await button(panel(page, task), `Insert expression into ${field}`).click();
    await page.getByRole("listbox").getByText(expression, { exact: true }).click();
  };
  await button(page, "New workflow").click();
  await page.getByLabel("Format").selectOption("orquesta");
  await page.getByRole("dialog").getByLabel("Pack").fill("default");
  await button(page, "Create").click();
  expect(
    await page.getByRole("region", { name: "Actions" }).getByRole("listitem").first().innerText(),
  ).toMatch(/^core\.approve\s+Waits for/);

  // Onto a task, onto a transition, and from a port.
  await drag(offered(page, "core.approve"), node(page, "begin"));
  await button(panel(page, "approve"), "Close panel").click();
  await dragOver(offered(page, "core.uuid"), button(page, "Success: begin to approve"));
  await page.getByText("Runs between begin and approve").waitFor();
  await picture(page, "designer-drag");
  await page.mouse.up();
  await button(panel(page, "uuid"), "Publish variable").click();
  await port(page, "approve", "Approved").click();
  await offered(page, "core.echo").click();
  await node(page, "echo")
    .getByTitle(/message/)
    .waitFor();
  await insert("echo", "message", "ctx(st2).user");

  // The failure branch: a task by itself, a connection to the wrong one, and its correction.
  await button(page, "Close panel").click();
  await offered(page, "core.error").click();
  await insert("error", "message", "ctx(st2).action");
  await drag(port(page, "approve", "Not approved"), node(page, "echo"));
  const wrong = page.getByRole("listitem").filter({ has: button(page, "Not approved: approve to echo") });
  await drag(wrong.getByTitle("Drag to another task"), node(page, "error"));
  await button(page, "Not approved: approve to error").waitFor();
  await drag(port(page, "uuid", "Failure"), node(page, "error"));
  await button(page, "Failure: uuid to error").click();
  await page.getByText("No problems").waitFor();
  await checkAccessibility(page);
  await picture(page, "designer-built");
  await button(page, "Disconnect").click();
  await button(page, "Save").click();
  await untilSaved(page);
  const when = "<% succeeded() %>";
  expect(parse(await definitionOf(api, "default.new_workflow")).tasks).toEqual({
    begin: { action: "core.noop", next: [{ when, do: "uuid" }] },
    uuid: {
      action: "core.uuid",
      next: [{ when, do: "approve", publish: [{ uuid_result: "<% result() %>" }] }],
    },
    approve: {
      action: "core.approve",
      input: { title: "Continue with <% ctx().st2.action %>?" },
      next: [
        { when, do: "echo" },
        { when: "<% failed() %>", do: "error" },
      ],
    },
    echo: { action: "core.echo", input: { message: "<% ctx(st2).user %>" } },
    error: { action: "core.error", input: { message: "<% ctx(st2).action %>" } },
  });

  await button(page, "Run").click();
  await button(page.getByRole("dialog"), "Run").click();
  await page.waitForURL(/\/executions\/[0-9a-f]{24}/);
  const id = /[0-9a-f]{24}/.exec(page.url())?.[0] ?? "";
  const phone = await visit(browser, "/inquiries", { ...signedIn, viewport: PHONE, hasTouch: true });
  const card = phone.page.getByRole("article").filter({ hasText: "Continue with default.new_workflow?" });
  await button(card, "Approve").tap();
  expect((await finished(api, id)).status).toBe("succeeded");
  expect(await actionsOf(id)).toEqual(["core.approve", "core.echo", "core.noop", "core.uuid"]);
  expect([...faults, ...phone.faults]).toEqual([]);
  await phone.context.close();
  await context.close();
});

it("adds a task after core.ask by keyboard, which runs only if the answer is yes", async () => {
  await createWorkflow(
    api,
    "acme.asking",
    "orquesta",
    "version: 1.0\ntasks:\n  ask:\n    action: core.ask\n",
  );
  const { context, page, faults } = await visit(browser, "/workflows/acme.asking", signedIn);
  const { keyboard } = page;
  const untilSelected = (task: string) =>
    node(page, task).and(page.locator('[aria-pressed="true"]:focus')).waitFor();
  const add = async (key: string, search: string, task: string): Promise<void> => {
    await keyboard.press(key);
    await page.getByLabel("Search actions").and(page.locator(":focus")).waitFor();
    await keyboard.type(search);
    await keyboard.press("Enter");
    await untilSelected(task);
  };
  await offered(page, "core.echo").waitFor();
  await node(page, "ask").press("Enter");
  await untilSelected("ask");
  await add("a", "core.echo", "echo");
  await button(page, "Answered yes: ask to echo").waitFor();
  await add("f", "uuid", "uuid");
  await button(page, "Failure: echo to uuid").waitFor();
  await keyboard.press("Delete");
  await node(page, "ask").and(page.locator(":focus")).waitFor();
  await keyboard.press("ArrowDown");
  await untilSelected("echo");

  // Tab leads on through the form, also after a rename. Saving takes what is still being typed.
  await panel(page, "echo").getByRole("textbox", { name: "message" }).waitFor();
  for (const key of ["Tab", "Tab", "Tab", "Tab", "Control+a"]) await keyboard.press(key);
  await keyboard.type("greet");
  await keyboard.press("Tab");
  await panel(page, "greet").waitFor();
  for (const key of ["Tab", "Tab", "Tab"]) await keyboard.press(key);
  await keyboard.type("Hello");
  await keyboard.press("Control+s");
  await untilSaved(page);
  expect(parse(await definitionOf(api, "acme.asking")).tasks.greet).toEqual({
    action: "core.echo",
    input: { message: "Hello" },
  });

  for (const [answer, actions] of [
    [false, ["core.ask"]],
    [true, ["core.ask", "core.echo"]],
  ] as const) {
    const { id } = await start(api, "acme.asking", {});
    await expect.poll(() => childrenOf(id)).toMatchObject([{ status: "pending" }]);
    const inquiry = (await childrenOf(id))[0]?.id;
    await call(api, "PUT", `/inquiries/${inquiry}`, { id: inquiry, response: { continue: answer } });
    expect((await finished(api, id)).status).toBe("succeeded");
    expect(await actionsOf(id)).toEqual(actions);
  }

  await keyboard.press("Escape");
  await keyboard.press("ArrowUp");
  await panel(page, "ask").getByLabel("When", { exact: true }).press("ArrowDown");
  await button(page, "Answered no: ask to greet").waitFor();
  await keyboard.press("ArrowDown");
  await button(page, "Any response: ask to greet").waitFor();
  await page
    .getByRole("region", { name: "Problems" })
    .getByRole("button", { name: /^Warning: ask/ })
    .waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

const ROLLOUT = `version: 1.0
vars:
  - hosts: [{name: web1, zone: east}, {name: web2, zone: west}]
tasks:
  find_release:
    action: core.local
    input:
      cmd: echo v2.4.1
    next:
      - when: <% succeeded() %>
        publish:
          - release: <% result().stdout %>
        do: [upgrade_hosts, migrate_database]
  migrate_database:
    action: core.local cmd="true"
    next:
      - when: <% succeeded() %>
        do: check_health
  upgrade_hosts:
    with: host in <% ctx(hosts) %>
    action: core.echo
    input:
      message: Installing <% ctx(release) %>
    retry: {count: 3, delay: 10}
    next:
      - when: <% succeeded() %>
        do: check_health
      - when: <% failed() %>
        do: confirm_rollback
  check_health:
    join: all
    action: acme.probe health="fine"
    next:
      - when: <% succeeded() and result().stderr = "" %>
        do: announce
      - when: <% failed() %>
        publish:
          - reason: <% result().stderr %>
        do: [confirm_rollback]
  announce:
    action: core.echo message="Released"
  confirm_rollback:
    action: core.approve
    input:
      title: Roll back <% ctx(release) %>?
    next:
      - when: <% succeeded() %>
        do: roll_back
      - when: <% failed() %>
        do: fail
  roll_back:
    action: core.local cmd="true"
output:
  - release: <% ctx(release) %>
`;

it("shows settings on the nodes, and completes expressions with the values of a run", async () => {
  await createWorkflow(api, "acme.rollout", "orquesta", ROLLOUT);
  const { id } = await run(api, "acme.rollout", {});
  const { context, page, faults } = await visit(browser, `/workflows/acme.rollout?run=${id}`, signedIn);
  await node(page, "check_health").getByText("Join all").waitFor();
  expect(await node(page, "upgrade_hosts").innerText()).toMatch(/core\.echo\s+Items\s+Retry 3×/);
  await page.getByText("No problems").waitFor();
  await picture(page, "designer-canvas");

  // A canceled drag and a refused one change nothing.
  await dragOver(port(page, "find_release", "Failure"), node(page, "announce"));
  await page.getByText("Connect to announce").waitFor();
  await page.keyboard.press("Escape");
  await page.mouse.up();
  await drag(port(page, "find_release", "Success"), node(page, "upgrade_hosts"));
  await page.getByRole("alert").getByText("already has a transition").waitFor();
  await button(page, "Dismiss").click();
  await untilSaved(page);

  await button(page, "Success: find_release to migrate_database").click();
  await button(page, "Use a separate condition").click();
  await button(page, "Use a separate condition").waitFor({ state: "detached" });
  await page
    .getByRole("region", { name: "Transition from find_release" })
    .getByLabel("When")
    .selectOption("Always");
  await button(page, "Always: find_release to migrate_database").waitFor();
  await button(page, "Success: find_release to upgrade_hosts").waitFor();

  await node(page, "upgrade_hosts").click();
  const message = panel(page, "upgrade_hosts").getByRole("textbox", { name: "message" });
  const options = () => page.getByRole("listbox").getByRole("option").allTextContents();
  await message.fill("<% ctx(re");
  await expect.poll(options).toEqual(['ctx(release) "v2.4.1"']);
  await message.press("Enter");
  await message.press("End");
  await message.pressSequentially(" on <% item(host).");
  await expect.poll(options).toEqual(['name "web1"', 'zone "east"']);
  await page.emulateMedia({ colorScheme: "dark" });
  await checkAccessibility(page);
  await picture(page, "designer-completion");
  for (const key of ["ArrowDown", "Enter", "Enter"]) await message.press(key);

  await page.getByRole("link", { name: "Split" }).click();
  const source = page.getByRole("textbox", { name: "Source of acme.rollout" });
  await source.getByText("message: <% ctx(release) %> on <% item(host).zone %>").click();
  await page.keyboard.press("End");
  await page.keyboard.type(" <% ctx(re");
  await expect.poll(options).toEqual(['ctx(release)"v2.4.1"']);
  await page.emulateMedia({ colorScheme: "light" });
  await picture(page, "designer-split");

  await page.getByRole("link", { name: "Graph" }).click();
  await page.setViewportSize(PHONE);
  await node(page, "confirm_rollback").click();
  await panel(page, "confirm_rollback").getByText("This task didn't run").waitFor();
  expect(await page.locator("main").evaluate(main => main.scrollWidth)).toBeLessThanOrEqual(PHONE.width);
  await picture(page, "designer-phone");
  expect(faults).toEqual([]);
  await context.close();
});

it("saves a run as a test, which passes until the workflow changes", async () => {
  await createWorkflow(api, "acme.tested", "orquesta", ROLLOUT);
  const { id } = await run(api, "acme.tested", {});
  const { context, page, faults } = await visit(browser, "/workflows/acme.tested", signedIn);
  const tests = page.getByRole("region", { name: "Tests" });
  const save = async (): Promise<void> => {
    await button(tests, "Save as test").click();
    await page.getByRole("dialog").getByRole("textbox", { name: /^Name/ }).fill("healthy_rollout");
    await button(page, "Save test").click();
  };
  await button(page, "Tests").click();
  await tests.getByText("no tests yet").waitFor();
  await tests.getByRole("combobox").selectOption(id);
  await save();
  await tests.getByText("1 of 1 passed").waitFor();
  await tests.getByRole("link", { name: "Task roll_back" }).waitFor();
  expect(await fileOf(api, "acme", "tests/workflows/healthy_rollout.yaml")).toContain("v2.4.1");
  await save();
  await page.getByRole("alert").getByText("already exists").waitFor();
  await picture(page, "designer-save-test");
  await button(page, "Cancel").click();

  await drag(port(page, "announce", "Success"), node(page, "roll_back"));
  await tests.getByText("has changed since the tests ran").waitFor();
  await button(tests, "Run tests").click();
  await tests.getByText("0 of 1 passed").waitFor();
  await tests.getByRole("insertion").getByText("roll_back").waitFor();
  await checkAccessibility(page);
  await picture(page, "designer-tests");
  expect(faults).toEqual([]);
  await context.close();
});

it("sets up a rollout with cleanup, and shows its wait, its cleanup and the warning of a re-run", async () => {
  const text = `version: 1.0
tasks:
  hold:
    action: core.wait signal="rollout"
    next: [{do: patch}]
  patch:
    with: <% [1, 2, 3] %>
    action: core.local cmd="echo disk full >&2; exit 1"
  undo:
    action: core.local cmd="echo no snapshot >&2; exit 2"
  report:
    action: core.noop
  spare:
    action: core.noop
finally: [report, spare]
`;
  await createWorkflow(api, "acme.patching", "orquesta", text);
  const { context, page, faults } = await visit(browser, "/workflows/acme.patching", signedIn);
  const enter = async (name: string, value: string): Promise<void> => {
    await page.getByLabel(name, { exact: true }).fill(value);
    await page.keyboard.press("Enter");
  };
  await node(page, "patch").click();
  await enter("Batch", "1, 50%");
  await node(page, "patch").getByText("Batches").waitFor();
  await enter("Max failures", "0");
  await enter("Timeout", "10m");
  await node(page, "spare").click();
  await button(panel(page, "spare"), "Delete task").click();
  await node(page, "report").click();
  await panel(page, "report").getByText("retries and pool").click();
  await enter("Retries", "1");
  await enter("Retry until", "<% succeeded() %>");
  await enter("Name", "tell");
  await panel(page, "tell").waitFor();
  await button(page, "Settings").click();
  await page.getByRole("region", { name: "On failure" }).getByLabel("undo").click();
  await enter("Timeout", "2h");
  await page.locator('[data-node="undo"]').getByText("On failure").waitFor();
  await page.keyboard.press("Control+s");
  await untilSaved(page);
  await checkAccessibility(page);
  await picture(page, "designer-settings");
  expect(parse(await definitionOf(api, "acme.patching"))).toMatchObject({
    timeout: "2h",
    on_failure: ["undo"],
    finally: ["tell"],
    tasks: {
      patch: { with: { batch: [1, "50%"], max_failures: 0 }, timeout: "10m" },
      tell: { retry: { until: "<% succeeded() %>" } },
    },
  });

  await page.goto(`${api.base}/executions/${(await start(api, "acme.patching", {})).id}`);
  await page.getByText("Task hold is waiting for the signal “rollout”.").waitFor();
  await picture(page, "execution-wait");
  await run(api, "core.signal", { name: "rollout" });
  await page.getByRole("region", { name: "Cause" }).getByText("disk full", { exact: true }).waitFor();
  await page.getByRole("heading", { name: "Task patch (1) failed with exit code 1" }).waitFor();
  await page.getByRole("region", { name: "Cleanup" }).getByText("undo: no snapshot").waitFor();
  await checkAccessibility(page);
  await picture(page, "execution-cleanup");
  await button(page, "Re-run").click();
  await page.getByRole("alert").getByText("has already run").waitFor();
  await picture(page, "execution-rerun-warning");
  expect(faults).toEqual([]);
  await context.close();
});
