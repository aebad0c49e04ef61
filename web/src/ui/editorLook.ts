import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import type { Extension } from "@codemirror/state";
import { EditorView } from "@codemirror/view";
import { tags } from "@lezer/highlight";

/** The page's colours, which custom properties carry into the editor's shadow tree. */
const theme = EditorView.theme({
  "&": { height: "100%", color: "var(--text)", backgroundColor: "var(--ground)", fontSize: "0.8125rem" },
  "&.cm-focused": { outline: "2px solid var(--accent)", outlineOffset: "-2px" },
  ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.25rem" },
  ".cm-content": { caretColor: "var(--text)" },
  ".cm-cursor, .cm-dropCursor": { borderLeftColor: "var(--text)" },
  ".cm-gutters": {
    color: "var(--text-2)",
    backgroundColor: "var(--ground-2)",
    borderRight: "1px solid var(--line)",
  },
  ".cm-activeLine": { backgroundColor: "color-mix(in oklab, var(--ground-3), transparent 50%)" },
  ".cm-activeLineGutter": { backgroundColor: "var(--ground-3)" },
  "&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground": {
    backgroundColor: "light-dark(#bcd0f7, #2c4a8a)",
  },
  ".cm-tooltip, .cm-panels": {
    color: "var(--text)",
    backgroundColor: "var(--ground)",
    border: "1px solid var(--line)",
    boxShadow: "var(--shadow)",
  },
  ".cm-tooltip.cm-tooltip-autocomplete > ul, .cm-tooltip-lint": { maxWidth: "min(28rem, 90vw)" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": {
    color: "var(--text)",
    backgroundColor: "var(--accent-soft)",
  },
  ".cm-completionDetail": { color: "var(--text-2)", fontStyle: "normal" },
  ".cm-button, .cm-textfield": {
    color: "var(--text)",
    backgroundColor: "var(--ground)",
    backgroundImage: "none",
    border: "1px solid var(--edge)",
  },
  ".cm-diagnostic-error": { borderLeftColor: "var(--failed)" },
  // The library's own marks are pictures in `data:` addresses, which the content security policy refuses.
  ".cm-lint-marker": {
    content: "normal",
    width: "0.625rem",
    height: "0.625rem",
    borderRadius: "50%",
    backgroundColor: "var(--waiting)",
  },
  ".cm-lint-marker-error": { backgroundColor: "var(--failed)" },
  ".cm-lintRange": { backgroundImage: "none", textDecoration: "underline wavy var(--waiting)" },
  ".cm-lintRange-error": { textDecorationColor: "var(--failed)" },
  ".cm-changedLine, .cm-insertedLine": {
    backgroundColor: "color-mix(in oklab, var(--done), transparent 85%)",
  },
  ".cm-deletedChunk": { backgroundColor: "color-mix(in oklab, var(--failed), transparent 88%)" },
});

const colors = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: "var(--accent)" },
  { tag: [tags.comment, tags.meta], color: "var(--text-2)" },
  { tag: [tags.string, tags.special(tags.string)], color: "var(--done)" },
  { tag: [tags.keyword, tags.labelName, tags.typeName], color: "var(--asking)" },
]);

export const look: Extension = [theme, syntaxHighlighting(colors)];
