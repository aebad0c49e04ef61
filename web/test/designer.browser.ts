import { readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import { afterAll, beforeAll, beforeEach, expect, inject, it } from "vitest";
import { applyChanges } from "../src/definitions/changes.ts";
import { Source } from "../src/definitions/source.ts";
import { addTask, renameTask } from "../src/designer/text/operations.ts";
import { tasksOf } from "../src/designer/text/workflow.ts";
import {
  type Api,
  call,
  clone,
  createWorkflow,
  define,
  definitionOf,
  finished,
  login,
  manyTasks,
  run,
} from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, visit } from "./browser.ts";
import { node, panel } from "./designer.ts";
import { retype } from "./fields.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;
let count = 0;
/** A workflow for each test, with the definition that it has before. */
let name: string;
let before: string;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

beforeEach(async () => {
  name = `acme.designed_${count}`;
  await clone(api, "release", `designed_${count++}`);
  before = await definitionOf(api, name);
});

afterAll(() => browser?.close());

const editor = (page: Page): Locator => page.getByRole("textbox", { name: `Source of ${name}` });

async function save(page: Page): Promise<string> {
  await page.getByRole("status").getByText("Unsaved changes").waitFor();
  await page.keyboard.press("Control+s");
  await page.getByRole("status").getByText("Saved", { exact: true }).waitFor();
  return definitionOf(api, name);
}

it("changes the text where the graph is changed, and nowhere else", async () => {
  const { context, page, faults } = await visit(browser, "/workflows?q=designed", signedIn);
  await page.getByRole("link", { name, exact: true }).click();
  await node(page, "deploy").click();
  await panel(page, "deploy").getByRole("button", { name: "Add next task" }).click();
  await page.getByLabel("Search actions").fill("core.noop");
  await page.keyboard.press("Enter");
  await panel(page, "core_noop").getByLabel("Name", { exact: true }).fill("look");
  await page.keyboard.press("Enter");
  await node(page, "look").waitFor();
  const problems = page.getByRole("region", { name: "Problems" });
  await problems.and(page.locator('[aria-busy="false"]')).waitFor();
  expect(await problems.getByRole("button", { name: /^(Error|Couldn't)/ }).count()).toBe(0);
  await checkAccessibility(page);
  await picture(page, "designer");
  const changed = before
    .replace("do: announce", "do: announce, look")
    .replace("  announce:\n", "  look:\n    action: core.noop\n  announce:\n");
  expect(await save(page)).toBe(changed);

  await panel(page, "look").getByRole("button", { name: "Delete task" }).click();
  await node(page, "look").waitFor({ state: "detached" });
  expect(await save(page)).toBe(before);
  await page.getByRole("button", { name: "Undo" }).click();
  await node(page, "look").waitFor();
  expect(await save(page)).toBe(changed);
  expect(faults).toEqual([]);
  await context.close();
});

it("runs a text that isn't saved, which is still there afterwards", async () => {
  const { context, page, faults } = await visit(browser, `/workflows/${name}?task=build`, signedIn);
  await panel(page, "build").getByLabel("Action", { exact: true }).fill('core.local cmd="echo a draft"');
  await page.keyboard.press("Enter");
  await page.getByRole("status").getByText("Unsaved changes").waitFor();
  await page.keyboard.press("Control+Enter");
  const dialog = page.getByRole("dialog", { name: `Run ${name} without saving` });
  await dialog.getByLabel("version").fill("1.0");
  await dialog.getByLabel("health").fill("fine");
  await dialog.getByRole("button", { name: "Run" }).click();
  await page.waitForURL(/\/executions\/[0-9a-f]{24}/);
  const id = /executions\/([0-9a-f]{24})/.exec(page.url())?.[1] ?? "";
  expect((await finished(api, id)).status).toBe("succeeded");
  expect(await definitionOf(api, name)).toBe(before);

  await page.getByRole("link", { name: "Edit", exact: true }).click();
  await page.getByText("Your edits from last time were restored").waitFor();
  await node(page, "build").click();
  const action = panel(page, "build").getByLabel("Action", { exact: true });
  await expect.poll(() => action.inputValue()).toBe('core.local cmd="echo a draft"');
  await node(page, "deploy").click();
  await page.getByRole("region", { name: "Values from the selected execution" }).getByText('"1.0"').waitFor();
  await page.getByRole("button", { name: "Discard edits" }).click();
  await page.getByRole("status").getByText("Saved", { exact: true }).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("keeps what was typed just before the page is loaded again", async () => {
  const { context, page, faults } = await visit(browser, `/workflows/${name}?view=split`, signedIn);
  await editor(page).click();
  await page.keyboard.press("Control+End");
  await page.keyboard.type("  # typed last");
  await page.reload();
  await page.getByText("Your edits from last time were restored").waitFor();
  expect(await save(page)).toBe(`${before}  # typed last`);
  // What is saved isn't kept any more.
  await page.reload();
  await node(page, "build").waitFor();
  await page.getByRole("status").getByText("Saved", { exact: true }).waitFor();
  expect(await page.getByText("Your edits from last time were restored").count()).toBe(0);
  expect(faults).toEqual([]);
  await context.close();
});

it("declares input, for which a run then asks", async () => {
  const { context, page, faults } = await visit(browser, `/workflows/${name}`, signedIn);
  await node(page, "build").waitFor();
  await page.getByRole("button", { name: "Inputs", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: `Inputs of ${name}` });
  await dialog.locator('[name="name"]').fill("version");
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await dialog.getByText("Parameter “version” already exists.").waitFor();
  await dialog.locator('[name="name"]').fill("region");
  await dialog.locator('[name="required"]').check();
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  await dialog.getByRole("row", { name: /^region string, required/ }).waitFor();
  await checkAccessibility(page);
  await picture(page, "designer-input");
  await dialog.getByRole("button", { name: "Close" }).click();
  expect(await save(page)).toBe(before.replace("  - health\n", "  - health\n  - region\n"));
  const region = { type: "string", required: true };
  expect(await call(api, "GET", `/actions/${name}`)).toMatchObject({ parameters: { region } });
  // The pack's next registration reads the file.
  await call(api, "POST", "/packs/register", { packs: ["acme"], types: ["actions"], fail_on_failure: false });
  expect(await call(api, "GET", `/actions/${name}`)).toMatchObject({ parameters: { region } });
  await page.getByRole("button", { name: "Run", exact: true }).click();
  await page.getByRole("dialog").locator('[name="region"]').waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("copies a task by keyboard", async () => {
  const { context, page, faults } = await visit(browser, `/workflows/${name}`, signedIn);
  await node(page, "build").click();
  await page.keyboard.press("Control+c");
  await page.keyboard.press("Control+v");
  await node(page, "build_2").waitFor();
  const [, copied = ""] = /^( {2}build:\n(?: {4}.*\n)+)/m.exec(before) ?? [];
  expect(await save(page)).toBe(before.replace(copied, copied + copied.replace("build:", "build_2:")));
  expect(faults).toEqual([]);
  await context.close();
});

it("says what is wrong, and locks the graph but never the text", async () => {
  const { context, page, faults } = await visit(browser, `/workflows/${name}?view=split`, signedIn);
  await node(page, "build").click();
  await editor(page).click();
  await page.keyboard.press("Control+End");
  await page.keyboard.type("x: @");
  const list = page.getByRole("region", { name: "Problems" });
  await list.getByRole("button").first().waitFor();
  await picture(page, "designer-fault");
  await checkAccessibility(page);
  expect(await page.getByRole("button", { name: "Add task", exact: true }).count()).toBe(0);
  for (let typed = 0; typed < 4; typed++) await page.keyboard.press("Backspace");
  await page.keyboard.type("  unknown:\n    action: acme.nothing");
  await list.getByText('"acme.nothing" is not registered').waitFor();
  await node(page, "unknown").waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("shows what somebody else has saved meanwhile", async () => {
  const one = await visit(browser, `/workflows/${name}?task=announce`, signedIn);
  const two = await visit(browser, `/workflows/${name}?task=announce`, signedIn);
  for (const [{ page }, action] of [
    [one, "core.echo message=one"],
    [two, "core.echo message=two"],
  ] as const) {
    await panel(page, "announce").getByLabel("Action", { exact: true }).fill(action);
    await page.keyboard.press("Enter");
    await page.getByRole("status").getByText("Unsaved changes").waitFor();
  }
  const theirs = await save(one.page);
  await two.page.keyboard.press("Control+s");
  await two.page.getByText("Someone else changed this workflow").waitFor();
  await picture(two.page, "designer-conflict");
  await two.page.getByRole("button", { name: "Overwrite" }).click();
  await two.page.getByRole("status").getByText("Saved", { exact: true }).waitFor();
  expect(await definitionOf(api, name)).toBe(theirs.replace("message=one", "message=two"));
  expect([...one.faults, ...two.faults]).toEqual([]);
  await one.context.close();
  await two.context.close();
});

it("takes what is typed while the graph isn't ready", async () => {
  await define(api, name, manyTasks(500));
  // The worker that reads and places the tasks gets its work when the test says so.
  const { context, page, faults } = await visit(browser, `/workflows/${name}?view=split`, signedIn, page =>
    page.addInitScript(() => {
      const send = Worker.prototype.postMessage;
      const waiting: (() => void)[] = [];
      Worker.prototype.postMessage = function (this: Worker, message: unknown) {
        waiting.push(() => send.call(this, message));
      };
      Object.assign(globalThis, {
        startWorkers: () => {
          Worker.prototype.postMessage = send;
          for (const start of waiting) start();
        },
      });
    }),
  );
  await editor(page).click();
  await page.keyboard.press("Control+End");
  await page.keyboard.type("  unknown:\n    action: core.noop");
  await editor(page).getByText("unknown:").waitFor();
  expect(await node(page, "t0").count()).toBe(0);
  await page.evaluate(() => (globalThis as unknown as { startWorkers: () => void }).startWorkers());
  await node(page, "t499").waitFor();
  await node(page, "unknown").waitFor();
  // Edges are drawn as they come into view.
  const edge = page.getByRole("button", { name: "Success: t249 to t250" });
  expect(await edge.count()).toBe(0);
  await node(page, "t250").click();
  await edge.waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("makes no faults by changes of the graph, in any example", async () => {
  const folder = resolve("../packs/examples/actions/workflows");
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter(file =>
    /^(?!mistral).*\.yaml$/.test(file),
  );
  const messages = async (text: string): Promise<string[]> => {
    const found = await call<{ message: string }[]>(api, "POST", "/workflows/inspect", text);
    return found.map(fault => fault.message).sort();
  };
  expect(files.length).toBeGreaterThan(60);
  for (const file of files) {
    const source = new Source(readFileSync(resolve(folder, file), "utf8"));
    const first = tasksOf(source)[0]?.name ?? "";
    const known = await messages(source.text);
    const added = applyChanges(source.text, addTask(source, "added", "core.noop"));
    expect(await messages(added), file).toEqual(known);
    const renamed = applyChanges(source.text, renameTask(source, first, "renamed"));
    expect(await messages(renamed), file).toHaveLength(known.length);
  }
});

it("draws a Mistral workflow, which is changed in the text only", async () => {
  const flow = `acme.mistral_${count}`;
  const text = readFileSync(resolve("../packs/examples/actions/workflows/mistral-join.yaml"), "utf8");
  const definition = text.replace("examples.mistral-join:", `${flow}:`);
  await createWorkflow(api, flow, "mistral-v2", definition);
  const { context, page, faults } = await visit(browser, "/workflows?q=mistral", signedIn);
  await page.getByRole("link", { name: flow, exact: true }).click();
  await page.getByRole("button", { name: /^left .* leads to meet/ }).click();
  await page.getByRole("button", { name: /^right .* leads to meet/ }).waitFor();
  await page.getByText("Action chains and Mistral workflows can only be edited as YAML.").waitFor();
  await page.getByText("No problems").waitFor();
  await checkAccessibility(page);
  await picture(page, "designer-mistral");
  expect(await page.getByRole("button", { name: "Add task" }).count()).toBe(0);
  expect(await panel(page, "left").count()).toBe(0);
  expect(await definitionOf(api, flow)).toBe(definition);
  expect(faults).toEqual([]);
  await context.close();
});

it("starts a new workflow with steps, which have completion, live errors and a graph", async () => {
  const { context, page } = await visit(browser, "/workflows", signedIn);
  await page.getByRole("button", { name: "New workflow" }).click();
  await page.getByRole("dialog").getByLabel("Pack").fill("listed");
  await page.getByRole("dialog").getByLabel("Name").fill("hello");
  await page.getByRole("button", { name: "Create" }).click();
  name = "listed.hello";
  await node(page, "greet").waitFor();
  const text = await definitionOf(api, name);
  await retype(editor(page), `${text}  - name: bye\n    run: date\n    allow_f`);
  await page.keyboard.press("Control+Space");
  // The description is that of the node's schema.
  await page.getByRole("option", { name: /allow_failure.*Lets the list continue/ }).waitFor();
  await picture(page, "designer-step-keys");
  await page.getByRole("list", { name: "Steps" }).waitFor({ state: "attached" });
  const withStep = (read: string): string =>
    `${text}  - {name: bye, run: date, if: "{{ steps.${read}.stdout == '' }}"}\n`;
  await retype(editor(page), withStep("gret"));
  await page.getByText('Did you mean "greet"?').first().waitFor();
  await node(page, "bye").waitFor();
  await picture(page, "designer-steps");
  await retype(editor(page), withStep("greet"));
  expect(await save(page)).toBe(withStep("greet"));
  await page.goto(`/executions/${(await run(api, name, {})).id}`);
  await page.getByText("Skipped", { exact: true }).first().waitFor();
  await context.close();
});
