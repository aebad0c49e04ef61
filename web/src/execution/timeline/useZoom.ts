import { useNavigate } from "@tanstack/react-router";
import { type RefObject, useEffect, useRef } from "react";
import { useKeys } from "../../ui/keys.ts";
import type { Span } from "./scale.ts";
import { formatZoom, parseZoom, zoomBy } from "./zoom.ts";

export interface Zoom {
  /** The stretch of time that is shown. */
  range: Span;
  show: (range: Span) => void;
  /** Shows a part of the time, or more of it, around a point: without one, around the middle. */
  by: (factor: number, center?: number) => void;
}

const STEP = 2;
/** Change of the zoom for a pixel of the wheel. */
const WHEEL_STEP = 1.002;

/** Zooms a timeline with `+` and `-`, and with Ctrl and the wheel over it. The address keeps the stretch. */
export function useZoom(zoom: string | undefined, whole: Span, area: RefObject<HTMLElement | null>): Zoom {
  const navigate = useNavigate({ from: "/executions/$id" });
  const range = parseZoom(zoom, whole);
  const show = (range: Span): void =>
    void navigate({
      search: old => ({ ...old, zoom: formatZoom(range, whole) }),
      replace: true,
      resetScroll: false,
    });
  const by = (factor: number, center = (range.from + range.to) / 2): void =>
    show(zoomBy(factor, range, center, whole));
  useKeys([
    { key: "+", does: "Zoom in", run: () => by(1 / STEP) },
    { key: "-", does: "Zoom out", run: () => by(STEP) },
  ]);
  const latest = useRef(by);
  useEffect(() => {
    latest.current = by;
  });
  useEffect(() => {
    const element = area.current;
    const onWheel = (event: WheelEvent): void => {
      if (!event.ctrlKey && !event.metaKey) return;
      // Otherwise the browser would zoom the page.
      event.preventDefault();
      latest.current(WHEEL_STEP ** event.deltaY);
    };
    element?.addEventListener("wheel", onWheel, { passive: false });
    return () => element?.removeEventListener("wheel", onWheel);
  }, [area]);
  return { range, show, by };
}
