/** An administrator writes the first action of an empty installation. `sam` may only run it. */
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { type Api, call, login, run } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { expectInvalid, retype } from "./fields.ts";
import { createData, defineAccess, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";
import { exportValidPack } from "./validation.ts";

const DEFINITIONS = {
  "assignments/st2admin.yaml": { username: "st2admin", roles: ["admin"] },
  "assignments/sam.yaml": { username: "sam", roles: ["runner"] },
  "teams/db.yaml": { name: "db", packs: ["db"], maintainers: ["ana"] },
  "roles/runner.yaml": {
    name: "runner",
    permission_grants: [
      { resource_uid: "action:scripts:clear_cache", permission_types: ["action_execute", "action_view"] },
    ],
  },
};
const SCRIPT =
  'import os, sys\nsite = sys.argv[1]\nprint("Cleared", site, "with", os.environ["API_TOKEN"])\n';
const SITE = `Zoë's "shop" $(id) {{ 6 * 7 }}`;

let browser: Browser;
let data: string;
let node: TestNode;
let pages: Pages;
let api: Api;
let page: Page;
let faults: string[];

beforeAll(async () => {
  data = createData();
  rmSync(join(data, "packs/acme"), { recursive: true });
  node = await startNode(
    data,
    { SQUALL_RBAC__ENABLE: "true", SQUALL_SYSTEM__USER_REQUIRED: "false" },
    "127.0.0.1:0",
  );
  defineAccess(data, DEFINITIONS, ["ana", "sam"]);
  api = await login(node.base, PASSWORD);
  pages = await servePages(node.base);
  browser = await launch();
  ({ page, faults } = await visit(browser, "/", { baseURL: pages.base }));
  await signIn(page);
});

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await picture(page, "authoring-failure");
  expect(faults).toEqual([]);
});

afterAll(async () => {
  await browser?.close();
  await pages?.close();
  await node?.stop();
  removeData(data);
});

const field = (label: string) => page.getByLabel(label, { exact: true });
const button = (name: string, on = page) => on.getByRole("button", { name, exact: true });
const region = (name: string) => page.getByRole("region", { name, exact: true });

async function review(name: string): Promise<void> {
  await picture(page, `authoring-${name}`);
  await checkAccessibility(page);
}

it("leads from the start page to a script that is tried, fixed and tried again", async () => {
  await region("Get started").waitFor();
  await review("start");
  await page.getByRole("link", { name: "New action" }).click();
  await field("Title").fill("Clear cache");
  await retype(field("Script"), SCRIPT.replace("print", "prnt"));
  await button("Add $1").click();
  await button("Add $API_TOKEN").click();
  await field("Value").selectOption("stored");
  await field("Time limit").fill("90");
  await button("Save and try").click();
  await expectInvalid(field("Time limit"), /unit/);
  await review("invalid");
  await page.reload();
  await field("Time limit").fill("90 min");
  await button("Save and try").dblclick();

  await region("Try it").getByLabel("Site").fill(SITE);
  await page.getByRole("link", { name: "the pack's configuration" }).click();
  await page.getByLabel("api_token_for_clear_cache").fill("hunter2-hunter2");
  const configured = page.waitForResponse(response => response.request().method() === "PUT");
  await button("Save configuration").click();
  await configured;
  await page.goBack();
  await button("Run").click();
  await region("Preview").getByText("NameError").first().waitFor();
  await review("failed");
  await retype(field("Script"), SCRIPT);
  await button("Save and run").click();
  await region("Preview").getByText(`Cleared ${SITE} with ********`).waitFor();
  expect(exportValidPack(api, "scripts")["pack.yaml"]).toContain("edition: 2");
});

it("gives a stored secret to the runs of a user who can't read it", async () => {
  const sam = await visit(browser, "/actions/scripts.clear_cache", { baseURL: pages.base });
  await signIn(sam.page, "sam");
  await sam.page.getByLabel("Site").fill("{{ api_token | upper }}");
  expect(await sam.page.getByRole("link", { name: "Edit" }).count()).toBe(0);
  await button("Run", sam.page).click();
  await sam.page.getByText("Cleared {{ api_token | upper }} with ********").first().waitFor();
  await sam.context.close();
});

it("shows another person's change before it overwrites it", async () => {
  await retype(field("Script"), `${SCRIPT}print("mine")\n`);
  const files = { "actions/clear_cache_script.py": '#!/usr/bin/env python3\nprint("theirs")\n' };
  await call(api, "PUT", "/packs/scripts/files", { files });
  await page.reload();
  await button("Save").click();
  await page.getByRole("alert", { name: "Edit conflict" }).getByText("theirs").waitFor();
  await button("Overwrite").click();
  await page.getByText("Saved", { exact: true }).waitFor();
  expect(exportValidPack(api, "scripts")["actions/clear_cache_script.py"]).toContain("mine");
});

it("refuses a name that is taken, and shows the files for a pack from git", async () => {
  await page.goto("/");
  await region("Get started").getByRole("link", { name: "Add a schedule" }).waitFor();
  await review("progress");
  const cwd = join(data, "offered/lamp");
  const commit =
    "git init -q && git add . && git -c user.name=a -c user.email=a@example.org commit -qm First";
  execFileSync("sh", ["-c", commit], { cwd });
  await run(api, "packs.install", { packs: [`file://${cwd}`] });
  await page.goto("/actions/new");
  await field("Title").fill("Clear cache");
  await retype(field("Script"), "uptime");
  await field("Run on").selectOption("hosts");
  await field("Hosts").fill("web1\nweb2, deploy@web3");
  await button("Save").click();
  await expectInvalid(field("Name"), /already has/);
  await field("Pack").fill("lamp");
  await button("Save").click();
  await page.getByText("comes from git").waitFor();
  await page.getByText("web1,web2,deploy@web3").waitFor();
  await review("git");
});

it("keeps a script's defaults and order, and warns of an edit that breaks a schedule", async () => {
  await button("Discard changes").click();
  await button("Discard").click();
  await field("Title").fill("Backup");
  await retype(field("Script"), `echo "$SITE \${DAYS:-7} $AREA"`);
  for (const name of ["SITE", "DAYS", "AREA"]) await button(`Add $${name}`).click();
  await button("Save").click();
  await page.waitForURL("**/actions/scripts.backup");
  const labels = page.locator("label", { hasText: /^(Site|Days|Area)/ });
  await expect.poll(async () => (await labels.allInnerTexts()).join()).toMatch(/Site.*Days.*Area/s);
  await call(api, "POST", "/rules", {
    pack: "scripts",
    name: "daily",
    enabled: true,
    trigger: { type: "core.st2.IntervalTimer", parameters: { unit: "days", delta: 1 } },
    action: { ref: "scripts.backup", parameters: { site: "a", area: "b" } },
  });
  await page.getByRole("link", { name: "Edit", exact: true }).click();
  expect(await field("Default").nth(1).inputValue()).toBe("7");
  await page.getByRole("group", { name: "Parameter 1" }).getByLabel("Name", { exact: true }).fill("shop");
  await button("Save").click();
  await page.waitForURL("**/actions/scripts.backup");
  await labels.first().waitFor();
  await region("Findings").getByText("The rule scripts.daily can't run scripts.backup").waitFor();
});

it("lets a maintainer create only the team's pack", async () => {
  await page.context().close();
  ({ page, faults } = await visit(browser, "/actions", { baseURL: pages.base }));
  await signIn(page, "ana");
  await page.getByRole("link", { name: "New action" }).click();
  await field("Title").fill("Count rows");
  await retype(field("Script"), 'echo "$(wc -l <"$ROWS") rows"');
  await button("Add $ROWS").click();
  await field("Type").selectOption("File");
  expect(await field("Pack").inputValue()).toBe("db");
  await field("Pack").fill("scripts");
  await button("Save").click();
  await expectInvalid(field("Pack"), /permission/);
  await field("Pack").fill("db");
  await button("Save and try").click();
  const file = { name: "a b.csv", mimeType: "text/csv", buffer: Buffer.from("a\nb\n") };
  await region("Try it").getByLabel("Rows").setInputFiles(file);
  // The node replaces the space. The original name shows only during the upload.
  await region("Try it").getByText("a_b.csv").waitFor();
  await button("Run").click();
  await region("Preview").getByText("2 rows").waitFor();
});
