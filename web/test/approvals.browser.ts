import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { call, cancel, createWorkflow, finished, login, start } from "./api.ts";
import { asAdministrator, checkAccessibility, launch, picture, visit } from "./browser.ts";

let browser: Browser;

beforeAll(async () => {
  browser = await launch();
});

afterAll(() => browser.close());

const WORKFLOW = `version: 1.0
tasks:
  confirm:
    action: core.approve
    input:
      title: Delete old logs on web1?
      details: "/var is 97% full.\\n41 rotated files in /var/log/nginx take 12.4 GB."
      ttl: 30
`;

it("decides approvals in the list and by a link on a phone, and keeps the decisions", async () => {
  const api = await login(inject("base"), inject("password"));
  const signedIn = await asAdministrator(browser);
  await createWorkflow(api, "acme.free_disk", "orquesta", WORKFLOW);
  const workflow = await start(api, "acme.free_disk", {});
  const details = "The replica is 2 s behind. Writes stop for about a minute.";
  const linked = await start(api, "core.approve", { title: "Fail over the orders database?", details });
  const own = await start(api, "core.approve", { title: "Rotate the signing key?", allow_requester: false });

  const { context, page, faults } = await visit(browser, "/inquiries", signedIn);
  const card = (title: string) => page.getByRole("article").filter({ hasText: title });
  const logs = card("Delete old logs on web1?");
  for (const text of ["/var is 97% full.", "Requested by st2admin", /\d+ min left/])
    await logs.getByText(text).waitFor();
  const run = logs.getByRole("link", { name: "acme.free_disk › confirm" });
  expect(await run.getAttribute("href")).toBe(`/executions/${workflow.id}`);
  await card("Rotate").getByText("an approver other than the requester").waitFor();
  await logs.getByLabel("Comment").fill("We need them for the audit");
  await logs.getByRole("button", { name: "Reject" }).click();
  await logs.getByText("Rejected by st2admin").waitFor();
  expect((await finished(api, workflow.id)).status).toBe("failed");

  await page.reload();
  await page.getByRole("region", { name: "History" }).getByText("We need them for the audit").waitFor();
  await card("Fail over").waitFor();
  await checkAccessibility(page);
  await picture(page, "approvals");
  await cancel(api, own.id);
  await card("Rotate").getByText("Canceled").waitFor();

  const path = "/triggerinstances?trigger=core.st2.generic.inquiry";
  const events = await call<{ payload: { id: string; web_url: string } }[]>(api, "GET", path);
  const link = new URL(events.find(event => event.payload.id === linked.id)?.payload.web_url ?? "");
  const phone = await visit(browser, link.pathname, {
    ...signedIn,
    viewport: { width: 320, height: 640 },
    hasTouch: true,
    colorScheme: "dark",
  });
  await phone.page.getByText(details).waitFor();
  await checkAccessibility(phone.page);
  await picture(phone.page, "approval-320");
  await phone.page.getByRole("button", { name: "Approve" }).tap();
  await phone.page.getByText("Approved by st2admin").waitFor();
  expect((await finished(api, linked.id)).status).toBe("succeeded");
  await card("Fail over").getByText("Approved by st2admin").waitFor();
  expect([...faults, ...phone.faults]).toEqual([]);
  await phone.context.close();
  await context.close();
});

it("links the approvals of items from every workflow above them", async () => {
  const api = await login(inject("base"), inject("password"));
  const define = (name: string, task: object) =>
    createWorkflow(
      api,
      `acme.${name}`,
      "orquesta",
      JSON.stringify({ version: "1.0", tasks: { [name]: task } }),
    );
  await define("reboot_hosts", {
    with: "<% list(db1, db2) %>",
    action: "core.approve",
    input: { title: "Reboot <% item() %>?" },
  });
  await define("each_zone", { action: "acme.reboot_hosts" });
  await define("patch_all", { action: "acme.each_zone" });
  const root = await start(api, "acme.patch_all", {});
  const { context, page, faults } = await visit(
    browser,
    `/executions/${root.id}`,
    await asAdministrator(browser),
  );
  const links = page.getByRole("region", { name: "Pending approvals" });
  const form = page.getByRole("region", { name: "Reason" });
  const titles = async () =>
    (
      await links
        .or(form)
        .getByText(/^Reboot/)
        .allTextContents()
    ).sort();
  await expect.poll(titles).toEqual(["Reboot db1?", "Reboot db2?"]);
  await form.waitFor();
  await page.getByRole("button", { name: "Resume" }).waitFor({ state: "detached" });
  await picture(page, "nested-approvals");
  for (const action of ["acme.reboot_hosts", "acme.each_zone"]) {
    const [nested] = await call<{ id: string }[]>(api, "GET", `/executions?action=${action}`);
    await page.goto(`/executions/${nested?.id}`);
    await expect.poll(titles).toEqual(["Reboot db1?", "Reboot db2?"]);
  }
  await links.getByRole("link").first().click();
  await page.getByRole("article").getByRole("button", { name: "Approve" }).click();
  await page.getByText("Approved by st2admin").waitFor();
  await page.goto(`/executions/${root.id}`);
  await form.getByRole("button", { name: "Approve" }).click();
  expect((await finished(api, root.id)).status).toBe("succeeded");
  expect(faults).toEqual([]);
  await context.close();
});

it("marks a workflow that succeeded after a rejection in a nested workflow", async () => {
  const api = await login(inject("base"), inject("password"));
  const handled = `${WORKFLOW}    next: [{when: <% failed() %>, do: noop}]\n`;
  await createWorkflow(api, "acme.ask_first", "orquesta", handled);
  await createWorkflow(
    api,
    "acme.clean_up",
    "orquesta",
    "version: 1.0\ntasks: {ask: {action: acme.ask_first}}\n",
  );
  const { context, page, faults } = await visit(browser, "/", await asAdministrator(browser));
  for (const name of ["Approve", "Reject"]) {
    const { id } = await start(api, "acme.clean_up", {});
    await page.goto(`/executions/${id}`);
    await page.getByLabel("Comment").fill("Asked the auditors");
    await page.getByRole("button", { name, exact: true }).click();
    expect((await finished(api, id)).status).toBe("succeeded");
  }
  await page
    .getByRole("region", { name: "Rejection" })
    .getByText("Rejected by st2admin: Asked the auditors")
    .waitFor();
  await picture(page, "rejected-run");
  await page.goto("/executions?action=acme.clean_up");
  const rows = page.getByRole("row", { name: /acme\.clean_up/ });
  await rows.first().getByText("Not approved").waitFor();
  expect(await rows.nth(1).textContent()).not.toContain("Not approved");
  await checkAccessibility(page);
  await picture(page, "rejected-in-list");

  const lookup = /\/api\/v1\/executions.*core\.approve/;
  await page.route(lookup, route => route.fulfill({ status: 500, json: { faultstring: "Database error" } }));
  await page.reload();
  await rows.first().getByText("Couldn't check approvals").waitFor();
  await rows.first().getByRole("link").click();
  await page.reload();
  const alert = page.getByRole("alert").filter({ hasText: "Couldn't check approvals" });
  await alert.getByText("Database error").waitFor();
  await picture(page, "rejection-unknown");
  await page.unroute(lookup);
  await alert.getByRole("button", { name: "Try again" }).click();
  await page.getByRole("region", { name: "Rejection" }).waitFor();
  expect(faults).toEqual([]);
  await context.close();
});

it("shows a long diff in color, to its last line", async () => {
  const api = await login(inject("base"), inject("password"));
  const change = (host: number) =>
    `[web${host}] changed: Configure nginx\n--- before: /etc/nginx/nginx.conf\n+++ after: nginx.conf.j2\n` +
    `@@ -1,3 +1,3 @@\n user www-data;\n-worker_processes 2;\n+worker_processes ${host};\n pid /run/nginx.pid;\n\n`;
  const details = Array.from({ length: 1000 }, (_, index) => change(index + 3)).join("");
  const { id } = await start(api, "core.approve", { title: "Reconfigure nginx?", details });
  const { context, page, faults } = await visit(browser, "/inquiries", await asAdministrator(browser));
  await page.getByText("Lines: 1,000 added, 1,000 removed").waitFor();
  await picture(page, "approval-diff");
  const diff = page.getByRole("figure", { name: "Details" });
  expect((await diff.textContent())?.trim()).toBe(details.trim());
  const colorOfLast = (tag: string) =>
    diff
      .locator(tag)
      .last()
      .evaluate(line => getComputedStyle(line).backgroundColor);
  expect(new Set(await Promise.all(["ins", "del", "span"].map(colorOfLast))).size).toBe(3);
  await cancel(api, id);
  expect(faults).toEqual([]);
  await context.close();
});
