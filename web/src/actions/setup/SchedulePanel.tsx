import { useQuery } from "@tanstack/react-query";
import { Link, useSearch } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import type { Action } from "../../api/actions.ts";
import { deleteRule, getRule } from "../../api/rules.ts";
import type { Schedule } from "../../api/schedules.ts";
import { RemoveDialog } from "../../definitions/RemoveDialog.tsx";
import { runFields } from "../../form/fields.ts";
import { uidOf, usePermissions } from "../../permissions.ts";
import { JobState, JobTimes } from "../../schedules/facts.tsx";
import { useZone } from "../../time/zone.ts";
import { blockingError } from "../../ui/blockingError.ts";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import { useKeptText } from "../../ui/useKeptText.ts";
import { FOR_EDITING, useApprovalPolicy, useSchedules } from "./queries.ts";
import { ScheduleForm } from "./ScheduleForm.tsx";
import { defaultTiming, timingOf } from "./timing.ts";

/** In place of a rule's ref, which has a dot. */
const NEW = "new";
const MAX_SHOWN = 20;

/** The schedules of an action, and the form for one of them. */
export function SchedulePanel({ action }: { action: Action }): ReactNode {
  const schedules = useSchedules(action.ref);
  const { policy } = useApprovalPolicy(action.ref);
  const error = blockingError(schedules);
  if (error) return <Failure error={error} retry={schedules.refetch} />;
  if (schedules.isLoading) return <Skeleton />;
  const file = runFields(action).find(field => field.kind === "file" && field.schema.required);
  if (file)
    return <p>This action can't be scheduled, because someone has to upload a file for {file.name}.</p>;
  return (
    <>
      {policy?.enabled && (
        <p className="callout">
          This action requires approval, so each scheduled run waits for one too. You can exempt a schedule
          under Approval required.
        </p>
      )}
      <Schedules action={action} jobs={schedules.data ?? []} />
    </>
  );
}

function Schedules({ action, jobs }: { action: Action; jobs: Schedule[] }): ReactNode {
  const zone = useZone();
  const [status, setStatus] = useState("");
  // A schedule that someone else adds meanwhile doesn't close the form.
  const [isFirst] = useState(jobs.length === 0);
  const [linked, setLinked] = useState(useSearch({ from: "/actions/$ref" }).schedule);
  const editing = useKeptText(
    `edited schedule ${action.ref}${linked ?? ""}`,
    linked ?? (isFirst && !status ? NEW : ""),
  );
  const finish = (status: string): void => {
    setStatus(status);
    setLinked(undefined);
    editing.forget();
  };
  const form = { action, onSaved: () => finish("Schedule saved."), onCancel: () => finish(status) };
  if (editing.text === NEW) {
    const onCancel = editing.isChanged ? form.onCancel : undefined;
    return (
      <ScheduleForm
        {...form}
        onCancel={onCancel}
        name={unusedName(action, jobs)}
        timing={defaultTiming(zone)}
      />
    );
  }
  const edited = jobs.find(job => job.ref === editing.text);
  if (edited) return <EditSchedule {...form} job={edited} />;
  return (
    <>
      {status && <p role="status">{status}</p>}
      <ul aria-label="Existing schedules">
        {jobs.slice(0, MAX_SHOWN).map(job => (
          <Row
            key={job.id}
            job={job}
            onEdit={() => editing.set(job.ref)}
            onRemoved={() => finish("Schedule removed.")}
          />
        ))}
      </ul>
      <footer>
        {jobs.length > MAX_SHOWN && (
          <Link className="button" to="/schedules" search={{ q: action.ref }}>
            All {jobs.length.toLocaleString("en")} schedules
          </Link>
        )}
        <button type="button" className="button" onClick={() => editing.set(NEW)}>
          Add schedule
        </button>
      </footer>
    </>
  );
}

function unusedName(action: Action, jobs: Schedule[]): string {
  const stem = `${action.name.replace(/[^\w-]/g, "_")}_schedule`;
  const used = new Set(jobs.map(job => job.ref.slice(job.pack.length + 1)));
  let name = stem;
  for (let number = 2; used.has(name); number++) name = `${stem}_${number}`;
  return name;
}

const useRule = (ref: string) =>
  useQuery({ queryKey: ["edited rule", ref], queryFn: ({ signal }) => getRule(ref, signal), ...FOR_EDITING });

function Row({
  job,
  onEdit,
  onRemoved,
}: {
  job: Schedule;
  onEdit: () => void;
  onRemoved: () => void;
}): ReactNode {
  const [isRemoving, setRemoving] = useState(false);
  const [canDelete] = usePermissions([{ permission: "rule_delete", uid: uidOf("rule", job.ref) }]) ?? [];
  return (
    <li className="existing">
      <div>
        <p>
          <Link to="/schedules" search={{ q: job.ref }}>
            {job.ref}
          </Link>{" "}
          <JobState job={job} />
        </p>
        <JobTimes job={job} />
      </div>
      {job.may_edit && (
        <button type="button" className="button" aria-label={`Edit ${job.ref}`} onClick={onEdit}>
          Edit
        </button>
      )}
      {canDelete && (
        <button
          type="button"
          className="button"
          aria-label={`Remove ${job.ref}`}
          onClick={() => setRemoving(true)}
        >
          Remove
        </button>
      )}
      {isRemoving && <RemoveSchedule job={job} onRemoved={onRemoved} onClose={() => setRemoving(false)} />}
    </li>
  );
}

function RemoveSchedule({
  job,
  ...events
}: {
  job: Schedule;
  onRemoved: () => void;
  onClose: () => void;
}): ReactNode {
  const { data, error, refetch } = useRule(job.ref);
  if (!data) return error && <Failure error={error} retry={refetch} />;
  return (
    <RemoveDialog
      title={`Remove schedule ${job.ref}?`}
      pack={job.pack}
      path={data.rule.metadata_file ?? ""}
      deleteFromDatabase={() => deleteRule(data)}
      {...events}
    >
      Its past executions are kept, and so are any secrets that it has in the datastore.
    </RemoveDialog>
  );
}

function EditSchedule({
  job,
  ...form
}: {
  job: Schedule;
  action: Action;
  onSaved: () => void;
  onCancel: () => void;
}): ReactNode {
  const { data, error, refetch } = useRule(job.ref);
  if (!data) return error ? <Failure error={error} retry={refetch} /> : <Skeleton />;
  const timing = timingOf(data.rule.trigger, job.timezone);
  if (timing) return <ScheduleForm {...form} stored={data} name={data.rule.name} timing={timing} />;
  return (
    <>
      <p>
        This form can't show the times of {job.ref} ({job.schedule}).
      </p>
      <footer>
        <button type="button" className="button" onClick={form.onCancel}>
          Back
        </button>
        <Link className="button primary" to="/rules/$ref" params={{ ref: job.ref }} onClick={form.onCancel}>
          Open the rule editor
        </Link>
      </footer>
    </>
  );
}
