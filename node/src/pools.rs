//! The pools of the nodes, which they announce among the roles of their sessions.

use std::collections::BTreeSet;
use std::time::Duration;

use api::cluster::NodeSession;
use model::PoolName;
use sensors::NodePools;

use crate::config::{Config, Role};
use crate::membership::Membership;

/// Interval between checks of the live sessions, which cost nothing.
const SESSION_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Returns `true` if the node runs actions or sensors. Otherwise `runners.pools` means nothing.
pub fn serves_pools(config: &Config) -> bool {
    config.node.has(Role::Runner) || config.node.has(Role::Sensors)
}

/// Returns the roles that announce a node's pools. Like releases without pools, it has none if it serves only the default.
pub fn session_roles(config: &Config) -> impl Iterator<Item = String> {
    let is_announced = serves_pools(config) && !config.runners.pools.iter().all(PoolName::is_default);
    config.runners.pools.iter().filter(move |_| is_announced).map(PoolName::uid)
}

fn announced(session: &NodeSession) -> BTreeSet<PoolName> {
    let pools: BTreeSet<PoolName> = session.roles.iter().filter_map(|role| PoolName::from_uid(role)).collect();
    if pools.is_empty() { BTreeSet::from([PoolName::default()]) } else { pools }
}

impl Membership {
    fn sessions_with(&self, role: Role) -> impl Iterator<Item = NodeSession> {
        let has_role = move |session: &NodeSession| session.roles.iter().any(|name| name == role.name());
        self.group.status().sessions.into_iter().filter(has_role)
    }

    /// Returns the sessions of the nodes that have a role and serve a pool.
    pub fn pool_sessions(&self, role: Role, pool: &PoolName) -> impl Iterator<Item = NodeSession> {
        self.sessions_with(role).filter(move |session| announced(session).contains(pool))
    }

    /// Returns the pools of the nodes that run sensors; `None` if all serve only the default pool.
    pub fn sensor_pools(&self) -> Option<NodePools> {
        let sessions = self.sessions_with(Role::Sensors);
        let nodes: NodePools = sessions.map(|session| (session.node.clone(), announced(&session))).collect();
        let has_pools = !nodes.values().flatten().all(PoolName::is_default);
        has_pools.then_some(nodes)
    }

    /// Waits until [`Self::sensor_pools`] differs from `known`.
    pub async fn sensor_pools_changed(&self, known: Option<NodePools>) {
        let mut checked = None;
        loop {
            tokio::time::sleep(SESSION_CHECK_INTERVAL).await;
            let live = self.group.live_sessions();
            if live != checked && self.sensor_pools() != known {
                return;
            }
            checked = live;
        }
    }
}
