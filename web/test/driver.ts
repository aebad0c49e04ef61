/**
 * A browser for the test of values in `tests/tests/values/`. It reads one command as JSON from each line of its input,
 * and answers each with a line. Values are texts here, so that nothing but the UI can round them.
 */
import { readFileSync } from "node:fs";
import type { Locator, Page } from "playwright-core";
import { TIMEOUT } from "./api.ts";
import { launch } from "./chromium.ts";
import { servePages } from "./pages.ts";

type Command =
  | { command: "submit"; action: string; fields: Record<string, string> }
  | { command: "cells" | "csv"; execution: string };

/** Opens a page as the Back button does, which is cheaper than loading the UI again. */
function open(page: Page, path: string): Promise<void> {
  return page.evaluate(path => {
    history.pushState(null, "", path);
    dispatchEvent(new PopStateEvent("popstate"));
  }, path);
}

async function submit(page: Page, action: string, fields: Record<string, string>): Promise<null> {
  await open(page, `/actions/${action}`);
  await page.getByRole("heading", { level: 1, name: action }).waitFor();
  for (const [name, text] of Object.entries(fields)) await page.locator(`form [name=${name}]`).fill(text);
  await page.getByRole("button", { name: "Run", exact: true }).click();
  await page.waitForURL(/\/executions\//);
  return null;
}

/** Shows the table in an execution's result. */
async function openTable(page: Page, execution: string): Promise<Locator> {
  if (!page.url().includes(execution)) await open(page, `/executions/${execution}?show=result`);
  const table = page.locator(`.scrolls:has(a[download][href*="${execution}"]) .report-table`);
  await table.waitFor();
  return table;
}

async function perform(page: Page, asked: Command): Promise<unknown> {
  if (asked.command === "submit") return submit(page, asked.action, asked.fields);
  const table = await openTable(page, asked.execution);
  if (asked.command === "cells") return table.locator("td").allTextContents();
  const [file] = await Promise.all([page.waitForEvent("download"), table.getByText("Download CSV").click()]);
  return readFileSync(await file.path(), "utf8");
}

/** Serves commands until the input ends. */
export async function drive(node: string, password: string): Promise<void> {
  const pages = await servePages(node);
  const browser = await launch();
  try {
    const page = await browser.newPage({ baseURL: pages.base, reducedMotion: "reduce" });
    page.setDefaultTimeout(TIMEOUT);
    page.on("pageerror", error => console.error(error));
    // Chromium aborts its requests when a test of clusters changes the machine's addresses, so Node.js sends them.
    await page.route(
      url => !url.pathname.startsWith("/stream") && !url.pathname.endsWith("/output"),
      route =>
        route.fetch().then(
          response => route.fulfill({ response }),
          () => route.abort(),
        ),
    );
    await page.goto("/actions/core.noop");
    await page.getByLabel("Username", { exact: true }).fill("st2admin");
    await page.getByLabel("Password", { exact: true }).fill(password);
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByRole("navigation", { name: "Pages" }).waitFor();
    for await (const line of inputLines()) {
      console.log(JSON.stringify(await perform(page, JSON.parse(line))));
    }
    await page.unrouteAll({ behavior: "ignoreErrors" });
  } finally {
    await browser.close();
    await pages.close();
  }
}

/** Splits only at line feeds. `readline` also splits at U+2028 and U+2029, which JSON strings may contain. */
async function* inputLines(): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of process.stdin.setEncoding("utf8")) {
    const lines = `${rest}${chunk}`.split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}
