import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { Row } from "../../api/executions.ts";
import { getOutputPage } from "../../api/output.ts";
import { isCompleted } from "../../api/status.ts";
import { resultQuery } from "../../execution/queries.ts";
import { withoutAnsi } from "../../ui/ansi.ts";
import { JsonTree } from "../../ui/JsonTree.tsx";
import { shortenPackPaths } from "../../ui/packPaths.ts";

const MAX_LINES = 20;
/** How often the lines are read while more may come. */
const READ_INTERVAL = 2000;
/** Size of a result in bytes that fits into the preview. */
const MAX_RESULT = 64 * 1024;

interface Props {
  row: Row;
  /** Size of its result; `null` if it isn't known. */
  size: number | null;
}

/** The last lines that an execution has written, or else what it has returned. */
export function Outcome({ row, size }: Props): ReactNode {
  const isOver = isCompleted(row.status);
  const output = { id: row.id, below: row.isWorkflow, onlyErrors: false };
  const log = useQuery({
    queryKey: ["last lines", row.id, row.status],
    queryFn: ({ signal }) => getOutputPage(output, { limit: MAX_LINES }, signal),
    refetchInterval: isOver ? false : READ_INTERVAL,
  });
  const text = withoutAnsi(log.data?.chunks.map(chunk => chunk.data).join("") ?? "").trimEnd();
  const hasResult = isOver && !log.isPending && text === "" && size !== null && size <= MAX_RESULT;
  const result = useQuery({ ...resultQuery(row.id, row.status), enabled: hasResult });
  if (text !== "") {
    return (
      <>
        <h3>Recent output</h3>
        <pre>{shortenPackPaths(text.split("\n").slice(-MAX_LINES).join("\n"))}</pre>
      </>
    );
  }
  if (!hasResult || result.data == null) return null;
  return (
    <>
      <h3>Result</h3>
      <JsonTree value={result.data} path="result()" />
    </>
  );
}
