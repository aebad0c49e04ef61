import { indentUnit, StreamLanguage } from "@codemirror/language";
import { python } from "@codemirror/legacy-modes/mode/python";
import { shell } from "@codemirror/legacy-modes/mode/shell";
import { Annotation, Compartment } from "@codemirror/state";
import { EditorView, lineNumbers, placeholder } from "@codemirror/view";
import { minimalSetup } from "codemirror";
import { type ReactNode, useEffect, useLayoutEffect, useRef, useState } from "react";
import { look } from "../ui/editorLook.ts";

const [PYTHON, SHELL] = [StreamLanguage.define(python), StreamLanguage.define(shell)];
const settings = new Compartment();
const fromForm = Annotation.define<boolean>();

/** To replace highlighted text itself, Chromium would use inline styles, which the content security policy refuses. */
const replacesSelection = EditorView.domEventHandlers({
  beforeinput: ({ inputType, data }, view) => {
    if (inputType !== "insertText" || data === null || view.state.selection.main.empty) return false;
    view.dispatch(view.state.replaceSelection(data), { userEvent: "input.type" });
    return true;
  },
});

interface Props {
  value: string;
  onChange: (value: string) => void;
  isPython: boolean;
  error: string | undefined;
}

/** A script with highlighting and line numbers. */
export function ScriptInput({ value, onChange, isPython, error }: Props): ReactNode {
  const host = useRef<HTMLDivElement>(null);
  const report = useRef(onChange);
  const [view, setView] = useState<EditorView>();
  useLayoutEffect(() => {
    report.current = onChange;
  });
  useLayoutEffect(() => {
    // The content security policy refuses style elements, which the editor doesn't need in a shadow tree.
    const root =
      host.current?.shadowRoot ?? host.current?.attachShadow({ mode: "open", delegatesFocus: true });
    const listener = EditorView.updateListener.of(({ transactions, state }) => {
      if (transactions.some(one => one.docChanged && !one.annotation(fromForm)))
        report.current(state.sliceDoc());
    });
    const extensions = [
      minimalSetup,
      lineNumbers(),
      replacesSelection,
      indentUnit.of("    "),
      placeholder("Paste a shell or Python script"),
      look,
      settings.of([]),
      listener,
    ];
    const created = new EditorView({ root, parent: root, extensions });
    setView(created);
    return () => created.destroy();
  }, []);
  useLayoutEffect(() => {
    if (view && view.state.sliceDoc() !== value)
      view.dispatch({
        changes: { from: 0, to: view.state.doc.length, insert: value },
        annotations: fromForm.of(true),
      });
  }, [view, value]);
  useEffect(() => {
    const attributes = {
      "aria-label": "Script",
      "aria-invalid": String(error !== undefined),
      "aria-description": error ?? "",
      tabindex: "0",
    };
    view?.dispatch({
      effects: settings.reconfigure([isPython ? PYTHON : SHELL, EditorView.contentAttributes.of(attributes)]),
    });
  }, [view, isPython, error]);
  return <div className="script-input" ref={host} data-invalid={error !== undefined} />;
}
