//! The Raft group as the other crates see it: `/v1/cluster` of the gateway, and the nodes that have packs.

use std::sync::Arc;

use api::cluster::{ClusterStatus, Redundancy};
use async_trait::async_trait;
use domain::executions::pools::PoolNodes;
use domain::{ClusterNodes, Feature};
use gateway::{Cluster, ClusterError};
use model::PoolName;
use raft::RaftError;

use super::redundancy::RedundancyMonitor;
use super::status_json::shown;
use crate::config::Role;
use crate::membership::{Membership, WITHOUT_PYTHON};

impl Membership {
    /// Returns `true` if the group doesn't renew this node's session, although nothing is wrong with the node itself.
    pub fn needs_runner_lease(&self) -> bool {
        !self.group.has_lease()
            && matches!(self.group.health_check(), Ok(()) | Err(RaftError::NoSession))
            && self.supports(Feature::RUNNER_LEASES)
    }

    fn is_member(&self, name: &str) -> Result<(), ClusterError> {
        let known = self.group.status().members.iter().any(|member| member.name == name);
        if known { Ok(()) } else { Err(ClusterError::NotFound(format!("\"{name}\" is not a member of the cluster"))) }
    }
}

impl ClusterNodes for Membership {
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

    fn supports(&self, feature: Feature) -> bool {
        self.group.agreed_version() >= feature.since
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

/// The source of `/v1/cluster`.
#[derive(Debug)]
pub struct ClusterApi {
    pub membership: Arc<Membership>,
    pub redundancy: Arc<RedundancyMonitor>,
}

#[async_trait]
impl Cluster for ClusterApi {
    async fn status(&self) -> Result<ClusterStatus, ClusterError> {
        Ok(shown(self.membership.group.status()))
    }

    async fn redundancy(&self) -> Redundancy {
        self.redundancy.check().await
    }

    async fn remove(&self, member: &str) -> Result<(), ClusterError> {
        let known = self.membership.is_member(member);
        // For other names, too: the group refuses certificates that a removed node may still have.
        let removed = self.membership.group.remove_node(member).await.map_err(failed);
        known.and(removed)
    }

    async fn transfer(&self, to: Option<&str>) -> Result<String, ClusterError> {
        if let Some(to) = to {
            self.membership.is_member(to)?;
        }
        self.membership.group.transfer_leader(to).await.map_err(failed)
    }
}

fn failed(error: RaftError) -> ClusterError {
    match error {
        RaftError::Admin(reason) => ClusterError::Refused(reason),
        error if error.is_retryable() => ClusterError::Unavailable(error.to_string()),
        error => ClusterError::Refused(error.to_string()),
    }
}
