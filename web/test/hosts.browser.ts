/** Registered hosts on a node of their own. */
import { expect, it, onTestFinished } from "vitest";
import { call, finished, login, start } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { setUpHosts } from "./hostsJourney.ts";
import { createData, PASSWORD, removeData, startNode } from "./node.ts";
import { servePages } from "./pages.ts";
import { protectHosts } from "./protectionJourney.ts";
import { Fleet } from "./sshd.ts";

it("generates a key, runs a script on a group, recovers from a changed host key, and protects the group", async () => {
  const fleet = new Fleet();
  onTestFinished(() => fleet.remove());
  const data = createData();
  onTestFinished(() => removeData(data));
  const node = await startNode(data, await fleet.start(), "127.0.0.1:0");
  onTestFinished(node.stop);
  const pages = await servePages(node.base);
  onTestFinished(pages.close);
  const browser = await launch();
  onTestFinished(() => browser.close());
  const { page, faults } = await visit(browser, "/", { baseURL: pages.base });
  onTestFinished(() => picture(page, "hosts-end"));
  await signIn(page);
  await setUpHosts(page, fleet);

  // The end of a raw command can't be confirmed, so its host stays locked.
  const api = await login(node.base, PASSWORD);
  const policy = { name: "lock", pack: "default", resource_ref: "core.remote" };
  await call(api, "POST", "/policies", { ...policy, policy_type: "action.concurrency.host" });
  const raw = await start(api, "core.remote", { hosts: "host:web1", cmd: "sleep 30", raw: true, timeout: 1 });
  await finished(api, raw.id);
  await page.goto("/hosts");
  await page
    .getByRole("row", { name: /web1.*Locked: work may still be running.*Passed/ })
    .getByRole("link")
    .click();
  const lock = page.getByRole("region", { name: "Lock", exact: true });
  await lock.getByText("may still be running there").waitFor();
  await checkAccessibility(page);
  await lock.getByRole("button", { name: "Release the lock" }).click();
  await page.getByRole("button", { name: "Release", exact: true }).click();
  await lock.waitFor({ state: "detached" });

  await protectHosts(page);
  expect(faults).toEqual([]);
});
