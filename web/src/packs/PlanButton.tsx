import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { asPlanned, type Installation, isUpload, type PackPlan, planInstallation } from "../api/packs.ts";
import type { Group } from "../api/status.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { FileDifferences } from "./FileDifferences.tsx";
import { useInstallation } from "./useInstallation.ts";

interface Props {
  action: "Update" | "Roll back";
  /** Text of the button, if it isn't the action. */
  label?: string;
  pack: string;
  installation: Installation;
  /** Shown above the plan. */
  children?: ReactNode;
}

/** Shows what an update or a rollback would change, and then applies it. */
export function PlanButton(props: Props): ReactNode {
  const { label = props.action } = props;
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button
        type="button"
        className="button"
        aria-label={`${label} ${props.pack}`}
        onClick={() => setOpen(true)}
      >
        {label}
      </button>
      {isOpen && <PlanDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

function PlanDialog({
  action,
  pack,
  installation,
  children,
  onClose,
}: Props & { onClose: () => void }): ReactNode {
  const plans = useQuery({
    queryKey: ["plan", installation],
    queryFn: ({ signal }) => planInstallation(installation, signal),
    // The plan stays as it is while it is read, and is made again for the next dialog.
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
    retry: false,
  });
  const installing = useInstallation();
  const error = plans.error ?? installing.error;
  return (
    <Dialog title={`${action} ${pack}?`} onClose={onClose}>
      {children}
      {plans.isPending && <p role="status">Fetching and checking the pack…</p>}
      {plans.data?.map(plan => (
        <Plan key={plan.pack} plan={plan} />
      ))}
      {error && <p role="alert">{error.message}</p>}
      <footer>
        <button type="button" className="button" onClick={onClose}>
          Cancel
        </button>
        {plans.error && (
          <button type="button" className="button" onClick={() => void plans.refetch()}>
            Try again
          </button>
        )}
        <button
          type="button"
          className="button primary"
          disabled={!plans.data || installing.isPending}
          onClick={() => installing.mutate(asPlanned(installation, plans.data ?? []))}
        >
          {action}
        </button>
      </footer>
    </Dialog>
  );
}

/** The changes that can break something come first. */
const CHANGES: [keyof PackPlan["resources"], Group, string][] = [
  ["removed", "failed", "Remove"],
  ["enabled_again", "waiting", "Re-enable"],
  ["changed", "active", "Change"],
  ["added", "done", "Add"],
  ["kept", "stopped", "Keep"],
  ["kept_disabled", "stopped", "Keep disabled"],
];

function Plan({ plan }: { plan: PackPlan }): ReactNode {
  const { pack, version, previous_version, source, commit, pin, resources, files, warnings } = plan;
  const changes = CHANGES.flatMap(([change, group, word]) =>
    resources[change].map(({ kind, ref }) => (
      <li key={`${change} ${kind} ${ref}`}>
        <span className="state" data-group={group}>
          {word}
        </span>{" "}
        {kind.replaceAll("_", " ")} <code>{ref}</code>
      </li>
    )),
  );
  return (
    <section className="pack-plan" aria-label={`Plan for ${pack}`}>
      <h2>
        {pack} {previous_version !== version && `${previous_version ?? "(not installed)"} → `}
        {version}
      </h2>
      <p className="quiet-text">
        From {isUpload(source) ? "stored files" : source}
        {commit && `, commit ${commit.slice(0, 8)}`}
        {pin && `, pinned to ${pin}`}
      </p>
      {plan.changes_source && previous_version && (
        <p className="callout">This changes the pack's source or pinned version.</p>
      )}
      {warnings.map(warning => (
        <p key={warning} className="callout">
          {warning}
        </p>
      ))}
      {changes.length + files.length === 0 && <p>No files or resources change.</p>}
      {changes.length > 0 && <ul aria-label="Resources">{changes}</ul>}
      {files.length > 0 && <h2>{files.length === 1 ? "1 changed file" : `${files.length} changed files`}</h2>}
      <FileDifferences files={plan.diff ?? []} />
    </section>
  );
}
