import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { login, run } from "./api.ts";
import { launch, picture, signIn, visit } from "./browser.ts";
import { createData, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";

let browser: Browser;
let data: string;
let node: TestNode | undefined;
let pages: Pages | undefined;

// With a fixed address, there is room for one node only.
describe.skipIf(process.env.SQUALL_TEST_LISTEN)("a node that crashes", () => {
  beforeAll(async () => {
    browser = await launch();
    data = createData();
    node = await startNode(data);
    pages = await servePages(node.base);
  });

  afterAll(async () => {
    await browser?.close();
    await pages?.close();
    await node?.stop();
    if (data) removeData(data);
  });

  it("leaves a page that says how old it is, and goes on by itself", async () => {
    if (!node) return;
    await run(await login(node.base, PASSWORD), "core.local", { cmd: "echo before" });
    const { context, page } = await visit(browser, "/executions", { baseURL: pages?.base ?? "" });
    await signIn(page);
    await page.getByRole("row", { name: /echo before/ }).waitFor();
    await page.getByText("Healthy").waitFor();
    // A page that is loaded again forgets this.
    await page.evaluate(() => Object.assign(globalThis, { isSame: true }));
    await node.crash();
    await page.getByText(/^Reconnecting\. Last updated \d/).waitFor();
    expect(await page.getByRole("row", { name: /echo before/ }).count()).toBe(1);
    await picture(page, "reconnecting");

    node = await startNode(data, {}, new URL(node.base).host);
    await run(await login(node.base, PASSWORD), "core.local", { cmd: "echo after" });
    await page.getByRole("row", { name: /echo after/ }).waitFor();
    await page.getByText("Healthy").waitFor();
    expect(await page.evaluate(() => "isSame" in globalThis)).toBe(true);
    await context.close();
  });
});
