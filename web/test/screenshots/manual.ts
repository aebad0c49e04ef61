/** Writes the pictures in `docs/images/`. Most show the tutorial's pack, whose files are read from that page. */

import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type Api, call, type Execution, finished, login, run, start } from "../api.ts";
import { launch, openWhole, signIn, visit } from "../browser.ts";
import { createData, PASSWORD, removeData, startNode } from "../node.ts";
import { servePages } from "../pages.ts";
import { Rollout } from "../rollout.ts";

const DOCS = resolve("../docs");
/** A listing of the tutorial that belongs to its pack: the file's name in a comment, then the contents. */
const PACK_FILE = /^```\w+\n# (pack\.yaml|(?:actions|rules)\/\S+)\n(.*?)^```$/gms;
const VIEWPORT = { width: 1360, height: 900 };
/** The upper part of the page, so that the README's first screen has room for text. */
const BANNER = { x: 0, y: 0, width: VIEWPORT.width, height: 484 };

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** Creates a data directory with the tutorial's pack, and log files for it to find. */
function createTutorialData(): string {
  const data = mkdtempSync(join(tmpdir(), "demo-"));
  const tutorial = readFileSync(join(DOCS, "getting-started/tutorial.md"), "utf8");
  for (const [, name = "", text = ""] of tutorial.matchAll(PACK_FILE)) {
    write(join(data, "packs/alerts", name), text.replace("/tmp/squall-logs", join(data, "logs")));
  }
  write(join(data, "logs/shop/app.log.1"), "");
  return data;
}

/** Sends three alerts, of which the last matches the rule, and returns the workflow once it waits for approval. */
async function sendAlerts(api: Api): Promise<Execution | undefined> {
  await call(api, "POST", "/webhooks/alerts", { alert: "HighLoad", service: "search" });
  await call(api, "POST", "/webhooks/alerts", { alert: "DiskFull", service: "mail" });
  await call(api, "POST", "/webhooks/alerts", { alert: "DiskFull", service: "shop" });
  const paused = (): Promise<Execution[]> => call(api, "GET", "/executions?status=paused");
  await expect.poll(paused).toHaveLength(1);
  return (await paused())[0];
}

async function runFailingActions(api: Api): Promise<void> {
  for (const error of ["Connection to db1 refused", "Connection to db2 refused", "No space left on device"]) {
    await finished(api, (await start(api, "core.local", { cmd: `echo ${error} >&2; exit 1` })).id);
  }
}

it("takes the pictures of the manual", async () => {
  const data = createTutorialData();
  onTestFinished(() => removeData(data));
  const node = await startNode(data);
  onTestFinished(node.stop);
  const pages = await servePages(node.base);
  onTestFinished(pages.close);
  const api = await login(node.base, PASSWORD);
  await run(api, "packs.load", { packs: ["alerts"] });
  const workflow = await sendAlerts(api);

  const browser = await launch();
  onTestFinished(() => browser.close());
  const { page } = await visit(browser, "/", { baseURL: pages.base, viewport: VIEWPORT });
  await signIn(page, "st2admin", PASSWORD);
  await openWhole(page, `/executions/${workflow?.id}`);
  await page.screenshot({ path: join(DOCS, "images/workflow.png"), clip: BANNER, animations: "disabled" });
  await runFailingActions(api);
  await openWhole(page, "/");
  await page.screenshot({
    path: join(DOCS, "images/overview.png"),
    clip: { ...BANNER, height: 708 },
    animations: "disabled",
  });
  await page.setViewportSize({ ...VIEWPORT, height: 1320 });
  await openWhole(page, "/rules/alerts.disk_full");
  await page.getByRole("region", { name: "Recent events" }).getByText("HighLoad").first().waitFor();
  await page.screenshot({ path: join(DOCS, "images/rule.png"), animations: "disabled" });
});

it("takes the picture of a rollout", async () => {
  const rollout = new Rollout();
  onTestFinished(() => rollout.remove());
  const data = createData();
  onTestFinished(() => removeData(data));
  const node = await startNode(data, await rollout.prepare(data));
  onTestFinished(node.stop);
  const pages = await servePages(node.base);
  onTestFinished(pages.close);
  const api = await login(node.base, PASSWORD);
  await rollout.register(api);
  const { id } = await finished(api, (await start(api, "ops.roll_out", { release: "v2" })).id);

  const browser = await launch();
  onTestFinished(() => browser.close());
  const { page } = await visit(browser, "/", { baseURL: pages.base, viewport: VIEWPORT });
  await signIn(page, "st2admin", PASSWORD);
  await openWhole(page, `/executions/${id}`);
  await page.getByRole("rowheader").first().waitFor();
  await page.screenshot({ path: join(DOCS, "images/rollout.png"), animations: "disabled" });
});
