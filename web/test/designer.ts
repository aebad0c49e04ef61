/** Parts of the designer's page, for its tests. */
import type { Locator, Page } from "playwright-core";

export const node = (page: Page, task: string): Locator => page.locator(`[data-node="${task}"] .canvas-card`);

export const port = (page: Page, task: string, name: string): Locator =>
  button(page, `${name}: add task after ${task}`);

export const panel = (page: Page, task: string): Locator =>
  page.getByRole("region", { name: `Task ${task}`, exact: true });

export const button = (within: Page | Locator, name: string): Locator =>
  within.getByRole("button", { name, exact: true });

/** An entry in the list of actions. */
export const offered = (page: Page, action: string): Locator =>
  page.getByRole("region", { name: "Actions" }).getByText(action, { exact: true });

/** Presses the mouse on one element and moves it to another, without releasing it. */
export async function dragOver(from: Locator, to: Locator): Promise<void> {
  await to.waitFor();
  await from.hover();
  await from.page().mouse.down();
  await to.hover();
}

export async function drag(from: Locator, to: Locator): Promise<void> {
  await dragOver(from, to);
  await from.page().mouse.up();
}
