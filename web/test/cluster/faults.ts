/** What open pages show while parts of a cluster fail, behind its load balancer. No page is loaded again. */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, it } from "vitest";
import { finished, login, start } from "../api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "../browser.ts";
import { BALANCER, endNode, NODES, readPassword, startNodes, whilePaused } from "./trial.ts";

let browser: Browser;
let page: Page;

beforeAll(async () => {
  browser = await launch();
  ({ page } = await visit(browser, "/cluster", { baseURL: BALANCER }));
  await signIn(page, "st2admin", readPassword());
  await page.getByText("The cluster is healthy.").waitFor();
  await picture(page, "cluster-of-three");
});

afterEach(async () => {
  await startNodes();
  await page.getByText("The cluster is healthy.").waitFor();
});

afterAll(() => browser?.close());

async function says(problem: string, name: string): Promise<void> {
  await page.getByRole("list", { name: "Problems" }).getByText(problem).waitFor();
  await checkAccessibility(page);
  await picture(page, `cluster-without-${name}`);
}

it.each([
  ["mongodb", "The database is unavailable"],
  ["rabbitmq", "The message broker is unavailable"],
  ["postgres", "The workflow database is unavailable"],
])("says that %s is unavailable", (server, problem) => whilePaused(server, () => says(problem, server)));

it("says that a node is down", async () => {
  await endNode("n2", "SIGKILL");
  await says("n2 is down", "a-node");
  await page.getByRole("status").getByText("n2 is down").waitFor();
  await says("The cluster can't lose another machine.", "redundancy");
  await page.getByRole("row", { name: /Voting nodes.*Lost.*n2 is unavailable.*Start Squall/ }).waitFor();
  await page.getByRole("row", { name: /PostgreSQL.*Unknown/ }).waitFor();
});

it("says that a majority is down", async () => {
  await endNode("n2", "SIGKILL");
  await endNode("n3", "SIGKILL");
  await says("has lost quorum", "a-majority");
});

it("says that no node answers", async () => {
  for (const node of NODES) await endNode(node, "SIGKILL");
  await says("No node is reachable", "nodes");
});

it("misses no execution while all nodes are restarted one after the other", async () => {
  const api = await login(BALANCER, readPassword());
  const list = await page.context().newPage();
  await list.goto("/executions");
  await list.getByText("Healthy").waitFor();
  const messages: string[] = [];
  const run = async (message: string): Promise<void> => {
    messages.push(message);
    await finished(api, (await start(api, "core.echo", { message })).id);
  };
  for (const node of NODES) {
    await Promise.all([endNode(node, "SIGTERM"), run(`${node} stops`)]);
    await run(`${node} is away`);
    await startNodes();
    await run(`${node} is back`);
  }
  for (const message of messages) {
    await list.getByRole("row", { name: new RegExp(`Succeeded.*${message}`) }).waitFor();
  }
  await list.close();
});
