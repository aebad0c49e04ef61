import type { ReactNode } from "react";
import { duration } from "../../time/format.ts";
import type { Scale } from "./scale.ts";
import type { Segment } from "./segments.ts";

/** The times of a task, and the stretches in which nothing ran. */
export function Bars({ segments, scale }: { segments: Segment[]; scale: Scale }): ReactNode {
  const { place, folds, range } = scale;
  const percent = (share: number): string => `${(share * 100).toFixed(2)}%`;
  const shown = segments.filter(({ from, to }) => to >= range.from && from <= range.to);
  return (
    <td className="time" aria-hidden="true">
      {folds.map(fold => (
        <i
          key={fold.from}
          className="fold"
          title={`Idle for ${duration(fold.to - fold.from)}`}
          style={{ left: percent(fold.at), width: percent(place(fold.to) - fold.at) }}
        />
      ))}
      {shown.map(segment => (
        <i
          key={segment.from}
          className="bar-part"
          data-group={segment.group}
          title={duration(segment.to - segment.from)}
          style={{
            left: percent(place(segment.from)),
            width: percent(place(segment.to) - place(segment.from)),
          }}
        />
      ))}
    </td>
  );
}
