import type { Text } from "@codemirror/state";
import type { EditorView } from "@codemirror/view";
import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type RefObject, useCallback, useRef, useState } from "react";
import { ChangedMeanwhile, type SavedWorkflow, saveWorkflow } from "../api/workflows.ts";
import { actionQuery } from "../catalog/actions.ts";

export interface Saving {
  saved: SavedWorkflow;
  /** The text in the editor isn't saved. */
  isChanged: boolean;
  isPending: boolean;
  /** Why it couldn't be saved. */
  error: Error | null;
  /** What somebody else has saved meanwhile, until the user decides. */
  theirs: SavedWorkflow | null;
  /** Saves the text, by default if nobody else has saved another one. */
  save: (over?: SavedWorkflow) => void;
  /** Goes on from what somebody else has saved. */
  take: (theirs: SavedWorkflow) => void;
  /** Tells of a change in the editor. */
  onChange: (text: Text) => void;
}

/** Saves the text in the editor, and knows whether that is necessary. */
export function useSaving(view: RefObject<EditorView | null>, initial: SavedWorkflow): Saving {
  const client = useQueryClient();
  const [saved, setSaved] = useState(initial);
  const [isChanged, setChanged] = useState(false);
  const savedText = useRef<Text>(null);
  const saving = useMutation({
    mutationFn: async (over: SavedWorkflow) => {
      const { state } = view.current ?? {};
      if (!state) throw new Error("The editor is closed.");
      return { workflow: await saveWorkflow(over, state.sliceDoc()), text: state.doc };
    },
    onSuccess: ({ workflow, text }) => {
      setSaved(workflow);
      savedText.current = text;
      setChanged(view.current?.state.doc.eq(text) === false);
      void client.invalidateQueries({ queryKey: actionQuery(workflow.action.ref).queryKey });
    },
  });
  const { mutate, reset } = saving;
  const onChange = useCallback(
    (text: Text): void => {
      savedText.current ??= view.current?.state.toText(saved.text) ?? null;
      setChanged(savedText.current?.eq(text) !== true);
    },
    [view, saved.text],
  );
  const take = useCallback(
    (theirs: SavedWorkflow): void => {
      setSaved(theirs);
      savedText.current = view.current?.state.toText(theirs.text) ?? null;
      reset();
    },
    [view, reset],
  );
  const { error } = saving;
  const isOvertaken = error instanceof ChangedMeanwhile;
  return {
    saved,
    isChanged,
    isPending: saving.isPending,
    error: isOvertaken ? null : error,
    theirs: isOvertaken ? error.theirs : null,
    save: over => mutate(over ?? saved),
    take,
    onChange,
  };
}
