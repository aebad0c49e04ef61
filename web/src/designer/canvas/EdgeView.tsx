import { memo, type PointerEvent, type ReactNode, use } from "react";
import type { PlacedEdge } from "../analysis/layout.ts";
import { IconButton } from "../icons.tsx";
import type { GraphEditing } from "../useGraphEditing.ts";
import { DragContext } from "./DragLayer.tsx";

interface LineProps {
  edge: PlacedEdge;
  isSelected: boolean;
}

/** The line of an edge, over a wider one that is easier to hit. */
export const EdgeLine = memo(function EdgeLine({ edge, isSelected }: LineProps): ReactNode {
  return (
    <g data-edge={edge.id} data-outcome={edge.outcome} data-custom={edge.isCustom} data-selected={isSelected}>
      <path className="canvas-hit" d={edge.path} />
      <path className="canvas-line" d={edge.path} />
      <path className="canvas-arrow" d={`M${edge.end.x},${edge.end.y}l-4.5,-8h9z`} />
    </g>
  );
});

interface LabelProps extends LineProps {
  canEdit: boolean;
  editing: GraphEditing;
}

/** The condition of an edge, and the handle at its arrowhead. Dragging either leads the edge to another task. */
export const EdgeLabel = memo(function EdgeLabel({
  edge,
  isSelected,
  canEdit,
  editing,
}: LabelProps): ReactNode {
  const { from, to, outcome, labelAt, end } = edge;
  const startDrag = use(DragContext);
  const onPointerDown = (press: PointerEvent): void => {
    if (canEdit) startDrag(press, { kind: "edge", task: from, outcome, edge });
  };
  return (
    <li data-edge={edge.id} data-outcome={outcome} data-custom={edge.isCustom} data-selected={isSelected}>
      <div className="canvas-label" style={{ left: labelAt.x, top: labelAt.y }}>
        <button
          type="button"
          className="canvas-condition"
          title={edge.when ?? undefined}
          aria-label={`${edge.label}: ${from} to ${to}`}
          aria-pressed={isSelected}
          tabIndex={-1}
          onPointerDown={onPointerDown}
          onClick={() => editing.select(from, edge.id)}
        >
          {edge.label}
        </button>
        {canEdit && isSelected && (
          <span className="canvas-tools">
            <IconButton
              icon="plus"
              label="Insert task"
              onClick={() => editing.chooseAction({ kind: "between", edge })}
            />
            <IconButton icon="trash" label="Disconnect" onClick={() => editing.removeEdge(edge)} />
          </span>
        )}
      </div>
      {canEdit && (
        <span
          className="canvas-handle"
          style={{ left: end.x, top: end.y }}
          title="Drag to another task"
          onPointerDown={onPointerDown}
        />
      )}
    </li>
  );
});
