import { redo, undo } from "@codemirror/commands";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { getDefinition } from "../api/definition.ts";
import { usePacksFor } from "../catalog/usePacksFor.ts";
import { executionQuery } from "../execution/queries.ts";
import { DiffView } from "../ui/DiffView.tsx";
import { Icon } from "../ui/Icon.tsx";
import { CloneDialog } from "../workflows/CloneDialog.tsx";
import { ExecutionSelect } from "./ExecutionSelect.tsx";
import { IconButton } from "./icons.tsx";
import { InputDialog } from "./input/InputDialog.tsx";
import type { DesignerSearch } from "./search.ts";
import type { Editor } from "./useEditor.ts";
import type { Saving } from "./useSaving.ts";

interface Props {
  editor: Editor;
  saving: Saving;
  isReadOnly: boolean;
  search: DesignerSearch;
  /** Its input can be changed here. */
  isOrquesta: boolean;
  /** The page opened with a text that wasn't saved before. */
  hasKept: boolean;
  /** `null` if the user may not run it. */
  onRun: (() => void) | null;
  onTogglePanel: (panel: DesignerSearch["panel"]) => void;
}

/** Undo, save and run, and what is shown. */
export function Toolbar(props: Props): ReactNode {
  const { editor, saving, isReadOnly, search, isOrquesta, hasKept, onRun } = props;
  const { ref } = saving.saved.action;
  const { view, replace } = editor;
  const { theirs } = saving;
  const [isComparing, setComparing] = useState(false);
  const [isCloning, setCloning] = useState(false);
  const [isDeclaring, setDeclaring] = useState(false);
  const canClone = usePacksFor("action").length > 0;
  const original = theirs?.text ?? (isComparing ? saving.saved.text : null);
  return (
    <header className="designer-head">
      <div className="designer-title">
        <nav aria-label="Breadcrumb">
          <Link to="/workflows" activeOptions={{ exact: true }}>
            Workflows
          </Link>
        </nav>
        <h1>{ref}</h1>
        <span role="status">{isReadOnly ? "Read-only" : saving.isChanged ? "Unsaved changes" : "Saved"}</span>
        {isReadOnly && canClone && (
          <button type="button" className="button" onClick={() => setCloning(true)}>
            <Icon name="copy" /> Clone to edit
          </button>
        )}
        {!isReadOnly && (
          <>
            <IconButton icon="undo" label="Undo" onClick={() => view.current && undo(view.current)} />
            <IconButton icon="redo" label="Redo" onClick={() => view.current && redo(view.current)} />
            <button
              type="button"
              className="button"
              title="Ctrl-S"
              disabled={saving.isPending}
              onClick={() => saving.isChanged && saving.save()}
            >
              Save
            </button>
          </>
        )}
        {onRun && (
          <button type="button" className="button primary" title="Ctrl-Enter" onClick={onRun}>
            <Icon name="play" /> Run
          </button>
        )}
      </div>
      <div className="designer-views">
        <nav className="tabs" aria-label="Layout">
          {VIEWS.map(([name, shown]) => (
            <Link
              key={name}
              to="."
              search={old => ({ ...old, view: shown })}
              replace
              aria-current={search.view === shown ? "true" : undefined}
            >
              {name}
            </Link>
          ))}
        </nav>
        {isOrquesta && !isReadOnly && (
          <button type="button" className="button quiet" onClick={() => setDeclaring(true)}>
            Inputs
          </button>
        )}
        {isOrquesta &&
          (["settings", "tests"] as const).map(panel => (
            <button
              key={panel}
              type="button"
              className="button quiet"
              aria-pressed={search.panel === panel}
              onClick={() => props.onTogglePanel(panel)}
            >
              {panel === "tests" ? "Tests" : "Settings"}
            </button>
          ))}
        {!isReadOnly && (
          <button
            type="button"
            className="button quiet"
            aria-pressed={isComparing}
            onClick={() => setComparing(!isComparing)}
          >
            Changes
          </button>
        )}
        {search.run && !isReadOnly && <Draft run={search.run} onTake={replace} />}
        {isOrquesta && <ExecutionSelect label="Values from" action={ref} />}
      </div>
      {hasKept && saving.isChanged && (
        <p>
          Your edits from last time were restored.{" "}
          <button type="button" className="button" onClick={() => replace(saving.saved.text)}>
            Discard edits
          </button>
        </p>
      )}
      {theirs && (
        <div role="alert" className="designer-conflict">
          Someone else changed this workflow while you were editing it. Overwriting makes the changes below.
          <button type="button" className="button" onClick={() => saving.save(theirs)}>
            Overwrite
          </button>
          <button
            type="button"
            className="button"
            onClick={() => {
              saving.take(theirs);
              replace(theirs.text);
            }}
          >
            Discard my changes
          </button>
        </div>
      )}
      {original !== null && <DiffView before={original} after={view.current?.state.sliceDoc() ?? ""} />}
      {isDeclaring && <InputDialog action={ref} edit={editor.edit} onClose={() => setDeclaring(false)} />}
      {isCloning && <CloneDialog source={saving.saved.action} onClose={() => setCloning(false)} />}
    </header>
  );
}

const VIEWS = [
  ["Graph", "graph"],
  ["Split", "split"],
  ["YAML", "yaml"],
] as const;

/** Offers the text of a run that tried one. */
function Draft({ run, onTake }: { run: string; onTake: (text: string) => void }): ReactNode {
  const { data } = useQuery(executionQuery(run));
  const reading = useMutation({
    mutationFn: () => getDefinition(run),
    onSuccess: definition => definition?.text != null && onTake(definition.text),
  });
  if (!data?.action?.draft) return null;
  return (
    <button type="button" className="button" disabled={reading.isPending} onClick={() => reading.mutate()}>
      {reading.error ? reading.error.message : "Load draft from this execution"}
    </button>
  );
}
