//! The services of a node: the domain, connected to the ports and to the parts that the node implements.

use std::sync::Arc;

use anyhow::Result;
use bus::Bus;
use coordinator::Coordinator;
use domain::secret_upkeep::key_rotation::KeyDistribution;
use domain::secrets::crypto::Crypto;
use domain::{Parts, Services, Settings};
use gateway::Access;
use model::SystemClock;
use runners::workflows::Workflows;
use store::Store;
use telemetry::Exporter;
use workflow_state::WorkflowState;

use crate::config::Config;
use crate::data_dir::DataDir;
use crate::key_files::KeyFiles;
use crate::membership::Membership;

/// The adapters that the configuration has chosen.
pub struct OpenPorts {
    pub store: Arc<dyn Store>,
    pub bus: Arc<dyn Bus>,
    pub coordinator: Arc<dyn Coordinator>,
    pub workflow: Arc<dyn WorkflowState>,
}

/// The services, and those of their parts that roles use too.
pub struct NodeServices {
    pub services: Arc<Services>,
    pub workflows: Arc<Workflows>,
    pub access: Access,
    pub key_files: Arc<KeyFiles>,
    /// `None` unless a collector of traces is configured.
    pub exporter: Option<Exporter>,
}

impl NodeServices {
    pub fn new(
        config: &Config,
        ports: OpenPorts,
        settings: Settings,
        crypto: Crypto,
        membership: &Arc<Membership>,
        data: &DataDir,
    ) -> Result<Self> {
        let OpenPorts { store, bus, coordinator, workflow } = ports;
        let access = match config.rbac.enable {
            Some(true) => Access::rbac(store.clone(), config.rbac.permission_isolation),
            Some(false) => Access::off(),
            None => Access::switched(store.clone(), config.rbac.permission_isolation),
        };
        let key_files = KeyFiles::new(data, membership, config.cluster.is_on());
        let key_distribution: Arc<dyn KeyDistribution> = key_files.clone();
        let (observer, exporter) =
            config.located(crate::telemetry::observer(&config.telemetry, &config.node_name()))?;
        let parts = Parts {
            store,
            bus,
            coordinator,
            clock: Arc::new(SystemClock),
            settings,
            rbac: access.for_domain(),
            crypto: Some(crypto),
            secret_resolver: config.located(config.secrets.resolver())?,
            key_distribution: config.keyvalue.encryption_key_path.is_none().then_some(key_distribution),
            nodes: Some(membership.clone()),
            observer: Some(Arc::new(observer)),
        };
        let (services, workflows) = Services::with_workflows(parts, |services| Workflows::new(services, workflow));
        let group = membership.group.clone();
        services.crash_guard.arm(config.node_name(), services.now(), Box::new(move || group.live_sessions()));
        Ok(Self { services, workflows, access, key_files, exporter })
    }
}
