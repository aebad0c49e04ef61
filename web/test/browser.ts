import { mkdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Browser, BrowserContext, BrowserContextOptions, Page, Request } from "playwright-core";
import { expect, inject } from "vitest";
import { TIMEOUT } from "./api.ts";

export { launch } from "./chromium.ts";

const SHEETS = resolve("../target/web");
/** The checks of accessibility. */
const AXE = readFileSync(resolve("node_modules/axe-core/axe.min.js"), "utf8");

export interface Visit {
  context: BrowserContext;
  page: Page;
  /** What no page may do: errors, refusals of the security policy, requests to other hosts. */
  faults: string[];
}

/** Opens a browser at a path, without cookies unless `options` has some. `prepare` is called before. */
export async function visit(
  browser: Browser,
  path: string,
  options: BrowserContextOptions = {},
  prepare?: (page: Page) => Promise<unknown>,
): Promise<Visit> {
  const base = options.baseURL ?? inject("base");
  const context = await browser.newContext({
    baseURL: base,
    viewport: { width: 1440, height: 900 },
    ...options,
  });
  context.setDefaultTimeout(TIMEOUT);
  const page = await context.newPage();
  const faults: string[] = [];
  page.on("pageerror", error => faults.push(`error: ${error.message}`));
  page.on("console", message => {
    // The browser reports each 401 and 404 too, which the pages expect.
    if (message.type() === "error" && !message.text().startsWith("Failed to load resource")) {
      faults.push(`console: ${message.text()}`);
    }
  });
  page.on("request", request => {
    if (!request.url().startsWith(base) && !request.url().startsWith("data:"))
      faults.push(`request: ${request.url()}`);
  });
  await prepare?.(page);
  await page.goto(path);
  return { context, page, faults };
}

/**
 * Opens a page, and returns when it has everything that it asks for. The event stream isn't waited for: it never ends.
 */
export async function openWhole(page: Page, path: string): Promise<void> {
  // Requests of the page before don't count.
  await page.goto("about:blank");
  const pending = new Set<Request>();
  let asked = 0;
  const onRequest = (request: Request): void => {
    if (request.resourceType() !== "fetch") return;
    asked++;
    pending.add(request);
  };
  const onEnd = (request: Request): void => void pending.delete(request);
  page.on("request", onRequest);
  page.on("requestfinished", onEnd);
  page.on("requestfailed", onEnd);
  await page.goto(path);
  await page.getByRole("heading", { level: 1 }).first().waitFor({ state: "attached" });
  const isWhole = async (): Promise<boolean> => {
    const before = asked;
    if (pending.size > 0) return false;
    // An answer may have the page ask for more, which it does before it is drawn twice.
    await page.evaluate(
      () => new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve))),
    );
    return asked === before && (await page.getByRole("status", { name: "Loading" }).count()) === 0;
  };
  await expect.poll(isWhole, { timeout: TIMEOUT, message: `${path} is loaded` }).toBe(true);
  page.off("request", onRequest);
  page.off("requestfinished", onEnd);
  page.off("requestfailed", onEnd);
}

export async function signIn(page: Page, user = "st2admin", password = inject("password")): Promise<void> {
  await page.getByLabel("Username", { exact: true }).fill(user);
  await page.getByLabel("Password", { exact: true }).fill(password);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByRole("navigation", { name: "Pages" }).waitFor();
}

let administrator: Promise<BrowserContextOptions> | undefined;

/** Returns the options of visits by the administrator. They share one session. */
export function asAdministrator(browser: Browser): Promise<BrowserContextOptions> {
  const enter = async (): Promise<BrowserContextOptions> => {
    const { context, page } = await visit(browser, "/");
    await signIn(page);
    const storageState = await context.storageState();
    await context.close();
    return { storageState };
  };
  administrator ??= enter();
  return administrator;
}

/** Fails for every violation of WCAG 2.2 AA that can be found by machine. */
export async function checkAccessibility(page: Page): Promise<void> {
  // Run by the debugger, as the security policy refuses foreign scripts.
  if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(AXE);
  const find = () =>
    page.evaluate(async () => {
      interface Axe {
        run: (
          options: unknown,
        ) => Promise<{ violations: { id: string; nodes: { target: string[]; failureSummary: string }[] }[] }>;
      }
      const tags = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];
      const found = await (globalThis as unknown as { axe: Axe }).axe.run({
        runOnly: { type: "tag", values: tags },
        resultTypes: ["violations"],
      });
      return found.violations.flatMap(({ id, nodes }) =>
        nodes.slice(0, 3).map(node => `${id} at ${node.target.join(" ")}: ${node.failureSummary}`),
      );
    });
  // What is being read again is faded for a moment, and has less contrast.
  await expect.poll(find, { timeout: TIMEOUT }).toEqual([]);
}

/**
 * Keeps a picture of the page for people to look at, if `SQUALL_TEST_SCREENSHOTS` is set. `SQUALL_TEST_LAYOUTS` also
 * takes it in each theme and width.
 */
export async function picture(page: Page, name: string): Promise<void> {
  if (!process.env.SQUALL_TEST_SCREENSHOTS && !process.env.SQUALL_TEST_LAYOUTS) return;
  mkdirSync(SHEETS, { recursive: true });
  await page.screenshot({ path: join(SHEETS, `${name}.png`) });
  const viewport = page.viewportSize();
  if (!process.env.SQUALL_TEST_LAYOUTS || !viewport) return;
  const wasDark = await page.evaluate(() => matchMedia("(prefers-color-scheme: dark)").matches);
  for (const width of [375, 1440]) {
    await page.setViewportSize({ width, height: 900 });
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: join(SHEETS, `layouts/${name}-${width}-${colorScheme}.png`) });
    }
  }
  await page.setViewportSize(viewport);
  await page.emulateMedia({ colorScheme: wasDark ? "dark" : "light" });
}

interface Area {
  x: number;
  y: number;
  width: number;
  height: number;
}

/** Returns `true` if a horizontal line of one colour, such as `rgb(15, 54, 132)`, crosses the whole area. */
export async function hasLine(page: Page, area: Area, color: string): Promise<boolean> {
  const png = (await page.screenshot({ clip: area })).toString("base64");
  return page.evaluate(
    async ([png, color]) => {
      const bytes = Uint8Array.from(atob(png), character => character.charCodeAt(0));
      const picture = await createImageBitmap(new Blob([bytes]));
      const { width, height } = picture;
      const context = new OffscreenCanvas(width, height).getContext("2d");
      if (!context) throw new Error("The browser can't draw.");
      context.drawImage(picture, 0, 0);
      const { data } = context.getImageData(0, 0, width, height);
      const wanted = (color.match(/\d+/g) ?? []).map(Number);
      const isWanted = (x: number, y: number): boolean =>
        wanted.every((value, part) => Math.abs((data[(y * width + x) * 4 + part] ?? 0) - value) < 8);
      const columns = Array.from({ length: width }, (_, x) => x);
      return Array.from({ length: height }, (_, y) => y).some(y => columns.every(x => isWanted(x, y)));
    },
    [png, color] as const,
  );
}

/** Makes a page believe that its tab is in front or behind others: browsers under test call every tab visible. */
export async function setVisible(page: Page, isVisible: boolean): Promise<void> {
  await page.evaluate(isVisible => {
    const state = { hidden: !isVisible, visibilityState: isVisible ? "visible" : "hidden" };
    for (const [name, value] of Object.entries(state)) {
      Object.defineProperty(document, name, { value, configurable: true });
    }
    document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
  }, isVisible);
}
