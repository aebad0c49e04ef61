import { redo, undo } from "@codemirror/commands";
import { type Diagnostic, setDiagnostics } from "@codemirror/lint";
import type { Text } from "@codemirror/state";
import type { ViewUpdate } from "@codemirror/view";
import { useQuery } from "@tanstack/react-query";
import { getRouteApi } from "@tanstack/react-router";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { namedParameters } from "../api/raw.ts";
import { hasSteps, type SavedWorkflow } from "../api/workflows.ts";
import { executionQuery } from "../execution/queries.ts";
import { useActionPermissions } from "../permissions.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useStable } from "../ui/useStable.ts";
import type { Problem } from "./analysis/analyze.ts";
import type { Analyses } from "./analysis/useAnalysis.ts";
import { useInspection } from "./analysis/useInspection.ts";
import { Canvas } from "./canvas/Canvas.tsx";
import { DragLayer } from "./canvas/DragLayer.tsx";
import { sourceOf } from "./editor/document.ts";
import { useSamples } from "./expressions/useSamples.ts";
import { IconButton } from "./icons.tsx";
import { Problems } from "./Problems.tsx";
import { ActionList } from "./panel/ActionList.tsx";
import { SelectionPanel } from "./panel/SelectionPanel.tsx";
import { SettingsPanel } from "./panel/SettingsPanel.tsx";
import { RunDialog } from "./RunDialog.tsx";
import type { DesignerSearch } from "./search.ts";
import { Toolbar } from "./Toolbar.tsx";
import { TestsPanel } from "./testing/TestsPanel.tsx";
import { copyTask, pasteTasks } from "./text/operations.ts";
import { useClipboard } from "./useClipboard.ts";
import { useCommands } from "./useCommands.ts";
import { useEditor } from "./useEditor.ts";
import { type Spot, useGraphEditing } from "./useGraphEditing.ts";
import { readDraft, useKeptDraft } from "./useKeptDraft.ts";
import { useSaving } from "./useSaving.ts";

const route = getRouteApi("/workflows/$ref");

interface Props {
  workflow: SavedWorkflow;
  isReadOnly: boolean;
  known: Analyses;
  /** Takes each text of the editor; `known` follows. */
  analyse: (text: Text) => void;
}

/** The canvas, the text, and the panel beside them. Changes of the graph are changes of the text. */
export function Designer({ workflow, isReadOnly, known, analyse }: Props): ReactNode {
  const { ref, pack } = workflow.action;
  const search = route.useSearch();
  const selected = search.task;
  // The other languages are edited as text.
  const layout =
    search.view ??
    (workflow.action.runner_type === "orquesta" && !hasSteps(workflow.action) ? "graph" : "split");
  const navigate = route.useNavigate();
  const [kept] = useState(() => (isReadOnly ? null : readDraft(ref)));
  const { analysis, errors, text } = known;
  const [spot, setSpot] = useState<Spot | null>(null);
  const [running, setRunning] = useState<"form" | "quick" | null>(null);
  const isOrquesta = analysis?.language === "orquesta";
  const isYaml = errors.length === 0;
  const canEdit = isOrquesta && isYaml && !isReadOnly;

  const show = (changed: DesignerSearch): void => {
    setSpot(null);
    void navigate({ search: old => ({ ...old, ...changed }), replace: true, resetScroll: false });
  };
  const onUpdate = (update: ViewUpdate): void => {
    if (update.docChanged) {
      analyse(update.state.doc);
      saving.onChange(update.state.doc);
      keepDraft(update.state);
      return;
    }
    // While the text is being analysed, the places of its tasks aren't known.
    if (text !== update.state.doc || !update.transactions.some(change => change.isUserEvent("select")))
      return;
    const at = update.state.selection.main.head;
    const task = analysis?.tasks.find(task => task.from <= at && at < Math.max(task.to, task.from + 1));
    if (task && task.name !== selected) show({ task: task.name, edge: undefined });
  };
  const loadSamples = useSamples(search.run);
  const editor = useEditor({
    label: `Source of ${ref}`,
    pack,
    text: workflow.text,
    isReadOnly,
    onUpdate,
    analysis,
    loadSamples,
  });
  const { view, edit, goTo, replace } = editor;
  const saving = useSaving(view, kept ? { ...workflow, text: kept.base } : workflow);
  const keepDraft = useKeptDraft(ref, saving.saved.text);
  const draft = (): string | null => (saving.isChanged ? (view.current?.state.sliceDoc() ?? null) : null);

  // The text is analysed when the page opens, too.
  useEffect(() => {
    if (kept) replace(kept.text);
    if (view.current) analyse(view.current.state.doc);
  }, [view, analyse, replace, kept]);

  const isInspected = isYaml && analysis !== null && analysis.language !== "chain";
  const inspection = useInspection(isInspected ? text : null, analysis, pack);
  const checked = isInspected
    ? inspection
    : { ...inspection, problems: errors, isCurrent: true, error: null };
  const { problems, isCurrent } = checked;
  useEffect(() => {
    const { current } = view;
    if (!current || !isCurrent || current.state.doc !== text) return;
    const { length } = current.state.doc;
    const marks = problems.map(({ from, to, message, isWarning }): Diagnostic => {
      return {
        from: Math.min(from, length),
        to: Math.min(to, length),
        message,
        severity: isWarning ? "warning" : "error",
      };
    });
    current.dispatch(setDiagnostics(current.state, marks));
  }, [view, problems, isCurrent, text]);
  const openProblem = ({ task, from }: Problem): void => {
    const needsText = layout === "graph" && !(task && isOrquesta);
    show({ task, edge: undefined, panel: undefined, view: needsText ? "split" : search.view });
    goTo(from);
  };

  const select = useStable((task?: string, edge?: string): void => {
    show({ task, edge, panel: undefined });
    const place = analysis?.tasks.find(found => found.name === task);
    if (place) goTo(place.from);
  });
  const editing = useGraphEditing(edit, select, setSpot);
  const closeList = useStable(() => setSpot(null));
  const togglePanel = (panel: typeof search.panel): void =>
    show({ panel: search.panel === panel ? undefined : panel });
  const canRun = useActionPermissions(ref)?.canRun ?? false;
  useCommands({
    "ctrl s": () => saving.isChanged && saving.save(),
    "ctrl enter": () => canRun && setRunning("quick"),
    "ctrl z": () => view.current && undo(view.current),
    "ctrl y": () => view.current && redo(view.current),
    "ctrl shift z": () => view.current && redo(view.current),
  });
  const earlier = useQuery({ ...executionQuery(search.run ?? ""), enabled: search.run !== undefined });
  const parameters = earlier.data?.parameters;

  const textOfTask = (): string => {
    const source = sourceOf(view.current?.state.doc.toString() ?? "");
    return selected && source.get(["tasks", selected]) ? copyTask(source, selected) : "";
  };
  const graph = useRef<HTMLElement>(null);
  useClipboard(graph, {
    copy: () => textOfTask() || null,
    paste: yaml => canEdit && edit(source => pasteTasks(source, yaml, selected)),
  });

  const panel = (): ReactNode => {
    if (!isOrquesta) return null;
    const list = canEdit && <ActionList spot={spot} pack={pack} editing={editing} onClose={closeList} />;
    if (list && spot && layout !== "yaml") return list;
    if (search.panel === "settings")
      return <SettingsPanel analysis={analysis} canEdit={canEdit} editing={editing} />;
    if (search.panel === "tests") {
      return (
        <TestsPanel
          action={workflow.action}
          text={text}
          draft={draft}
          run={search.run}
          isReadOnly={isReadOnly}
          onClose={() => togglePanel("tests")}
        />
      );
    }
    // Beside the text, a form would repeat it and leave no room for the graph.
    if (layout !== "graph") return null;
    if (!selected) return list;
    return (
      <SelectionPanel
        name={selected}
        edge={search.edge}
        run={search.run}
        analysis={analysis}
        isStale={view.current?.state.doc !== text}
        problems={problems}
        canEdit={canEdit}
        editing={editing}
        loadSamples={loadSamples}
        textOfTask={textOfTask}
      />
    );
  };

  return (
    <div className="designer" data-view={layout}>
      <Toolbar
        editor={editor}
        saving={saving}
        isReadOnly={isReadOnly}
        search={{ ...search, view: layout }}
        isOrquesta={isOrquesta}
        onRun={canRun ? () => setRunning("form") : null}
        onTogglePanel={togglePanel}
        hasKept={kept !== null}
      />
      {saving.error && <Failure error={saving.error} />}
      <DragLayer drawing={analysis?.drawing} editing={editing}>
        <div className="designer-text" ref={editor.host} />
        {layout !== "yaml" && (
          <section className="designer-graph" aria-label="Graph" data-old={!isYaml} ref={graph}>
            {!analysis && isYaml && <Skeleton />}
            {analysis && (
              <Canvas
                drawing={analysis.drawing}
                hasSteps={analysis.language === "steps"}
                task={selected}
                edge={search.edge}
                problems={inspection.problems}
                canEdit={canEdit}
                editing={editing}
              />
            )}
            {!isYaml && <p className="canvas-note">Fix the YAML syntax errors to edit the graph.</p>}
            {isYaml && analysis && !isOrquesta && analysis.language !== "steps" && (
              <p className="canvas-note">Action chains and Mistral workflows can only be edited as YAML.</p>
            )}
          </section>
        )}
        {panel()}
        {editor.refusal && (
          <p className="designer-refusal" role="alert">
            {editor.refusal}
            <IconButton icon="close" label="Dismiss" onClick={editor.dismissRefusal} />
          </p>
        )}
      </DragLayer>
      {(isInspected || !isYaml) && <Problems {...checked} onOpen={openProblem} />}
      {running && !earlier.isLoading && (
        <RunDialog
          action={ref}
          draft={draft()}
          initial={namedParameters(parameters)}
          isQuick={running === "quick"}
          onClose={() => setRunning(null)}
        />
      )}
    </div>
  );
}
