//! Collects the members of the group and of all servers.

use anyhow::Result;
use api::cluster::{ClusterMember, ClusterStatus};
use domain::Services;
use domain::cluster::redundancy::Service;
use model::cluster::members::{Caveat, Member, MemberFault, MemberSet};
use raft::RaftGroup;
use workflow_state::postgres::PostgresMembers;

use super::etcd::Etcd;
use crate::cluster::status_json::shown;
use crate::cluster::status_text::is_up;
use crate::config::{Config, CoordinatorBackend, Role};
use crate::servers::postgres_options;

/// Roles without which no request leads to an action.
const ESSENTIAL_ROLES: [Role; 3] = [Role::Api, Role::Scheduler, Role::Runner];

pub struct Survey {
    postgres: PostgresMembers,
    etcd: Option<Etcd>,
    coordinator: Option<ExternalCoordinator>,
}

enum ExternalCoordinator {
    Redis,
    #[cfg(feature = "zookeeper")]
    ZooKeeper {
        servers: String,
    },
}

impl Survey {
    pub fn new(config: &Config) -> Result<Self> {
        let coordinator = match config.coordinator.backend {
            CoordinatorBackend::Redis => Some(ExternalCoordinator::Redis),
            #[cfg(feature = "zookeeper")]
            CoordinatorBackend::ZooKeeper => {
                let (url, _) = config.located(config.coordinator.login())?;
                let options = coordinator_zookeeper::ZooKeeperOptions::from_url(url.reveal(), &config.cluster.name)?;
                Some(ExternalCoordinator::ZooKeeper { servers: options.servers })
            }
            _ => None,
        };
        Ok(Self { postgres: PostgresMembers::new(&postgres_options(config)?)?, etcd: Etcd::new(config)?, coordinator })
    }

    pub async fn observe(&self, services: &Services, group: &RaftGroup) -> Vec<(Service, MemberSet)> {
        let (store, bus, postgres, etcd, coordinator) = tokio::join!(
            services.store.members(),
            services.bus.members(),
            Box::pin(self.postgres.observe()),
            async { Some(self.etcd.as_ref()?.observe().await) },
            self.observe_coordinator(services),
        );
        let failover =
            etcd.or_else(|| (postgres.members.len() > 1).then(|| MemberSet::hidden(Caveat::UnknownFailover)));
        let undisclosed = || MemberSet::hidden(Caveat::Undisclosed);
        let mut observed = vec![
            (Service::Nodes, voters(&shown(group.status()))),
            (Service::MongoDb, store.unwrap_or_else(undisclosed)),
            (Service::RabbitMq, bus.unwrap_or_else(undisclosed)),
            (Service::Postgres, postgres),
        ];
        observed.extend(failover.map(|set| (Service::Etcd, set)));
        observed.extend(coordinator);
        observed
    }

    async fn observe_coordinator(&self, services: &Services) -> Option<(Service, MemberSet)> {
        Some(match self.coordinator.as_ref()? {
            // Replicas would prove nothing, because the node connects to one address only.
            ExternalCoordinator::Redis => match services.coordinator.health_check().await {
                Ok(()) => (Service::Redis, MemberSet::hidden(Caveat::OneAddress)),
                Err(_) => (Service::Redis, MemberSet::with_majority(Vec::new())),
            },
            #[cfg(feature = "zookeeper")]
            ExternalCoordinator::ZooKeeper { servers } => {
                (Service::ZooKeeper, coordinator_zookeeper::observe_members(servers).await)
            }
        })
    }
}

fn voters(status: &ClusterStatus) -> MemberSet {
    let observe = |voter: &ClusterMember| {
        let fault = (!is_up(status, voter)).then(|| MemberFault::unavailable("down or cut off"));
        Member { name: voter.name.clone(), ..Member::new(voter.address.as_ref().unwrap_or(&voter.name), fault) }
    };
    let is_scarce = |role: &&str| {
        let live = status.sessions.iter().filter(|session| !session.suspended);
        live.filter(|session| session.roles.iter().any(|name| name == role)).count() < 2
    };
    let members = Vec::from_iter(status.members.iter().filter(|member| member.voter).map(observe));
    let scarce = ESSENTIAL_ROLES.map(Role::name).into_iter().find(is_scarce).filter(|_| members.len() > 1);
    MemberSet { caveat: scarce.map(Caveat::ScarceRole), ..MemberSet::with_majority(members) }
}
