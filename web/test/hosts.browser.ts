/** Registered hosts on a node of their own. */
import { expect, it, onTestFinished } from "vitest";
import { launch, picture, signIn, visit } from "./browser.ts";
import { setUpHosts } from "./hostsJourney.ts";
import { createData, removeData, startNode } from "./node.ts";
import { servePages } from "./pages.ts";
import { Fleet } from "./sshd.ts";

it("generates a key, runs a script on a group, and recovers from a changed host key", async () => {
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
  expect(faults).toEqual([]);
});
