import { useEffect, useRef } from "react";
import { flushSync } from "react-dom";

/** Makes keys with Ctrl, or Cmd, work in the whole page. A text field and the editor have their own undo. */
export function useCommands(commands: Record<string, () => unknown>): void {
  const latest = useRef(commands);
  useEffect(() => {
    latest.current = commands;
  });
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      const key = event.key.toLowerCase();
      const name = `ctrl ${event.shiftKey ? "shift " : ""}${key}`;
      const [target] = event.composedPath();
      const isTyping =
        target instanceof HTMLElement &&
        (target.isContentEditable || ["INPUT", "TEXTAREA"].includes(target.tagName));
      const isUndo = key === "z" || key === "y";
      if (!latest.current[name] || !(event.ctrlKey || event.metaKey) || event.altKey) return;
      if ((isUndo && isTyping) || document.querySelector("dialog[open]")) return;
      event.preventDefault();
      if (target instanceof HTMLTextAreaElement) {
        // A field applies its text when it is left, and the command has to see that text.
        flushSync(() => target.blur());
        target.focus();
      }
      latest.current[name]?.();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
}
