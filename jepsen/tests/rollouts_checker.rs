//! The checker of the workload `rollouts` accepts what faults may cause, and finds each kind of violation.

use jepsen::checker::executions::FinalExecution;
use jepsen::checker::rollouts::{RolloutsRecord, Scenario, check};
use jepsen::history::{Operation, Outcome};
use jepsen::ledger::Entry;
use serde_json::json;

/// Returns the guarantees that a workflow violates. Its steps ran version 1, unless they have a suffix such as `@2`.
fn violated(scenario: Scenario, status: &str, steps: &str) -> String {
    let mut record = RolloutsRecord::default();
    let (call, outcome) = (scenario.name().to_owned(), Outcome::Ok("w".to_owned()));
    record.requested.requests.push(Operation { client: 0, call, started: 0, ended: 0, outcome });
    let log = ["requested", "scheduled", "running", status].map(|status| json!({"status": status}));
    record
        .requested
        .executions
        .insert("w".to_owned(), FinalExecution::from_api(&json!({"status": status, "log": log})));
    for step in steps.split(' ') {
        let (step, version) = step.split_once('@').unwrap_or((step, "1"));
        record.requested.entries.push(Entry { event: step.to_owned(), subject: format!("w@{version}"), at: 0 });
    }
    Vec::from_iter(check(&record).into_iter().map(|violation| violation.guarantee)).join(" ")
}

#[test]
fn steps_are_judged_by_their_order_and_version() {
    for (scenario, status, steps, expected) in [
        (Scenario::Succeed, "succeeded", "lock lock verify apply unlock apply", ""),
        (Scenario::Fail, "failed", "lock verify apply roll_back unlock", ""),
        (Scenario::Cancel, "canceled", "lock unlock", ""),
        (Scenario::Cancel, "succeeded", "lock verify apply unlock", ""),
        (Scenario::Succeed, "failed", "lock roll_back unlock", "workflows-end-as-intended"),
        (Scenario::Succeed, "succeeded", "lock apply verify unlock", "waits-hold"),
        (Scenario::Fail, "failed", "lock roll_back unlock", "waits-hold"),
        (Scenario::Fail, "failed", "lock verify apply unlock", "cleanups-run"),
        (Scenario::Succeed, "succeeded", "lock verify apply roll_back unlock", "cleanups-run"),
        (Scenario::Cancel, "canceled", "lock", "cleanups-run"),
        (Scenario::Cancel, "canceled", "lock unlock@2", "workflows-keep-their-revision"),
    ] {
        assert_eq!(violated(scenario, status, steps), expected, "{scenario:?}, {status}: {steps}");
    }
}
