import { type ReactNode, type SyntheticEvent, useLayoutEffect, useRef, useState } from "react";
import type { InputProps } from "./input.ts";

const LINE_BREAK = /[\r\n]/;

/** An input of one line. It becomes a text area when it gets several, which browsers would otherwise join. */
export function TextInput({
  attributes,
  text,
  set,
  isSecret,
}: InputProps & { isSecret: boolean }): ReactNode {
  const [isArea, setArea] = useState(false);
  if (!isArea && LINE_BREAK.test(text)) setArea(true);
  const area = useRef<HTMLTextAreaElement>(null);
  const caret = useRef<number>(null);
  useLayoutEffect(() => {
    if (!isArea || caret.current === null) return;
    area.current?.focus();
    area.current?.setSelectionRange(caret.current, caret.current);
  }, [isArea]);
  const insert = (event: SyntheticEvent<HTMLInputElement>, inserted: string): void => {
    // A single cell that is copied from a spreadsheet ends with a line break.
    if (!LINE_BREAK.test(inserted.trimEnd())) return;
    event.preventDefault();
    const { selectionStart, selectionEnd } = event.currentTarget;
    const start = text.slice(0, selectionStart ?? text.length) + inserted.replace(/\r\n?/g, "\n");
    caret.current = start.length;
    set(start + text.slice(selectionEnd ?? text.length));
  };
  if (isArea) {
    return (
      <textarea
        {...attributes}
        ref={area}
        value={text}
        autoComplete="off"
        spellCheck={false}
        onChange={event => set(event.target.value)}
      />
    );
  }
  return (
    <input
      {...attributes}
      {...(isSecret && { type: "password", autoComplete: "new-password" })}
      value={text}
      onChange={event => set(event.target.value)}
      onPaste={event => insert(event, event.clipboardData.getData("text"))}
      onBeforeInput={event => insert(event, event.data)}
    />
  );
}
