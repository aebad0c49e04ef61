import type { ReactNode } from "react";
import type { LastLoginTest } from "../api/hosts.ts";
import { StatusIcon } from "../status/StatusIcon.tsx";
import { Time } from "../time/Time.tsx";
import { LOGIN_STEPS } from "./describe.ts";

/** The outcome and time of a host's latest login test. */
export function LastTest({ test }: { test: LastLoginTest | null | undefined }): ReactNode {
  if (!test) return <span className="quiet-text">Not tested</span>;
  const status = test.failed_step ? "failed" : "succeeded";
  return (
    <span className="last-test">
      <span className="status-text" data-group={status}>
        <StatusIcon status={status} />
        {test.failed_step ? "Failed" : "Passed"}
      </span>{" "}
      <Time at={Date.parse(test.at)} />
    </span>
  );
}

/** Says why the latest test has failed, if it has. */
export function FailedTestNotice({ test }: { test: LastLoginTest | null | undefined }): ReactNode {
  if (!test?.failed_step) return null;
  return (
    <section className="callout host-notice" aria-label="Failed login test">
      <h2>The last login test failed</h2>
      <p>
        <b>{LOGIN_STEPS[test.failed_step]}:</b> {test.cause ?? "This check failed."}
      </p>
      <p>
        Tested from node {test.node}, <Time at={Date.parse(test.at)} />
      </p>
    </section>
  );
}
