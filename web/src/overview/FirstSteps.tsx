import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { assignmentsQuery, usersQuery } from "../access/queries.ts";
import { schedulesQuery } from "../schedules/queries.ts";
import { useSession } from "../session.ts";
import { isShare } from "../teams.ts";
import { LoadState, Panel } from "./Panel.tsx";
import "./first-steps.css";

/** The way from a script to a colleague's button. `action` is the installation's first one. */
export function FirstSteps({
  action,
  onHide,
}: {
  action: string | undefined;
  onHide: () => void;
}): ReactNode {
  const { user } = useSession();
  const schedules = useQuery({ ...schedulesQuery(), staleTime: 0 });
  const users = useQuery({ ...usersQuery, staleTime: 0 });
  const assignments = useQuery({ ...assignmentsQuery(), staleTime: 0 });
  const dialog = (open: "schedule" | "share", name: string): ReactNode =>
    action && (
      <Link className="button" to="/actions/$ref" params={{ ref: action }} search={{ open }}>
        {name}
      </Link>
    );
  const isShared = assignments.data?.some(({ role }) => isShare(role));
  const steps = [
    {
      title: "Turn a script into an action",
      text: "Paste a shell or Python script, name its parameters and try it.",
      isDone: action !== undefined,
      link: (
        <Link className="button primary" to="/actions/new">
          New action
        </Link>
      ),
    },
    {
      title: "Schedule it",
      text: "Run it every night, or at any other time.",
      isDone: action !== undefined && Boolean(schedules.data?.length),
      link: dialog("schedule", "Add a schedule"),
    },
    {
      title: "Invite a colleague",
      text: "They get a link, and choose their own password.",
      isDone:
        isShared ||
        users.data?.some(
          other => other.name !== user.name && (other.last_sign_in || other.account?.source === "squall"),
        ),
      link: (
        <Link className="button" to="/access/users">
          Invite
        </Link>
      ),
    },
    {
      title: "Share the action",
      text: "They get a form that runs it, and see nothing else.",
      isDone: isShared,
      link: dialog("share", "Share it"),
    },
  ];
  const queries = [schedules, users, assignments];
  if (queries.some(query => query.isPending) || steps.every(step => step.isDone)) return null;
  return (
    <Panel
      title="Get started"
      link={
        <button type="button" className="button quiet" onClick={onHide}>
          Hide
        </button>
      }
    >
      <LoadState of={queries} />
      <ol className="first-steps">
        {steps.map(({ title, text, isDone, link }) => (
          <li key={title}>
            <h3>{title}</h3>
            <p className="quiet-text">{text}</p>
            {isDone ? <b>✓ Done</b> : link}
          </li>
        ))}
      </ol>
    </Panel>
  );
}
