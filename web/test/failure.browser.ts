import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, BrowserContextOptions, Page, Response } from "playwright-core";
import { afterAll, beforeAll, describe, expect, inject, it } from "vitest";
import { type Api, finished, login, start, TIMEOUT } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let failed: string;
/** Cookies of a session. */
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  await finished(api, (await start(api, "acme.release", { version: "1.4.1", health: "fine" })).id);
  for (const cmd of ["echo hello", "uptime", "exit 3"]) {
    await finished(api, (await start(api, "core.local", { cmd })).id);
  }
  failed = (await start(api, "acme.release", { version: "1.4.2" })).id;
  await finished(api, failed);
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

describe("signing in", () => {
  it("leads back to the address that was asked for, after a wrong password too", async () => {
    const { context, page, faults } = await visit(browser, "/executions?status=failed");
    await page.getByLabel("Username").fill("st2admin");
    await page.getByLabel("Password").fill("wrong");
    await page.keyboard.press("Enter");
    await page.getByText("Incorrect username or password.").waitFor();
    await checkAccessibility(page);
    await picture(page, "sign-in");
    await signIn(page);
    expect(new URL(page.url()).search).toBe("?status=failed");
    await page.reload();
    await page.getByRole("table", { name: "Executions" }).waitFor();
    expect(faults).toEqual([]);
    await context.close();
  });
});

describe("a session", () => {
  it("that ends leaves the page as it was, and can't be used again", async () => {
    const { context, page, faults } = await visit(browser, "/actions/core.local");
    await signIn(page);
    await page.getByLabel("cmd").fill("echo half written");
    const cookies = await context.cookies();
    // Another tab signs out.
    const other = await context.newPage();
    await other.goto("/executions");
    await other.getByRole("button", { name: "st2admin" }).click();
    await other.getByRole("button", { name: "Sign out" }).click();
    await other.getByRole("heading", { name: "Sign in to Squall" }).waitFor();
    await context.addCookies(cookies);
    expect((await context.request.get("/api/v1/user")).status()).toBe(401);
    await page.getByRole("button", { name: "Run", exact: true }).click();
    await page.getByRole("heading", { name: "Your session has expired" }).waitFor();
    await signIn(page);
    expect(await page.getByLabel("cmd").inputValue()).toBe("echo half written");
    expect(faults).toEqual([]);
    await context.close();
  });
});

describe("from a failure to its cause", () => {
  it("takes two clicks, three levels deep", async () => {
    const { context, page, faults } = await visit(browser, "/executions", signedIn);
    await page.getByRole("navigation", { name: "Status" }).getByRole("link", { name: "Failed" }).click();
    await page
      .getByRole("row", { name: /acme\.release.*1\.4\.2/ })
      .getByRole("link")
      .click();
    const cause = page.getByRole("region", { name: "Cause" });
    await cause.getByText("connection refused: 10.0.0.7:5432").first().waitFor();
    await cause.getByText("failed with exit code 7").waitFor();
    await cause.getByText("version: 1.4.1 → 1.4.2").waitFor();
    // The failed task is selected, and its log is open at the end.
    await page.getByRole("region", { name: "Log" }).getByText("connection refused: 10.0.0.7:5432").waitFor();
    await checkAccessibility(page);
    expect(faults).toEqual([]);
    await context.close();
  });

  it("merges the logs of all tasks", async () => {
    const { context, page } = await visit(browser, `/executions/${failed}?task=${failed}&show=log`, signedIn);
    const log = page.getByRole("region", { name: "Log" });
    await log.getByText("connection refused: 10.0.0.7:5432").waitFor();
    await log.getByText("building 1.4.2").waitFor();
    await context.close();
  });

  it("has an address for everything that is selected", async () => {
    const { context, page } = await visit(browser, `/executions/${failed}?as=timeline`, signedIn);
    await page.getByRole("link", { name: "build", exact: true }).click();
    await page.getByRole("region", { name: "Log" }).getByText("building 1.4.2").waitFor();
    await page.locator(".line-number").first().click();
    await page.waitForURL(/line=1/);
    const other = await visit(browser, page.url(), signedIn);
    await other.page.locator('.line[data-marked="true"]').getByText("building 1.4.2").waitFor();
    await other.context.close();
    await context.close();
  });

  it("shows the tasks in time: their items, a part of the time, and the next failed one", async () => {
    const { context, page, faults } = await visit(browser, `/executions/${failed}?as=timeline`, signedIn);
    await page.getByRole("button", { name: "Expand install" }).click();
    await page.getByRole("link", { name: "web3", exact: true }).click();
    await page.getByRole("region", { name: "Log" }).getByText("installing 1.4.2 on web3").waitFor();
    await page.keyboard.press("n");
    await page.getByRole("region", { name: "verify" }).waitFor();
    // A click on its bar selects a task, too.
    const bar = await page
      .locator("tr", { has: page.getByRole("link", { name: "build", exact: true }) })
      .locator(".bar-part")
      .last()
      .boundingBox();
    await page.mouse.click((bar?.x ?? 0) + 2, (bar?.y ?? 0) + 2);
    await page.getByRole("region", { name: "build" }).waitFor();
    await page.keyboard.press("j");
    await page.getByRole("region", { name: "deploy", exact: true }).waitFor();
    await page.getByRole("button", { name: "Zoom in" }).click();
    await page.waitForURL(/zoom=\d+-\d+/);
    await page.getByRole("button", { name: "Reset zoom" }).click();
    await page.waitForURL(url => !url.searchParams.has("zoom"));
    await checkAccessibility(page);
    expect(faults).toEqual([]);
    await context.close();
  });

  it("says how the tasks went in a contrast theme of the system", async () => {
    const options = { ...signedIn, forcedColors: "active" as const };
    const { context, page } = await visit(browser, `/executions/${failed}?as=timeline`, options);
    const colors = (): Promise<string[]> =>
      page
        .locator('.bar-part:not([data-group="waiting"])')
        .evaluateAll(bars => [...new Set(bars.map(bar => getComputedStyle(bar).backgroundColor))]);
    await expect.poll(colors, { timeout: TIMEOUT }).toHaveLength(2);
    await picture(page, "failure-contrast");
    await context.close();
  });

  it("begins at StackStorm's addresses too", async () => {
    const { context, page } = await visit(browser, `/#/history/${failed}/general`, signedIn);
    await page.getByRole("heading", { name: "acme.release" }).waitFor();
    expect(new URL(page.url()).pathname).toBe(`/executions/${failed}`);
    await context.close();
  });

  it("follows such an address in a tab that is already open", async () => {
    const { context, page } = await visit(browser, "/", signedIn);
    await page.getByRole("navigation", { name: "Pages" }).waitFor();
    await page.evaluate(id => location.assign(`#/history/${id}/general`), failed);
    await page.waitForURL(`**/executions/${failed}`);
    await page.getByRole("heading", { name: "acme.release" }).waitFor();
    await context.close();
  });

  it("works by keyboard alone", async () => {
    const { context, page } = await visit(browser, "/executions", signedIn);
    await page.getByRole("table", { name: "Executions" }).waitFor();
    await page.keyboard.press("/");
    await page.keyboard.type("acme.rel");
    await page.getByRole("option", { name: /acme\.release/ }).waitFor();
    await page.keyboard.press("Enter");
    await page.waitForURL(/action=acme\.release/);
    await page.locator('.long-list[aria-busy="false"]').getByText("acme.release").first().waitFor();
    await page.keyboard.press("Escape");
    await page.keyboard.press("Escape");
    await page.keyboard.press("j");
    await page.keyboard.press("Enter");
    await page.getByRole("region", { name: "Cause" }).waitFor();
    await context.close();
  });
});

it("finds executions by a text in their errors and by how long they took", async () => {
  const { context, page } = await visit(browser, "/executions?tasks=yes", signedIn);
  await page.getByRole("combobox", { name: /^Filter by/ }).fill("CONNECTION refused");
  await page.getByRole("option", { name: /^Contains/ }).click();
  await page
    .getByRole("row", { name: /uptime/ })
    .first()
    .waitFor({ state: "hidden" });
  await page
    .getByRole("row", { name: /connection refused/ })
    .first()
    .waitFor();
  await page.goto("/executions?over=30d");
  await page.getByText("No results").waitFor();
  await context.close();
});

it("exports the list, and hides columns for good", async () => {
  const { context, page, faults } = await visit(browser, "/executions?action=acme.release", signedIn);
  await page.getByRole("button", { name: "Columns and export" }).click();
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: "CSV" }).click();
  const text = readFileSync(await (await download).path(), "utf8");
  expect(text).toContain(`\n${failed},failed,acme.release,`);
  await page.getByRole("checkbox", { name: "Duration" }).uncheck();
  await page.getByRole("columnheader", { name: "Duration" }).waitFor({ state: "hidden" });
  await checkAccessibility(page);
  await page.reload();
  await page.getByRole("columnheader", { name: "Started" }).waitFor();
  expect(await page.getByRole("columnheader", { name: "Duration" }).count()).toBe(0);
  // The setting is the user's, whose other tests need all columns.
  const isSaved = (response: Response): boolean =>
    response.request().method() === "PUT" && response.url().includes("/keys/squall.ui");
  const saved = page.waitForResponse(isSaved);
  await page.getByRole("button", { name: "Columns and export" }).click();
  await page.getByRole("checkbox", { name: "Duration" }).check();
  await saved;
  expect(faults).toEqual([]);
  await context.close();
});

describe("a running execution", () => {
  it("shows every line once and in order, live and after a reload", async () => {
    const signal = join(mkdtempSync(join(tmpdir(), "squall-signal-")), "go");
    const cmd = `seq -f line-%g 10; while [ ! -e ${signal} ]; do sleep 0.05; done; seq -f line-%g 11 20`;
    const { id } = await start(api, "core.local", { cmd });
    const { context, page } = await visit(browser, `/executions/${id}`, signedIn);
    await page.getByText("line-10", { exact: true }).waitFor();
    await page.getByText("Streaming output").waitFor();
    await page.reload();
    await page.getByText("line-10", { exact: true }).waitFor();
    writeFileSync(signal, "");
    await page.getByText("line-20", { exact: true }).waitFor();
    const lines = await page.locator(".line code").allTextContents();
    expect(lines).toEqual(Array.from({ length: 20 }, (_, index) => `line-${index + 1}`));
    await page.getByText("Succeeded").first().waitFor();
    await context.close();
  });

  it("appears in the list by itself, and can be canceled", async () => {
    const { context, page } = await visit(browser, "/executions", signedIn);
    await page.getByText("Healthy").waitFor();
    const { id } = await start(api, "core.local", { cmd: "sleep 600" });
    const row = page.getByRole("row", { name: /sleep 600/ });
    await row.getByText("Running").waitFor();
    await row.getByRole("link").click();
    await page.getByRole("button", { name: "Cancel" }).click();
    await page.getByText("Canceled by st2admin").waitFor();
    expect((await finished(api, id)).status).toBe("canceled");
    await context.close();
  });
});

it("loads when a node lacks the page's files for a while, as during an upgrade", async () => {
  let missing = 3;
  const { context, page } = await visit(browser, "/executions", signedIn, page =>
    page.route(/\/assets\/.*\.js$/, route =>
      missing-- > 0 ? route.fulfill({ status: 404 }) : route.continue(),
    ),
  );
  await page.getByRole("table", { name: "Executions" }).waitFor();
  expect(missing).toBeLessThan(0);
  await context.close();
});

describe("a node of an older release", () => {
  const notice = (page: Page) => page.getByRole("heading", { name: "A node of an older release answered" });
  const lacking = (path: string) => (page: Page) =>
    page.route(path, route =>
      route.fulfill({ status: 404, json: { faultstring: "The resource could not be found." } }),
    );

  it("gets a notice in place of the sign-in form, until it is upgraded", async () => {
    const { context, page, faults } = await visit(browser, "/", {}, lacking("**/auth/v1/session"));
    await notice(page).waitFor();
    await page.unrouteAll();
    await signIn(page);
    expect(faults).toEqual([]);
    await context.close();
  });

  it("gets one notice in place of a list that it lacks", async () => {
    const { context, page, faults } = await visit(
      browser,
      "/schedules",
      signedIn,
      lacking("**/v1/schedules*"),
    );
    await page.getByRole("main").getByRole("button", { name: "Try again" }).waitFor();
    expect(await notice(page).count()).toBe(1);
    expect(await page.getByText("No schedules yet").count()).toBe(0);
    await picture(page, "older-node-page");
    expect(faults).toEqual([]);
    await context.close();
  });

  it("gets a notice beside a form that works without its answer", async () => {
    const { context, page, faults } = await visit(browser, "/actions/core.remote", signedIn, page =>
      page.route("**/actions/views/parameters/*", async route => {
        const { parameters } = await (await route.fetch()).json();
        await route.fulfill({ json: { parameters } });
      }),
    );
    await page.getByLabel(/^hosts/).fill("web1");
    await notice(page).waitFor();
    await checkAccessibility(page);
    await picture(page, "older-node-form");
    await page.getByRole("button", { name: "Dismiss" }).click();
    await notice(page).waitFor({ state: "detached" });
    expect(faults).toEqual([]);
    await context.close();
  });
});

describe("pictures", () => {
  const sizes = [
    [1440, 900],
    [768, 1024],
    [320, 640],
  ] as const;
  const themes = ["light", "dark"] as const;
  it.each(sizes)("at %i × %i px", async (width, height) => {
    const options = { ...signedIn, viewport: { width, height } };
    const { context, page, faults } = await visit(browser, "/executions", options);
    const check = async (name: string): Promise<void> => {
      for (const colorScheme of themes) {
        await page.emulateMedia({ colorScheme });
        await picture(page, `${name}-${width}-${colorScheme}`);
        await checkAccessibility(page);
      }
    };
    await page.getByText("acme.release").first().waitFor();
    await check("list");
    await page.goto(`/executions/${failed}`);
    await page.getByRole("region", { name: "Log" }).getByText("connection refused: 10.0.0.7:5432").waitFor();
    await check("failure");
    const widest = await page.evaluate(() => document.documentElement.scrollWidth);
    expect(widest).toBeLessThanOrEqual(width);
    expect(faults).toEqual([]);
    await context.close();
  });
});
