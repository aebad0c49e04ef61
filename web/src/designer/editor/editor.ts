import { autocompletion, type CompletionContext, type CompletionResult } from "@codemirror/autocomplete";
import { indentWithTab } from "@codemirror/commands";
import { yamlLanguage } from "@codemirror/lang-yaml";
import { lintGutter } from "@codemirror/lint";
import { EditorState, Prec, type Text } from "@codemirror/state";
import { EditorView, keymap, tooltips, type ViewUpdate } from "@codemirror/view";
import { basicSetup } from "codemirror";
import { look } from "../../ui/editorLook.ts";
import type { Suggestions } from "../expressions/complete.ts";
import { keepLineEnds } from "./document.ts";

interface Options {
  /** Name for screen readers. */
  label: string;
  text: string;
  isReadOnly: boolean;
  onUpdate: (update: ViewUpdate) => void;
  /** Returns what fits at a place in the text. */
  suggest: (text: Text, at: number) => Promise<Suggestions | null>;
}

/**
 * A keystroke parses about `bufferLength` characters again, and the default of 1,024 can take longer than a frame.
 * With 64, the parser sometimes reuses nodes that no longer fit.
 */
const language = yamlLanguage.configure({ bufferLength: 256 });

/** Creates an editor whose `sliceDoc()` returns the text with the line ends that it came with. */
export function createEditor(host: HTMLElement, options: Options): EditorView {
  // The content security policy refuses style elements, which the editor needs in no shadow tree.
  const root = host.shadowRoot ?? host.attachShadow({ mode: "open" });
  const complete = async (context: CompletionContext): Promise<CompletionResult | null> => {
    const found = await options.suggest(context.state.doc, context.pos);
    if (found?.following !== undefined) {
      if (!context.explicit && found.typed === 0 && !context.matchBefore(/(\.|<% ?|\{\{ ?)$/)) return null;
      const [from, to] = [context.pos - found.typed, context.pos + found.following];
      return { from, to, options: found.options, filter: false };
    }
    if (!found || (found.typed === 0 && !context.explicit)) return null;
    return { from: context.pos - found.typed, options: found.options, validFor: /^[\w.-]*$/ };
  };
  return new EditorView({
    root,
    parent: root,
    state: EditorState.create({
      doc: options.text,
      extensions: [
        keepLineEnds(options.text),
        EditorState.readOnly.of(options.isReadOnly),
        EditorView.contentAttributes.of({ "aria-label": options.label, tabindex: "0" }),
        // The page clips what is outside of the editor.
        tooltips({ position: "absolute", tooltipSpace: () => host.getBoundingClientRect() }),
        EditorView.updateListener.of(options.onUpdate),
        // The page runs the workflow.
        Prec.highest(keymap.of([{ key: "Mod-Enter", run: () => true }])),
        basicSetup,
        keymap.of([indentWithTab]),
        autocompletion({ override: [complete] }),
        language,
        lintGutter(),
        look,
      ],
    }),
  });
}
