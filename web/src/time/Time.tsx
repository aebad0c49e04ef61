import { type ReactNode, useMemo } from "react";
import { useTimeText } from "./clock.ts";
import { duration, exact, zoned } from "./format.ts";
import { useTimeStyle } from "./style.ts";
import { isZone, useZone } from "./zone.ts";

/** A point in time, relative while it is recent unless the user wants another style. The tooltip has the exact time. */
export function Time({ at }: { at: number }): ReactNode {
  const zone = useZone();
  const write = useTimeStyle();
  const text = useTimeText(now => write(at, now, zone));
  return (
    <time dateTime={new Date(at).toISOString()} title={exact(at, zone)}>
      {text}
    </time>
  );
}

/** A coming time with the name of its zone, by default the user's. The tooltip always has it in the user's zone. */
export function ZonedTime({ at, zone }: { at: number; zone?: string | undefined }): ReactNode {
  const own = useZone();
  const shown = useMemo(() => (zone && isZone(zone) ? zone : own), [zone, own]);
  const text = useTimeText(now => zoned(at, now, shown));
  return (
    <time dateTime={new Date(at).toISOString()} title={exact(at, own)}>
      {text}
    </time>
  );
}

/** How long something lasts, as `for 5 min`. The tooltip has the time at which it began. */
export function Lasting({ since }: { since: number }): ReactNode {
  const zone = useZone();
  const text = useTimeText(now => soFar(now - since));
  return (
    <>
      for{" "}
      <time dateTime={new Date(since).toISOString()} title={exact(since, zone)}>
        {text}
      </time>
    </>
  );
}

/** The time between two points; without the second it grows. */
export function Elapsed({ from, to }: { from: number; to: number | null }): ReactNode {
  return useTimeText(now => (to === null ? soFar(now - from) : duration(to - from)), to === null);
}

/** Tenths of a second that change once a second would only flicker. */
function soFar(span: number): string {
  const seconds = Math.max(0, Math.floor(span / 1000));
  return seconds < 60 ? `${seconds} s` : duration(seconds * 1000);
}
