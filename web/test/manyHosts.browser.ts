/** The list of hosts and the choices of forms, with more hosts than fit on a page. */
import type { Page } from "playwright-core";
import { expect, it, onTestFinished } from "vitest";
import { call, login, TIMEOUT } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { createData, PASSWORD, removeData, startNode } from "./node.ts";
import { servePages } from "./pages.ts";

const HOSTS = 130;
const nameOf = (number: number): string => `web${String(number).padStart(3, "0")}`;

/** Returns the numbers of entries in the responses with hosts or choices, as they arrive. */
function countEntries(page: Page): number[] {
  const counts: number[] = [];
  page.on("response", async response => {
    if (!/\/api\/v1\/(hosts|host_choices)$/.test(new URL(response.url()).pathname)) return;
    const entries: unknown[] | null = await response.json().catch(() => null);
    if (entries) counts.push(entries.length);
  });
  return counts;
}

it("loads hosts in pages, searches all of them, and shows a failed test", async () => {
  const data = createData();
  onTestFinished(() => removeData(data));
  const node = await startNode(data, {}, "127.0.0.1:0");
  onTestFinished(node.stop);
  const api = await login(node.base, PASSWORD);
  await call(api, "POST", "/ssh_keys", { name: "web" });
  for (let number = 0; number < HOSTS; number++) {
    const host = { address: "127.0.0.1", port: 1, key: "web", groups: ["web", `rack${number % 2}`] };
    await call(api, "PUT", `/hosts/${nameOf(number)}`, host);
  }
  for (const name of ["web001", "web125"]) await call(api, "POST", `/hosts/${name}/test`);
  await call(api, "PUT", "/hosts/web001/maintenance", { reason: "new disk" });
  const pages = await servePages(node.base);
  onTestFinished(pages.close);
  const browser = await launch();
  onTestFinished(() => browser.close());
  const { page, faults } = await visit(browser, "/", { baseURL: pages.base });
  await signIn(page);
  const counts = countEntries(page);
  const rows = page.getByRole("table", { name: "Hosts" }).locator("tbody tr");
  const expectRows = (count: number) => expect.poll(() => rows.count(), { timeout: TIMEOUT }).toBe(count);

  await page.goto("/hosts");
  await page.getByRole("button", { name: "80 more" }).waitFor();
  await expect.poll(() => counts).toEqual([50]);
  await page
    .getByRole("row", { name: /web001.*In maintenance: new disk.*Login test failed.*Failed/ })
    .waitFor();
  await page.getByRole("row", { name: /web002.*In service.*Not tested/ }).waitFor();
  await checkAccessibility(page);
  await picture(page, "many-hosts-list");
  for (const count of [100, HOSTS]) {
    await rows.last().evaluate(row => row.scrollIntoView({ block: "center" }));
    await expectRows(count);
  }
  expect(await page.getByRole("button", { name: /\d more/ }).count()).toBe(0);

  const search = page.getByLabel("Search hosts");
  await search.fill("nothing");
  await page.getByText('No hosts match "nothing"').waitFor();
  await search.fill("failed web1");
  await expectRows(1);
  await page.getByRole("link", { name: "web125" }).click();
  await page.getByRole("region", { name: "Failed login test" }).getByText("Connection:").waitFor();
  await checkAccessibility(page);
  await picture(page, "many-hosts-failed-test");

  await page.goto("/actions/core.remote");
  const picker = page.getByRole("combobox", { name: "Add a host or group" });
  await picker.click();
  await page.getByText("Type to search 83 more.").waitFor();
  await checkAccessibility(page);
  await picture(page, "many-hosts-choices");
  await page.getByRole("option", { name: "group:rack0 (65 hosts)" }).click();
  await picker.pressSequentially("web129");
  await page.getByRole("option", { name: "host:web129", selected: true }).waitFor();
  await picker.press("Enter");
  expect(await page.getByLabel(/^hosts/).inputValue()).toBe("group:rack0,host:web129");
  expect(Math.max(...counts)).toBe(50);
  expect(faults).toEqual([]);
});
