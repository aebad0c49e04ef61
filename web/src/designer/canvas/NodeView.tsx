import { memo, type ReactNode, use } from "react";
import { CLEANUP_LABELS } from "../../catalog/cleanup.ts";
import type { Problem } from "../analysis/analyze.ts";
import { type PlacedNode, PORTS } from "../analysis/layout.ts";
import { DesignerIcon } from "../icons.tsx";
import { OUTCOMES } from "../text/conditions.ts";
import type { GraphEditing } from "../useGraphEditing.ts";
import { ActionIcon } from "./ActionIcon.tsx";
import { DragContext } from "./DragLayer.tsx";

interface Props {
  node: PlacedNode;
  problems: Problem[] | undefined;
  isSelected: boolean;
  /** Tab reaches one node, and the arrow keys the others. */
  isTabStop: boolean;
  canEdit: boolean;
  editing: GraphEditing;
  onSelect: (node: PlacedNode) => void;
}

/** A task with the ports at which its transitions begin, or a command. */
export const NodeView = memo(function NodeView(props: Props): ReactNode {
  const { node, problems, isSelected, isTabStop, canEdit, editing, onSelect } = props;
  const { name, kind, action, ports } = node;
  const startDrag = use(DragContext);
  const severity = problems && (problems.every(problem => problem.isWarning) ? "warning" : "error");
  return (
    <li
      className="canvas-node"
      style={{ left: node.x, top: node.y, width: node.width, height: node.height }}
      data-node={node.id}
      data-kind={kind}
      data-severity={severity}
    >
      {node.isStart && <span className="canvas-start">Start</span>}
      {node.cleanup && (
        <span className="canvas-start">
          {CLEANUP_LABELS[node.cleanup]}
          {node.list && ` in ${node.list}`}
        </span>
      )}
      <button
        type="button"
        className="canvas-card"
        aria-pressed={isSelected}
        tabIndex={isTabStop ? 0 : -1}
        onClick={() => onSelect(node)}
      >
        {kind !== "command" && <ActionIcon action={action} />}
        <b title={name}>{name}</b>
        {kind !== "command" && (
          <small title={action ?? undefined}>
            {kind === "missing" ? "Missing task" : (action ?? "No action")}
          </small>
        )}
        {node.badges.length > 0 && (
          <span className="canvas-badges">
            {node.badges.map(badge => (
              <span key={badge.kind} title={badge.detail}>
                <DesignerIcon name={badge.kind === "retry" ? "rerun" : badge.kind} />
                {badge.label}
              </span>
            ))}
          </span>
        )}
        {severity && (
          <span className="canvas-problems" title={problems.map(problem => problem.message).join("\n")}>
            <DesignerIcon name={severity} />
            {problems.length}
            <span className="offscreen">{problems.length === 1 ? severity : "problems"}</span>
          </span>
        )}
        {node.next.length > 0 && <span className="offscreen">leads to {node.next.join(", ")}</span>}
      </button>
      {canEdit &&
        ports &&
        OUTCOMES.map(outcome => (
          <button
            key={outcome}
            type="button"
            className="canvas-port"
            style={{ left: node.width * PORTS[outcome] }}
            data-port={outcome}
            data-outcome={outcome}
            data-label={ports[outcome]}
            aria-label={`${ports[outcome]}: add task after ${name}`}
            tabIndex={-1}
            onPointerDown={press => startDrag(press, { kind: "port", task: name, outcome })}
            onClick={() => editing.chooseAction({ kind: "after", task: name, outcome })}
          />
        ))}
    </li>
  );
});
