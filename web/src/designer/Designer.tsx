import { redo, undo } from "@codemirror/commands";
import { setDiagnostics } from "@codemirror/lint";
import type { Text } from "@codemirror/state";
import type { ViewUpdate } from "@codemirror/view";
import { useQuery } from "@tanstack/react-query";
import { getRouteApi } from "@tanstack/react-router";
import { type ReactNode, useCallback, useEffect, useRef, useState } from "react";
import { namedParameters } from "../api/raw.ts";
import type { SavedWorkflow } from "../api/workflows.ts";
import { executionQuery } from "../execution/queries.ts";
import { useActionPermissions } from "../permissions.ts";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { AddTask } from "./AddTask.tsx";
import type { Analyses } from "./analysis/useAnalysis.ts";
import { useInspection } from "./analysis/useInspection.ts";
import { sourceOf } from "./editor/document.ts";
import { Faults } from "./Faults.tsx";
import { Graph } from "./Graph.tsx";
import { RunDialog } from "./RunDialog.tsx";
import { type Spot, TaskPanel } from "./TaskPanel.tsx";
import { Toolbar } from "./Toolbar.tsx";
import { addTask, copyTask, pasteTasks } from "./text/operations.ts";
import { useClipboard } from "./useClipboard.ts";
import { useCommands } from "./useCommands.ts";
import { useEditor } from "./useEditor.ts";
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

/** Graph and text side by side, faults below. Changes of the graph are changes of the text. */
export function Designer({ workflow, isReadOnly, known, analyse }: Props): ReactNode {
  const { ref } = workflow.action;
  const search = route.useSearch();
  const navigate = route.useNavigate();
  const [kept] = useState(() => (isReadOnly ? null : readDraft(ref)));
  const { analysis, errors, text } = known;
  const [spot, setSpot] = useState<Spot | null>(null);
  const [running, setRunning] = useState<"form" | "quick" | null>(null);

  const select = useCallback(
    (task: string | undefined): void =>
      void navigate({ search: old => ({ ...old, task }), replace: true, resetScroll: false }),
    [navigate],
  );
  const latest = useRef({ known, selected: search.task });
  useEffect(() => {
    latest.current = { known, selected: search.task };
  });
  const onUpdate = (update: ViewUpdate): void => {
    if (update.docChanged) {
      analyse(update.state.doc);
      saving.onChange(update.state.doc);
      keepDraft(update.state);
      return;
    }
    const { known, selected } = latest.current;
    // While the text is being analysed, the places of its tasks aren't known.
    if (!update.selectionSet || known.text !== update.state.doc) return;
    const at = update.state.selection.main.head;
    const task = known.analysis?.tasks.find(task => task.from <= at && at < Math.max(task.to, task.from + 1));
    if (task && task.name !== selected) select(task.name);
  };
  const editor = useEditor({
    label: `Source of ${ref}`,
    text: workflow.text,
    isReadOnly,
    onUpdate,
    analysis,
  });
  const { view, edit, goTo, replace } = editor;
  const saving = useSaving(view, kept ? { ...workflow, text: kept.base } : workflow);
  const keepDraft = useKeptDraft(ref, saving.saved.text);
  const inspected = useInspection(
    errors.length === 0 && analysis && analysis.language !== "chain" ? text : null,
  );
  const faults = errors.length > 0 ? errors : inspected;

  // The text is analysed when the page opens, too.
  useEffect(() => {
    if (kept) replace(kept.text);
    if (view.current) analyse(view.current.state.doc);
  }, [view, analyse, replace, kept]);
  useEffect(() => {
    const { current } = view;
    if (!current || !faults || current.state.doc !== text) return;
    const { length } = current.state.doc;
    const marks = faults.map(({ from, to, message }) => {
      return { from: Math.min(from, length), to: Math.min(to, length), message, severity: "error" as const };
    });
    current.dispatch(setDiagnostics(current.state, marks));
  }, [view, faults, text]);

  const selected = search.task;
  const canChange = analysis?.language === "orquesta";
  const task = analysis?.tasks.find(task => task.name === selected);
  const selectInBoth = useCallback(
    (name: string): void => {
      select(name);
      const place = latest.current.known.analysis?.tasks.find(task => task.name === name);
      if (place) goTo(place.from);
    },
    [select, goTo],
  );
  const canRun = useActionPermissions(ref)?.canRun ?? false;
  useCommands({
    "ctrl s": () => saving.isChanged && saving.save(),
    "ctrl enter": () => canRun && setRunning("quick"),
    "ctrl z": () => view.current && undo(view.current),
    "ctrl y": () => view.current && redo(view.current),
  });
  const earlier = useQuery({ ...executionQuery(search.run ?? ""), enabled: search.run !== undefined });
  const parameters = earlier.data?.parameters;

  const textOfTask = (): string => {
    const source = sourceOf(view.current?.state.doc.toString() ?? "");
    return selected && source.get(["tasks", selected]) ? copyTask(source, selected) : "";
  };
  const graph = useRef<HTMLElement>(null);
  useClipboard(graph, {
    copy: () => (task ? textOfTask() : null),
    paste: yaml => void edit(source => pasteTasks(source, yaml, selected)),
  });
  const isMissing =
    selected !== undefined && !task && analysis?.drawing.edges.some(edge => edge.to === selected);

  return (
    <div className="designer" data-only={search.only}>
      <Toolbar
        editor={editor}
        saving={saving}
        isReadOnly={isReadOnly}
        search={search}
        isOrquesta={canChange}
        onRun={canRun ? () => setRunning("form") : null}
        hasKept={kept !== null}
      />
      <section className="designer-graph" aria-label="Graph" ref={graph}>
        {!analysis && errors.length === 0 && <Skeleton />}
        {analysis && (
          <Graph
            drawing={analysis.drawing}
            selected={selected}
            isOld={errors.length > 0}
            onSelect={selectInBoth}
          />
        )}
        {analysis && !canChange && (
          <p className="hint">Action chains and Mistral workflows can only be edited as YAML.</p>
        )}
        {canChange && !isReadOnly && (
          <button type="button" className="button" disabled={errors.length > 0} onClick={() => setSpot({})}>
            <Icon name="plus" /> Add task
          </button>
        )}
      </section>
      {canChange && task && (
        // While the text isn't YAML, only the text can be changed.
        <div
          className="designer-task"
          // Without fields that take the focus, the keyboard couldn't scroll it.
          tabIndex={isReadOnly || errors.length > 0 ? 0 : undefined}
        >
          <fieldset disabled={isReadOnly || errors.length > 0}>
            <TaskPanel
              key={task.name}
              task={task}
              analysis={analysis}
              edit={edit}
              run={search.run}
              textOfTask={textOfTask}
              onAdd={setSpot}
              onRename={select}
            />
          </fieldset>
        </div>
      )}
      {isMissing && canChange && (
        <section className="designer-task">
          <p>Task “{selected}” doesn't exist yet.</p>
          <button
            type="button"
            className="button"
            disabled={isReadOnly}
            onClick={() => edit(source => addTask(source, selected, "core.noop"))}
          >
            Create task
          </button>
        </section>
      )}
      <div className="designer-text" ref={editor.host} />
      <Faults faults={faults} refusal={editor.refusal} onGoTo={goTo} />
      {saving.error && <Failure error={saving.error} />}
      {spot && <AddTask spot={spot} edit={edit} onAdded={select} onClose={() => setSpot(null)} />}
      {running && !earlier.isLoading && (
        <RunDialog
          action={ref}
          draft={saving.isChanged ? (view.current?.state.sliceDoc() ?? null) : null}
          initial={namedParameters(parameters)}
          isQuick={running === "quick"}
          onClose={() => setRunning(null)}
        />
      )}
    </div>
  );
}
