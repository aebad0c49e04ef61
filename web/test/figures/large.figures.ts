/** Measures how long pages with very much in them take to open, in a signed-in browser with an empty cache. */
import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, createNoop, createWorkflow, finished, login, start } from "../api.ts";
import { asAdministrator, launch, visit } from "../browser.ts";
import { report } from "./measure.ts";

const VISITS = 5;

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

/** Reports the median time until the page shows a text, and checks that it has few elements then. */
async function measure(name: string, path: string, text: string): Promise<void> {
  const times: number[] = [];
  for (let number = 0; number < VISITS; number++) {
    const { context, page, faults } = await visit(browser, path, signedIn);
    const shown = await page.waitForFunction(
      text => document.querySelector("main")?.textContent?.includes(text) && performance.now(),
      text,
    );
    times.push(Number(await shown.jsonValue()));
    expect.soft(await page.locator("*").count(), name).toBeLessThan(1500);
    expect(faults).toEqual([]);
    await context.close();
  }
  const median = times.toSorted((a, b) => a - b)[Math.floor(VISITS / 2)] ?? Number.POSITIVE_INFINITY;
  report({ name: `${name} opens, cold`, result: median / 1000, limit: 0.8, unit: "s" });
}

async function ran(action: string, parameters: Record<string, unknown>): Promise<string> {
  const { id, status } = await finished(api, (await start(api, action, parameters)).id);
  expect(status).toBe("succeeded");
  return id;
}

it("opens a long log at its end", async () => {
  const id = await ran("core.local", { cmd: "seq 1000000" });
  await measure("a log of 1,000,000 lines", `/executions/${id}`, "999999");
});

it("opens a large result", async () => {
  const hosts = "[{'host': 'web%d' % n, 'note': 'x' * 120} for n in range(90000)]";
  const id = await ran("core.local", { cmd: `python3 -c "import json; print(json.dumps(${hosts}))"` });
  await measure("a result of 13 MB", `/executions/${id}?show=result`, "return_code");
});

it("opens a task with many items", async () => {
  const text = "version: 1.0\ntasks:\n  each: {with: <% range(10000) %>, action: core.noop}\n";
  await createWorkflow(api, "acme.items", "orquesta", text);
  await measure("a workflow with 10,000 items", `/executions/${await ran("acme.items", {})}`, "10,000");
});

it("opens a long list of actions", async () => {
  for (let number = 0; number < 3500; number++) {
    await createNoop(api, `action${number}`);
  }
  await measure("the list of 3,500 actions", "/actions", "action0");
});
