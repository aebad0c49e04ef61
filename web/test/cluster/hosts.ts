/** Registered hosts on a new cluster, through its load balancer. */
import { expect, it, onTestFinished } from "vitest";
import { launch, signIn, visit } from "../browser.ts";
import { setUpHosts } from "../hostsJourney.ts";
import { Fleet } from "../sshd.ts";
import { BALANCER, endNode, NODES, readPassword, startNodes } from "./trial.ts";

it("generates a key, runs a script on a group, and recovers from a changed host key", async () => {
  const fleet = new Fleet();
  onTestFinished(() => fleet.remove());
  Object.assign(process.env, await fleet.start());
  await Promise.all(NODES.map(node => endNode(node, "SIGTERM")));
  await startNodes();
  const browser = await launch();
  onTestFinished(() => browser.close());
  const { page, faults } = await visit(browser, "/", { baseURL: BALANCER });
  await signIn(page, "st2admin", readPassword());
  await setUpHosts(page, fleet);
  expect(faults).toEqual([]);
});
