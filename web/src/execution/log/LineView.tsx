import { Link } from "@tanstack/react-router";
import { type CSSProperties, type ReactNode, useState } from "react";
import { clockWithMillis } from "../../time/format.ts";
import { useZone } from "../../time/zone.ts";
import { type Piece, parseAnsi } from "../../ui/ansi.ts";
import { shortenPackPaths } from "../../ui/packPaths.ts";
import type { Line } from "./buffer.ts";
import { levelOf } from "./level.ts";
import { useMark } from "./useMark.ts";

/** Characters of a line that are shown at first. */
const MAX_LINE = 10_000;

interface LineProps {
  line: Line;
  index: number;
  isMarked: boolean;
  isHit: boolean;
  /** First marked line; 0 if there is none. */
  marked: number;
  isMerged: boolean;
  /** Some of the merged tasks ran on a host. */
  namesHost: boolean;
  measure: (element: HTMLElement | null) => void;
}

/** A line with its number, or with its task where several write. */
export function LineView(props: LineProps): ReactNode {
  const { line, index, isMarked, isHit, marked, isMerged, namesHost, measure } = props;
  const [isWhole, setWhole] = useState(false);
  const zone = useZone();
  const mark = useMark();
  const rest = line.text.length - MAX_LINE;
  const isCut = rest > 0 && !isWhole;
  const { pieces } = parseAnsi(
    shortenPackPaths(isCut ? line.text.slice(0, MAX_LINE) : line.text),
    line.style,
  );
  const level = line.stream === "stderr" ? levelOf(pieces.map(piece => piece.text).join("")) : undefined;
  return (
    <div
      ref={measure}
      className="line"
      data-index={index}
      data-stream={line.stream}
      data-level={level}
      data-marked={isMarked}
      data-hit={isHit}
    >
      {isMerged ? (
        <TaskLink line={line} />
      ) : (
        // biome-ignore lint/a11y/noStaticElementInteractions: by keyboard, a search marks the line that it finds.
        // biome-ignore lint/a11y/useKeyWithClickEvents: see above.
        <span
          className="line-number"
          title="Click to select this line, Shift-click to select a range"
          onClick={event => {
            if (line.number === null) return;
            mark(event.shiftKey && marked > 0 ? `${marked}-${line.number}` : String(line.number));
          }}
        >
          {line.number}
        </span>
      )}
      {namesHost && (
        <span className="line-host" title={line.host}>
          {line.host}
        </span>
      )}
      {!Number.isNaN(line.at) && <time>{clockWithMillis(line.at, zone)}</time>}
      <code>
        {pieces.map((piece, at) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: the pieces of a line never change places.
          <Text key={at} piece={piece} />
        ))}
        {isCut && (
          <button type="button" onClick={() => setWhole(true)}>
            … {rest.toLocaleString("en")} more characters
          </button>
        )}
      </code>
    </div>
  );
}

/** Leads to the line in the log of its task. */
function TaskLink({ line }: { line: Line }): ReactNode {
  const { execution, task, number } = line;
  if (!execution) return <span className="line-task">{task}</span>;
  return (
    <Link
      className="line-task"
      to="."
      search={old => ({
        ...old,
        task: execution,
        show: "log" as const,
        line: number === null ? undefined : String(number),
      })}
      title={task ?? undefined}
      tabIndex={-1}
    >
      {task}
    </Link>
  );
}

function Text({ piece }: { piece: Piece }): ReactNode {
  const { color, background, bold, dim, italic, underline } = piece.style;
  if (Object.keys(piece.style).length === 0) return piece.text;
  const colorOf = (value: number | string): string =>
    typeof value === "number" ? `var(--ansi-${value})` : value;
  const style: CSSProperties & Record<`--${string}`, string> = {};
  if (color !== undefined) style["--color"] = colorOf(color);
  if (background !== undefined) style["--background"] = colorOf(background);
  const names = {
    color: color !== undefined,
    background: background !== undefined,
    bold,
    dim,
    italic,
    underline,
  };
  const classes = Object.entries(names).flatMap(([name, isOn]) => (isOn ? [`ansi-${name}`] : []));
  return (
    <span className={classes.join(" ")} style={style}>
      {piece.text}
    </span>
  );
}
