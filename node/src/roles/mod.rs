//! The roles of a node. Each is a task that ends when it is told to, in an order that loses no work.

mod options;
mod stage;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use chatops::{ApiAddress, ChatOps};
use content::install::BasePackages;
use domain::access::action_token::ActionTokens;
use domain::{ChatReceiver, Services};
use gateway::{Access, Gateway, Mount, Socket};
use model::Duty;
use parking_lot::Mutex;
use runners::workflows::{WorkflowRunner, Workflows};
use runners::{PythonOptions, Registry, Worker};
use scheduler::{
    RecoverySettings, RulesSettings, ScheduleSettings, TimerSettings, TimerStats, run_backup_scheduler,
    run_dead_letter_handler, run_garbage_collector, run_notifier, run_pool_sweeper, run_rules_engine, run_scheduler,
    run_timers,
};
use sensors::{SensorContainer, SensorOptions, restrict_to_pools, restrict_to_python_nodes, watch_enabled_sensors};
use telemetry::Exporter;
use tokio::net::UnixListener;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::options::{api_access, gateway_options, python_options, runner_options, session_source};
use self::stage::{ShutdownStage, report};
use crate::action_users::ActionUsers;
use crate::cluster::redundancy::RedundancyMonitor;
use crate::cluster::store_owner::Ownership;
use crate::cluster::{cordon, former_nodes, revocations};
use crate::command::ExitError;
use crate::config::{Config, Role, chat_options, hostname};
use crate::data_dir::DataDir;
use crate::health::NodeReadiness;
use crate::key_files::KeyFiles;
use crate::listen::Addresses;
use crate::membership::Membership;
use crate::mounted::MountedFiles;
use crate::node_state::report_node_state;
use crate::rbac_switch;
use crate::telemetry::Telemetry;
use crate::upkeep::disk::DiskWatch;
use crate::upkeep::heartbeat::Heartbeat;
use crate::upkeep::{after_upgrade, certificates};

pub struct RoleContext<'a> {
    pub config: &'a Config,
    pub users: &'a ActionUsers,
    pub access: &'a Access,
    pub services: &'a Arc<Services>,
    pub membership: &'a Arc<Membership>,
    pub key_files: &'a Arc<KeyFiles>,
    pub data: &'a DataDir,
    pub workflows: &'a Arc<Workflows>,
    pub addresses: &'a Addresses,
    pub readiness: &'a Arc<NodeReadiness>,
    pub telemetry: &'a Arc<Telemetry>,
    pub tokens: ActionTokens,
    /// Directory of the Python SDK.
    pub sdk: PathBuf,
}

/// The running roles, by stage.
#[derive(Debug, Default)]
pub struct Roles {
    /// Duties, which one node at a time carries out for all, and sensors.
    turns: ShutdownStage,
    /// Rules and scheduling.
    deciders: ShutdownStage,
    /// The runner pool, which runs actions.
    runners: ShutdownStage,
    /// The API, health checks and metrics, which actions and monitoring need until the last action has ended. Work that
    /// arrives meanwhile is stored, for another node or the next start.
    api: ShutdownStage,
    /// Everything that must outlast the others: post-run processing, workflows, caches, telemetry.
    after: ShutdownStage,
}

impl Roles {
    pub fn start(
        wiring: &RoleContext<'_>,
        ownership: Option<Ownership>,
        exporter: Option<Exporter>,
        mounted: MountedFiles,
        listeners: Vec<(Socket, Mount)>,
        local: Option<UnixListener>,
    ) -> Result<Self> {
        let RoleContext { config, services, membership, workflows, readiness, .. } = *wiring;
        let mut roles = Self::default();

        let registry = wiring.telemetry.registry.clone();
        roles.after.run("metrics", |cancel| registry.collect(cancel));
        if let Some(exporter) = exporter {
            roles.after.run("traces", |cancel| exporter.run(cancel));
        }
        let followed = (*services).clone();
        roles
            .after
            .run("catalog", |cancel| async move { followed.catalog.follow(followed.bus.as_ref(), cancel).await });
        if services.secret_resolver.has_sources() {
            let services = (*services).clone();
            let report = |source: secret_source::SourceKind, is_up: bool| {
                metrics::gauge!("squall_secret_source_up", "source" => source.to_string()).set(u8::from(is_up));
            };
            let watch = async move { services.secret_resolver.keep_alive(report).await };
            roles.after.run_until_stopped("secret sources", watch);
        }
        roles.after.run("dead letters", |cancel| run_dead_letter_handler((*services).clone(), cancel));

        if services.key_distribution.is_some() {
            let (keys, services) = (wiring.key_files.clone(), (*services).clone());
            roles.after.run("datastore key", |cancel| keys.follow(services, cancel));
        }

        let base_packages = BasePackages::new(&services.settings.base_path, config.content.base_requirements.clone());
        if config.node.has(Role::Runner) || config.node.has(Role::Sensors) {
            let install_context = content::InstallContext {
                services: (*services).clone(),
                python: config.runners.python.clone(),
                environment: Vec::new(),
                user: wiring.users.python_user.clone(),
                progress: content::install::Progress::default(),
            };
            let (builder, base) = (install_context.clone(), base_packages.clone());
            roles.after.run("base packages", |cancel| async move { base.run_builder(builder, cancel).await });
            let _ = readiness.base_packages.set(base_packages.clone());
            let applier = install_context.clone();
            roles.runners.run("apply", |cancel| async move { content::apply::run_worker(&applier, cancel).await });
            roles.after.run("content", |cancel| async move {
                content::install::nodes::sync::run_sync(&install_context, cancel).await;
            });
        }
        let python = PythonOptions { base_packages, ..python_options(wiring) };
        if config.node.has(Role::Runner) {
            let pool = Worker::new(
                (*services).clone(),
                runner_options(wiring, python.clone()),
                wiring.tokens.clone(),
                session_source(wiring),
                Registry::default()
                    .with(runners::workflows::ORQUESTA, Arc::new(WorkflowRunner::Orquesta((*workflows).clone())))
                    .with(runners::workflows::ACTION_CHAIN, Arc::new(WorkflowRunner::ActionChain((*workflows).clone())))
                    .with(runners::workflows::MISTRAL, Arc::new(WorkflowRunner::Mistral((*workflows).clone()))),
            );
            let _ = readiness.runners.set(pool.load());
            if let Some(limits) = pool.unenforced_limits() {
                let _ = readiness.unenforced_limits.set(limits);
            }
            let cancel = roles.runners.cancel.clone();
            roles.runners.spawn("runners", async move { pool.run(cancel).await.map_err(Into::into) });
            if !config.bus.is_embedded() {
                let settings = RecoverySettings::default();
                roles.deciders.run("pool sweeper", |cancel| run_pool_sweeper(services.clone(), settings, cancel));
            }
        }
        start_schedulers(wiring, &mut roles);
        if config.node.has(Role::Sensors) {
            start_sensors(wiring, python, &mut roles);
        }
        follow_rbac_switch(wiring, &mut roles);
        start_upkeep(wiring, &mut roles);
        let chat = start_chat(wiring, &mut roles)?;
        if let Some(ownership) = ownership {
            let cancel = roles.after.cancel.clone();
            let keeping = async move { cancel.run_until_cancelled(ownership.keep()).await.map_or(Ok(()), Err) };
            roles.after.spawn("store owner", keeping);
        }
        let (store, group) = (&services.store, &membership.group);
        roles.turns.run_until_stopped("fences", readiness.fenced_off.clone().watch(store.clone(), group.clone()));
        roles
            .turns
            .run_until_stopped("cordon", cordon::follow(services.clone(), membership.clone(), readiness.clone()));
        if !mounted.is_empty() {
            let _ = readiness.mounted_files.set(mounted.summary());
            roles.turns.run_until_stopped("mounted files", mounted.follow());
        }
        if config.cluster.ephemeral {
            let (cancel, group) = (roles.turns.cancel.clone(), group.clone());
            roles.turns.spawn("membership", async move {
                match cancel.run_until_cancelled(group.removed()).await {
                    Some(()) => bail!("this ephemeral node was removed from the group; restart it to join again"),
                    None => Ok(()),
                }
            });
        }
        let redundancy = Arc::new(RedundancyMonitor::new(config, services.clone(), group.clone())?);
        if config.cluster.is_on() {
            roles.turns.run_until_stopped("redundancy", redundancy.clone().watch(config.cluster.redundancy_delay.0));
            roles.turns.run_until_stopped("former nodes", former_nodes::run(store.clone(), group.clone()));
            roles.after.run_until_stopped("revocations", revocations::run(store.clone(), group.clone()));
            let (services, node, readiness) = ((*services).clone(), config.node_name(), readiness.clone());
            roles.after.run_until_stopped("node state", report_node_state(services, node, readiness));
        }
        if config.cluster.is_on() || !config.store.is_embedded() || !config.bus.is_embedded() {
            roles.after.run_until_stopped("health", readiness.clone().watch());
        }
        roles.after.run("orphans", runners::process::orphans::reap);
        let gateway = Gateway::build(gateway_options(wiring, chat, redundancy)?);
        if let Some(local) = local {
            let gateway = gateway.clone();
            roles.api.run("local API", |cancel| async move { gateway.serve_local(local, cancel).await });
        }
        roles.api.run("gateway", |cancel| async move { gateway.serve(listeners, cancel).await });
        Ok(roles)
    }

    /// Waits until `stop` is requested, or until a role ends by itself. That is an error, because the node isn't
    /// complete without it.
    pub async fn until(&mut self, stop: CancellationToken) -> Result<()> {
        let ended = tokio::select! {
            () = stop.cancelled() => return Ok(()),
            Some(ended) = self.turns.tasks.join_next() => ended,
            Some(ended) = self.api.tasks.join_next() => ended,
            Some(ended) = self.deciders.tasks.join_next() => ended,
            Some(ended) = self.runners.tasks.join_next() => ended,
            Some(ended) = self.after.tasks.join_next() => ended,
        };
        bail!("role {} exited unexpectedly", report(ended)?)
    }

    /// Stops duties and sensors, so that another node can take them over at once.
    pub async fn stop_duties(&mut self) {
        self.turns.stop(ROLE_SHUTDOWN_TIMEOUT).await;
    }

    /// Stops all stages in order. Running actions get `drain` to finish.
    pub async fn stop(mut self, drain: Duration) {
        self.turns.stop(ROLE_SHUTDOWN_TIMEOUT).await;
        self.deciders.stop(ROLE_SHUTDOWN_TIMEOUT).await;
        self.runners.stop(drain + ROLE_SHUTDOWN_TIMEOUT).await;
        self.api.stop(ROLE_SHUTDOWN_TIMEOUT).await;
        self.after.stop(ROLE_SHUTDOWN_TIMEOUT).await;
    }
}

/// Timeout for stopping roles without long-running work.
const ROLE_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(15);

fn start_upkeep(wiring: &RoleContext<'_>, roles: &mut Roles) {
    let RoleContext { config, services, membership, readiness, .. } = *wiring;
    let warnings = || readiness.warnings.clone();
    roles.turns.run_until_stopped("warnings", warnings().report(services.clone(), config.node_name()));
    let (own, others) = (config.listen.certificate.clone(), config.node.watched_certificates.clone());
    roles
        .turns
        .run_until_stopped("certificates", certificates::watch(membership.group.clone(), own, others, warnings()));
    roles.turns.run_until_stopped("after upgrade", after_upgrade::run(services.clone(), config.cluster.is_on()));
    if let Some(url) =
        config.node.heartbeat_url.clone().filter(|_| config.node.has(Role::Timers) && config.timers.enable)
    {
        let heartbeat = Heartbeat {
            url,
            interval: config.node.heartbeat_interval.0,
            data_dir: config.node.data_dir.clone(),
            timers: membership.group.duty(Duty::Timers),
            services: services.clone(),
            readiness: readiness.clone(),
        };
        roles.turns.run_until_stopped("heartbeat", heartbeat.run());
    }
    roles.after.run_until_stopped("disk", DiskWatch::new(config).run(services.store.clone(), warnings()));
}

/// Watches a switch that other nodes can turn on.
fn follow_rbac_switch(wiring: &RoleContext<'_>, roles: &mut Roles) {
    let RoleContext { config, access, services, users, .. } = *wiring;
    if config.rbac.enable.is_some() || config.store.is_embedded() {
        return;
    }
    let following = rbac_switch::follow(access.clone(), services.clone(), rbac_switch::obstacle(config, users));
    let cancel = roles.after.cancel.clone();
    roles.after.spawn("RBAC switch", async move { cancel.run_until_cancelled(following).await.unwrap_or(Ok(())) });
}

/// Starts the roles `timers` and `scheduler`.
fn start_schedulers(wiring: &RoleContext<'_>, roles: &mut Roles) {
    let RoleContext { services, membership, config, workflows, .. } = *wiring;
    let group = &membership.group;
    if config.node.has(Role::Timers) && config.timers.enable {
        let (stats, duty) = (Arc::<TimerStats>::default(), group.duty(Duty::Timers));
        let _ = wiring.readiness.timers.set(stats.clone());
        let catch_up_window = config.timers.catch_up_window.0;
        let settings = TimerSettings { catch_up_window, ..TimerSettings::default() };
        roles.turns.run("timers", |cancel| run_timers(services.clone(), settings, duty, stats, cancel));
    }
    if !config.node.has(Role::Scheduler) {
        return;
    }
    let (duty, session, live) = (group.duty(Duty::BackupScheduler), group.session(), group.clone());
    let live = Arc::new(move || live.live_sessions());
    roles.turns.run("backup scheduler", |cancel| {
        run_backup_scheduler(services.clone(), RecoverySettings::default(), duty, session, live, cancel)
    });
    let duty = group.duty(outbox::direct::DUTY);
    roles.turns.run("outbox", |cancel| {
        outbox::direct::run(services.clone(), config.node.mail_name.clone().unwrap_or_else(hostname), duty, cancel)
    });
    let (duty, settings) = (group.duty(Duty::GarbageCollector), config.garbage_collector.clone());
    roles.turns.run("garbage collector", |cancel| run_garbage_collector(services.clone(), settings, duty, cancel));
    roles.deciders.run("rules engine", |cancel| run_rules_engine(services.clone(), RulesSettings::default(), cancel));
    roles.deciders.run("scheduler", |cancel| run_scheduler(services.clone(), ScheduleSettings::default(), cancel));
    roles.after.run("postrun", |cancel| run_notifier(services.clone(), cancel));
    let engine = workflows.clone();
    roles.after.run("workflows", |cancel| engine.run(cancel));
}

/// Starts the sensor container. Sensors are spread over all nodes with this role; each node runs those that the group
/// assigned to it.
fn start_sensors(wiring: &RoleContext<'_>, python: PythonOptions, roles: &mut Roles) {
    let RoleContext { config, services, membership, .. } = *wiring;
    let options = SensorOptions {
        python: PythonOptions { user: wiring.users.sensors.clone(), ..python },
        node: config.node_name(),
        api: api_access(wiring),
        only: config.sensors.only.clone(),
        max_page_size: config.api.max_page_size,
        ..SensorOptions::default()
    };
    // Reports of stopped sensors to the group run side by side, each with the timeout of a Raft proposal.
    let reports = TaskTracker::new();
    let (reporting, releasing) = (reports.clone(), membership.clone());
    let release = Arc::new(move |sensor: String, epoch: u64| {
        let membership = releasing.clone();
        drop(reporting.spawn(async move { membership.release_sensor(&sensor, epoch).await }));
    });
    let owned = membership.group.sensors();
    let container = SensorContainer::new(services.clone(), options, wiring.tokens.clone(), owned, release);
    let cancel = roles.turns.cancel.clone();
    roles.turns.spawn("sensors", async move {
        let ended = container.run(cancel).await;
        reports.close();
        reports.wait().await;
        ended.map_or(Ok(()), |code| Err(ExitError::from_process(code).into()))
    });

    let (services, membership) = (services.clone(), membership.clone());
    let (partition, only) = (config.sensors.partition(), config.sensors.only.clone());
    roles.turns.run("wanted sensors", |cancel| async move {
        let logged = Mutex::new(String::new());
        let (store, membership, partition, logged) = (services.store.as_ref(), &membership, &partition, &logged);
        let services = &*services;
        let want = |mut refs: BTreeSet<String>| {
            // These count whether they are enabled or not.
            refs.extend(membership.dedicated_sensors());
            refs.extend(only.clone());
            async move {
                let pins = partition.pins(store, &refs, &membership.node_names()).await;
                let mut pins = pins.map_err(|error| error.to_string()).inspect_err(|error| {
                    // Retried repeatedly, but logged once.
                    if std::mem::replace(&mut *logged.lock(), error.clone()) != *error {
                        tracing::error!(error, "can't read the sensor partition; assignments are unchanged");
                    }
                })?;
                if let Some(nodes) = membership.sensor_pools() {
                    restrict_to_pools(services, &refs, &nodes, &mut pins).await.map_err(|error| error.to_string())?;
                }
                if let Some(nodes) = membership.python_nodes() {
                    let restricted = restrict_to_python_nodes(store, &refs, &nodes, &mut pins).await;
                    restricted.map_err(|error| error.to_string())?;
                }
                membership.group.want_sensors(refs, pins).await.map_err(|error| error.to_string())
            }
        };
        loop {
            tokio::select! {
                () = membership.sensor_pools_changed(membership.sensor_pools()) => {}
                () = watch_enabled_sensors(store, services.bus.as_ref(), want, cancel.clone()) => return,
            }
        }
    });
}

/// Starts the chat, if one is configured. Every node with the role takes the chat service's HTTP requests, and one at a
/// time is connected to the service and sends. Returns the receiver of those requests.
fn start_chat(wiring: &RoleContext<'_>, roles: &mut Roles) -> Result<Option<Arc<dyn ChatReceiver>>> {
    let RoleContext { config, services, membership, addresses, .. } = *wiring;
    let Some(service) = config.chat_service() else { return Ok(None) };
    let options = config.located(chat_options(&config.chatops))?;
    let address = ApiAddress { url: addresses.api_url(), socket: addresses.socket.clone() };
    let duty = membership.group.duty(Duty::Chatops);
    let chat = ChatOps::new(services.clone(), service, options, address, wiring.tokens.clone(), duty);
    let chat = chat.map_err(|error| anyhow!("{}: {error}", config.section("chatops")))?;
    let receiver = chat.receiver();
    roles.turns.run("chatops", |cancel| chat.run(cancel));
    Ok(Some(receiver))
}
