import { type RefObject, useEffect, useState } from "react";

/** The range moves in steps of this many pixels, and reaches at least one step beyond the viewport. */
const STEP = 1000;

/** Returns the vertical range of the graph that is in view or close to it, in the graph's coordinates. */
export function useNearbyRange(
  element: RefObject<HTMLElement | null>,
  zoom: number,
): [top: number, bottom: number] {
  const [first, setFirst] = useState(0);
  const [last, setLast] = useState(1);
  useEffect(() => {
    const viewport = element.current;
    if (!viewport) return;
    const measure = (): void => {
      setFirst(Math.floor(viewport.scrollTop / STEP));
      setLast(Math.ceil((viewport.scrollTop + viewport.clientHeight) / STEP));
    };
    const observer = new ResizeObserver(measure);
    observer.observe(viewport);
    viewport.addEventListener("scroll", measure);
    return () => {
      observer.disconnect();
      viewport.removeEventListener("scroll", measure);
    };
  }, [element]);
  return [((first - 1) * STEP) / zoom, ((last + 1) * STEP) / zoom];
}
