import type { ReactNode } from "react";
import type { Row } from "../../api/executions.ts";
import { isFailed, isStatus } from "../../api/status.ts";
import type { WorkflowTask } from "../../api/workflow.ts";
import { ExecutionRow, type Shared } from "./TaskRows.tsx";
import { type ItemGroup, useItems } from "./useItems.ts";

interface Props {
  task: WorkflowTask;
  depth: number;
  shared: Shared;
}

/** The items of a task, those that failed first. */
export function Items({ task, depth, shared }: Props): ReactNode {
  const hasFailed = Object.keys(task.items ?? {})
    .filter(isStatus)
    .some(isFailed);
  const { failed, others, nameOf } = useItems(task.executions[0]?.parent, task.id, hasFailed);
  return (
    <>
      {hasFailed && <Group items={failed} nameOf={nameOf} depth={depth} shared={shared} />}
      <Group items={others} nameOf={nameOf} depth={depth} shared={shared} />
    </>
  );
}

interface GroupProps extends Omit<Props, "task"> {
  items: ItemGroup;
  nameOf: (item: Row) => string;
}

function Group({ items, nameOf, depth, shared }: GroupProps): ReactNode {
  const rows = items.data?.pages.flatMap(page => page.rows) ?? [];
  const left = (items.data?.pages.at(-1)?.total ?? 0) - rows.length;
  return (
    <>
      {rows.map(row => (
        <ExecutionRow key={row.id} row={row} name={nameOf(row)} depth={depth} shared={shared} />
      ))}
      {(items.hasNextPage || items.error) && (
        <tr>
          <td colSpan={3}>
            <button
              type="button"
              className="button quiet"
              disabled={items.isFetching}
              onClick={() => void items.fetchNextPage()}
            >
              {items.error ? items.error.message : `${left.toLocaleString("en")} more items`}
            </button>
          </td>
        </tr>
      )}
    </>
  );
}
