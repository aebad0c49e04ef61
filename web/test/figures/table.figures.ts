/** Counts the requests of a rollout's page, with ten hosts and with 1,000. The steps don't log in to the hosts. */
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, call, get, login, start } from "../api.ts";
import { asAdministrator, launch, openWhole, visit } from "../browser.ts";
import { report } from "./measure.ts";

/** Time for which the requests of a running rollout are counted. */
const WINDOW = 20_000;
const ROLLOUT_TIMEOUT = 1_500_000;

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
  await call(api, "POST", "/packs", { ref: "fleet", description: "Rollouts", edition: 2 });
  for (let number = 0; number < 1000; number++) {
    const groups = number < 10 ? ["few", "many"] : ["many"];
    await call(api, "PUT", `/hosts/web${number}`, {
      address: `web${number}.invalid`,
      user: "deploy",
      groups,
    });
  }
});

afterAll(() => browser?.close());

/** Returns the number of requests to the API that the page makes during `work`. */
async function countRequests(page: Page, work: () => Promise<unknown>): Promise<number> {
  let count = 0;
  const onRequest = (request: { url: () => string }): void => {
    if (/\/(api|stream)\/v1\/executions\//.test(request.url())) count++;
  };
  page.on("request", onRequest);
  await work();
  page.off("request", onRequest);
  return count;
}

/** `pause` is the time in seconds that three of the five steps take. */
async function measure(group: string, hosts: number, batch: number, pause: number) {
  const busy = (name: string) =>
    pause > 0 ? { name, run: `sleep ${pause}` } : { name, action: "core.noop" };
  const tell = { name: "install", action: "core.echo", input: { message: "{{ item }}" } };
  const steps = [
    busy("drain"),
    tell,
    busy("restart"),
    busy("check"),
    { name: "enable", action: "core.noop" },
  ];
  const patch = { name: "patch", for_each: `group:${group}`, batch, steps };
  await call(api, "POST", "/actions", { pack: "fleet", name: group, steps: [patch] });
  const { id } = await start(api, `fleet.${group}`, {});
  const { context, page, faults } = await visit(browser, `/executions/${id}`, signedIn);
  const count = hosts.toLocaleString("en");
  await page.getByRole("link", { name: `${count} hosts` }).waitFor();
  const running = await countRequests(page, () => page.waitForTimeout(WINDOW));
  const status = async () => (await get(api, id)).status;
  expect(await status()).toBe("running");
  await page.goto("about:blank");
  await expect.poll(status, { timeout: ROLLOUT_TIMEOUT, interval: 1000 }).toBe("succeeded");

  const opening = await countRequests(page, () => openWhole(page, `/executions/${id}`));
  await page.getByRole("link", { name: `${count} succeeded` }).waitFor();
  const log = await countRequests(page, async () => {
    await page
      .getByRole("link", { name: /^install Succeeded/ })
      .first()
      .click();
    await page.locator(".line").first().waitFor();
    await page.getByText("Streaming output").waitFor({ state: "hidden" });
  });
  expect(faults).toEqual([]);
  await context.close();
  return { "opening the page": opening, "opening a cell's log": log, "20 s of the running rollout": running };
}

it("makes no more requests for 1,000 hosts than for ten", async () => {
  // The ten hosts take their time, so that their rollout also changes in every second of the window.
  const few = await measure("few", 10, 1, 0.8);
  const many = await measure("many", 1000, 10, 0);
  for (const name of Object.keys(few) as (keyof typeof few)[]) {
    report({
      name: `1,000 hosts, five steps: ${name}`,
      result: many[name],
      limit: few[name],
      unit: "requests",
    });
  }
});
