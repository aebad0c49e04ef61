/** Measures the designer. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, createWorkflow, login, manyTasks } from "../api.ts";
import { asAdministrator, launch, visit } from "../browser.ts";
import { node } from "../designer.ts";
import { report, untilShown } from "./measure.ts";

const TASKS = 500;

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

it("types in a workflow of many tasks", async () => {
  await createWorkflow(api, "acme.many", "orquesta", manyTasks(TASKS));
  const { context, page } = await visit(browser, "/workflows/acme.many?view=split", signedIn, page =>
    page.addInitScript(() => {
      const [answers, keys]: number[][] = [[], []];
      const send = Worker.prototype.postMessage;
      // The page sends a text only when the one before is answered.
      Worker.prototype.postMessage = function (this: Worker, message: unknown) {
        const begin = performance.now();
        this.addEventListener("message", () => answers?.push(performance.now() - begin), { once: true });
        send.call(this, message);
      };
      const onKey = (): void => {
        const begin = performance.now();
        requestAnimationFrame(() => keys?.push(performance.now() - begin));
      };
      addEventListener("keydown", onKey, { capture: true });
      Object.assign(globalThis, { delays: { answers, keys } });
    }),
  );
  await node(page, `t${TASKS - 1}`).waitFor();
  await page.getByRole("textbox", { name: "Source of acme.many" }).click();
  await page.keyboard.press("Control+End");
  await page.keyboard.type("  # a comment that is as long as this one", { delay: 30 });
  await sleep(1000);
  const { answers, keys } = await page.evaluate(
    () => (globalThis as unknown as { delays: Record<"answers" | "keys", number[]> }).delays,
  );
  expect(answers.length).toBeGreaterThan(1);
  await page.keyboard.press("Enter");
  await page.keyboard.press("Home");
  await sleep(1000);
  // The editor's own text is in a shadow tree, so only the graph counts.
  const added = await untilShown(page, "added", () =>
    page.keyboard.insertText("  added: {action: core.noop}"),
  );
  await node(page, "added").waitFor();
  const [slowest, latest] = [answers, keys].map(times => Math.max(...times));
  const name = `a workflow of ${TASKS} tasks`;
  report({ name: `${name}: read and laid out`, result: (slowest ?? 0) / 1000, limit: 0.3, unit: "s" });
  report({ name: `${name}: a task that is typed shows`, result: added, limit: 0.3, unit: "s" });
  report({ name: `${name}: from a key to the next frame`, result: latest ?? 0, limit: 50, unit: "ms" });
  await context.close();
});
