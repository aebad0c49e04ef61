import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useCan, useIsRunbookUser } from "../permissions.ts";
import { useSession } from "../session.ts";
import { Activity } from "./Activity.tsx";
import { Failures, RECENT_FAILURES } from "./Failures.tsx";
import { GetStarted } from "./GetStarted.tsx";
import { Panel } from "./Panel.tsx";
import { Personal } from "./Personal.tsx";
import { RuleFailures } from "./RuleFailures.tsx";
import { Approvals, BrakedRules, ClusterHealth, DownSensors, Workload } from "./summaries.tsx";
import { UnsentMessages } from "./UnsentMessages.tsx";
import "./overview.css";

/** The start page, with only the panels that the user can use. */
export function OverviewPage(): ReactNode {
  const { isAdmin } = useSession().user;
  const isRunbookUser = useIsRunbookUser();
  const isKnown = useCan("execution_list") !== undefined;
  return (
    <div className="page overview" data-personal={isRunbookUser}>
      <header>
        <h1>Overview</h1>
      </header>
      {isAdmin && <GetStarted />}
      {/* Administrators look for problems first. */}
      {isAdmin && <Operations />}
      {isKnown && <Personal isAlone={isRunbookUser} />}
      {!isAdmin && !isRunbookUser && <Operations />}
    </div>
  );
}

/** What needs a person now, and the last 24 hours. */
function Operations(): ReactNode {
  return (
    <>
      <Panel
        title="Last 24 hours"
        permission="execution_list"
        link={
          <Link to="/executions" search={{ since: "1d" }}>
            View executions
          </Link>
        }
      >
        <Activity />
      </Panel>
      <div>
        <UnsentMessages />
        <Panel
          title="Needs approval"
          permission="inquiry_list"
          link={<Link to="/inquiries">View approvals</Link>}
        >
          <Approvals />
        </Panel>
        <Panel
          title="Failures by cause"
          permission="execution_list"
          link={
            <Link to="/executions" search={RECENT_FAILURES}>
              View failures
            </Link>
          }
        >
          <Failures />
        </Panel>
      </div>
      <div>
        <Panel title="Cluster" link={<Link to="/cluster">View nodes</Link>}>
          <ClusterHealth />
        </Panel>
        <Panel title="Workload" permission="execution_list" link={null}>
          <Workload />
        </Panel>
        <Panel title="Rules" permission="rule_list" link={<Link to="/rules">View rules</Link>}>
          <RuleFailures />
          <BrakedRules />
        </Panel>
        <Panel title="Sensors" permission="sensor_type_list" link={<Link to="/sensors">View sensors</Link>}>
          <DownSensors />
        </Panel>
      </div>
    </>
  );
}
