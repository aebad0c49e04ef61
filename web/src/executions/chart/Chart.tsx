import { useNavigate } from "@tanstack/react-router";
import { memo, type PointerEvent, type ReactNode, useState } from "react";
import type { Histogram } from "../../api/executions.ts";
import type { Group } from "../../api/status.ts";
import { clock, date } from "../../time/format.ts";
import { useZone } from "../../time/zone.ts";
import { Icon } from "../../ui/Icon.tsx";
import { type ListSearch, statusesOf } from "../search.ts";
import { type Bar, barsOf, pathsOf, peakOf, placesOf, withRoom, zoomTo } from "./bars.ts";
import "./chart.css";

interface Props {
  search: ListSearch;
  /** `undefined` until it is known. */
  histogram: Histogram | undefined;
  hasScale?: boolean;
}

/** How many executions of the list began when. A click or a drag shows a part of the time. */
export const Chart = memo(function Chart({ search, histogram, hasScale }: Props): ReactNode {
  // The space is there before the answer, so that the rows below don't move.
  return (
    <div className="chart" data-empty={!histogram && !!(search.text || search.over)}>
      {/* Before the first execution there was none, but before a chosen time there may be others. */}
      {histogram && (
        <Bars
          histogram={search.since ? histogram : withRoom(histogram)}
          search={search}
          hasScale={hasScale}
        />
      )}
    </div>
  );
});

function Bars({ histogram, search, hasScale }: Props & { histogram: Histogram }): ReactNode {
  const navigate = useNavigate();
  const zone = useZone();
  const [pointed, setPointed] = useState<number | null>(null);
  const [pressed, setPressed] = useState<number | null>(null);
  const bars = barsOf(histogram, statusesOf(search));
  const places = placesOf(histogram);
  const isZoomable = histogram.seconds > 1;

  const placeOf = (event: PointerEvent<SVGSVGElement>): number => {
    const { left, width } = event.currentTarget.getBoundingClientRect();
    const place = Math.floor(((event.clientX - left) / width) * places);
    return Math.min(places - 1, Math.max(0, place));
  };
  const zoom = (from: number, to: number): void => {
    const range = zoomTo(histogram, from, to);
    void navigate({ to: "/executions", search: { ...search, ...range } });
  };
  const length = histogram.seconds < 60 ? 8 : 5;
  const time = (at: number): string => `${date(at, zone)} ${clock(at, zone).slice(0, length)}`;
  const [low, high] = [pressed ?? pointed ?? 0, pointed ?? 0].toSorted((a, b) => a - b) as [number, number];
  const shown = bars.find(bar => bar.place === pointed);
  return (
    <>
      {hasScale && (
        <div className="chart-scale" title="Executions per bar">
          <span>{peakOf(bars).toLocaleString("en")}</span>
          <span>0</span>
        </div>
      )}
      <svg
        role="img"
        aria-label={`Executions over time: ${wordsFor(bars) || "none"}`}
        viewBox={`0 0 ${places} 1`}
        preserveAspectRatio="none"
        onPointerMove={event => setPointed(placeOf(event))}
        onPointerLeave={() => {
          setPointed(null);
          setPressed(null);
        }}
        onPointerDown={event => isZoomable && event.button === 0 && setPressed(placeOf(event))}
        onPointerUp={event => {
          if (pressed !== null) zoom(pressed, placeOf(event));
          setPressed(null);
        }}
      >
        {pointed !== null && <rect className="pointed" x={low} width={high - low + 1} height={1} />}
        {[...pathsOf(bars)].map(([group, path]) => (
          <path key={group} data-group={group} d={path} />
        ))}
      </svg>
      <p>
        <span>{time(Date.parse(histogram.start))}</span>
        <span>{shown && `${time(shown.at)}: ${wordsFor([shown])}`}</span>
        {search.until ? (
          <button
            type="button"
            className="button quiet"
            onClick={() =>
              void navigate({ to: "/executions", search: { ...search, since: undefined, until: undefined } })
            }
          >
            <Icon name="close" /> Until {time(Date.parse(histogram.end))}
          </button>
        ) : (
          <span>now</span>
        )}
      </p>
    </>
  );
}

const WORDS: Record<Group, string> = {
  failed: "failed",
  asking: "paused or awaiting approval",
  waiting: "waiting",
  active: "running",
  stopped: "canceled",
  done: "succeeded",
};

/** `12 failed, 1,040 succeeded`. */
function wordsFor(bars: Bar[]): string {
  const sums = new Map<Group, number>();
  for (const { group, count } of bars.flatMap(bar => bar.parts)) {
    sums.set(group, (sums.get(group) ?? 0) + count);
  }
  return [...sums].map(([group, count]) => `${count.toLocaleString("en")} ${WORDS[group]}`).join(", ");
}
