import { skipToken, useQuery } from "@tanstack/react-query";
import { type ReactNode, useMemo } from "react";
import { readTextFile } from "../api/files.ts";
import type { Inquiry } from "../api/inquiries.ts";
import { usePermissions } from "../permissions.ts";
import { Failure } from "../ui/Notice.tsx";
import { containsDiff, type DiffRun, splitDiff } from "../ui/unifiedDiff.ts";

const ELEMENTS = { added: "ins", removed: "del", context: "span", header: "small", text: "b" } as const;
/** The browser lays out only the blocks that are in view. */
const RUNS_PER_BLOCK = 200;

/** The text of an inquiry. Long details of an approval are read from their file; until then, their start is shown. */
export function Details({ inquiry }: { inquiry: Inquiry }): ReactNode {
  const file = inquiry.approval?.files?.["details.txt"];
  // An approver may read the file only until the decision, unless they may view the execution.
  const checks =
    file && inquiry.completed_at ? [{ permission: "execution_view", uid: `execution:${inquiry.id}` }] : [];
  const mayRead = usePermissions(checks)?.every(Boolean) ?? false;
  const { data, error, refetch } = useQuery({
    queryKey: ["approval details", inquiry.id],
    queryFn: file ? ({ signal }) => readTextFile(inquiry.id, file, signal) : skipToken,
    enabled: mayRead,
    staleTime: Number.POSITIVE_INFINITY,
  });
  const text = data ?? inquiry.schema.description;
  if (!text) return null;
  const plain = <p className="inquiry-text">{text}</p>;
  return (
    <>
      {error && !inquiry.completed_at && <Failure error={error} retry={refetch} />}
      {containsDiff(text) ? <Diff text={text} /> : file ? <Frame>{plain}</Frame> : plain}
    </>
  );
}

function Frame({ children }: { children: ReactNode }): ReactNode {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a region that scrolls must be reachable by keyboard
    <figure className="inquiry-details" aria-label="Details" tabIndex={0}>
      {children}
    </figure>
  );
}

function Diff({ text }: { text: string }): ReactNode {
  const runs = useMemo(() => splitDiff(text), [text]);
  const blocks = useMemo(() => renderBlocks(runs), [runs]);
  const count = (kind: DiffRun["kind"]) =>
    runs.reduce((sum, run) => sum + (run.kind === kind ? run.lines.length : 0), 0).toLocaleString("en");
  return (
    <>
      <p className="inquiry-facts">
        Lines: {count("added")} added, {count("removed")} removed
      </p>
      <Frame>{blocks}</Frame>
    </>
  );
}

function renderBlocks(runs: DiffRun[]): ReactNode[] {
  const blocks: ReactNode[] = [];
  for (let start = 0; start < runs.length; start += RUNS_PER_BLOCK) {
    const block = runs.slice(start, start + RUNS_PER_BLOCK);
    const height = block.reduce((sum, run) => sum + run.lines.length, 0);
    blocks.push(
      <pre key={start} style={{ containIntrinsicHeight: `auto ${height}lh` }}>
        {block.map(({ kind, lines }, index) => {
          const Element = ELEMENTS[kind];
          // biome-ignore lint/suspicious/noArrayIndexKey: lines have no other names.
          return <Element key={index}>{`${lines.join("\n")}\n`}</Element>;
        })}
      </pre>,
    );
  }
  return blocks;
}
