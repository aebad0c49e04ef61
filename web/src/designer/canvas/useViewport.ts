import { type PointerEvent, type RefObject, useEffect, useLayoutEffect, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { useStable } from "../../ui/useStable.ts";
import type { Layout, Point } from "../analysis/layout.ts";
import { trackPointer } from "./trackPointer.ts";

const MIN_ZOOM = 0.1;
const MAX_ZOOM = 2;
/** The graph isn't made smaller than this unless the user asks. */
const MIN_READABLE_ZOOM = 0.75;
/** Pixels of a wheel that double the zoom. */
const WHEEL_DOUBLING = 300;

export interface Viewport {
  /** The element that scrolls. Its first child has the size of the zoomed graph. */
  element: RefObject<HTMLDivElement | null>;
  zoom: number;
  zoomBy: (factor: number) => void;
  fit: () => void;
  pan: (press: PointerEvent) => void;
}

/** Zooms and pans the canvas. The graph is fitted to the available room until the user zooms. */
export function useViewport({ width, height }: Layout): Viewport {
  const element = useRef<HTMLDivElement>(null);
  const [room, setRoom] = useState<{ width: number; height: number }>();
  const [chosen, setChosen] = useState<number | "fit">();
  const fitting = room ? Math.min(1, room.width / width, room.height / height) : 1;
  const zoom = typeof chosen === "number" ? chosen : Math.max(fitting, chosen ? MIN_ZOOM : MIN_READABLE_ZOOM);

  useLayoutEffect(() => {
    const viewport = element.current;
    if (!viewport) return;
    // The outer size doesn't depend on scroll bars, which depend on the zoom.
    const measure = (): void =>
      setRoom({ width: viewport.offsetWidth - 1, height: viewport.offsetHeight - 1 });
    measure();
    const observer = new ResizeObserver(measure);
    observer.observe(viewport, { box: "border-box" });
    return () => observer.disconnect();
  }, []);

  /** What is under `anchor`, by default the middle, stays there. */
  const zoomBy = useStable((factor: number, anchor?: Point): void => {
    const viewport = element.current;
    const graph = viewport?.firstElementChild;
    if (!viewport || !graph) return;
    const frame = viewport.getBoundingClientRect();
    const { x, y } = anchor ?? { x: frame.x + frame.width / 2, y: frame.y + frame.height / 2 };
    const next = Math.min(MAX_ZOOM, Math.max(MIN_ZOOM, zoom * factor));
    const before = graph.getBoundingClientRect();
    flushSync(() => setChosen(next));
    const after = graph.getBoundingClientRect();
    viewport.scrollBy(
      after.x + ((x - before.x) * next) / zoom - x,
      after.y + ((y - before.y) * next) / zoom - y,
    );
  });
  useEffect(() => {
    const viewport = element.current;
    // Pinching a touchpad arrives as a wheel with Ctrl.
    const onWheel = (event: WheelEvent): void => {
      if (!event.ctrlKey && !event.metaKey) return;
      event.preventDefault();
      zoomBy(2 ** (-event.deltaY / WHEEL_DOUBLING), event);
    };
    viewport?.addEventListener("wheel", onWheel, { passive: false });
    return () => viewport?.removeEventListener("wheel", onWheel);
  }, [zoomBy]);

  const pan = (press: PointerEvent): void => {
    const viewport = element.current;
    if (!viewport || press.pointerType === "touch") return;
    const { x, y } = viewport.getBoundingClientRect();
    const isOnScrollBar =
      press.clientX - x > viewport.clientWidth || press.clientY - y > viewport.clientHeight;
    if (isOnScrollBar) return;
    const [left, top] = [viewport.scrollLeft + press.clientX, viewport.scrollTop + press.clientY];
    trackPointer(press, { onMove: at => viewport.scrollTo(left - at.x, top - at.y) });
  };
  return { element, zoom, zoomBy, fit: () => setChosen("fit"), pan };
}
