/** These tests have a node of their own. It serves the pool `dmz`, no longer serves `gpu`, and its Vault is sealed. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { type Api, call, cancel, createWorkflow, definitionOf, login, run, start, TIMEOUT } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { createData, PASSWORD, removeData, startNode, type TestNode } from "./node.ts";
import { type Pages, servePages } from "./pages.ts";

const REFERENCE = `\${secret:vault:secret/acme#value}`;

const sealedVault = createServer((_, response) => {
  response.writeHead(503, { "Content-Type": "application/json" }).end('{"errors":["Vault is sealed"]}');
});
let data: string;
let node: TestNode;
let pages: Pages;
let browser: Browser;
let api: Api;
let page: Page;
let faults: string[];

beforeAll(async () => {
  data = createData();
  await once(sealedVault.listen(0, "127.0.0.1"), "listening");
  writeFileSync(join(data, "vault-token"), "test-token");
  writeFileSync(
    join(data, "packs/acme/config.schema.yaml"),
    "port: {type: integer}\nverify: {type: boolean}\n",
  );
  const startWith = async (pool: string): Promise<void> => {
    const settings = {
      SQUALL_RUNNERS__POOLS: JSON.stringify(["default", pool]),
      SQUALL_SECRETS__VAULT__URL: `http://127.0.0.1:${(sealedVault.address() as AddressInfo).port}`,
      SQUALL_SECRETS__VAULT__TOKEN_FILE: join(data, "vault-token"),
      SQUALL_SECRETS__ALLOW__ACME: '["vault:secret/acme"]',
    };
    node = await startNode(data, settings, "127.0.0.1:0");
    api = await login(node.base, PASSWORD);
    await vi.waitFor(() => call(api, "GET", `/pools/${pool}`), TIMEOUT);
  };
  await startWith("gpu");
  await node.stop();
  await startWith("dmz");
  pages = await servePages(node.base);
  await run(api, "packs.load", { packs: ["acme"] });
  browser = await launch();
  ({ page, faults } = await visit(browser, "/", { baseURL: pages.base }));
  await signIn(page);
});

afterEach(() => expect(faults).toEqual([]));

afterAll(async () => {
  await browser?.close();
  await pages?.close();
  await node?.stop();
  sealedVault.close();
  if (data) removeData(data);
});

const region = (name: string) => page.getByRole("region", { name, exact: true });
const button = (name: string) => page.getByRole("button", { name, exact: true });
const poolField = () => page.getByLabel("Pool", { exact: true });

it("explains the wait for a pool without runners, and re-runs in another pool", async () => {
  await page.goto("/actions/core.echo");
  await page.getByLabel(/^message/).fill("Training");
  await poolField().selectOption({ label: "Pool: gpu (no runners)" });
  await picture(page, "pool-run");
  await button("Run").click();
  await region("Reason").getByText('pool "gpu"').waitFor();
  await region("Reason").getByText("It fails if it is still waiting at").waitFor();
  await picture(page, "pool-wait");
  const execution = page.url();

  await page.getByRole("link", { name: "View pools and nodes" }).click();
  await page.getByRole("list", { name: "Problems" }).getByText("Pool gpu has no runners").waitFor();
  await page.getByRole("row", { name: /^gpu No runners.* 1 0 None None$/ }).waitFor();
  await page.getByRole("row", { name: /^dmz Ready 0 0/ }).waitFor();
  await page.getByRole("link", { name: "Pool gpu has no runners" }).waitFor();
  await checkAccessibility(page);
  await picture(page, "pools");
  await page.getByRole("link", { name: "gpu", exact: true }).click();
  await page.getByRole("row", { name: /Training.*pool "gpu"/ }).waitFor();
  await picture(page, "pool-queue");

  await page.goto(execution);
  await button("Cancel").click();
  await button("Re-run").click();
  await page.getByRole("link", { name: "Change parameters" }).click();
  await poolField().selectOption("dmz");
  await button("Run").click();
  await page.getByText("Pool dmz").waitFor();
  await expect.poll(() => page.title()).toMatch(/^Succeeded/);
});

it("filters executions by pool, including new ones", async () => {
  const echo = (pool: string, message: string) =>
    call(api, "POST", "/executions", { action: "core.echo", pool, parameters: { message } });
  const shown = () =>
    expect.poll(() =>
      page
        .getByRole("row")
        .getByText(/^(inside|outside) \d$/)
        .allTextContents(),
    );
  await echo("default", "inside 1");
  await echo("dmz", "outside 1");
  await page.goto("/executions?pool=default");
  await shown().toEqual(["inside 1"]);
  await page.keyboard.type("/dm");
  await page.getByRole("option", { name: /Pool.*dmz/ }).click();
  await page.mouse.move(0, 0);
  await shown().toEqual(["outside 1"]);
  await echo("default", "inside 2");
  await echo("dmz", "outside 2");
  await shown().toEqual(["outside 2", "outside 1"]);
});

it("sets the pool of a task, and names the task that holds up its workflow", async () => {
  await createWorkflow(
    api,
    "acme.train",
    "orquesta",
    "version: 1.0\ntasks:\n  fit:\n    action: core.echo\n    input: {message: a}\n",
  );
  await page.goto("/workflows/acme.train?task=fit");
  await page.getByText("Join, items, timing, retries and pool").click();
  await button("Choose Pool").click();
  await page.getByRole("option", { name: "gpu" }).click();
  await page.getByTitle("Pool: gpu").waitFor();
  await button("Save").click();
  await expect.poll(() => definitionOf(api, "acme.train")).toContain("pool: gpu");
  const { id } = await start(api, "acme.train", {});
  await expect.poll(() => call(api, "GET", `/executions/${id}/children`)).toMatchObject([{ pool: "gpu" }]);
  await page.goto(`/executions/${id}`);
  await region("Reason").getByText("Task fit can't start yet").waitFor();
  await region("fit").getByText("Pool gpu").waitFor();
  await picture(page, "pool-task");
  await cancel(api, id);
  await region("Reason").waitFor({ state: "detached" });
});

it("keeps, changes and removes the pool of a rule", async () => {
  const trigger = { type: "core.st2.webhook", parameters: { url: "zoned" } };
  await call(api, "POST", "/rules", {
    pack: "acme",
    name: "zoned",
    trigger,
    action: { ref: "core.noop", pool: "dmz" },
  });
  const save = async (label: string, text: string): Promise<unknown> => {
    await page.goto("/rules/acme.zoned");
    await page.getByLabel(label, { exact: true }).fill(text);
    await button("Save").click();
    await page.getByText("Saved.").waitFor();
    return call(api, "GET", "/rules/acme.zoned");
  };
  expect(await save("Description", "Zoned")).toHaveProperty("action.pool", "dmz");
  expect(await save("Pool", "{{ trigger.body.zone }}")).toHaveProperty(
    "action.pool",
    "{{ trigger.body.zone }}",
  );
  expect(await save("Pool", "")).not.toHaveProperty("action.pool");
});

it("accepts references to secrets in a configuration, and explains the wait for a sealed Vault", async () => {
  await call(api, "PUT", "/configs/acme", { verify: REFERENCE });
  await page.goto("/packs/acme?show=config");
  await page.getByLabel("port", { exact: true }).fill(REFERENCE);
  expect(await page.getByLabel("verify").getAttribute("type")).not.toBe("checkbox");
  await button("Save configuration").click();
  await page.getByText("Saved.").waitFor();
  await picture(page, "secret-references");
  expect(await call(api, "GET", "/configs/acme")).toHaveProperty("values", {
    port: REFERENCE,
    verify: REFERENCE,
  });

  const parameters = {
    token: { type: "string", secret: true, default: REFERENCE },
    cmd: { default: "true" },
  };
  await call(api, "POST", "/actions", {
    pack: "acme",
    name: "sealed",
    runner_type: "local-shell-cmd",
    parameters,
  });
  await page.goto("/actions/acme.sealed");
  await button("Run").click();
  await region("Reason").getByText("sealed").waitFor();
  await picture(page, "secret-wait");
});
