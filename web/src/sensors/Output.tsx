import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useLayoutEffect, useRef } from "react";
import { clockWithMillis, date } from "../time/format.ts";
import { useZone } from "../time/zone.ts";
import { withoutAnsi } from "../ui/ansi.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { shortenPackPaths } from "../ui/packPaths.ts";
import { outputQuery } from "./queries.ts";
import "./sensors.css";

/** Distance from the end in pixels at which the output still follows. */
const AT_END = 24;

/** The last lines that a sensor has printed or logged, on whatever node it was. */
export function Output({ sensor }: { sensor: string }): ReactNode {
  const output = useQuery(outputQuery(sensor));
  const zone = useZone();
  const scroller = useRef<HTMLElement>(null);
  const follows = useRef(true);
  const lines = output.data;
  // biome-ignore lint/correctness/useExhaustiveDependencies: new lines move the end.
  useLayoutEffect(() => {
    if (follows.current) scroller.current?.scrollTo({ top: scroller.current.scrollHeight });
  }, [lines]);
  if (lines === null) return null;
  return (
    <section aria-label="Output">
      <h2>Output</h2>
      {output.error && <Failure error={output.error} retry={output.refetch} />}
      {output.isPending && <Skeleton />}
      {lines?.length === 0 && <p className="quiet-text">No output yet.</p>}
      {lines && lines.length > 0 && (
        <section
          ref={scroller}
          className="sensor-output"
          aria-label="Recent output"
          // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be in reach of the keyboard.
          tabIndex={0}
          onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
            follows.current = scrollHeight - scrollTop - clientHeight < AT_END;
          }}
        >
          {lines.map((line, index) => {
            const at = Date.parse(line.at);
            return (
              // biome-ignore lint/suspicious/noArrayIndexKey: lines have no other names, and may be equal.
              <div key={index} data-level={line.level}>
                <time dateTime={line.at} title={`${date(at, zone)} ${zone}`}>
                  {clockWithMillis(at, zone)}
                </time>
                <code>{shortenPackPaths(withoutAnsi(line.text))}</code>
              </div>
            );
          })}
        </section>
      )}
    </section>
  );
}
