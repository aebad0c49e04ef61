import { useMutation, useQuery } from "@tanstack/react-query";
import { getRouteApi, Link, useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { useRunFields } from "../actions/useRunFields.ts";
import type { Action } from "../api/actions.ts";
import { type Rerun, rerunExecution, rerunRequest } from "../api/executions.ts";
import { type RawExecution, rowOfExecution } from "../api/raw.ts";
import { actionQuery } from "../catalog/actions.ts";
import { executionQuery, workflowQuery } from "../execution/queries.ts";
import { useRerunPreview } from "../execution/RerunPreview.tsx";
import { RerunWarning, useRerunWarning } from "../execution/RerunWarning.tsx";
import { keepingSuccesses, RollbackChoice, useRollback } from "../execution/RollbackChoice.tsx";
import { taskTitle } from "../execution/rerunChoices.ts";
import { withoutSecrets } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { randomName } from "../platform.ts";
import { PoolSelect } from "../pools/PoolSelect.tsx";
import { useSession } from "../session.ts";
import { hasMoreThanShares } from "../teams.ts";
import { blockingError } from "../ui/blockingError.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { curlCommand } from "../ui/commands.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { changedValues, followingTasks, keepingFields, sentValues, shownParameters } from "./values.ts";
import "./rerun.css";

const route = getRouteApi("/executions/$id/rerun");

/** The form that runs an execution again with other values, as a whole or from one of its tasks. */
export function RerunPage(): ReactNode {
  const { id } = route.useParams();
  const { task, from } = route.useSearch();
  const root = useQuery(executionQuery(id));
  const source = useQuery(executionQuery(from ?? id));
  const ref = source.data && rowOfExecution(source.data).action;
  const action = useQuery({ ...actionQuery(ref ?? ""), enabled: ref !== undefined });
  const warning = useRerunWarning(task ? [id, source.data?.parent ?? id] : [], task);
  const error = blockingError(root) ?? blockingError(source) ?? blockingError(action);
  if (error) return <Failure error={error} retry={() => void action.refetch()} />;
  if (!root.data || !source.data || !action.data) return <Skeleton />;
  const name = root.data.action?.title || rowOfExecution(root.data).action;
  return (
    <div className="rerun">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/executions">Executions</Link>
          <Link to="/executions/$id" params={{ id }}>
            {name}
          </Link>
        </nav>
        <h1>{task ? `Re-run from ${taskTitle(task)}` : `Re-run ${name}`}</h1>
        {task && <Following id={id} task={task} />}
        {task && <Starts id={id} task={task} />}
        <RerunWarning text={warning} />
      </header>
      <Form id={id} task={task} source={source.data} action={action.data} />
    </div>
  );
}

function Starts({ id, task }: { id: string; task: string }): ReactNode {
  const { data } = useRerunPreview(id, keepingSuccesses({ tasks: [task], onlyFailedItems: true }));
  const hosts = [...new Set(data?.starts.flatMap(start => start.hosts))];
  return hosts.length > 0 && <p>Unless you change them, the hosts are {hosts.join(", ")}.</p>;
}

/** Says what runs after the task. */
function Following({ id, task }: { id: string; task: string }): ReactNode {
  const { data } = useQuery(workflowQuery(id));
  const [first = task] = task.split(/[.[]/);
  const tasks = data ? followingTasks(data.graph, first) : [];
  if (tasks.length === 0) return null;
  return (
    <p>
      These may also run after {first}: {tasks.join(", ")}
    </p>
  );
}

interface FormProps {
  id: string;
  task: string | undefined;
  /** The execution with the earlier values. */
  source: RawExecution;
  action: Action;
}

function Form({ id, task, source, action }: FormProps): ReactNode {
  const navigate = useNavigate();
  const { user } = useSession();
  const runFields = useRunFields(action);
  const keepsSecrets = hasMoreThanShares(user) || (source.context?.user === user.name && !source.parent);
  const fields = keepsSecrets ? keepingFields(runFields, source) : runFields;
  const earlier = shownParameters(source);
  const hasItems = task !== undefined && rowOfExecution(source).task?.item != null && !task.endsWith("]");
  const [onlyFailedItems, setOnlyFailedItems] = useState(hasItems);
  const rollback = useRollback(id, task ? { tasks: [task], onlyFailedItems } : {});
  const [pool, setPool] = useState<string>();
  // A double click runs it once.
  const [key, setKey] = useState(randomName);
  const rerunWith = (given: Record<string, unknown>): Rerun => {
    const values = sentValues(fields, earlier, given);
    if (!task) return { parameters: changedValues(earlier, values), pool };
    // Only changes are sent, because the server refuses values that belong to one of several failed items.
    const input = { [task]: changedValues(earlier, values) };
    return { tasks: [task], input, onlyFailedItems, afterRollback: rollback.choice };
  };
  const running = useMutation({
    mutationFn: (given: Record<string, unknown>) => rerunExecution(id, rerunWith(given), key),
    onSuccess: again => navigate({ to: "/executions/$id", params: { id: again.id } }),
    onError: () => setKey(randomName()),
  });
  const commandFor = (given: Record<string, unknown>): string => {
    const { path, body } = rerunRequest(id, rerunWith(given));
    return curlCommand("POST", location.origin + path, body);
  };
  return (
    <ParameterForm
      fields={fields}
      initial={earlier}
      keptAs={`rerun ${id} ${task ?? ""}`}
      submit="Run"
      isPending={running.isPending}
      error={running.error}
      onSubmit={running.mutate}
      more={given => (
        <>
          <RollbackChoice {...rollback} />
          {hasItems && rollback.choice !== "restart" && (
            <label>
              <input
                type="checkbox"
                checked={onlyFailedItems}
                onChange={event => setOnlyFailedItems(event.target.checked)}
              />{" "}
              Failed items only
            </label>
          )}
          {!task && <PoolSelect value={pool} onChange={setPool} unset="Pool: as before" />}
          <CopyButton
            text={() => commandFor(withoutSecrets(fields, given))}
            name="Copy as command"
            word="Command"
          />
        </>
      )}
    />
  );
}
