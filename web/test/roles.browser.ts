import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Api, call, cancel, limitToOne, login, run, setKey, start, TIMEOUT } from "./api.ts";
import { checkAccessibility, launch, openWhole, picture, signIn, visit } from "./browser.ts";
import { createData, defineAccess, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";

let browser: Browser;
let data: string;
let node: TestNode | undefined;
let pages: Pages | undefined;
let api: Api;

/** `oscar` may run what is in the pack `acme`, and write actions in `default`, but not follow the event stream. `nina` and `zoe` have no role. */
const ROLES = {
  "roles/operator.yaml": {
    name: "operator",
    permission_grants: [
      { resource_uid: "pack:acme", permission_types: ["action_execute", "action_view"] },
      { resource_uid: "pack:default", permission_types: ["action_create", "action_modify", "action_view"] },
      { permission_types: ["action_list", "execution_list"] },
    ],
  },
  "assignments/st2admin.yaml": { username: "st2admin", roles: ["admin"] },
  "assignments/olga.yaml": { username: "olga", roles: ["observer"] },
  "assignments/oscar.yaml": { username: "oscar", roles: ["operator"] },
};

// With a fixed address, there is room for one node only.
describe.skipIf(process.env.SQUALL_TEST_LISTEN)("with roles", () => {
  beforeAll(async () => {
    browser = await launch();
    data = createData();
    node = await startNode(data, { SQUALL_RBAC__ENABLE: "true", SQUALL_SYSTEM__USER_REQUIRED: "false" });
    defineAccess(data, ROLES, ["olga", "oscar", "nina", "zoe"]);
    api = await login(node.base, PASSWORD);
    await run(api, "packs.load", { packs: ["acme"] });
    pages = await servePages(node.base);
  });

  afterAll(async () => {
    await browser?.close();
    await pages?.close();
    await node?.stop();
    if (data) removeData(data);
  });

  /** Signs a user in. `refused` gets the paths that the server refuses from then on. */
  async function enter(user: string, path = "/executions") {
    const visited = await visit(browser, path, { baseURL: pages?.base ?? "" });
    const refused: string[] = [];
    visited.page.on("response", response => {
      if (response.status() === 403) refused.push(new URL(response.url()).pathname);
    });
    await signIn(visited.page, user);
    return { ...visited, refused };
  }

  /** Makes a trigger with a rule that wants a level above 5, and sends an event with this one. Returns the event's id. */
  async function makeWatchedRule(name: string, level: number): Promise<string> {
    const trigger = `acme.${name}`;
    await call(api, "POST", "/triggertypes", { pack: "acme", name, payload_schema: { type: "object" } });
    const criteria = { "trigger.level": { type: "gt", pattern: 5 } };
    const rule = { pack: "acme", name, enabled: true, trigger: { type: trigger }, criteria };
    await call(api, "POST", "/rules", { ...rule, action: { ref: "core.noop" } });
    return (await call<{ id: string }>(api, "POST", "/triggerinstances", { trigger, payload: { level } })).id;
  }

  const linksOf = (page: Page) =>
    page.getByRole("navigation", { name: "Pages" }).getByRole("listitem").getByRole("link");

  const seenByAll = ["Overview", "Executions", "Datastore", "Cluster", "Hosts"];
  const seenByObservers = [
    "Approvals",
    "Schedules",
    "Rules",
    "Events",
    "Packs",
    "Policies",
    "Sensors",
    "Access",
  ];

  it.each([
    ["olga", [...seenByAll, ...seenByObservers, "Actions", "Workflows", "Webhooks"]],
    ["oscar", [...seenByAll, "Actions", "Workflows"]],
  ])("%s sees the pages that the roles allow, and none asks for more", async (user, expected) => {
    const { context, page, faults, refused } = await enter(user);
    const links = linksOf(page);
    const names = async (): Promise<string[]> => (await links.allTextContents()).sort();
    await expect.poll(names, { timeout: TIMEOUT }).toEqual([...expected].sort());
    const paths = await links.evaluateAll(found => found.map(link => link.getAttribute("href") ?? ""));
    for (const path of paths) await openWhole(page, path);
    expect(refused).toEqual([]);
    expect(faults).toEqual([]);
    await context.close();
  });

  it("asks for nothing that the roles refuse on the pages behind these", async () => {
    const { id } = await run(api, "acme.probe", { health: "fine" });
    await limitToOne(api, "keep");
    const event = await makeWatchedRule("watched", 3);
    const forBoth = ["/actions/acme.probe", "/workflows/acme.release?task=build", "/triggers/acme.watched"];
    const forObservers = [
      `/executions/${id}`,
      `/events/${event}`,
      "/policies/acme.one-keep",
      "/sensors/acme.Watch",
      ...["contents", "config", "files&file=pack.yaml", "revisions"].map(view => `/packs/acme?show=${view}`),
    ];
    for (const [user, paths] of [
      ["oscar", forBoth],
      ["olga", [...forBoth, ...forObservers]],
    ] as const) {
      const { context, page, faults, refused } = await enter(user);
      for (const path of [`/access/users/${user}`, ...paths]) await openWhole(page, path);
      expect({ user, refused, faults }).toEqual({ user, refused: [], faults: [] });
      await context.close();
    }
  });

  it("says to an observer why a rule didn't fire", async () => {
    await makeWatchedRule("explained", 3);
    const { context, page, faults, refused } = await enter("olga", "/rules/acme.explained");
    await page.getByText("You have read-only access to this rule.").waitFor();
    await page.getByRole("region", { name: "Recent events" }).getByText("trigger.level was 3").waitFor();
    expect([...faults, ...refused]).toEqual([]);
    await context.close();
  });

  it("shows somebody without roles no empty panels, and the missing permission on request", async () => {
    const { context, page } = await enter("nina");
    await page.getByText("You don't have permission to view this").waitFor();
    await page.getByText("Details for the administrator").click();
    await page.getByText("execution_list").waitFor();
    await checkAccessibility(page);
    await picture(page, "not-allowed");
    await page.getByRole("link", { name: "Overview" }).click();
    await page.getByText("Nothing to run or approve").waitFor();
    expect(await page.getByRole("region").count()).toBe(0);
    expect(await linksOf(page).allTextContents()).toEqual(["Overview"]);
    await context.close();
  });

  it("lets somebody without roles decide if a policy on hosts names them, and leads to nothing else", async () => {
    await call(api, "POST", "/ssh_keys", { name: "vault" });
    await call(api, "PUT", "/hosts/vault", { address: "127.0.0.1", port: 1, key: "vault" });
    const policy = {
      name: "vault",
      pack: "default",
      resource_ref: "host:vault",
      policy_type: "action.approval",
    };
    await call(api, "POST", "/policies", { ...policy, parameters: { users: ["zoe"] } });
    await start(api, "core.remote", { hosts: "host:vault", cmd: "date" });
    const { context, page, faults, refused } = await enter("zoe", "/");
    const question = page.getByRole("region", { name: "Waiting for your decision" }).getByRole("listitem");
    const path = await question.getByRole("link").getAttribute("href");
    await linksOf(page).filter({ hasText: "Approvals" }).click();
    await page.getByText("Protected hosts (1): vault").waitFor();
    expect(await page.getByRole("main").getByRole("link").count()).toBe(0);
    await picture(page, "named-approver");
    await openWhole(page, path ?? "");
    await page.getByRole("button", { name: "Reject", exact: true }).click();
    await page.getByText("Rejected by zoe").waitFor();
    await openWhole(page, "/inquiries");
    await page.getByRole("region", { name: "History" }).getByRole("link").click();
    await page.getByRole("article").getByText("Rejected by zoe").waitFor();
    expect(await page.getByRole("main").getByRole("link").count()).toBe(0);
    await page.getByRole("button", { name: "More", exact: true }).click();
    const paths = await linksOf(page).evaluateAll(found =>
      found.map(link => link.getAttribute("href") ?? ""),
    );
    for (const other of [...paths, "/access/users/zoe"]) await openWhole(page, other);
    expect({ refused, faults }).toEqual({ refused: [], faults: [] });
    // The browser doesn't report the requests of the worker that follows the event stream.
    expect(await call(api, "GET", "/audit?user=zoe&outcome=refused")).toEqual([]);
    await context.close();
  });

  it("offers nobody what the server would refuse", async () => {
    await setKey(api, "port", "80");
    const { context, page } = await enter("olga", "/datastore?key=port");
    await page.getByText("You have read-only access to this key.").waitFor();
    expect(await page.getByRole("button", { name: "Save" }).isDisabled()).toBe(true);
    expect(await page.getByRole("button", { name: /Delete|^Remove$/ }).count()).toBe(0);
    expect(await page.getByRole("link", { name: "New key" }).count()).toBe(0);
    // A custom role may grant single keys, so the name decides.
    const oscar = await enter("oscar", "/datastore?add=yes");
    await oscar.page.getByLabel("Name", { exact: true }).fill("another");
    await oscar.page.getByText("You don't have permission to create a key with this name.").waitFor();
    expect(await oscar.page.getByRole("button", { name: "Save" }).isDisabled()).toBe(true);
    await oscar.context.close();
    const { id } = await start(api, "acme.hold", {});
    await page.goto("/executions");
    await page
      .getByRole("row", { name: /acme\.hold/ })
      .getByRole("checkbox")
      .check();
    await page.getByRole("button", { name: "Cancel", exact: true }).click();
    await page.getByText("Skipping 1: you don't have permission.").waitFor();
    expect(await page.getByRole("button", { name: "Cancel 0" }).isDisabled()).toBe(true);
    await page.goto(`/executions/${id}`);
    await page.getByRole("heading", { name: "acme.hold", exact: true }).waitFor();
    expect(await page.getByRole("button", { name: "Cancel" }).count()).toBe(0);
    await context.close();
    // A node that stops waits for what runs.
    await cancel(api, id);
  });

  it("offers a copy of a workflow only to somebody who may make one", async () => {
    const olga = await enter("olga", "/workflows/acme.release?task=build");
    await olga.page.getByRole("status").getByText("Read-only").waitFor();
    await olga.page.getByRole("region", { name: "Task build" }).waitFor();
    expect(await olga.page.getByLabel("Action", { exact: true }).isDisabled()).toBe(true);
    expect(await olga.page.getByRole("button", { name: /^(Save|Clone to edit)$/ }).count()).toBe(0);
    const oscar = await enter("oscar", "/workflows/acme.release");
    await oscar.page.getByRole("button", { name: "Clone to edit" }).click();
    await oscar.page.getByRole("dialog").getByRole("button", { name: "Clone", exact: true }).click();
    await oscar.page.waitForURL(/\/workflows\/default\.release$/);
    await oscar.page.getByRole("status").getByText("Saved", { exact: true }).waitFor();
    expect([...olga.faults, ...oscar.faults]).toEqual([]);
    await olga.context.close();
    await oscar.context.close();
  });

  it("shows output and changes to somebody who may not follow the event stream", async () => {
    const { context, page } = await enter("oscar");
    await page.getByText("Healthy").waitFor();
    const { id } = await run(api, "acme.probe", { health: "fine" });
    // The list is read again by itself.
    await page.getByRole("table").locator(`a[href*="${id}"]`).first().click();
    await page.waitForURL(new RegExp(id));
    await page.getByRole("region", { name: "Log" }).getByText("try 3").waitFor();
    await page.getByText("Healthy").waitFor();
    await context.close();
  });
});
