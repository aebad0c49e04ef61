//! The parts that services are made of.

use std::sync::Arc;

use bus::{Bus, LocalBus};
use coordinator::{Coordinator, LocalCoordinator};
use model::{Clock, SystemClock};
use secret_source::SecretResolver;
use store::Store;

use super::{ClusterNodes, ExecutionObserver, Settings};
use crate::access::rights::Rbac;
use crate::secret_upkeep::key_rotation::KeyDistribution;
use crate::secrets::crypto::Crypto;

/// The argument of [`Services::new`](super::Services::new). Each part becomes the field of the same name.
#[derive(Debug)]
pub struct Parts {
    pub store: Arc<dyn Store>,
    pub bus: Arc<dyn Bus>,
    pub coordinator: Arc<dyn Coordinator>,
    pub clock: Arc<dyn Clock>,
    pub settings: Settings,
    pub rbac: Rbac,
    pub crypto: Option<Crypto>,
    pub secret_resolver: SecretResolver,
    pub key_distribution: Option<Arc<dyn KeyDistribution>>,
    pub nodes: Option<Arc<dyn ClusterNodes>>,
    pub observer: Option<Arc<dyn ExecutionObserver>>,
}

impl Parts {
    /// Returns the parts for a process that works alone on a store, such as a command or a test: a bus and a coordinator
    /// of its own, the system's clock, and none of the optional parts.
    pub fn single_node(store: Arc<dyn Store>, settings: Settings, rbac: Rbac) -> Self {
        Self {
            store,
            bus: Arc::new(LocalBus::default()),
            coordinator: Arc::new(LocalCoordinator::new()),
            clock: Arc::new(SystemClock),
            settings,
            rbac,
            crypto: None,
            secret_resolver: SecretResolver::default(),
            key_distribution: None,
            nodes: None,
            observer: None,
        }
    }
}
