/** What people come for, in as few steps as the pages promise. Filling in a form is one step. */
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import {
  type Api,
  call,
  cancel,
  clone,
  definitionOf,
  finished,
  get,
  limitToOne,
  login,
  start,
} from "./api.ts";
import { asAdministrator, launch, visit } from "./browser.ts";

let browser: Browser;
let api: Api;
let signedIn: BrowserContextOptions;

beforeAll(async () => {
  browser = await launch();
  api = await login(inject("base"), inject("password"));
  signedIn = await asAdministrator(browser);
});

afterAll(() => browser?.close());

/** Counts what somebody does on a page. */
class User {
  steps = 0;

  constructor(readonly page: Page) {}

  async click(target: Locator): Promise<void> {
    this.steps++;
    await target.click();
  }

  async press(key: string): Promise<void> {
    this.steps++;
    await this.page.keyboard.press(key);
  }

  async write(target: Locator, text: string): Promise<void> {
    this.steps++;
    await target.fill(text);
  }
}

/** Opens a page, and checks how many steps lead to the goal. */
async function within(
  steps: number,
  path: string,
  reach: (user: User, page: Page) => Promise<void>,
): Promise<void> {
  const { context, page, faults } = await visit(browser, path, signedIn);
  const user = new User(page);
  await reach(user, page);
  expect(user.steps).toBeLessThanOrEqual(steps);
  expect(faults).toEqual([]);
  await context.close();
}

const log = (page: Page): Locator => page.getByRole("region", { name: "Log" });
const button = (page: Page | Locator, name: string): Locator =>
  page.getByRole("button", { name, exact: true });
const idOf = (url: URL): string | undefined => /executions\/([0-9a-f]{24})$/.exec(url.pathname)?.[1];

/** Waits until the page of another execution than this one is open, and returns its id. */
async function another(page: Page, before?: string): Promise<string> {
  await page.waitForURL(url => ![undefined, before].includes(idOf(url)));
  return idOf(new URL(page.url())) ?? "";
}

async function release(version: string, health = "failing"): Promise<string> {
  const { id } = await start(api, "acme.release", { version, health });
  await finished(api, id);
  return id;
}

it("1: why did it fail?", async () => {
  const id = await release("7.1");
  const reason = "connection refused: 10.0.0.7:5432";
  await within(2, "/", async (user, page) => {
    await user.click(page.getByRole("navigation", { name: "Status" }).getByRole("link", { name: "Failed" }));
    await user.click(page.getByRole("row", { name: /acme\.release.*7\.1/ }).getByRole("link"));
    await log(page).getByText(reason).waitFor();
  });
  await within(0, `/executions/${id}`, async (_, page) => log(page).getByText(reason).waitFor());
});

it("2 and 4: run an action by hand, and see how it gets on", async () => {
  await within(5, "/executions", async (user, page) => {
    await page.getByRole("navigation", { name: "Pages" }).waitFor();
    await user.press("Control+k");
    await user.write(page.locator("dialog input"), "core loc");
    await page
      .getByRole("option", { name: /core\.local/ })
      .first()
      .waitFor();
    await user.press("Enter");
    await user.write(page.getByLabel("cmd"), "echo job two");
    await user.press("Control+Enter");
    await log(page).getByText("job two", { exact: true }).waitFor();
  });
});

it("3: run it again, as it was or with other values", async () => {
  const id = await release("7.3");
  await within(2, `/executions/${id}`, async (user, page) => {
    await user.click(button(page, "Re-run"));
    await user.click(button(page.getByRole("dialog"), "Re-run"));
    expect((await finished(api, await another(page, id))).status).toBe("failed");
  });
  const next = await release("7.4");
  await within(4, `/executions/${next}`, async (user, page) => {
    await user.click(button(page, "Re-run"));
    await user.click(page.getByRole("link", { name: "Change input" }));
    await user.write(page.getByLabel("health"), "fine");
    await user.click(button(page, "Run"));
    expect((await finished(api, await another(page, next))).status).toBe("succeeded");
  });
});

it("5: why does it wait?", async () => {
  await clone(api, "hold", "queue");
  await limitToOne(api, "queue");
  const ids: string[] = [];
  for (let count = 0; count < 2; count++) ids.push((await start(api, "acme.queue", {})).id);
  await within(1, "/executions?action=acme.queue", async (user, page) => {
    const reason = page.getByText("1st in queue for policy acme.one-queue");
    await reason.waitFor();
    await user.click(reason);
    expect(await get(api, await another(page))).toMatchObject({ status: "running" });
  });
  for (const id of ids.reverse()) await cancel(api, id);
});

it("6: why did my rule not fire?", async () => {
  await call(api, "POST", "/triggertypes", {
    pack: "acme",
    name: "load",
    payload_schema: { type: "object" },
  });
  const criteria = { "trigger.level": { type: "gt", pattern: 5 } };
  const rule = { pack: "acme", name: "overload", enabled: true, trigger: { type: "acme.load" }, criteria };
  await call(api, "POST", "/rules", { ...rule, action: { ref: "core.noop" } });
  await call(api, "POST", "/triggerinstances", { trigger: "acme.load", payload: { level: 3 } });
  await within(2, "/rules", async (user, page) => {
    await user.click(page.getByRole("link", { name: "overload", exact: true }));
    await page.getByRole("region", { name: "Recent events" }).getByText("trigger.level was 3").waitFor();
  });
});

it("7: answer a question", async () => {
  const ask = async (question: string): Promise<string> => {
    const properties = { why: { type: "string", description: question, required: true } };
    return (await start(api, "core.ask", { schema: { type: "object", properties } })).id;
  };
  const answered = async (id: string): Promise<void> => {
    expect(await finished(api, id)).toMatchObject({ result: { response: { why: "Because" } } });
  };
  const first = await ask("Who sent the link?");
  await within(2, `/executions/${first}`, async (user, page) => {
    await user.write(page.getByRole("textbox", { name: "why" }), "Because");
    await user.click(button(page, "Submit"));
    await answered(first);
  });
  const second = await ask("Who found it?");
  await within(3, "/executions", async (user, page) => {
    await user.click(
      page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: /^Approvals\s*\d+$/ }),
    );
    const question = page.getByRole("article").filter({ hasText: "Who found it?" });
    await user.write(question.getByRole("textbox", { name: "why" }), "Because");
    await user.click(question.getByRole("button", { name: "Submit" }));
    await answered(second);
  });
});

it("8: change a workflow and try it", async () => {
  await clone(api, "release", "tried");
  const { id } = await start(api, "acme.tried", { version: "7.8", health: "fine" });
  await finished(api, id);
  await within(5, `/executions/${id}`, async (user, page) => {
    await user.click(page.getByRole("link", { name: "Edit", exact: true }));
    await page.getByRole("region", { name: "Problems" }).waitFor();
    await user.click(page.getByRole("link", { name: "YAML", exact: true }));
    await page.getByRole("textbox", { name: "Source of acme.tried" }).click();
    await page.keyboard.press("Control+End");
    await page.keyboard.type("  # tried");
    user.steps++;
    await page.getByRole("status").getByText("Unsaved changes").waitFor();
    await user.press("Control+s");
    await page.getByRole("status").getByText("Saved", { exact: true }).waitFor();
    await user.press("Control+Enter");
    const again = await another(page, id);
    expect(await finished(api, again)).toMatchObject({ status: "succeeded", parameters: { version: "7.8" } });
  });
  expect(await definitionOf(api, "acme.tried")).toContain("  # tried");
});

it("9: stop many", async () => {
  const ids: string[] = [];
  for (let count = 0; count < 3; count++) {
    const body = { action: "core.echo", parameters: { message: "much later" }, delay: 3_600_000 };
    ids.push((await call<{ id: string }>(api, "POST", "/executions", body)).id);
  }
  await within(5, "/executions", async (user, page) => {
    const conditions = "status:requested,scheduled,delayed action:core.echo";
    await user.write(page.getByRole("combobox", { name: /^Filter by/ }), conditions);
    await user.press("Enter");
    await user.click(button(page, "Select all 3"));
    await user.click(button(page, "Cancel"));
    await user.click(button(page, "Cancel 3"));
    for (const id of ids) expect((await finished(api, id)).status).toBe("canceled");
  });
});

it("10: install and set up a pack", async () => {
  await within(5, "/", async (user, page) => {
    await user.click(page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Packs" }));
    await user.write(page.getByLabel("Search packs"), "lamp");
    await user.click(button(page, "Install lamp"));
    await user.write(page.getByLabel("brightness"), "low");
    await page.getByRole("list", { name: "Nodes" }).getByText("Deployed").waitFor();
    await user.click(button(page, "Save configuration"));
    await page.getByText("Saved.").waitFor();
  });
});
