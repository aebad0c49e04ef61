import type { ReactNode } from "react";
import { groupOf, type Status, wordFor } from "../api/status.ts";
import "./status.css";

const disc = <circle cx="8" cy="8" r="7" fill="currentColor" stroke="none" />;
const ring = <circle cx="8" cy="8" r="6.2" />;
const arc = <path d="M8 1.8a6.2 6.2 0 1 1-6.2 6.2" />;

function dots(count: number): ReactNode {
  return [5, 8, 11].map((x, index) => (
    <circle key={x} cx={x} cy="8" r={index < count ? 1.3 : 0.6} fill="currentColor" stroke="none" />
  ));
}

/** Each status has a shape of its own, so that colour never tells anything alone. */
const SHAPES: Record<Status, ReactNode> = {
  succeeded: (
    <>
      {disc}
      <path className="cut" d="m4.8 8.3 2.2 2.2 4.2-4.6" />
    </>
  ),
  failed: <path className="bold" d="m3 3 10 10M13 3 3 13" />,
  timeout: (
    <>
      <path d="M13.8 6A6.2 6.2 0 1 0 9 14.1" />
      <path d="M8 4.5V8l-2 1.5M10.5 10.5l4 4M14.5 10.5l-4 4" />
    </>
  ),
  abandoned: (
    <path
      className="bold"
      d="M9.6 2a6.2 6.2 0 0 1 4.2 4.2M13.5 10.5A6.2 6.2 0 0 1 8 14.2M5 13.4A6.2 6.2 0 0 1 5 2.6"
    />
  ),
  running: <g className="turns">{arc}</g>,
  canceling: (
    <>
      <g className="turns">{arc}</g>
      <path d="m6 6 4 4M10 6l-4 4" />
    </>
  ),
  pausing: (
    <>
      <g className="turns">{arc}</g>
      <path d="M6.5 5.8v4.4M9.5 5.8v4.4" />
    </>
  ),
  resuming: (
    <>
      <g className="turns">{arc}</g>
      <path d="m6.7 5.7 3.6 2.3-3.6 2.3z" fill="currentColor" />
    </>
  ),
  requested: (
    <>
      {ring}
      {dots(1)}
    </>
  ),
  scheduled: (
    <>
      {ring}
      {dots(2)}
    </>
  ),
  delayed: (
    <>
      {ring}
      {dots(3)}
    </>
  ),
  pending: (
    <>
      {disc}
      <path className="cut" d="M6 6.3a2 2 0 1 1 2.9 1.8c-.6.3-.9.7-.9 1.2M8 11.6v.1" />
    </>
  ),
  paused: (
    <>
      {disc}
      <path className="cut" d="M6.2 5.5v5M9.8 5.5v5" />
    </>
  ),
  canceled: (
    <>
      {ring}
      <path d="M3.7 12.3 12.3 3.7" />
    </>
  ),
};

/** The shape of a status. `label` names it for screen readers where no word stands beside it. */
export function StatusIcon({ status, label = false }: { status: Status; label?: boolean }): ReactNode {
  return (
    // biome-ignore lint/a11y/noSvgWithoutTitle: where it has no title, it is hidden.
    <svg className="status-icon" data-group={groupOf(status)} viewBox="0 0 16 16" aria-hidden={!label}>
      {label && <title>{wordFor(status)}</title>}
      {SHAPES[status]}
    </svg>
  );
}

/** Shape and word. */
export function StatusText({ status }: { status: Status }): ReactNode {
  return (
    <span className="status-text" data-group={groupOf(status)}>
      <StatusIcon status={status} />
      {wordFor(status)}
    </span>
  );
}
