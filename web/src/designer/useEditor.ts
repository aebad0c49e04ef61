import { isolateHistory } from "@codemirror/commands";
import { EditorView, type ViewUpdate } from "@codemirror/view";
import { useQueryClient } from "@tanstack/react-query";
import { type RefObject, useCallback, useEffect, useRef, useState } from "react";
import { getActionFileSchema } from "../api/fileSchemas.ts";
import { actionQuery, useLoadActions } from "../catalog/actions.ts";
import { treeQuery } from "../catalog/packs.ts";
import { type Change, EditRefused } from "../definitions/changes.ts";
import type { Source } from "../definitions/source.ts";
import { usePermissions } from "../permissions.ts";
import type { Analysis } from "./analysis/analyze.ts";
import { changesOf } from "./editor/document.ts";
import { createEditor } from "./editor/editor.ts";
import { suggest } from "./editor/suggest.ts";
import type { LoadSamples } from "./expressions/useSamples.ts";

/** Changes the text by its syntax tree; returns `false` if that isn't possible, which the page explains. */
export type Edit = (make: (source: Source) => Change | Change[]) => boolean;

interface Options {
  label: string;
  pack: string;
  text: string;
  isReadOnly: boolean;
  /** Called for every change of the text or the selection. */
  onUpdate: (update: ViewUpdate) => void;
  /** What is known of the text, for completion. */
  analysis: Analysis | null;
  loadSamples: LoadSamples;
}

export interface Editor {
  /** The element in which the editor is shown. */
  host: RefObject<HTMLDivElement | null>;
  view: RefObject<EditorView | null>;
  edit: Edit;
  /** Why the last change wasn't possible. */
  refusal: string | null;
  dismissRefusal: () => void;
  goTo: (at: number) => void;
  /** Replaces the whole text, which can be undone. */
  replace: (text: string) => void;
}

/** The editor of the text, which also takes changes that are made elsewhere in the page: all have one history. */
export function useEditor(options: Options): Editor {
  const client = useQueryClient();
  const host = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(null);
  const loadActions = useLoadActions();
  const [canViewPack] = usePermissions([{ permission: "pack_view", uid: `pack:${options.pack}` }]) ?? [];
  const loadPackFiles = async (): Promise<string[]> => {
    const tree = canViewPack ? await client.fetchQuery(treeQuery(options.pack)) : null;
    return tree?.files.map(file => file.path) ?? [];
  };
  const latest = useRef({ ...options, loadActions, loadPackFiles });
  const [refusal, setRefusal] = useState<string | null>(null);
  useEffect(() => {
    latest.current = { ...options, loadActions, loadPackFiles };
  });
  useEffect(() => {
    if (!host.current) return;
    const { label, text, isReadOnly } = latest.current;
    const parametersOf = async (ref: string) => {
      const action = await client.fetchQuery(actionQuery(ref));
      return Object.entries(action.parameters).map(([name, schema]) => ({
        label: name,
        detail: schema.description ?? "",
      }));
    };
    const loadFileSchema = () =>
      client.fetchQuery({ queryKey: ["file schema"], queryFn: ({ signal }) => getActionFileSchema(signal) });
    const editor = createEditor(host.current, {
      label,
      text,
      isReadOnly,
      onUpdate: update => latest.current.onUpdate(update),
      suggest: (text, at) => suggest(text, at, { ...latest.current, parametersOf, loadFileSchema }),
    });
    view.current = editor;
    return () => {
      editor.destroy();
      view.current = null;
    };
  }, [client]);

  const edit = useCallback<Edit>(make => {
    const editor = view.current;
    if (!editor || latest.current.isReadOnly) return false;
    try {
      // Each change is undone by itself.
      editor.dispatch({
        changes: changesOf(editor.state.doc, make),
        annotations: isolateHistory.of("full"),
        userEvent: "input.graph",
      });
      setRefusal(null);
      return true;
    } catch (error) {
      if (!(error instanceof EditRefused)) throw error;
      setRefusal(error.message);
      return false;
    }
  }, []);
  const goTo = useCallback((at: number): void => {
    const editor = view.current;
    if (!editor) return;
    const anchor = Math.min(at, editor.state.doc.length);
    editor.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: "center" }) });
  }, []);
  const replace = useCallback((text: string): void => {
    const editor = view.current;
    if (!editor) return;
    const changes = { from: 0, to: editor.state.doc.length, insert: editor.state.toText(text) };
    editor.dispatch({ changes, annotations: isolateHistory.of("full") });
  }, []);
  return { host, view, edit, refusal, dismissRefusal: () => setRefusal(null), goTo, replace };
}
