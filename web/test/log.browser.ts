import { readFileSync } from "node:fs";
import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, finished, login, start } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

it("opens a log of 400,000 lines at its end, and finds and links its first ones", async () => {
  const cmd = "echo needle; echo oops >&2; seq 400000";
  const { id } = await finished(api, (await start(api, "core.local", { cmd })).id);
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  const log = page.getByRole("region", { name: "Log" });
  await log.getByRole("code").getByText("400000", { exact: true }).waitFor();
  // Lines have their numbers although those before them weren't read.
  expect(await page.locator(".line-number").last().textContent()).toBe("400002");
  await checkAccessibility(page);
  await picture(page, "log-long");

  await page.getByLabel("Search log").fill("NEEDLE");
  await page.getByText("1 found").waitFor();
  await page.keyboard.press("Enter");
  await page.locator('.line[data-marked="true"]').getByText("needle").waitFor();
  const other = await visit(browser, page.url(), signedIn);
  await other.page.locator('.line[data-marked="true"]').getByText("needle").waitFor();
  await other.context.close();
  await page.getByRole("button", { name: "Jump to end" }).click();
  await log.getByRole("code").getByText("400000", { exact: true }).waitFor();

  await page.getByRole("link", { name: "stderr" }).click();
  await log.getByText("oops").waitFor();
  expect(await page.locator(".line").count()).toBe(1);
  expect(faults).toEqual([]);
  await context.close();
});

it("follows all tasks of a workflow in one log, and keeps it as a file", async () => {
  const { id } = await start(api, "acme.release", { version: "3.0", health: "fine" });
  const { context, page, faults } = await visit(browser, `/executions/${id}?task=${id}&show=log`, signedIn);
  const log = page.getByRole("region", { name: "Log" });
  await log.getByText("building 3.0").waitFor();
  await log.getByText("installing 3.0 on web3").waitFor();
  await finished(api, id);
  await page.getByText("Streaming output").waitFor({ state: "hidden" });
  const texts = await log.locator(".line code").allTextContents();
  expect(texts.filter(text => text.startsWith("building"))).toEqual(["building 3.0"]);
  const download = page.waitForEvent("download");
  await page.getByRole("link", { name: "Download log" }).click();
  expect(readFileSync(await (await download).path(), "utf8")).toMatch(/^\S+ build {2}building 3\.0$/m);
  await log.getByRole("link", { name: "build" }).first().click();
  await page.locator('.line[data-marked="true"]').getByText("building 3.0").waitFor();
  expect(faults).toEqual([]);
  await context.close();
});
