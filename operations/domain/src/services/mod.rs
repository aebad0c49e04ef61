//! Ports, settings and caches that roles share.

mod backlog;
pub mod catalog;
mod cluster_nodes;
pub mod compiled;
mod feature;
mod host_locks;
mod observer;
mod parts;
mod settings;

use std::sync::{Arc, OnceLock};

use bus::{Bus, BusError, Change, Event, Job, Queue};
use coordinator::Coordinator;
use model::{Clock, Execution, Id, Principal, Resource, Status, Timestamp, TriggerInstance, Versioned};
use secret_source::SecretResolver;
use store::Store;
use tokio::sync::Notify;

use crate::access::rights::Rbac;
use crate::chat::aliases::CompiledAliases;
use crate::cluster::crash_guard::CrashGuard;
use crate::cluster::jobs::{execution_job, instance_job};
use crate::executions::admit::choices::Listings;
use crate::executions::admit::direct_start::DirectStarts;
use crate::executions::admit::recursion::UncountedCalls;
use crate::executions::admit::rerun_planner::RerunPlanner;
use crate::executions::record::inherited_secrets::InheritedSecretsCache;
use crate::executions::record::large::LargeExecutions;
use crate::executions::run::workflows::WorkflowService;
use crate::executions::show::table::WorkCache;
use crate::executions::wait::permits::PermitReleaser;
use crate::secret_upkeep::key_rotation::KeyDistribution;
use crate::secrets::crypto::Crypto;
use crate::services::catalog::Catalog;
use crate::services::compiled::Compiled;
use crate::storage::lease::LeaseWatch;
use crate::{DomainError, Result};
pub use backlog::Backlog;
pub use cluster_nodes::ClusterNodes;
pub use feature::Feature;
pub use observer::ExecutionObserver;
pub use parts::Parts;
pub use settings::Settings;

/// Everything that a role needs to work on resources.
#[derive(Debug)]
pub struct Services {
    pub store: Arc<dyn Store>,
    pub bus: Arc<dyn Bus>,
    /// Grants the permits of concurrency policies.
    pub coordinator: Arc<dyn Coordinator>,
    pub clock: Arc<dyn Clock>,
    pub settings: Settings,
    pub catalog: Catalog,
    /// The action aliases, compiled for matching chat commands.
    pub aliases: Compiled<CompiledAliases>,
    /// Notifies recovery of stored work that is in no queue.
    pub backlog: Backlog,
    /// Notifies this node's rules engine of a key that has to be checked soon.
    pub due_rule_keys: Notify,
    /// The choices of parameters that actions have listed.
    pub listings: Listings,
    pub(crate) inherited_secrets: InheritedSecretsCache,
    pub(crate) uncounted_calls: UncountedCalls,
    pub direct_starts: DirectStarts,
    pub(crate) large_executions: LargeExecutions,
    pub(crate) table_works: WorkCache,
    pub crash_guard: CrashGuard,
    pub leases: LeaseWatch,
    pub releases: PermitReleaser,
    /// `None` if no key is configured: then secrets can't be stored.
    pub crypto: Option<Crypto>,
    /// Reads the secrets that packs refer to in Vault or in files.
    pub secret_resolver: SecretResolver,
    /// Decides who may view keys of the system scope, and what the authors of workflows and templates may do.
    pub rbac: Rbac,
    /// The datastore's key file on all nodes; `None` if the file is configured.
    pub key_distribution: Option<Arc<dyn KeyDistribution>>,
    /// The nodes of the cluster; `None` in a process that isn't a node.
    pub nodes: Option<Arc<dyn ClusterNodes>>,
    /// Observer of status changes.
    pub observer: Option<Arc<dyn ExecutionObserver>>,
    /// The engine requests and changes executions through these services, so it can't exist before them.
    /// [`Services::with_workflows`] sets it before it returns.
    workflows: OnceLock<Arc<dyn WorkflowService>>,
    rerun_planner: OnceLock<Arc<dyn RerunPlanner>>,
}

impl Services {
    /// Creates services without a workflow engine.
    pub fn new(parts: Parts) -> Arc<Self> {
        let Parts {
            store,
            bus,
            coordinator,
            clock,
            settings,
            rbac,
            crypto,
            secret_resolver,
            key_distribution,
            nodes,
            observer,
        } = parts;
        Arc::new(Self {
            catalog: Catalog::new(store.clone()),
            aliases: Compiled::default(),
            backlog: Backlog::default(),
            due_rule_keys: Notify::new(),
            listings: Listings::default(),
            inherited_secrets: InheritedSecretsCache::default(),
            uncounted_calls: UncountedCalls::default(),
            direct_starts: DirectStarts::default(),
            large_executions: LargeExecutions::default(),
            table_works: WorkCache::default(),
            crash_guard: CrashGuard::default(),
            leases: LeaseWatch::default(),
            releases: PermitReleaser::new(coordinator.clone()),
            store,
            bus,
            coordinator,
            clock,
            settings,
            crypto,
            secret_resolver,
            rbac,
            key_distribution,
            nodes,
            observer,
            workflows: OnceLock::new(),
            rerun_planner: OnceLock::new(),
        })
    }

    /// Creates services with the workflow engine that `create_engine` makes for them, and returns both.
    pub fn with_workflows<W: WorkflowService + RerunPlanner + 'static>(
        parts: Parts,
        create_engine: impl FnOnce(&Arc<Self>) -> Arc<W>,
    ) -> (Arc<Self>, Arc<W>) {
        let services = Self::new(parts);
        let engine = create_engine(&services);
        services.workflows.get_or_init(|| engine.clone());
        services.rerun_planner.get_or_init(|| engine.clone());
        (services, engine)
    }

    /// Returns the workflow engine, which receives the events of workflows' executions.
    pub fn workflows(&self) -> Option<&Arc<dyn WorkflowService>> {
        self.workflows.get()
    }

    pub(crate) fn rerun_planner(&self) -> Option<&Arc<dyn RerunPlanner>> {
        self.rerun_planner.get()
    }

    pub fn system_user(&self) -> Principal<'_> {
        Principal::User(&self.settings.system_user)
    }

    pub fn now(&self) -> Timestamp {
        self.clock.now()
    }

    /// Returns `true` once every node has the feature.
    pub fn supports(&self, feature: Feature) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.supports(feature))
    }

    /// Fails while some node lacks the feature.
    pub fn require(&self, feature: Feature) -> Result<()> {
        if self.supports(feature) {
            return Ok(());
        }
        Err(DomainError::Invalid(format!(
            "{} can't be used until all nodes of the cluster are upgraded.",
            feature.name
        )))
    }

    /// Publishes a committed change of a resource. Every node then drops what it has cached of the collection.
    pub fn publish_change<T: Resource>(&self, id: Id) {
        self.publish_changes(&[(T::COLLECTION, id)]);
    }

    /// Like [`publish_change`](Self::publish_change), for all documents of a commit.
    pub(crate) fn publish_changes(&self, changed: &[(&'static model::Collection, Id)]) {
        for alike in changed.chunk_by(|a, b| a.0.name == b.0.name) {
            self.catalog.forget_collection(alike[0].0.name);
        }
        for &(collection, id) in changed {
            let (change, collection, reference) = (Change::Update, collection.name.to_owned(), String::new());
            self.bus.publish(Arc::new(Event::Content { change, collection, id, reference }));
        }
    }

    /// Enqueues a job for an execution. If the bus rejects it, recovery finds the execution.
    pub async fn enqueue_execution(&self, queue: Queue, execution: Arc<Versioned<Execution>>) {
        self.enqueue(queue, execution_job(execution)).await;
    }

    /// Enqueues a trigger instance for the rules engine. If the bus rejects it, recovery finds the instance.
    pub async fn enqueue_instance(&self, instance: Arc<Versioned<TriggerInstance>>) {
        self.enqueue(Queue::Rules, instance_job(instance)).await;
    }

    async fn enqueue(&self, queue: Queue, job: Job) {
        let id = job.id();
        if let Err(error) = self.bus.enqueue(queue, job).await {
            if matches!(error, BusError::Full(_)) {
                self.backlog.report(queue);
            }
            tracing::debug!(%id, queue = queue.as_str(), %error, "left to recovery");
        }
    }

    /// Passes an execution's status on to its workflow, if the status asks the workflow to pause, resume or stop. A
    /// completed status asks it to stop.
    pub async fn forward_control_request(&self, execution: &Versioned<Execution>) -> Result<()> {
        let asks = matches!(execution.status, Status::Pausing | Status::Resuming | Status::Canceling)
            || execution.status.is_completed();
        match self.workflows() {
            Some(workflows) if asks && execution.action_is_workflow => workflows.on_control_request(execution).await,
            _ => Ok(()),
        }
    }

    /// Notifies the workflow that an execution belongs to, if any, of its completion.
    pub async fn notify_parent_workflow(&self, execution: &Versioned<Execution>) -> Result<()> {
        if execution.workflow_execution.is_none() {
            return Ok(());
        }
        match self.workflows() {
            Some(workflows) => workflows.on_child_completed(execution).await,
            None => {
                tracing::warn!(execution = %execution.id, "no workflow engine: can't notify the workflow");
                Ok(())
            }
        }
    }
}
