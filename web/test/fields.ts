import type { Locator } from "playwright-core";
import { expect } from "vitest";

/** Waits until a field is marked as invalid, and the text that belongs to it says why. */
export async function expectInvalid(field: Locator, reason: RegExp): Promise<void> {
  const explanation = () =>
    field.evaluate(input => {
      const ids = input.ariaInvalid === "true" ? input.getAttribute("aria-describedby") : null;
      return (
        ids
          ?.split(" ")
          .map(id => document.getElementById(id)?.textContent)
          .join(" ") ?? ""
      );
    });
  await expect.poll(explanation).toMatch(reason);
}

/** Replaces the text of a code editor as a person does. With `fill`, the text may arrive before the editor knows the selection. */
export async function retype(editor: Locator, text: string): Promise<void> {
  await editor.press("Control+a");
  await editor.page().keyboard.insertText(text);
}
