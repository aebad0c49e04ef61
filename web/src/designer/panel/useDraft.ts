import { useState } from "react";

interface Draft {
  text: string;
  setText: (text: string) => void;
  commit: (text: string) => void;
}

/** Holds what is typed over a value of the workflow, until the workflow has it. */
export function useDraft(value: string, onCommit: (text: string) => void): Draft {
  // `sent` was committed, but the analysis may not know it yet.
  const [draft, setDraft] = useState<{ text: string; of: string; sent: string | null }>({
    text: value,
    of: value,
    sent: null,
  });
  if (draft.of !== value) {
    // Any other change, such as undo, wins over what was typed.
    setDraft({ text: draft.sent === value ? draft.text : value, of: value, sent: null });
  }
  return {
    text: draft.text,
    setText: text => setDraft(old => ({ ...old, text })),
    commit: text => {
      if (text === (draft.sent ?? value)) return;
      setDraft(old => ({ ...old, text, sent: text }));
      onCommit(text);
    },
  };
}
