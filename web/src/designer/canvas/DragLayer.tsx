import { createContext, type PointerEvent, type ReactNode, useEffect, useState } from "react";
import { useStable } from "../../ui/useStable.ts";
import type { Drawing } from "../analysis/drawing.ts";
import type { Point } from "../analysis/layout.ts";
import { OUTCOMES, type Outcome } from "../text/conditions.ts";
import type { Edge } from "../text/workflow.ts";
import type { GraphEditing, Spot } from "../useGraphEditing.ts";
import { trackPointer } from "./trackPointer.ts";

export type Dragged =
  | { kind: "action"; action: string /** Where it goes if it is dropped on the background. */; spot: Spot }
  | { kind: "port"; task: string; outcome: Outcome }
  | { kind: "edge"; task: string; outcome: Outcome; edge: Edge };

/** Starts a drag if the pressed pointer moves. */
export const DragContext = createContext<(press: PointerEvent, dragged: Dragged) => void>(() => {});

/** What releasing the pointer would do. */
interface Drop {
  /** The element that is highlighted. */
  element?: Element | null;
  hint: string;
  run: () => void;
}

const AFTER: Record<Outcome, string> = { success: "succeeds", failure: "fails", always: "completes" };

export function describeSpot(spot: Spot): string {
  if (spot.kind === "after") return `Runs after ${spot.task} ${AFTER[spot.outcome]}`;
  if (spot.kind === "between") return `Runs between ${spot.edge.from} and ${spot.edge.to}`;
  return spot.kind === "replace" ? `Replaces the action of ${spot.task}` : "Runs when the workflow starts";
}

function dropAt({ x, y }: Point, dragged: Dragged, drawing: Drawing, editing: GraphEditing): Drop | null {
  const hit = document.elementFromPoint(x, y);
  if (!hit?.closest(".canvas-viewport")) return null;
  const element = hit.closest<HTMLElement>("[data-node], [data-edge]");
  const port = hit.closest<HTMLElement>("[data-port]");
  const node = drawing.nodes.find(node => node.id === element?.dataset.node);
  const edge = drawing.edges.find(edge => edge.id === element?.dataset.edge);
  if (dragged.kind === "action") {
    if (node && node.kind !== "task") return null;
    const outcome = OUTCOMES.find(outcome => outcome === port?.dataset.port) ?? "success";
    const other: Spot = edge ? { kind: "between", edge } : dragged.spot;
    const spot: Spot = node ? { kind: "after", task: node.name, outcome } : other;
    return {
      element: port ?? element,
      hint: describeSpot(spot),
      run: () => editing.place(dragged.action, spot),
    };
  }
  const { task, outcome } = dragged;
  // A slip of the hand makes no loop.
  if (node?.id === task) return null;
  if (node) {
    const run = (): void =>
      dragged.kind === "edge"
        ? editing.reconnect(dragged.edge, node.name)
        : editing.connect(task, node.name, outcome);
    return { element, hint: `Connect to ${node.name}`, run };
  }
  if (dragged.kind === "edge") return null;
  return { hint: "Add a task", run: () => editing.chooseAction({ kind: "after", task, outcome }) };
}

/** Width of the border of the canvas in which a drag scrolls it, and pixels for each frame. */
const SCROLL_ZONE = 32;
const SCROLL_STEP = 10;

/** Returns `true` if the canvas has moved. */
function scrollNear({ x, y }: Point): boolean {
  const viewport = document.elementFromPoint(x, y)?.closest(".canvas-viewport");
  if (!viewport) return false;
  const { left, right, top, bottom } = viewport.getBoundingClientRect();
  const { scrollLeft, scrollTop } = viewport;
  const step = (at: number, low: number, high: number): number =>
    SCROLL_STEP * (Number(at > high - SCROLL_ZONE) - Number(at < low + SCROLL_ZONE));
  viewport.scrollBy(step(x, left, right), step(y, top, bottom));
  return viewport.scrollLeft !== scrollLeft || viewport.scrollTop !== scrollTop;
}

/** Returns the SVG path from the port at which a dragged edge begins to the pointer. */
function wireOf(dragged: Dragged, to: Point): string | undefined {
  if (dragged.kind === "action") return undefined;
  const selector = `[data-node="${CSS.escape(dragged.task)}"] [data-port="${dragged.outcome}"]`;
  const port = document.querySelector(selector)?.getBoundingClientRect();
  if (!port) return undefined;
  const [x, y] = [port.x + port.width / 2, port.y + port.height / 2];
  return `M${x},${y}C${x},${y + 48} ${to.x},${to.y - 48} ${to.x},${to.y}`;
}

interface Props {
  drawing: Drawing | undefined;
  editing: GraphEditing;
  children: ReactNode;
}

/** Lets its children start drags onto the canvas, and shows what a drop would do. */
export function DragLayer({ drawing, editing, children }: Props): ReactNode {
  const [drag, setDrag] = useState<{ dragged: Dragged; at: Point; drop: Drop | null; wire?: string } | null>(
    null,
  );
  const find = useStable((at: Point, dragged: Dragged) =>
    drawing ? dropAt(at, dragged, drawing, editing) : null,
  );
  const measure = useStable((at: Point, dragged: Dragged) => ({
    dragged,
    at,
    drop: find(at, dragged),
    wire: wireOf(dragged, at),
  }));
  const start = useStable((press: PointerEvent, dragged: Dragged) =>
    trackPointer(press, {
      onMove: at => setDrag(measure(at, dragged)),
      onEnd: at => {
        if (at) find(at, dragged)?.run();
        setDrag(null);
      },
    }),
  );
  useEffect(() => {
    if (!drag) return;
    const frame = requestAnimationFrame(() => {
      if (!scrollNear(drag.at)) return;
      const moved = measure(drag.at, drag.dragged);
      setDrag(latest => (latest === drag ? moved : latest));
    });
    drag.drop?.element?.setAttribute("data-drop", "");
    return () => {
      cancelAnimationFrame(frame);
      drag.drop?.element?.removeAttribute("data-drop");
    };
  }, [drag, measure]);
  return (
    <DragContext value={start}>
      <div className="designer-body" data-dragging={drag?.dragged.kind}>
        {children}
      </div>
      {drag && (
        <div className="drag-layer" aria-hidden="true">
          {drag.dragged.kind !== "action" && (
            <svg aria-hidden="true" data-outcome={drag.dragged.outcome}>
              <path d={drag.wire} />
            </svg>
          )}
          <p style={{ left: drag.at.x, top: drag.at.y }}>
            {drag.dragged.kind === "action" && <b>{drag.dragged.action}</b>}
            {drag.drop?.hint}
          </p>
        </div>
      )}
    </DragContext>
  );
}
