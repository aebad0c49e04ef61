/** The manual that the node serves, and the way to it from the UI. */
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { SECTIONS } from "../manual/sections.ts";
import { helpPage } from "../src/frame/help.ts";
import { launch, picture, signIn, visit } from "./browser.ts";
import questions from "./questions.json" with { type: "json" };
import everyday from "./questions-everyday.json" with { type: "json" };

const MANUAL = `${inject("base")}/manual/`;

let browser: Browser;
beforeAll(async () => {
  browser = await launch();
});
afterAll(() => browser.close());

it("has every file and anchor that it or the UI links to", async () => {
  const links = new Set(["", ...Object.keys(SECTIONS).map(helpPage)].map(path => MANUAL + path));
  const files = new Map<string, string>();
  for (const link of links) {
    const [address = "", anchor] = link.split("#");
    if (!files.has(address)) {
      const response = await fetch(address);
      expect.soft(response.status, address).toBe(200);
      const text = await response.text();
      files.set(address, text);
      for (const [, target = ""] of text.matchAll(/<\w[^<>]* (?:href|src)="(?!https?:)([^"]+)"/g)) {
        if (!response.headers.get("Content-Type")?.startsWith("text/html")) break;
        expect.soft(target, "a proxy may add a path prefix").not.toMatch(/^\//);
        links.add(new URL(target, address).href);
      }
    }
    if (anchor) expect.soft(files.get(address)?.includes(` id="${anchor}"`), link).toBe(true);
  }
  expect([...files.keys()]).toContain(`${MANUAL}source/deploy/monitoring/alerts.yml`);
});

it("redirects to its start page, refuses unknown pages, and works without compression", async () => {
  const start = await fetch(MANUAL.slice(0, -1), { redirect: "manual" });
  expect(start.headers.get("Location")).toBe("manual/");
  expect((await fetch(`${MANUAL}nothing.html`)).status).toBe(404);
  const long = `${MANUAL}project/changelog.html`;
  const plain = await fetch(long, { headers: { "Accept-Encoding": "identity" } });
  expect(plain.headers.get("Content-Encoding")).toBeNull();
  expect(plain.headers.get("Cache-Control")).toBe("no-cache");
  expect(await plain.text()).toBe(await (await fetch(long)).text());
});

it.each([1440, 320])("opens a page's section and searches, at a width of %i", async width => {
  const { context, page, faults } = await visit(browser, "/rules", { viewport: { width, height: 800 } });
  await signIn(page);
  await picture(page, `manual-link-${width}`);
  const help = await page.getByRole("link", { name: "Help", exact: true }).getAttribute("href");
  await page.goto(help ?? "", { waitUntil: "commit" });
  await page.waitForURL(`${MANUAL}guides/web-ui.html#rules`);

  await page.goto(`${MANUAL}getting-started/concepts.html`);
  expect(await page.title()).toMatch(/Squall \d+\.\d+\.\S+ manual$/);
  await page
    .getByRole("img", { name: "Diagram" })
    .first()
    .evaluate((image: HTMLImageElement) => image.decode());
  await picture(page, `manual-page-${width}`);
  await page.getByRole("button", { name: "Toggle Searchbar" }).click();
  await page.getByRole("searchbox").pressSequentially("ldap");
  const result = page.locator('#mdbook-searchresults a[href*="authentication"][href$="#ldap"]');
  await result.waitFor();
  await picture(page, `manual-search-${width}`);
  await result.click();
  await page.locator("h2:target", { hasText: "LDAP" }).waitFor();
  await picture(page, `manual-result-${width}`);
  expect(faults).toEqual([]);
  await context.close();
});

/** Returns the questions for which none of the first five results has an address that matches the answer. */
async function unansweredOf(answers: Record<string, string>): Promise<string[]> {
  const { context, page } = await visit(browser, `${MANUAL}index.html`);
  await page.getByRole("button", { name: "Toggle Searchbar" }).click();
  const unanswered = [];
  for (const [question, answer] of Object.entries(answers)) {
    await page.getByRole("searchbox").fill(question);
    await page.keyboard.press("End");
    await page.locator("#mdbook-searchresults-header", { hasText: question }).waitFor();
    const links = await page
      .locator("#mdbook-searchresults a")
      .evaluateAll(all => all.slice(0, 5).map(link => link.getAttribute("href")?.replace(/\?[^#]*/, "")));
    if (!links.some(link => link?.match(answer))) unanswered.push(question);
  }
  await context.close();
  return unanswered;
}

it("has the answer to nine of ten questions among its first five results", async () => {
  const unanswered = await unansweredOf(questions);
  expect(unanswered.length, unanswered.join("; ")).toBeLessThanOrEqual(Object.keys(questions).length / 10);
});

// The first four questions were reported as misses, and the others are model-written. All answers are model-labelled.
// The ranking was tuned on these questions, so new ones are answered less often.
it("has the answer to three of four questions in everyday words among its first five results", async () => {
  const unanswered = await unansweredOf(everyday);
  expect(unanswered.length, unanswered.join("; ")).toBeLessThanOrEqual(Object.keys(everyday).length / 4);
});
