import type { ReactNode } from "react";
import type { Layout, Line } from "./layout.ts";
import "./graph.css";

interface Props {
  layout: Layout;
  isStrong: (line: Line) => boolean;
}

/** The ways between the tasks of a workflow, behind their boxes. */
export function Lines({ layout, isStrong }: Props): ReactNode {
  return (
    <svg width={layout.width} height={layout.height} aria-hidden="true">
      <defs>
        <marker id="arrow" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto">
          <path d="M0 0.5 8 4 0 7.5z" />
        </marker>
      </defs>
      {layout.lines.map(line => (
        <path
          key={`${line.from} ${line.to} ${line.path}`}
          d={line.path}
          data-taken={isStrong(line)}
          markerEnd="url(#arrow)"
        />
      ))}
    </svg>
  );
}
