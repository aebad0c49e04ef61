//! The roles of a single node with RBAC, on the databases in a data directory.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use async_trait::async_trait;
use domain::access::action_token::ActionTokens;
use domain::secrets::crypto::Crypto;
use domain::{Parts, Services, Settings};
use gateway::{Access, AuthMode, AuthOptions, Dependency, Gateway, GatewayOptions, Readiness, SameSite};
use model::{Lease, Session, Timestamp};
use runners::workflows::{ACTION_CHAIN, MISTRAL, ORQUESTA, WorkflowRunner, Workflows};
use runners::{Registry, RunnerOptions, Worker};
use serde_json::Value;
use store::SqliteStore;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use workflow_state::SqliteState;

use super::clock::SimulatedClock;
use super::journal::Journal;
use super::lockstep::{Gate, Lockstep};
use super::stand_in::{self, StandIn};
use super::{FOREVER, KEY_FILE};
use crate::scenario::{HOST_RUNNERS, POOL, RUNNER};

const NODE_NAME: &str = "simulated";
const TOKEN_SECRET: [u8; 32] = [7; 32];

pub struct Roles {
    pub services: Arc<Services>,
    pub gateway: Gateway,
    pub stand_in: Arc<StandIn>,
    pub store: Arc<Lockstep<SqliteStore>>,
    pub workflow_state: Arc<Lockstep<SqliteState>>,
    pub tasks: JoinSet<()>,
    /// These two stand in for the consensus group, which gives a single node all duties.
    duties: watch::Sender<Option<Lease>>,
    session: watch::Sender<Option<Session>>,
}

impl Roles {
    pub async fn start(data: &Path, epoch: u64, now: Timestamp, journal: Arc<Journal>) -> Result<Self> {
        let gate = Arc::<Gate>::default();
        let options = store::SqliteOptions { durable: false, ..store::SqliteOptions::new(data.join("squall.db")) };
        let store = Arc::new(Lockstep { gate: gate.clone(), inner: Box::new(SqliteStore::open(options).await?) });
        let options = workflow_state::SqliteOptions { path: data.join("workflow.db"), durable: false };
        let workflow_state = Arc::new(Lockstep { gate, inner: Box::new(SqliteState::open(options).await?) });
        let access = Access::rbac(store.clone(), false);
        let parts = Parts {
            clock: Arc::new(SimulatedClock::starting_at(now)),
            crypto: Some(Crypto::from_key_file(&tokio::fs::read_to_string(data.join(KEY_FILE)).await?)?),
            observer: Some(journal.clone()),
            ..Parts::single_node(store.clone(), settings(data)?, access.for_domain())
        };
        let (services, workflows) =
            Services::with_workflows(parts, |services| Workflows::new(services, workflow_state.clone()));
        let options = content::BootstrapOptions { system_packs_dir: data.join("system"), data_dir: data.to_owned() };
        domain::executions::pools::register(&services).await?;
        content::bootstrap(&services, &options).await?;
        let mut roles = Self {
            gateway: Gateway::build(gateway_options(services.clone(), access)),
            services,
            stand_in: Arc::new(StandIn::new(journal)),
            store,
            workflow_state,
            tasks: JoinSet::new(),
            duties: watch::Sender::new(Some(Lease { epoch, valid_until: Instant::now() + FOREVER })),
            session: watch::Sender::new(Some(Session { node: NODE_NAME.to_owned(), epoch })),
        };
        roles.spawn_schedulers();
        roles.spawn_runners(workflows, epoch);
        let (gateway, services) = (roles.gateway.clone(), roles.services.clone());
        roles.tasks.spawn(async move { gateway.serve(Vec::new(), never()).await });
        roles.tasks.spawn(async move { services.catalog.follow(services.bus.as_ref(), never()).await });
        Ok(roles)
    }

    pub fn install_context(&self) -> content::InstallContext {
        let (services, progress) = (self.services.clone(), Default::default());
        content::InstallContext { services, python: None, environment: Vec::new(), user: None, progress }
    }

    fn spawn_schedulers(&mut self) {
        let (services, duty) = (|| self.services.clone(), || self.duties.subscribe());
        let (session, own) = (self.session.subscribe(), self.session.borrow().clone());
        let live = move || own.clone().map(|own| vec![own]);
        self.services.crash_guard.arm(NODE_NAME.to_owned(), self.services.now(), Box::new(live.clone()));
        for role in [
            scheduler::run_backup_scheduler(services(), Default::default(), duty(), session, Arc::new(live), never()),
            scheduler::run_garbage_collector(services(), Default::default(), duty(), never()),
            scheduler::run_rules_engine(services(), Default::default(), never()),
            scheduler::run_scheduler(services(), Default::default(), never()),
            scheduler::run_notifier(services(), never()),
            scheduler::run_dead_letter_handler(services(), never()),
        ] {
            self.tasks.spawn(role);
        }
    }

    fn spawn_runners(&mut self, workflows: Arc<Workflows>, epoch: u64) {
        let registry = Registry::default()
            .with(stand_in::RUNNER_TYPE, self.stand_in.clone())
            .with(stand_in::SCRIPT_TYPE, self.stand_in.clone())
            .with(stand_in::REMOTE_TYPE, self.stand_in.clone())
            .with(stand_in::REBOOT_TYPE, self.stand_in.clone())
            .with(stand_in::COPY_TYPE, self.stand_in.clone())
            .with(ORQUESTA, Arc::new(WorkflowRunner::Orquesta(workflows.clone())))
            .with(ACTION_CHAIN, Arc::new(WorkflowRunner::ActionChain(workflows.clone())))
            .with(MISTRAL, Arc::new(WorkflowRunner::Mistral(workflows.clone())));
        // With a slot for every action, none waits in a queue, where a pause wouldn't hold it.
        let options = RunnerOptions {
            has_python: false,
            isolate: false,
            slots: 1_000,
            // Each crash switches between the ways in which a single node and a cluster start executions.
            starts_directly: !epoch.is_multiple_of(2),
            ..RunnerOptions::default()
        };
        let (tokens, sessions) = (ActionTokens::new(TOKEN_SECRET), self.session.subscribe().into());
        let pool = Worker::new(self.services.clone(), options, tokens, sessions, registry);
        self.tasks.spawn(async move { drop(pool.run(never()).await) });
        self.tasks.spawn(workflows.run(never()));
    }
}

/// The roles are never asked to stop: they end with their runtime, as in a crash.
fn never() -> CancellationToken {
    CancellationToken::new()
}

fn settings(data: &Path) -> Result<Settings> {
    let mut runner_types = runners::registry::declarations();
    runner_types.retain(|declaration| {
        serde_json::from_str::<Value>(declaration)
            .is_ok_and(|runner| runner["name"] != RUNNER && HOST_RUNNERS.iter().all(|name| runner["name"] != *name))
    });
    runner_types.extend([ORQUESTA, ACTION_CHAIN, MISTRAL, stand_in::RUNNER_TYPE, stand_in::REMOTE_TYPE]);
    runner_types.extend([stand_in::SCRIPT_TYPE, stand_in::REBOOT_TYPE, stand_in::COPY_TYPE]);
    Ok(Settings {
        pools: [Default::default(), POOL.parse()?].into(),
        runner_types,
        base_path: data.to_owned(),
        pack_dirs: vec![data.join("system"), data.join("packs")],
        shipped_packs: Some(data.join("system")),
        index_urls: Vec::new(),
        databases_can_diverge: false,
        filter_executions: true,
        ..Settings::default()
    })
}

#[derive(Debug)]
struct NoDependencies;

#[async_trait]
impl Readiness for NoDependencies {
    async fn check(&self) -> Vec<Dependency> {
        Vec::new()
    }
}

fn gateway_options(services: Arc<Services>, access: Access) -> GatewayOptions {
    let day = Duration::from_secs(86_400);
    GatewayOptions {
        services,
        auth: AuthOptions {
            enabled: true,
            mode: AuthMode::Proxy,
            front_ends: Default::default(),
            token_ttl: day,
            service_token_ttl: day,
            session_max_age: day,
            cookie_secure: true,
            cookie_same_site: SameSite::Lax,
            access,
            sync_groups: false,
            sso: None,
            reserved_names: Vec::new(),
        },
        action_tokens: ActionTokens::new(TOKEN_SECRET),
        allow_origin: Vec::new(),
        allow_host: Vec::new(),
        api_url: None,
        readiness: Arc::new(NoDependencies),
        metrics: None,
        cluster: None,
        chat: None,
        limits: Default::default(),
        tls: None,
        access_log: false,
        web_ui: false,
    }
}
