/** What pages show of executions and other lists that change meanwhile. */
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, cancel, createNoop, finished, LIVE_LISTS, login, run, start, TIMEOUT } from "./api.ts";
import { asAdministrator, launch, setVisible, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  await run(api, "core.local", { cmd: "echo a first one" });
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

it("shows a hidden tab's list as it is when the tab comes to the front", async () => {
  const { context, page, faults } = await visit(browser, "/executions", signedIn);
  await page.getByRole("row", { name: /echo a first one/ }).waitFor();
  await page.getByText("Healthy").waitFor();
  await setVisible(page, false);
  await run(api, "core.local", { cmd: "echo behind" });
  await setVisible(page, true);
  await page.getByRole("row", { name: /Succeeded.*echo behind/ }).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("tells in the title of a hidden tab how an execution goes", async () => {
  const { id } = await start(api, "core.local", { cmd: "sleep 611" });
  const { context, page } = await visit(browser, `/executions/${id}`, signedIn);
  await expect.poll(() => page.title(), { timeout: TIMEOUT }).toMatch(/^Running/);
  await page.getByText("Healthy").waitFor();
  await setVisible(page, false);
  await cancel(api, id);
  await expect.poll(() => page.title(), { timeout: TIMEOUT }).toMatch(/^Canceled/);
  await context.close();
});

it("shows what has happened to a list since somebody left it", async () => {
  await start(api, "core.local", { cmd: "sleep 612" });
  const { context, page } = await visit(browser, "/executions", signedIn);
  const row = page.getByRole("row", { name: /sleep 612/ });
  await row.getByText("Running").waitFor();
  await row.getByRole("link").click();
  await page.getByRole("button", { name: "Cancel" }).click();
  await page.getByText("Canceled").first().waitFor();
  await page.goBack();
  await row.getByText("Canceled").waitFor();
  await context.close();
});

it("adds an execution to the failed ones although others began later", async () => {
  const signal = join(mkdtempSync(join(tmpdir(), "squall-signal-")), "go");
  const cmd = `: began first; while [ ! -e ${signal} ]; do sleep 0.05; done; exit 7`;
  const { id } = await start(api, "core.local", { cmd });
  await finished(api, (await start(api, "core.local", { cmd: "exit 8" })).id);
  const { context, page } = await visit(browser, "/executions?status=failed", signedIn);
  const rows = page.getByRole("row", { name: /began first|exit 8/ });
  await rows.getByText("exit 8").first().waitFor();
  await page.getByText("Healthy").waitFor();
  writeFileSync(signal, "");
  expect((await finished(api, id)).status).toBe("failed");
  await expect.poll(() => rows.allTextContents(), { timeout: TIMEOUT }).toHaveLength(2);
  expect((await rows.allTextContents())[1]).toContain("began first");
  await context.close();
});

it("moves nothing while rows are selected", async () => {
  const { context, page } = await visit(browser, "/executions", signedIn);
  const box = page.getByRole("row", { name: /echo a first one/ }).getByRole("checkbox");
  await box.check();
  await run(api, "core.local", { cmd: "echo not yet" });
  await page.getByRole("button", { name: /^\d+ new$/ }).waitFor();
  const row = page.getByRole("row", { name: /echo not yet/ });
  expect(await row.count()).toBe(0);
  await box.uncheck();
  await row.waitFor();
  await context.close();
});

it.each(Object.entries(LIVE_LISTS))("shows what others add to %s", async (path, add) => {
  const { context, page, faults } = await visit(browser, path, signedIn);
  await page.getByText("Healthy").waitFor();
  // A page reads its lists once more when the stream has opened, which would show a first one anyway.
  for (const number of [1, 2, 3]) {
    const name = `live_${path.slice(1)}_${number}`;
    await add(api, name);
    await page.getByText(name).first().waitFor();
  }
  expect(faults).toEqual([]);
  await context.close();
});

it("opens the right execution after all rows were replaced", async () => {
  await createNoop(api, "replaced");
  const { context, page, faults } = await visit(browser, "/executions?action=acme.replaced", signedIn);
  await page.getByText("Healthy").waitFor();
  // More than the page renders, which all come at once.
  const replace = async (message: string): Promise<string> => {
    await setVisible(page, false);
    await Promise.all(Array.from({ length: 50 }, () => start(api, "acme.replaced", { message: "others" })));
    const { id } = await finished(api, (await start(api, "acme.replaced", { message })).id);
    await setVisible(page, true);
    await page.locator('tr[data-index="0"]').getByText(message).waitFor();
    return id;
  };
  await replace("first of two");
  const id = await replace("second of two");
  await page.locator('tr[data-index="0"]').getByRole("link").click();
  await page.waitForURL(`/executions/${id}`);
  expect(faults).toEqual([]);
  await context.close();
});
