import { type KeyboardEvent, type MouseEvent, memo, type ReactNode, useEffect, useMemo, useRef } from "react";
import { Icon } from "../../ui/Icon.tsx";
import { useKeys } from "../../ui/keys.ts";
import { useStable } from "../../ui/useStable.ts";
import type { Problem } from "../analysis/analyze.ts";
import type { Drawing } from "../analysis/drawing.ts";
import type { PlacedNode } from "../analysis/layout.ts";
import { IconButton } from "../icons.tsx";
import type { Outcome } from "../text/conditions.ts";
import type { GraphEditing } from "../useGraphEditing.ts";
import { EdgeLabel, EdgeLine } from "./EdgeView.tsx";
import { NodeView } from "./NodeView.tsx";
import { useNearbyRange } from "./useNearbyRange.ts";
import { useViewport } from "./useViewport.ts";
import "./canvas.css";

const ZOOM_STEP = 1.25;

interface Props {
  drawing: Drawing;
  /** The file has steps, not tasks. */
  hasSteps: boolean;
  /** The selected task and edge. */
  task: string | undefined;
  edge: string | undefined;
  problems: Problem[];
  canEdit: boolean;
  editing: GraphEditing;
}

/** Returns the ID of the node that an arrow key leads to: up and down along edges, sideways in reading order. */
function neighbourOf({ nodes, edges }: Drawing, node: PlacedNode, key: string): string | undefined {
  if (key === "ArrowDown") return edges.find(edge => edge.from === node.id && edge.to !== node.id)?.target;
  if (key === "ArrowUp") return edges.find(edge => edge.target === node.id && edge.from !== node.id)?.from;
  return nodes[nodes.indexOf(node) + (key === "ArrowLeft" ? -1 : 1)]?.id;
}

function groupByTask(problems: Problem[]): Map<string | undefined, Problem[]> {
  const groups = new Map<string | undefined, Problem[]>(problems.map(problem => [problem.task, []]));
  for (const problem of problems) groups.get(problem.task)?.push(problem);
  return groups;
}

/** The graph of the workflow. Positions are computed, so nodes aren't moved by hand. */
export const Canvas = memo(function Canvas({
  drawing,
  hasSteps,
  task,
  edge,
  problems,
  canEdit,
  editing,
}: Props): ReactNode {
  const { nodes, edges, width, height } = drawing;
  const { element, zoom, zoomBy, fit, pan } = useViewport(drawing);
  const problemsOf = useMemo(() => groupByTask(problems), [problems]);
  const selected = nodes.find(node => node.id === task);
  const selectedEdge = edges.find(found => found.id === edge);
  // Distant edges would slow down every frame. All nodes stay, for the keyboard and for screen readers.
  const [top, bottom] = useNearbyRange(element, zoom);
  const nearby = edges.filter(
    ({ id, start, end }) =>
      id === edge || (Math.max(start.y, end.y) >= top && Math.min(start.y, end.y) <= bottom),
  );
  const tabStop = selected ?? nodes[0];
  const cardOf = useStable((id: string = "") =>
    element.current?.querySelector<HTMLElement>(`[data-node="${CSS.escape(id)}"] .canvas-card`),
  );

  const isOpened = useRef(false);
  useEffect(() => {
    const card = cardOf((selected ?? nodes[0])?.id);
    const frame = requestAnimationFrame(() => {
      if (!isOpened.current) card?.scrollIntoView({ block: "center", inline: "center" });
      else {
        if (selected && !selectedEdge) card?.scrollIntoView({ block: "nearest", inline: "nearest" });
        // Adding or deleting a task removes the control that had the focus.
        const isLost = document.activeElement === document.body && (selected || !task);
        if (isLost) card?.focus({ preventScroll: true });
      }
      isOpened.current = true;
    });
    return () => cancelAnimationFrame(frame);
  }, [cardOf, nodes, task, selected, selectedEdge]);

  const selectNode = useStable((node: PlacedNode): void => {
    const arriving = node.kind === "command" ? edges.find(edge => edge.target === node.id) : undefined;
    editing.select(arriving?.from ?? node.name, arriving?.id);
  });
  const add = (outcome: Outcome): void =>
    editing.chooseAction(
      selected?.kind === "task" ? { kind: "after", task: selected.name, outcome } : { kind: "start" },
    );
  const editingKeys = [
    { key: "a", does: "Add a task after the selected one", run: () => add("success") },
    { key: "f", does: "Add a task that handles its failure", run: () => add("failure") },
  ];
  useKeys([
    ...(canEdit ? editingKeys : []),
    { key: "+", does: "Zoom in", run: () => zoomBy(ZOOM_STEP) },
    { key: "-", does: "Zoom out", run: () => zoomBy(1 / ZOOM_STEP) },
    { key: "0", does: "Zoom to fit", run: fit },
  ]);

  const onKeyDown = (event: KeyboardEvent): void => {
    const { key } = event;
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    const id = (event.target as Element).closest<HTMLElement>("[data-node]")?.dataset.node;
    const focused = nodes.find(node => node.id === id);
    if (key.startsWith("Arrow") && focused) {
      const nextId = neighbourOf(drawing, focused, key);
      const next = nodes.find(node => node.id === nextId) ?? focused;
      cardOf(next.id)?.focus();
      selectNode(next);
    } else if ((key === "Delete" || key === "Backspace") && canEdit) {
      if (selectedEdge) editing.removeEdge(selectedEdge);
      else if (selected?.kind === "task" && !event.repeat) editing.removeTask(selected.name);
    } else if (key === "Escape") editing.select();
    else return;
    event.preventDefault();
  };
  const onClick = ({ target }: MouseEvent): void => {
    if (!(target instanceof Element) || target.closest("button")) return;
    const id = target.closest<HTMLElement>("[data-edge]")?.dataset.edge;
    editing.select(edges.find(edge => edge.id === id)?.from, id);
  };

  return (
    <>
      {canEdit && (
        <button type="button" className="button canvas-add" onClick={() => add("success")}>
          <Icon name="plus" /> Add task
        </button>
      )}
      <div className="canvas-tools canvas-zoom">
        <IconButton icon="minus" label="Zoom out" onClick={() => zoomBy(1 / ZOOM_STEP)} />
        <button type="button" className="button quiet" title="Reset zoom" onClick={() => zoomBy(1 / zoom)}>
          {Math.round(zoom * 100)}%
        </button>
        <IconButton icon="plus" label="Zoom in" onClick={() => zoomBy(ZOOM_STEP)} />
        <IconButton icon="fit" label="Zoom to fit" onClick={fit} />
      </div>
      {/* biome-ignore lint/a11y/noStaticElementInteractions: it handles the events of the buttons in it. */}
      <div
        className="canvas-viewport"
        ref={element}
        tabIndex={-1}
        onKeyDown={onKeyDown}
        onClick={onClick}
        onPointerDown={press => {
          if (!(press.target as Element).closest("[data-port], li[data-edge]")) pan(press);
        }}
      >
        <div style={{ width: width * zoom, height: height * zoom }}>
          <div className="canvas" style={{ width, height, scale: String(zoom) }}>
            <svg width={width} height={height} aria-hidden="true">
              {nearby.map(edge => (
                <EdgeLine key={edge.id} edge={edge} isSelected={edge === selectedEdge} />
              ))}
            </svg>
            <ul aria-label={hasSteps ? "Steps" : "Tasks"}>
              {nodes.map(node => (
                <NodeView
                  key={node.id}
                  node={node}
                  problems={problemsOf.get(node.id)}
                  isSelected={node === selected && !selectedEdge}
                  isTabStop={node === tabStop}
                  canEdit={canEdit}
                  editing={editing}
                  onSelect={selectNode}
                />
              ))}
            </ul>
            <ul aria-label="Transitions">
              {nearby.map(edge => (
                <EdgeLabel
                  key={edge.id}
                  edge={edge}
                  isSelected={edge === selectedEdge}
                  canEdit={canEdit}
                  editing={editing}
                />
              ))}
            </ul>
          </div>
        </div>
      </div>
      {nodes.length === 0 && (
        <p className="canvas-note">
          No {hasSteps ? "steps" : "tasks"} yet.{canEdit && " Drag an action here to add one."}
        </p>
      )}
    </>
  );
});
