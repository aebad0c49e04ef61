//! The Raft group as the other crates see it: `/v1/cluster` of the gateway, and the nodes that have packs.

use api::cluster::ClusterStatus;
use async_trait::async_trait;
use domain::cluster::pools::PoolNodes;
use gateway::{Cluster, ClusterError};
use model::PoolName;
use raft::RaftError;

use super::status_json::shown;
use crate::config::Role;
use crate::membership::{Membership, WITHOUT_PYTHON};

/// Version of the group's commands since which nodes read hashed tokens and encrypted parameters.
const PROTECTED_SINCE: u16 = 4;
/// Version of the group's commands since which nodes have the runners of Mistral workflows.
const MISTRAL_SINCE: u16 = 5;
/// Version of the group's commands since which nodes respect cordons and the leases of runners.
const CORDONS_SINCE: u16 = 6;
/// Version of the group's commands since which nodes apply the flow control of rules, webhooks' settings and approvals.
const FLOW_CONTROL_SINCE: u16 = 7;
/// Version of the group's commands that came with release 0.3.0.
const RELEASE_0_3_SINCE: u16 = 8;

impl Membership {
    /// Returns `true` if the group doesn't renew this node's session, although nothing is wrong with the node itself.
    pub fn needs_runner_lease(&self) -> bool {
        !self.group.has_lease()
            && matches!(self.group.health_check(), Ok(()) | Err(RaftError::NoSession))
            && self.group.agreed_version() >= CORDONS_SINCE
    }

    fn is_member(&self, name: &str) -> Result<(), ClusterError> {
        let known = self.group.status().members.iter().any(|member| member.name == name);
        if known { Ok(()) } else { Err(ClusterError::NotFound(format!("\"{name}\" is not a member of the cluster"))) }
    }
}

impl domain::ClusterNodes for Membership {
    fn name(&self) -> &str {
        &self.name
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        self.group.live_sessions()?;
        let holds = |role: &String| role == Role::Runner.name() || role == Role::Sensors.name();
        let sessions = self.group.status().sessions;
        let up = sessions.into_iter().filter(|one| !one.suspended && !one.draining && one.roles.iter().any(holds));
        Some(up.map(|one| one.node).collect())
    }

    fn all_read_protected(&self) -> bool {
        self.group.agreed_version() >= PROTECTED_SINCE
    }

    fn all_run_mistral(&self) -> bool {
        self.group.agreed_version() >= MISTRAL_SINCE
    }

    fn all_know_cordons(&self) -> bool {
        self.group.agreed_version() >= CORDONS_SINCE
    }

    fn all_have_flow_control(&self) -> bool {
        self.group.agreed_version() >= FLOW_CONTROL_SINCE
    }

    fn all_run_0_3(&self) -> bool {
        self.group.agreed_version() >= RELEASE_0_3_SINCE
    }

    fn has_runner(&self, pool: &PoolName) -> bool {
        self.pool_sessions(Role::Runner, pool).any(|session| !session.draining)
    }

    fn pool_nodes(&self, pool: &PoolName) -> PoolNodes {
        let names = |role| {
            let active = self.pool_sessions(role, pool).filter(|session| !session.draining);
            let mut names: Vec<String> = active.map(|session| session.node).collect();
            names.sort();
            names
        };
        PoolNodes { runners: names(Role::Runner), sensors: names(Role::Sensors) }
    }

    fn has_python_runner(&self, pool: &PoolName) -> bool {
        self.pool_sessions(Role::Runner, pool).any(|session| !session.roles.iter().any(|role| role == WITHOUT_PYTHON))
    }
}

#[async_trait]
impl Cluster for Membership {
    async fn status(&self) -> Result<ClusterStatus, ClusterError> {
        Ok(shown(self.group.status()))
    }

    async fn remove(&self, member: &str) -> Result<(), ClusterError> {
        let known = self.is_member(member);
        // For other names, too: the group refuses certificates that a removed node may still have.
        let removed = self.group.remove_node(member).await.map_err(failed);
        known.and(removed)
    }

    async fn transfer(&self, to: Option<&str>) -> Result<String, ClusterError> {
        if let Some(to) = to {
            self.is_member(to)?;
        }
        self.group.transfer_leader(to).await.map_err(failed)
    }
}

fn failed(error: RaftError) -> ClusterError {
    match error {
        RaftError::Admin(reason) => ClusterError::Refused(reason),
        error if error.is_retryable() => ClusterError::Unavailable(error.to_string()),
        error => ClusterError::Refused(error.to_string()),
    }
}
