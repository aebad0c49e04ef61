/** Measures the lists, with 100,000 stored executions. */
import { Agent, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, BrowserContextOptions, CDPSession, Locator, Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { type Api, finished, LIVE_LISTS, login, start, TIMEOUT } from "../api.ts";
import { asAdministrator, launch, setVisible, visit } from "../browser.ts";
import { report, untilShown } from "./measure.ts";
import { STORED } from "./setup.ts";

const VISITS = 10;
const CHANGES = 10;
/** Rows between two measurements of memory. */
const SCROLL_STEP = 10_000;
const TABS = 10;
/** Executions per second while frames are measured, for so many seconds. */
const RATE = 500;
const LOAD_SECONDS = 30;
/** Connections that request them. */
const CLIENTS = 16;

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

/** Waits until the list has rows and follows the server. */
async function settled(page: Page): Promise<void> {
  await page.locator("tr[data-index]").first().waitFor();
  // The event stream opens after the first rows came, and has the page read them again.
  await sleep(1000);
}

it("loads the list into an empty browser", async () => {
  let bytes = 0;
  const times: number[] = [];
  for (let number = 0; number < VISITS; number++) {
    const { context, page } = await visit(browser, "/executions", signedIn, page =>
      page.addInitScript(() => {
        const look = (): void => {
          if (document.querySelector("tr[data-index] a")) performance.mark("usable");
          else requestAnimationFrame(look);
        };
        look();
      }),
    );
    await page.locator("tr[data-index] a").first().waitFor();
    const loaded = await page.evaluate(async () => {
      // The frame that shows the row sets the mark.
      await new Promise(resolve => requestAnimationFrame(resolve));
      const files = [
        ...performance.getEntriesByType("navigation"),
        ...performance.getEntriesByType("resource"),
      ] as PerformanceResourceTiming[];
      const sizes = files.filter(file => file.initiatorType !== "fetch").map(file => file.encodedBodySize);
      return {
        bytes: sizes.reduce((sum, size) => sum + size, 0),
        usable: performance.getEntriesByName("usable")[0]?.startTime ?? Number.POSITIVE_INFINITY,
      };
    });
    bytes = Math.max(bytes, loaded.bytes);
    times.push(loaded.usable);
    await context.close();
  }
  report({ name: "first screen, gzip", result: bytes / 1024, limit: 250, unit: "KiB" });
  times.sort((a, b) => a - b);
  const median = times[Math.floor(VISITS / 2)] ?? Number.POSITIVE_INFINITY;
  const slowest = ((times.at(-1) ?? 0) / 1000).toFixed(2);
  const name = `list usable, cold; the slowest took ${slowest} s`;
  report({ name, result: median / 1000, limit: 0.8, unit: "s" });
});

it("leads from a failure to the line that failed", async () => {
  await finished(api, (await start(api, "acme.release", { version: "9.8.7" })).id);
  const { context, page } = await visit(browser, "/executions", signedIn);
  let clicks = 0;
  const click = async (target: Locator): Promise<void> => {
    await target.click();
    clicks++;
  };
  await click(page.getByRole("navigation", { name: "Status" }).getByRole("link", { name: "Failed" }));
  await click(page.getByRole("row", { name: /acme\.release.*9\.8\.7/ }).getByRole("link"));
  const line = page.getByRole("region", { name: "Log" }).getByText("connection refused: 10.0.0.7:5432");
  await line.waitFor();
  report({ name: "clicks from the list to the line that failed", result: clicks, limit: 2, unit: "" });
  await context.close();
});

const LISTS: typeof LIVE_LISTS = {
  "/executions": (api, name) => start(api, "core.local", { cmd: `echo ${name}` }),
  ...LIVE_LISTS,
};

it.each(Object.entries(LISTS))("shows a change on the server in %s", async (path, add) => {
  const { context, page } = await visit(browser, path, signedIn);
  await page.getByText("Healthy").waitFor();
  await sleep(1000);
  let result = 0;
  for (let number = 0; number < CHANGES; number++) {
    // The page may still be busy with the change before.
    await sleep(1000);
    const name = `change_${path.slice(1)}_${100 + number}`;
    result = Math.max(result, await untilShown(page, name, () => add(api, name)));
  }
  report({ name: `a change on the server shows in \`${path}\``, result, limit: 0.2, unit: "s" });
  await context.close();
});

/** Scrolls down until the list shows a row with this number. */
async function scrollTo(page: Page, index: number): Promise<void> {
  await page.evaluate(
    ({ index, timeout }) =>
      new Promise<void>((resolve, reject) => {
        const scroller = document.querySelector(".long-list");
        const deadline = performance.now() + timeout;
        const step = (): void => {
          const last = [...document.querySelectorAll<HTMLElement>("tr[data-index]")].at(-1)?.dataset.index;
          if (Number(last) >= index) resolve();
          else if (performance.now() > deadline) reject(new Error(`The list ends at row ${last}.`));
          else {
            scroller?.scrollTo({ top: scroller.scrollHeight });
            requestAnimationFrame(step);
          }
        };
        step();
      }),
    { index, timeout: TIMEOUT },
  );
}

/** Returns the bytes that the page's scripts hold, without garbage. */
async function heapOf(session: CDPSession): Promise<number> {
  await session.send("HeapProfiler.collectGarbage");
  return (await session.send("Runtime.getHeapUsage")).usedSize;
}

it("scrolls through all executions", async () => {
  const { context, page } = await visit(browser, "/executions", signedIn);
  await settled(page);
  const session = await context.newCDPSession(page);
  let [heap, elements] = [0, 0];
  const measure = async (): Promise<void> => {
    heap = Math.max(heap, await heapOf(session));
    elements = Math.max(elements, await page.evaluate(() => document.querySelectorAll("*").length));
  };
  for (let index = SCROLL_STEP; index <= STORED; index += SCROLL_STEP) {
    await scrollTo(page, index - 1);
    await measure();
  }
  await page.evaluate(() => document.querySelector(".long-list")?.scrollTo({ top: 0 }));
  await page.locator('tr[data-index="0"]').waitFor();
  await measure();
  const name = "scrolled from end to end";
  report({ name: `${name}: memory of the page's scripts`, result: heap / 1e6, limit: 80, unit: "MB" });
  report({ name: `${name}: elements`, result: elements, limit: 1500, unit: "" });
  await context.close();
});

/** Requests an execution. `fetch` would take most of a core from the browser, which shares this machine. */
function requestNoop(agent: Agent): Promise<number | undefined> {
  const headers = { "X-Auth-Token": api.token, "Content-Type": "application/json" };
  return new Promise((resolve, reject) => {
    request(`${api.base}/api/v1/executions`, { method: "POST", headers, agent })
      .on("response", answer => answer.on("end", () => resolve(answer.statusCode)).resume())
      .on("error", reject)
      .end(JSON.stringify({ action: "core.noop" }));
  });
}

/** Requests executions evenly. Returns how many the server accepted per second. */
async function load(): Promise<number> {
  const begin = performance.now();
  const count = RATE * LOAD_SECONDS;
  let next = 0;
  const agent = new Agent({ keepAlive: true });
  const client = async (): Promise<void> => {
    while (next < count) {
      const due = begin + (1000 * next++) / RATE;
      if (due > performance.now()) await sleep(due - performance.now());
      expect(await requestNoop(agent)).toBe(201);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
  agent.destroy();
  return (1000 * count) / (performance.now() - begin);
}

it("draws evenly while many executions run", async () => {
  const { context, page } = await visit(browser, "/executions", signedIn);
  await settled(page);
  for (let number = 1; number < TABS; number++) {
    const tab = await context.newPage();
    await tab.goto("/executions");
    await settled(tab);
    await setVisible(tab, false);
  }
  await page.bringToFront();
  await page.evaluate(() => {
    const type = "long-animation-frame";
    if (!PerformanceObserver.supportedEntryTypes.includes(type)) throw new Error("This browser is too old.");
    // Entries are frames over 50 ms.
    const frames: number[] = [];
    new PerformanceObserver(list => {
      for (const frame of list.getEntries()) frames.push(frame.duration);
    }).observe({ type });
    Object.assign(globalThis, { longFrames: frames });
  });
  const rate = await load();
  const frames = await page.evaluate(() => (globalThis as unknown as { longFrames: number[] }).longFrames);
  const longest = frames.length > 0 ? `, the longest ${Math.round(Math.max(...frames))} ms` : "";
  const conditions = `${TABS} tabs, ${Math.round(rate)} executions/s`;
  const name = `frames over 50 ms in ${LOAD_SECONDS} s${longest}; ${conditions}`;
  report({ name, result: frames.length, limit: 0, unit: "" });
  await context.close();
  // With less load, the figure says nothing.
  expect(rate).toBeGreaterThan(0.98 * RATE);
});
