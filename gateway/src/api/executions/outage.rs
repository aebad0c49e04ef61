//! Missing parts of the cluster that keep an execution from going on.

use api::executions::WaitReason;
use domain::Services;
use domain::cluster::runner_leases;
use domain::executions::pools;
use domain::executions::wait::permits;
use model::{Dependency, Execution, PoolName, Status};

use crate::http::Result;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outage {
    NoMajority,
    Coordinator,
    WorkflowState,
    Bus,
    NoRunner,
}

impl Outage {
    pub const fn reason(self) -> WaitReason {
        match self {
            Self::NoMajority => WaitReason::NoMajority,
            Self::Coordinator => WaitReason::Coordinator,
            Self::WorkflowState => WaitReason::WorkflowState,
            Self::Bus => WaitReason::Bus,
            Self::NoRunner => WaitReason::NoRunner,
        }
    }

    pub fn message(self, pool: &PoolName) -> String {
        let text = match self {
            Self::NoRunner if !pool.is_default() => {
                return format!("Waiting because all runners of pool \"{pool}\" are down or cordoned.");
            }
            Self::NoMajority => "Waiting because this node can't reach a majority of the cluster.",
            Self::Coordinator => "Waiting for the coordinator of concurrency policies, which is unavailable.",
            Self::WorkflowState => "Waiting for the workflow database, which is unavailable.",
            Self::Bus => "Waiting for the message broker, which is unavailable.",
            Self::NoRunner => "Waiting because all runners are down or cordoned.",
        };
        text.to_owned()
    }

    /// Returns the outage that holds up an execution which isn't paused, pending or delayed until later. `dependencies` are
    /// those of this node.
    pub async fn find(services: &Services, dependencies: &[Dependency], execution: &Execution) -> Result<Option<Self>> {
        let is_down = |name: &str| dependencies.iter().any(|dependency| dependency.name == name && !dependency.ready);
        if execution.status.is_unclaimed() {
            let lacks_permit = is_down("coordinator")
                && execution.permits.is_empty()
                && !permits::limits_for(services, execution).await?.is_empty();
            return Ok(if lacks_permit {
                Some(if is_down("raft") { Self::NoMajority } else { Self::Coordinator })
            } else if !execution.waits_for.is_empty() {
                None
            } else if !pools::has_runner(services, &execution.pool) {
                Some(Self::NoRunner)
            } else if is_down("raft") {
                // Its job may have been on a lost node, and there is no recovery.
                Some(Self::NoMajority)
            } else {
                is_down("bus").then_some(Self::Bus)
            });
        }
        Ok(match &execution.claim {
            _ if execution.action_is_workflow && is_down("workflow") => Some(Self::WorkflowState),
            _ if execution.awaits_adoption() && !pools::has_runner(services, &execution.pool) => Some(Self::NoRunner),
            Some(claim) if is_down("raft") && !runner_leases::seems_alive(services, claim).await? => {
                Some(Self::NoMajority)
            }
            Some(_) if execution.status == Status::Canceling && is_down("bus") => Some(Self::Bus),
            _ => None,
        })
    }
}
