/** A Python script with a package and a secret gets a schedule and a route, and does the same on another node. */
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import type { Page } from "playwright-core";
import { SMTPServer } from "smtp-server";
import { expect, it, onTestFinished } from "vitest";
import { call, login, run, TIMEOUT } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { createData, PASSWORD, removeData, startNode } from "./node.ts";
import { servePages } from "./pages.ts";
import { exportValidPack } from "./validation.ts";

const SCRIPT = 'import os, sys\nimport skies\nsys.exit(skies.COLOR + " " + str(len(os.environ["TOKEN"])))\n';
const WHEEL = `import sys, zipfile
with zipfile.ZipFile(sys.argv[1] + "/skies-1.0-py3-none-any.whl", "w") as wheel:
    wheel.writestr("skies.py", "COLOR = 'overcast'")
    for name, text in [("METADATA", "Metadata-Version: 2.1\\nName: skies\\nVersion: 1.0"), ("WHEEL", "Wheel-Version: 1.0"), ("RECORD", "")]:
        wheel.writestr("skies-1.0.dist-info/" + name, text)`;

const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const fill = (page: Page, label: string, text: string) => page.getByLabel(label, { exact: true }).fill(text);

async function open() {
  const data = createData();
  execFileSync("python3", ["-c", WHEEL, data]);
  const node = await startNode(data, { PIP_NO_INDEX: "1", PIP_FIND_LINKS: data });
  const [pages, browser] = [await servePages(node.base), await launch()];
  onTestFinished(async () => {
    await browser.close();
    await pages.close();
    await node.stop();
    removeData(data);
  });
  const { page } = await visit(browser, pages.base, { baseURL: pages.base });
  onTestFinished(() => picture(page, "week-end"));
  await signIn(page);
  return { data, page, api: await login(node.base, PASSWORD) };
}

async function enterSecret(page: Page): Promise<void> {
  await page.goto("/packs/scripts?show=config");
  await page.getByLabel("token_for_forecast").fill("hunter2");
  await Promise.all([
    page.waitForResponse(
      response => response.request().method() === "PUT" && response.url().includes("/configs/"),
    ),
    press(page, "Save configuration"),
  ]);
}

async function failsWithMail(page: Page, mails: string[]): Promise<void> {
  mails.length = 0;
  await page.goto("/schedules?q=forecast");
  await press(page, "Run now");
  await expect.poll(() => mails.join(""), { timeout: TIMEOUT }).toContain("overcast 7");
  expect(await page.getByText("No route reports").count()).toBe(0);
}

it("schedules a script, mails its failure, and moves it to another node", async () => {
  const mails: string[] = [];
  const smtp = new SMTPServer({
    disabledCommands: ["STARTTLS", "AUTH"],
    disableReverseLookup: true,
    onData: (stream, _, done) => void stream.on("data", chunk => mails.push(String(chunk))).on("end", done),
  });
  await new Promise<void>(listening => smtp.listen(0, "127.0.0.1", listening));
  onTestFinished(() => smtp.close());
  const { page, api } = await open();
  await page.goto("/actions");
  await page.getByRole("link", { name: "New action" }).click();
  await fill(page, "Script", SCRIPT);
  await fill(page, "Title", "Forecast");
  await fill(page, "Packages (optional)", "skies==1.0");
  await press(page, "Add $TOKEN");
  await page.getByLabel("Value", { exact: true }).selectOption("stored");
  await picture(page, "week-script");
  await press(page, "Save");
  await page.waitForURL("/actions/scripts.forecast");
  await enterSecret(page);

  await page.goto("/schedules");
  await press(page, "New schedule");
  await page.getByRole("link", { name: "Forecast" }).click();
  await fill(page, "Expect success within (optional)", "30m");
  await press(page, "Save schedule");
  await page.getByRole("dialog").getByRole("link", { name: "No route reports its failures" }).click();
  await fill(page, "To", "oncall@example.org");
  await fill(page, "From", "squall@example.org");
  await fill(page, "Mail server", `127.0.0.1:${(smtp.server.address() as AddressInfo).port}`);
  await checkAccessibility(page);
  await picture(page, "week-route");
  await press(page, "Save route");
  await press(page, "Send a test");
  await page.getByText("The test message was delivered.").waitFor();
  await press(page, "Close");
  await failsWithMail(page, mails);

  const files = exportValidPack(api, "scripts");
  expect(Object.values(files).join()).not.toContain("hunter2");
  const other = await open();
  const repository = join(other.data, "repository");
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(repository, path)), { recursive: true });
    writeFileSync(join(repository, path), text);
  }
  execFileSync(
    "sh",
    ["-c", "git init -q && git add . && git -c user.name=a -c user.email=a@example.org commit -qm Export"],
    { cwd: repository },
  );
  await run(other.api, "packs.install", { packs: [`file://${repository}`] });
  await enterSecret(other.page);
  await failsWithMail(other.page, mails);
  expect(exportValidPack(other.api, "scripts")).toEqual(files);
  expect(await call(other.api, "GET", "/schedules?pack=scripts")).toMatchObject([{ success_within: "30m" }]);
});
