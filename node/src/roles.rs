//! The roles of a node. Each is a task that ends when it is told to, in an order that loses no work.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use auth::backend::{HelperBackend, LdapBackend};
use auth::sso::Provider;
use auth::{AuthBackend, HtpasswdBackend};
use chatops::{ApiAddress, ChatOps};
use content::install::BasePackages;
use domain::access::action_token::ActionTokens;
use domain::{ChatReceiver, Services};
use gateway::{Access, AuthMode, AuthOptions, Gateway, GatewayOptions, Limits, Metrics, Mount, RateLimit, Socket};
use model::Duty;
use parking_lot::Mutex;
use runners::process::GroupLimits;
use runners::remote::options::SshOptions;
use runners::workflows::{WorkflowRunner, Workflows};
use runners::{ApiAccess, LeaseOptions, PythonOptions, Registry, RunnerOptions, SessionSource, Worker};
use scheduler::{
    RecoverySettings, RulesSettings, ScheduleSettings, TimerSettings, TimerStats, run_backup_scheduler,
    run_dead_letter_handler, run_garbage_collector, run_notifier, run_pool_sweeper, run_rules_engine, run_scheduler,
    run_timers,
};
use sensors::{SensorContainer, SensorOptions, restrict_to_pools, restrict_to_python_nodes, watch_enabled_sensors};
use telemetry::Exporter;
use tokio::net::UnixListener;
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::action_users::ActionUsers;
use crate::cluster::port::ClusterApi;
use crate::cluster::redundancy::RedundancyMonitor;
use crate::cluster::store_owner::Ownership;
use crate::cluster::{cordon, former_nodes, revocations};
use crate::command::ExitError;
use crate::config::{Backend, Config, Mode, Role, chat_options, hostname, sso_options};
use crate::data_dir::{ADMIN, DataDir};
use crate::health::NodeReadiness;
use crate::key_files::KeyFiles;
use crate::listen::Addresses;
use crate::membership::Membership;
use crate::mounted::MountedFiles;
use crate::node_state::report_node_state;
use crate::public_names::PublicNames;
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

/// Roles that stop together. Stages stop one after the other: first the roles that start work, last those that finish it.
#[derive(Debug, Default)]
struct ShutdownStage {
    cancel: CancellationToken,
    tasks: JoinSet<(&'static str, Result<()>)>,
}

impl ShutdownStage {
    fn spawn(&mut self, name: &'static str, role: impl Future<Output = Result<()>> + Send + 'static) {
        self.tasks.spawn(async move { (name, role.await) });
    }

    /// Starts a role that has no errors of its own. It fails only by ending before it is told to.
    fn run<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        name: &'static str,
        role: impl FnOnce(CancellationToken) -> F,
    ) {
        let role = role(self.cancel.clone());
        self.spawn(name, async move {
            role.await;
            Ok(())
        });
    }

    /// Starts a role that can be interrupted at any time.
    fn run_until_stopped(&mut self, name: &'static str, role: impl Future<Output = ()> + Send + 'static) {
        self.run(name, |cancel| async move {
            cancel.run_until_cancelled(role).await;
        });
    }

    async fn stop(&mut self, deadline: Duration) {
        self.cancel.cancel();
        let ended = tokio::time::timeout(deadline, async {
            while let Some(joined) = self.tasks.join_next().await {
                // A failure is logged.
                drop(report(joined));
            }
        });
        if ended.await.is_err() {
            tracing::warn!(?deadline, "roles didn't stop in time; aborting them");
            self.tasks.shutdown().await;
        }
    }
}

/// Returns the name of a role that ended without an error.
fn report(joined: Result<(&'static str, Result<()>), JoinError>) -> Result<&'static str> {
    match joined {
        Ok((name, Ok(()))) => Ok(name),
        Ok((name, Err(error))) => {
            tracing::error!(role = name, %error, "the role failed");
            Err(error.context(format!("role {name} failed")))
        }
        Err(error) => {
            tracing::error!(%error, "a role panicked");
            Err(anyhow!("a role panicked: {error}"))
        }
    }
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

fn session_source(wiring: &RoleContext<'_>) -> SessionSource {
    let membership = wiring.membership.clone();
    let (group, cordon) = (membership.group.session(), wiring.readiness.cordon.subscribe());
    let lease = LeaseOptions {
        ttl: wiring.config.raft.session_ttl.0,
        is_needed: Box::new(move || membership.needs_runner_lease()),
    };
    SessionSource { group, cordon, lease: wiring.config.cluster.is_on().then_some(lease) }
}

fn api_access(wiring: &RoleContext<'_>) -> ApiAccess {
    let RoleContext { config, addresses, .. } = *wiring;
    ApiAccess {
        url: addresses.api_url(),
        stream_url: addresses.stream_url(),
        socket: addresses.socket.clone(),
        token_ttl: config.auth.service_token_ttl.0,
    }
}

/// An operator who has lowered `max_concurrent` may rely on it as an exact limit.
fn spare_slots(config: &Config) -> usize {
    let default = RunnerOptions::default();
    config.runners.spare_slots.unwrap_or(if config.runners.max_concurrent < default.slots {
        0
    } else {
        default.spare_slots
    })
}

fn runner_options(wiring: &RoleContext<'_>, python: PythonOptions) -> RunnerOptions {
    let config = wiring.config;
    RunnerOptions {
        hostname: config.node_name(),
        api: api_access(wiring),
        slots: config.runners.max_concurrent,
        spare_slots: spare_slots(config),
        starts_directly: config.store.is_embedded() && config.bus.is_embedded() && config.node.has(Role::Scheduler),
        has_python: wiring.membership.missing_python.is_none(),
        drain_limit: config.node.stop_timeout.0,
        output_limit: config.runners.max_output_size,
        ssh: SshOptions { user: config.system.user.clone(), ..config.ssh.clone() },
        groups: GroupLimits {
            memory: config.runners.action_memory,
            processes: config.runners.action_processes,
            cpus: config.runners.action_cpus,
        },
        // With several users, a shell as the node's own user would give everything that the node can read to anyone who
        // may run `echo`.
        system_user_required: config.system.user_required.unwrap_or(config.rbac.enable == Some(true)),
        limits_sudo_with_rbac: config.system.user_required.is_none(),
        isolate: config.runners.isolate_actions,
        python: PythonOptions {
            user: wiring.users.python.clone(),
            memory_limit: config.runners.python_memory,
            cpu_limit: config.runners.python_cpu,
            open_files: config.runners.python_open_files,
            ..python
        },
        ..RunnerOptions::default()
    }
}

/// Returns the options that Python actions and sensors share.
fn python_options(wiring: &RoleContext<'_>) -> PythonOptions {
    let config = wiring.config;
    PythonOptions {
        interpreter: config.runners.python.clone(),
        sdk_path: wiring.sdk.clone(),
        isolate: config.runners.isolate_actions,
        enable_common_libs: config.content.enable_common_libs,
        zygote_memory: config.runners.python_warm_memory,
        zygote_idle: config.runners.python_idle_timeout.0,
        ..PythonOptions::default()
    }
}

fn gateway_options(
    wiring: &RoleContext<'_>,
    chat: Option<Arc<dyn ChatReceiver>>,
    redundancy: Arc<RedundancyMonitor>,
) -> Result<GatewayOptions> {
    let RoleContext { config, services, membership, addresses, readiness, .. } = *wiring;
    let api_url = config.auth.api_url.clone().or_else(|| {
        // An address that only this machine can reach is useless to others.
        let own = addresses.local.is_none().then(|| addresses.api_url())?;
        own.strip_suffix("/v1").map(str::to_owned)
    });
    let metrics: Arc<dyn Metrics> = wiring.telemetry.clone();
    let PublicNames { origins, hosts } = PublicNames::new(config);
    Ok(GatewayOptions {
        metrics: config.telemetry.metrics.then_some(metrics),
        services: services.clone(),
        auth: auth_options(wiring)?,
        action_tokens: wiring.tokens.clone(),
        allow_origin: origins,
        allow_host: hosts,
        api_url,
        readiness: readiness.clone(),
        cluster: Some(Arc::new(ClusterApi { membership: membership.clone(), redundancy })),
        chat,
        limits: Limits {
            max_page_size: config.api.max_page_size,
            max_rows: config.api.max_rows,
            max_body_size: config.api.max_body_size,
            body_timeout: config.api.body_timeout.0,
            max_in_flight: config.api.max_in_flight.max(1),
            max_connections_per_address: config.api.max_connections_per_address.max(1),
            rate: (config.api.rate > 0.0)
                .then_some(RateLimit { per_second: config.api.rate, burst: config.api.burst.max(1.0) }),
            ..Limits::default()
        },
        tls: crate::listen::tls(config)?,
        access_log: config.api.access_log,
        web_ui: config.api.web_ui,
    })
}

/// Returns the options for authentication: backend, mode, tokens and cookies.
fn auth_options(wiring: &RoleContext<'_>) -> Result<AuthOptions> {
    let RoleContext { config, access, data, .. } = *wiring;
    let given = &config.auth;
    let backend: Arc<dyn AuthBackend> = match given.backend {
        Backend::FlatFile => Arc::new(match (&given.htpasswd_file, &given.admin_password_file) {
            (Some(users), Some(_)) => HtpasswdBackend::new(users).with_user_from(ADMIN, data.htpasswd()),
            (Some(users), None) => HtpasswdBackend::new(users),
            (None, _) => HtpasswdBackend::new(data.htpasswd()),
        }),
        Backend::Ldap => {
            let options = config.located(given.ldap_options())?;
            Arc::new(LdapBackend::new(options).with_context(|| config.section("auth.ldap"))?)
        }
        Backend::Pam => Arc::new(HelperBackend::new(given.pam.clone())),
    };
    let provider = config.located(sso_options(&given.oidc))?.map(Provider::new).transpose();
    let provider = provider.with_context(|| config.section("auth.oidc"))?;
    Ok(AuthOptions {
        enabled: given.enable,
        mode: match given.mode {
            Mode::Standalone => AuthMode::Standalone(backend),
            Mode::Proxy => AuthMode::Proxy,
        },
        front_ends: config.located(given.front_ends())?,
        token_ttl: given.token_ttl.0,
        service_token_ttl: given.service_token_ttl.0,
        session_max_age: given.session_max_age.0,
        cookie_secure: config.api.auth_cookie_secure,
        cookie_same_site: config.api.auth_cookie_same_site,
        access: access.clone(),
        sync_groups: config.rbac.sync_remote_groups,
        sso: provider.map(Arc::new),
        reserved_names: Vec::from_iter(config.chatops.default_user.clone()),
    })
}
