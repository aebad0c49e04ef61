/** Schedule, Notify and Require approval on the page of an action. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { type Api, call, fileOf, finished, get, login, run } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { expectInvalid } from "./fields.ts";
import { createData, defineAccess, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";
import { exportValidPack } from "./validation.ts";

const SECRET = `p'a"ss {{ wörd }} \\n`;
const DEFINITIONS = {
  "assignments/st2admin.yaml": { username: "st2admin", roles: ["system_admin"] },
  "assignments/stanley.yaml": { username: "stanley", roles: ["admin"] },
  "assignments/sam.yaml": { username: "sam", roles: ["planner"] },
  "roles/planner.yaml": {
    name: "planner",
    permission_grants: [
      { resource_uid: "pack:ops", permission_types: ["action_execute", "rule_all"] },
      { permission_types: ["rule_list", "stream_view"] },
    ],
  },
  "teams/dba.yaml": { name: "dba", packs: ["db"], keys: ["dba_*"], maintainers: ["ana"] },
};

let browser: Browser;
let data: string;
let node: TestNode;
let pages: Pages;
let api: Api;
let page: Page;
let faults: string[];

/** Adds an action that prints the hash of its secret. */
async function addAction(pack: string, name: string): Promise<void> {
  const parameters = {
    token: { type: "string", secret: true, position: 0 },
    days: { type: "integer", maximum: 30, position: 1 },
  };
  const action = {
    name,
    description: "Prints a hash.",
    runner_type: "local-shell-script",
    entry_point: "hash.sh",
    parameters,
  };
  const files = {
    [`actions/${name}.yaml`]: JSON.stringify(action),
    "actions/hash.sh": '#!/bin/sh\nprintf %s "$1" | sha256sum\n',
  };
  await call(api, "PUT", `/packs/${pack}/files`, { files });
}

beforeAll(async () => {
  data = createData();
  node = await startNode(
    data,
    { SQUALL_RBAC__ENABLE: "true", SQUALL_SYSTEM__USER_REQUIRED: "false" },
    "127.0.0.1:0",
  );
  defineAccess(data, DEFINITIONS, ["ana", "sam"]);
  api = await login(node.base, PASSWORD);
  for (const ref of ["ops", "db"]) await call(api, "POST", "/packs", { ref });
  pages = await servePages(node.base);
  browser = await launch();
});

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await picture(page, `setup-failure-${task.id}`);
  await page.context().close();
  expect(faults).toEqual([]);
});

afterAll(async () => {
  await browser?.close();
  await pages?.close();
  await node?.stop();
  if (data) removeData(data);
});

async function enter(user: string, path: string): Promise<void> {
  ({ page, faults } = await visit(browser, path, { baseURL: pages.base }));
  await signIn(page, user, PASSWORD);
}

const dialog = (): Locator => page.getByRole("dialog").last();
const field = (label: string): Locator => dialog().getByLabel(label, { exact: true });
const button = (name: string): Locator => dialog().getByRole("button", { name, exact: true });

async function open(name: string): Promise<void> {
  await page.keyboard.press("Escape");
  await page.waitForURL(url => url.search === "");
  await page.getByRole("button", { name, exact: true }).click();
}

async function saveSchedule(): Promise<void> {
  await button("Save schedule").click();
  await page.getByText("Schedule saved.").waitFor();
}

async function tick(rule: string): Promise<string> {
  await call(api, "POST", `/schedules/${rule}/run`);
  const find = async () =>
    (await call<{ execution_id?: string }[]>(api, "GET", `/ruleenforcements?rule_ref=${rule}`))[0]
      ?.execution_id;
  await expect.poll(find).toBeTruthy();
  return (await find()) ?? "";
}

async function expectSecretArrives(rule: string): Promise<void> {
  const { result } = await finished(api, await tick(rule));
  expect(JSON.stringify(result)).toContain(createHash("sha256").update(SECRET).digest("hex"));
}

it("explains invalid input, keeps what was typed, and keeps secrets out of the pack", async () => {
  await addAction("ops", "backup");
  await enter("st2admin", "/actions/ops.backup?open=schedule");
  await field("Repeat").selectOption("Cron expression");
  await field("Expression").fill("61 * * * *");
  await expectInvalid(field("Expression"), /61/);
  await field("Repeat").selectOption("Every month");
  await field("Day").selectOption("Last day");
  await field("Schedule name").fill("../monthly");
  await expectInvalid(field("Schedule name"), /letters/);
  await field("Schedule name").fill("monthly");
  await field("days").fill("99");
  await field("token").fill(SECRET);
  await button("Save schedule").click();
  await expectInvalid(field("days"), /30/);
  await checkAccessibility(page);
  await picture(page, "setup-invalid");
  expect(await call(api, "GET", "/keys?prefix=ops.monthly")).toEqual([]);
  expect(await page.evaluate(() => JSON.stringify([sessionStorage, localStorage]))).not.toContain("wörd");

  await open("Schedule");
  await field("Day").waitFor();
  await page.reload();
  expect([await field("Day").inputValue(), await field("days").inputValue()]).toEqual(["last", "99"]);
  await field("days").fill("7");
  await field("token").fill(SECRET);
  await button("Save schedule").dblclick();
  await page.getByText("Schedule saved.").waitFor();
  await picture(page, "setup-list");
  expect(await call(api, "GET", "/keys?prefix=ops.monthly")).toMatchObject([{ secret: true }]);
  expect(JSON.stringify(exportValidPack(api, "ops"))).not.toContain("wörd");
  await expectSecretArrives("ops.monthly");

  await button("Add schedule").click();
  await field("Schedule name").fill("monthly");
  await button("Save schedule").click();
  await expectInvalid(field("Schedule name"), /already has/);
});

it("lets a maintainer add, edit and remove a schedule with a secret", async () => {
  await addAction("db", "dump");
  await enter("ana", "/actions/db.dump?open=schedule");
  await field("token").fill(SECRET);
  await saveSchedule();
  await button("Edit db.dump_schedule").click();
  await field("Time").fill("23:00");
  const path = "rules/dump_schedule.yaml";
  const theirs = `# Agreed with support.\ndescription: Nightly\n${await fileOf(api, "db", path)}`;
  await call(api, "PUT", "/packs/db/files", { files: { [path]: theirs } });
  await button("Save schedule").click();
  await page.getByText("Someone else changed this").waitFor();
  await saveSchedule();
  expect(await fileOf(api, "db", path)).toBe(theirs.replace("hour: 9", "hour: 23"));
  await expectSecretArrives("db.dump_schedule");

  await button("Remove db.dump_schedule").click();
  await button("Remove").waitFor();
  await page.keyboard.press("Escape");
  await button("Remove db.dump_schedule").click();
  await button("Remove").click();
  await page.getByText("Schedule removed.").waitFor();
  await expect(fileOf(api, "db", path)).rejects.toThrow("404");
  expect(await call(api, "GET", "/rules?pack=db")).toEqual([]);
});

it("saves to the database for a user who can't write the pack's files", async () => {
  await addAction("ops", "report");
  await enter("sam", "/actions/ops.report?open=schedule");
  await field("token").fill(SECRET);
  await button("Save schedule").click();
  await expectInvalid(field("token"), /permission/);
  await field("token").clear();
  await saveSchedule();
  expect(await call(api, "GET", "/rules/ops.report_schedule")).toMatchObject({
    metadata_file: "",
    enabled: true,
  });
  expect(await page.getByRole("button", { name: /Share|Require approval/ }).count()).toBe(0);
});

it("requires approval of scheduled runs too, and says so", async () => {
  await addAction("ops", "purge");
  await enter("st2admin", "/actions/ops.purge?open=schedule");
  await saveSchedule();
  await open("Require approval");
  await page.getByText("Scheduled runs need approval too.").waitFor();
  await field("Approvers").fill("smaa");
  await page.getByText("No user named smaa").waitFor();
  await field("Expires after").fill("soon");
  await expectInvalid(field("Expires after"), /duration/);
  await checkAccessibility(page);
  await picture(page, "setup-approval");
  await field("Expires after").fill("2h");
  await button("Require approval").click();
  await page.getByText("Approval is now required.").waitFor();
  await page.getByText("No user named smaa").waitFor();
  await open("Approval required");
  await button("Edit").click();
  expect(await field("Expires after").inputValue()).toBe("2h");
  await field("Approvers").clear();
  await button("Save").click();
  await dialog().getByText("already waiting keep their approvers").waitFor();
  await dialog().getByText("Needs approval by anyone, except the requester").waitFor();
  expect(exportValidPack(api, "ops")["policies/purge_approval.yaml"]).toContain("ttl: 120");

  const id = await tick("ops.purge_schedule");
  await expect.poll(async () => (await get(api, id)).status).toBe("delayed");
  const approver = await visit(browser, "/", { baseURL: pages.base });
  await signIn(approver.page, "sam", PASSWORD);
  await approver.page.getByRole("link", { name: "Run ops.purge?" }).click();
  await approver.page.getByRole("button", { name: "Approve" }).click();
  expect((await finished(api, id)).status).toBe("succeeded");
  await approver.context.close();

  await button("Remove").click();
  await page
    .getByRole("dialog", { name: "Stop requiring approval?" })
    .getByRole("button", { name: "Remove" })
    .click();
  await page.getByText("Approval is no longer required.").waitFor();
  await run(api, "ops.purge", {});
});

it("shows the files to commit for a pack from git, and changes nothing", async () => {
  const repository = join(data, "repository");
  const add = (path: string, text: string): void => {
    mkdirSync(dirname(join(repository, path)), { recursive: true });
    writeFileSync(join(repository, path), text);
  };
  const deploy = async (): Promise<void> => {
    for (const command of [
      ["init", "-q"],
      ["add", "."],
      ["commit", "-qm", "Change"],
    ]) {
      execFileSync("git", ["-c", "user.name=Ana", "-c", "user.email=ana@example.org", ...command], {
        cwd: repository,
      });
    }
    await run(api, "packs.install", { packs: [`file://${repository}`] });
  };
  cpSync(resolve("test/packs/lamp"), repository, { recursive: true });
  add("actions/dim.yaml", "name: dim\nrunner_type: noop\n");
  await deploy();
  await enter("st2admin", "/actions/lamp.dim?open=schedule");
  const takeFile = async (): Promise<void> => {
    await button("Show file to commit").click();
    add(
      await dialog().getByRole("status").locator("code").innerText(),
      await dialog().locator("pre").innerText(),
    );
  };
  await takeFile();
  await picture(page, "setup-git");
  // As over plain HTTP, where browsers have no clipboard API.
  await page.evaluate(() => Object.defineProperty(navigator, "clipboard", { value: undefined }));
  await button("Copy file").click();
  await open("Require approval");
  await field("Approvers").press("ControlOrMeta+V");
  expect(await field("Approvers").inputValue()).toContain("name: dim_schedule");
  await field("Approvers").clear();
  await takeFile();
  for (const list of ["/packs/lamp/drift", "/rules?pack=lamp", "/policies?pack=lamp"]) {
    expect(await call(api, "GET", list), list).toEqual([]);
  }
  await deploy();
  await open("Schedule");
  await page.reload();
  await page.getByText("each scheduled run waits").waitFor();
  await button("Remove lamp.dim_schedule").click();
  await page.getByText("Delete rules/dim_schedule.yaml in its repository").waitFor();
});

it("saves to the default pack for a bundled action, despite an expired session and a concurrent edit", async () => {
  await enter("st2admin", "/actions/core.noop?open=schedule");
  await page.setViewportSize({ width: 320, height: 700 });
  await field("Repeat").selectOption("Every week");
  await field("Next runs").waitFor();
  expect(await dialog().evaluate(box => box.scrollWidth - box.clientWidth)).toBe(0);
  await picture(page, "setup-phone");
  const beforeWrite = (interfere: () => Promise<unknown>) =>
    page.route("**/packs/default/files", route => interfere().then(() => route.continue()), { times: 1 });
  await beforeWrite(() => page.request.delete("/auth/v1/session", { headers: { Origin: pages.base } }));
  await button("Save schedule").click();
  await signIn(page, "st2admin", PASSWORD);
  await beforeWrite(() => call(api, "PUT", "/packs/default/files", { files: { "README.md": "Ours" } }));
  await saveSchedule();
  expect(await fileOf(api, "default", "rules/noop_schedule.yaml")).toContain("mon,tue,wed,thu,fri");
});

it("says which routes report on an action, and adds it to another", async () => {
  await addAction("ops", "watched");
  const route = { name: "hook", webhook: { url: "https://example.test/a" }, events: ["failed"] };
  for (const [pack, scope] of [
    ["ops", { actions: ["ops.backup"] }],
    ["db", { packs: ["*"] }],
  ] as const) {
    const files = { "routes/hook.yaml": JSON.stringify({ ...route, ...scope }) };
    await call(api, "PUT", `/packs/${pack}/files`, { files });
  }
  await enter("st2admin", "/actions/ops.watched?open=notify");
  // Its patterns match, but the route of a team sees only that team's work.
  await dialog().getByText("db.hook doesn't report").waitFor();
  await dialog().getByText("ops.hook doesn't report").waitFor();
  await picture(page, "setup-routes");
  await button("Use this route").click();
  await dialog().getByText("ops.hook reports").waitFor();
  expect(await fileOf(api, "ops", "routes/hook.yaml")).toMatch(/ops\.backup.*ops\.watched/s);
});
