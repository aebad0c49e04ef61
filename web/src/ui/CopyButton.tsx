import { type ReactNode, useEffect, useState } from "react";
import { copyText } from "../platform.ts";
import { Icon } from "./Icon.tsx";

interface Props {
  /** The text, or what makes it at the moment of the click. */
  text: string | (() => string);
  name: string;
  word?: string;
}

/** Copies a text and says so for a moment. */
export function CopyButton({ text, name, word }: Props): ReactNode {
  const [copied, setCopied] = useState<boolean | null>(null);
  useEffect(() => {
    if (copied === null) return;
    const timer = setTimeout(() => setCopied(null), 2000);
    return () => clearTimeout(timer);
  }, [copied]);
  const label = copied === false ? "Couldn't copy to the clipboard" : copied ? "Copied" : name;
  return (
    <button
      type="button"
      className="button quiet"
      aria-label={label}
      title={label}
      onClick={async () => setCopied(await copyText(typeof text === "string" ? text : text()))}
    >
      <Icon name={copied ? "done" : "copy"} />
      {word}
    </button>
  );
}
