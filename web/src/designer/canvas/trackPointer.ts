import type { PointerEvent as ReactPointerEvent } from "react";
import type { Point } from "../analysis/layout.ts";

/** Distance in pixels from which a press is a drag and no click. */
const DRAG_THRESHOLD = 5;

interface Handlers {
  onMove: (at: Point) => void;
  /** Called after a drag, with `null` if it was canceled. */
  onEnd?: (at: Point | null) => void;
}

/** Follows a pressed pointer until it is released. Escape cancels. */
export function trackPointer(press: ReactPointerEvent, { onMove, onEnd }: Handlers): void {
  if (press.button !== 0 || !press.isPrimary) return;
  const stop = new AbortController();
  const options = { signal: stop.signal, capture: true };
  let state: "pressed" | "dragging" | "ended" = "pressed";
  const end = (at: Point | null): void => {
    if (state === "dragging") onEnd?.(at);
    state = "ended";
  };
  const move = ({ x, y, pointerId }: PointerEvent): void => {
    if (pointerId !== press.pointerId) return;
    if (state === "pressed" && Math.hypot(x - press.clientX, y - press.clientY) >= DRAG_THRESHOLD)
      state = "dragging";
    if (state === "dragging") onMove({ x, y });
  };
  const release = ({ x, y, type, pointerId }: PointerEvent): void => {
    if (pointerId !== press.pointerId) return;
    stop.abort();
    if (state === "pressed") return;
    suppressClick();
    end(type === "pointerup" ? { x, y } : null);
  };
  const cancel = (event: KeyboardEvent): void => {
    if (event.key !== "Escape") return;
    event.stopPropagation();
    end(null);
  };
  window.addEventListener("pointermove", move, options);
  window.addEventListener("pointerup", release, options);
  window.addEventListener("pointercancel", release, options);
  window.addEventListener("keydown", cancel, options);
}

/** Drops the click that browsers send at the end of a drag, if they send one. */
function suppressClick(): void {
  const stop = new AbortController();
  const options = { signal: stop.signal, capture: true };
  window.addEventListener("click", event => event.stopPropagation(), options);
  window.addEventListener("pointerdown", () => stop.abort(), options);
  setTimeout(() => stop.abort());
}
