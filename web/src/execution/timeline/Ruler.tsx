import { type PointerEvent, type ReactNode, useState } from "react";
import { clock, duration } from "../../time/format.ts";
import { useZone } from "../../time/zone.ts";
import type { Scale, Span } from "./scale.ts";
import type { Zoom } from "./useZoom.ts";

interface Props {
  scale: Scale;
  whole: Span;
  isOver: boolean;
  zoom: Zoom;
}

/** Shortest drag that selects, as a share of the width: others are clicks. */
const MIN_DRAG = 0.01;

/** The times of a timeline. Dragging over them zooms in. */
export function Ruler({ scale, whole, isOver, zoom }: Props): ReactNode {
  const zone = useZone();
  const [drag, setDrag] = useState<[number, number] | null>(null);
  const shareOf = (event: PointerEvent<HTMLElement>): number => {
    const { left, width } = event.currentTarget.getBoundingClientRect();
    return Math.min(1, Math.max(0, (event.clientX - left) / width));
  };
  const { from, to } = zoom.range;
  const isWhole = from <= whole.from && to >= whole.to;
  const finish = (): void => {
    setDrag(null);
    if (!drag || Math.abs(drag[1] - drag[0]) < MIN_DRAG) return;
    const [first, last] = drag[0] < drag[1] ? drag : [drag[1], drag[0]];
    zoom.show({ from: scale.timeAt(first), to: scale.timeAt(last) });
  };
  return (
    <th
      className="time"
      title="Drag to zoom in"
      onPointerDown={event => {
        if (event.target instanceof HTMLButtonElement) return;
        event.currentTarget.setPointerCapture(event.pointerId);
        setDrag([shareOf(event), shareOf(event)]);
      }}
      onPointerMove={event => drag && setDrag([drag[0], shareOf(event)])}
      onPointerUp={finish}
      onPointerCancel={() => setDrag(null)}
    >
      <span>{clock(from, zone)}</span>
      <span className="zoom">
        {!isWhole && (
          <button type="button" className="button quiet" onClick={() => zoom.show(whole)}>
            Reset zoom
          </button>
        )}
        <button
          type="button"
          className="button quiet"
          aria-label="Zoom out"
          disabled={isWhole}
          onClick={() => zoom.by(2)}
        >
          −
        </button>
        <button type="button" className="button quiet" aria-label="Zoom in" onClick={() => zoom.by(0.5)}>
          +
        </button>
      </span>
      <span>{isWhole && !isOver ? "now" : `+${duration(to - from)}`}</span>
      {drag && (
        <i
          className="zoom-range"
          style={{
            left: `${Math.min(...drag) * 100}%`,
            width: `${Math.abs(drag[1] - drag[0]) * 100}%`,
          }}
        />
      )}
    </th>
  );
}
