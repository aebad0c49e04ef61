import { expect, it, onTestFinished } from "vitest";
import { call, login } from "./api.ts";
import { checkAccessibility, launch, picture, signIn, visit } from "./browser.ts";
import { createData, PASSWORD, removeData, startNode } from "./node.ts";
import { servePages } from "./pages.ts";

// With a fixed address, there is room for one node only.
it.skipIf(process.env.SQUALL_TEST_LISTEN)("shares an action, turns roles on, and assigns one", async () => {
  const data = createData();
  onTestFinished(() => removeData(data));
  const node = await startNode(data, { SQUALL_SYSTEM__USER: "no-such-user" });
  onTestFinished(() => node.stop());
  const pages = await servePages(node.base);
  onTestFinished(() => pages.close());
  const browser = await launch();
  onTestFinished(() => browser.close());
  const api = await login(node.base, PASSWORD);
  for (const name of ["ana", "bob"]) await call(api, "POST", "/users", { name });
  await call(api, "POST", "/apikeys", { user: "bob" });
  const { page } = await visit(browser, "/actions/core.local?open=share", { baseURL: pages.base });
  await signIn(page);

  const panel = page.getByRole("dialog").first();
  await panel.getByText("The parameter cmd lets the users of this action run any command.").waitFor();
  const user = panel.getByLabel("User", { exact: true });
  await user.fill("anna");
  await user.press("Enter");
  await panel.getByText('There is no active user "anna"').waitFor();
  await page.reload();
  expect(await user.inputValue()).toBe("anna");
  await user.fill("ana");
  await user.press("Enter");
  const stop = panel.getByRole("button", { name: "Stop sharing with ana" });
  await stop.waitFor();
  await checkAccessibility(page);
  await picture(page, "share");

  await panel.getByRole("button", { name: "Turn on roles…" }).click();
  const preview = page.getByRole("dialog", { name: "Turn on roles" });
  await preview.getByText("ana keeps only: shared action core.local.").waitFor();
  await preview.getByText(/bob has no access.*their API key/).waitFor();
  const confirm = preview.getByRole("button", { name: "Turn on roles" });
  expect(await confirm.isDisabled()).toBe(true);
  await preview.getByLabel("Let actions run as the node's own user").check();
  await checkAccessibility(page);
  await picture(page, "turn-on-roles");
  await confirm.click();
  await panel.getByText("Roles are on.").waitFor();
  await stop.click();
  await panel.getByText("Nobody yet.").waitFor();

  await page.goto("/access/users/bob");
  await page.getByLabel("Role to assign").selectOption("observer");
  await page.getByRole("button", { name: "Assign", exact: true }).click();
  await page.getByText("assigned directly").waitFor();
  await picture(page, "direct-roles");
  await page.getByRole("button", { name: "Unassign observer" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Unassign" }).click();
  await page.getByText("No roles assigned.").waitFor();
});
