/** The page of a workflow with steps: its words, and re-runs after a rollback or at a step that didn't start. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, call, finished, login, setKey, start } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, visit } from "./browser.ts";

const folder = mkdtempSync(join(tmpdir(), "squall-rollback-"));
let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
  await call(api, "POST", "/packs", { ref: "rollouts", description: "Rollouts", edition: 2 });
});

afterAll(async () => {
  await browser?.close();
  rmSync(folder, { recursive: true });
});

/** Runs a workflow that fails, re-runs it once it is repaired, and returns what its steps have logged. */
async function rerun(file: object, repair: () => unknown, expected: string): Promise<string> {
  const { ref } = await call<{ ref: string }>(api, "POST", "/actions", { pack: "rollouts", ...file });
  const { id } = await finished(api, (await start(api, ref, {})).id);
  await repair();
  writeFileSync(join(folder, "log"), "");
  const { page, context, faults } = await visit(browser, `/executions/${id}`, signedIn);
  await page.getByRole("button", { name: "Re-run", exact: true }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("list", { name: "Will run" }).getByText(expected, { exact: true }).waitFor();
  await checkAccessibility(page);
  await picture(page, `rerun-${ref}`);
  await dialog.getByRole("button", { name: "Re-run" }).click();
  await page.waitForURL(url => !url.pathname.endsWith(id));
  expect((await finished(api, page.url().split(/[/?]/)[4] ?? "")).status).toBe("succeeded");
  expect(faults).toEqual([]);
  await context.close();
  return readFileSync(join(folder, "log"), "utf8").trim().replaceAll("\n", " ");
}

const logs = (name: string) => ({
  name,
  env: { ITEM: "{{ item }}" },
  run: `echo ${name}-$ITEM >>${folder}/log`,
});

it("starts the items again after a rollback by default", async () => {
  const check = {
    name: "check",
    env: { ITEM: "{{ item }}" },
    run: `test $ITEM = a || test -e ${folder}/repaired`,
  };
  const file = {
    name: "roll",
    steps: [{ name: "patch", for_each: ["a", "b"], steps: [logs("install"), check] }],
    on_failure: [{ ...logs("undo"), for_each: "{{ steps.patch.succeeded + steps.patch.failed }}" }],
  };
  const repair = () => writeFileSync(join(folder, "repaired"), "");
  expect(await rerun(file, repair, "patch for a, b")).toBe("install-a install-b");
});

it("continues at a step that failed before it started", async () => {
  const steps = [
    { name: "migrate", run: `echo migrate >>${folder}/log` },
    { ...logs("install"), for_each: "{{ st2kv('system.targets').split(',') }}" },
  ];
  expect(await rerun({ name: "late", steps }, () => setKey(api, "targets", "a"), "install")).toBe(
    "install-a",
  );
});

it("speaks of steps and approvals, and opens on the log of a workflow without output", async () => {
  const steps = [
    { name: "ask", approve: { title: "Go on?" } },
    { name: "tell", run: "echo all is well" },
  ];
  await call(api, "POST", "/actions", { pack: "rollouts", name: "asking", steps });
  const { id } = await start(api, "rollouts.asking", {});
  const { page, context, faults } = await visit(browser, `/executions/${id}`, signedIn);
  await page.getByRole("heading", { name: "Step ask needs approval." }).waitFor();
  await page.locator(".run-title").getByText("Needs approval").waitFor();
  expect(await page.locator("main").innerText()).not.toMatch(/task|response|inquiry/i);
  await picture(page, "steps-approval");
  await page.getByRole("button", { name: "Approve", exact: true }).click();
  await finished(api, id);
  await page.reload();
  await page.getByRole("region", { name: "Log" }).getByText("all is well").waitFor();
  await picture(page, "steps-succeeded");
  await page.getByRole("link", { name: "Result" }).click();
  await page.getByText("This workflow returns no output").waitFor();
  expect(faults).toEqual([]);
  await context.close();
});
