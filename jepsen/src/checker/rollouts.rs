//! Waits end, cleanups run, and a workflow keeps the version of its pack, whatever happens to nodes and is deployed.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::Violation;
use super::executions::RequestedExecutions;
use super::packs::{self, PacksRecord};
use super::workflows::{TaskExecution, tasks_succeed_once};
use crate::ledger::Entry;

/// The ending that a client intends for a workflow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scenario {
    Succeed,
    Fail,
    Cancel,
}

impl Scenario {
    pub const ALL: [Self; 3] = [Self::Succeed, Self::Fail, Self::Cancel];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Succeed => "succeed",
            Self::Fail => "fail",
            Self::Cancel => "cancel",
        }
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct RolloutsRecord {
    /// The workflows, by the name of their scenario. Their steps are in the ledger under `WORKFLOW@VERSION`.
    pub requested: RequestedExecutions,
    pub tasks: Vec<TaskExecution>,
    pub deployments: PacksRecord,
}

pub fn check(record: &RolloutsRecord) -> Vec<Violation> {
    let RolloutsRecord { requested, tasks, deployments } = record;
    let mut violations = [requested.check(), tasks_succeed_once(tasks), packs::check(deployments)].concat();
    let mut steps: BTreeMap<&str, Vec<&Entry>> = BTreeMap::new();
    for entry in &requested.entries {
        if let Some((workflow, _)) = entry.subject.split_once('@') {
            steps.entry(workflow).or_default().push(entry);
        }
    }
    for request in &requested.requests {
        let Some(id) = request.outcome.ok() else { continue };
        let Some(workflow) = requested.executions.get(id).filter(|workflow| workflow.is_completed()) else { continue };
        let scenario = Scenario::ALL.into_iter().find(|scenario| scenario.name() == request.call);
        let steps = steps.remove(id.as_str()).unwrap_or_default();
        for (guarantee, problem) in judge(scenario, &workflow.status, &steps) {
            let lines = steps.iter().map(|step| format!("{} {} of {}", step.at, step.event, step.subject));
            let ending = format!("it was meant to {}, and ended as {}", request.call, workflow.status);
            violations.push(Violation::new(
                guarantee,
                format!("workflow {id} {problem}"),
                lines.chain([ending]).collect(),
            ));
        }
    }
    violations
}

/// Returns the guarantees that a completed workflow has violated, each with the problem. `steps` are in the ledger's order.
fn judge(scenario: Option<Scenario>, status: &str, steps: &[&Entry]) -> Vec<(&'static str, &'static str)> {
    // Only the first attempt at each step counts: one that a fault has abandoned may still write later.
    let mut seen = BTreeSet::new();
    let order: Vec<&str> = steps.iter().map(|step| step.event.as_str()).filter(|step| seen.insert(*step)).collect();
    let is_clean = match (scenario, status) {
        (Some(Scenario::Succeed | Scenario::Cancel), "succeeded") => {
            order.ends_with(&["unlock"]) && !seen.contains("roll_back")
        }
        (Some(Scenario::Fail), "failed") => order.ends_with(&["roll_back", "unlock"]),
        (Some(Scenario::Cancel), "canceled") => seen.contains("unlock") && !seen.contains("roll_back"),
        _ => return vec![("workflows-end-as-intended", "has a wrong status")],
    };
    let has_waited = status == "canceled" || order.starts_with(&["lock", "verify", "apply"]);
    let has_one_version = steps.windows(2).all(|pair| pair[0].subject == pair[1].subject);
    let checks = [
        (has_waited, ("waits-hold", "didn't continue exactly after its waits")),
        (is_clean, ("cleanups-run", "didn't end with the right cleanup")),
        (has_one_version, ("workflows-keep-their-revision", "ran several versions of its pack")),
    ];
    checks.into_iter().filter(|(holds, _)| !holds).map(|(_, violated)| violated).collect()
}
