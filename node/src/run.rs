//! Starts, runs and stops a node.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use bus::Bus;
use domain::access::action_token::ActionTokens;
use domain::{DomainError, Services, Settings};
use gateway::StartupServer;
use model::{CHAT_ROUTE, RoleAssignment, SensorType, Timestamp};
use raft::identity::Identity;
use raft::state::RefusedCertificates;
use store::{Query, Store, StoreError, StoreExt};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use workflow_state::WorkflowState;

use crate::action_users::ActionUsers;
use crate::cluster::peer_client::PeerClient;
use crate::cluster::store_owner::Ownership;
use crate::cluster::{cordon, revocations};
use crate::config::{Config, hostname};
use crate::data_dir::{ADMIN, AdminPassword, DataDir};
use crate::fingerprints::Fingerprints;
use crate::health::NodeReadiness;
use crate::listen::{self, Ports};
use crate::membership::Membership;
use crate::mounted::MountedFiles;
use crate::node_report::publish_node_report;
use crate::pack_watch::{self, WatchedPack};
use crate::public_names::PublicNames;
use crate::restart::{Program, Restarts, Turn};
use crate::roles::{RoleContext, Roles};
use crate::secrets::{self, Secrets};
use crate::servers::{self, Opened};
use crate::services::{NodeServices, OpenPorts};
use crate::startup::{StartupStatus, retry_until_ready};
use crate::telemetry::{Telemetry, startup_metrics};
use crate::web_url::web_url;
use crate::{console, signals, start_guards, system_packs};

/// Options of a command that aren't part of the configuration.
#[derive(Debug, Clone, Default)]
pub struct RunOptions {
    /// Print the node's addresses and first steps to standard output.
    pub greet: bool,
    /// Register the pack `demo` and print executions as they end.
    pub demo: bool,
    /// Packs to register whenever their files change.
    pub watch: Vec<WatchedPack>,
    pub program: Program,
}

/// The reason why a node has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    Stop,
    Restart,
}

/// Runs a node until it is told to stop. Everything that it started has ended when this returns.
pub async fn run(mut config: Config, extras: RunOptions) -> Result<Ending> {
    config.telemetry = config.located(config.telemetry.with_secrets())?;
    config.limits.apply();
    let stop = signals::stop_requested()?;
    let users = ActionUsers::find(&config).await?;
    let rbac_obstacle = crate::rbac_switch::obstacle(&config, &users);
    let Ports { listeners, mut addresses } = listen::bind(&config).await?;
    let web_url = web_url(config.api.web_url.as_deref(), &addresses, &hostname());
    let board = StartupStatus::new(&["store", "bus", "workflow", "coordinator", "raft"]);
    // Until the node has started, its ports answer health checks and scrapes with the board, and reject other requests.
    let origins = PublicNames::new(&config).origins;
    let metrics = startup_metrics(&config.telemetry, board.clone());
    let startup = StartupServer::new(board.clone(), metrics, listen::tls(&config)?, &origins, config.api.web_ui);
    let started = CancellationToken::new();
    let startup = tokio::spawn(startup.serve(listeners, started.clone()));
    let prepared = tokio::select! {
        prepared = prepare(&config, web_url, rbac_obstacle, &board) => prepared?,
        () = stop.cancelled() => {
            tracing::info!("stopped during startup");
            return Ok(Ending::Stop);
        }
    };
    let NodeResources {
        domain,
        store,
        bus,
        workflow,
        membership,
        ownership,
        cordoned_at,
        data,
        tokens,
        admin,
        sdk,
        mounted,
    } = prepared;
    let NodeServices { services, workflows, access, key_files, exporter } = domain;

    let readiness = Arc::new(NodeReadiness::new(services.clone(), workflow.clone(), membership.clone()));
    cordon::publish(&readiness.cordon, cordoned_at);
    let name = config.node_name();
    let telemetry = Telemetry::start(&config.telemetry, &services, membership.group.clone(), readiness.clone());
    started.cancel();
    board.stop_following();
    let listeners = startup.await.context("the startup server failed")?;
    let (socket, local) = listen::local(&config, &data.root, users.python_user.as_ref().map(|user| user.uid))?.unzip();
    addresses.socket = socket;
    if let Some(summary) = &users.summary {
        let _ = readiness.actions.set(summary.clone());
    }
    if config.cluster.is_on() {
        let _ = readiness.fingerprints.set(Fingerprints::new(&config, &data, tokens.clone()));
    }
    let wiring = RoleContext {
        config: &config,
        users: &users,
        access: &access,
        services: &services,
        membership: &membership,
        key_files: &key_files,
        data: &data,
        workflows: &workflows,
        addresses: &addresses,
        readiness: &readiness,
        telemetry: &Arc::new(telemetry),
        tokens,
        sdk,
    };
    let mut roles = Roles::start(&wiring, ownership, exporter, mounted, listeners, local)?;
    let begin = async {
        tokio::join!(membership.begin(), publish_node_report(&services, &config, &name, &addresses, rbac_obstacle))
    };
    stop.run_until_cancelled(begin).await;
    let has_demo = extras.demo && console::register_demo(&services).await;
    let turn = Turn::new(name.clone(), membership.group.clone(), services.store.clone());
    let mut restarts = Restarts::open(&config, extras.program, turn, &readiness).await;
    addresses.write(&data.root)?;
    readiness.complete_start();
    tracing::info!(data_dir = %data.root.display(), %addresses, "the node is ready");

    let shown = extras.demo.then(|| console::executions(services.clone()));
    if extras.greet {
        // Another password file replaces the one with the first administrator.
        let has_admin = config.auth.htpasswd_file.is_none() || config.auth.admin_password_file.is_some();
        console::greeting(&addresses, has_admin.then_some(&admin), &data).await;
    } else if let AdminPassword::Generated { file, .. } = &admin {
        tracing::info!(user = ADMIN, file = %file.display(), "created the first administrator and a password file");
    }
    if has_demo {
        console::introduce_demo();
    }

    let installer = content::InstallContext {
        services: services.clone(),
        python: config.runners.python.clone(),
        environment: Vec::new(),
        user: users.python_user.clone(),
        progress: content::install::Progress::default(),
    };
    let stop_watching = stop.child_token();
    let watching = tokio::spawn(pack_watch::run(extras.watch, installer, data.root.clone(), stop_watching.clone()));

    let outcome = tokio::select! {
        outcome = roles.until(stop.clone()) => outcome,
        () = restarts.until_due() => Ok(()),
    };
    tracing::info!("stopping");
    stop_watching.cancel();
    if let Err(error) = watching.await {
        tracing::error!(%error, "the task that watches packs failed");
    }
    let explained = extras.greet.then(|| console::explain_slow_stop(config.node.stop_timeout));
    readiness.stop();
    // Other nodes take the duties over while this node still answers clients that don't know yet that it is stopping.
    let delay = tokio::time::sleep(config.node.stop_delay.0);
    let hand_over = async {
        membership.drain().await;
        roles.stop_duties().await;
    };
    tokio::join!(delay, hand_over);
    roles.stop(config.node.stop_timeout.0).await;
    addresses.remove(&data.root);
    restarts.close().await;
    shown.iter().chain(&explained).for_each(JoinHandle::abort);
    membership.group.shutdown().await;
    bus.close.await;
    workflow.close().await;
    store.close.await;
    tracing::info!("stopped");
    if extras.greet && stop.is_cancelled() {
        console::say("Stopped. Steps on hosts keep running, and the next start collects their results.");
    }
    outcome.map(|()| if stop.is_cancelled() { Ending::Stop } else { Ending::Restart })
}

/// Everything that the roles need.
struct NodeResources {
    domain: NodeServices,
    store: Opened<dyn Store>,
    bus: Opened<dyn Bus>,
    workflow: Arc<dyn WorkflowState>,
    membership: Arc<Membership>,
    /// `None` for an embedded store, which no other node can use.
    ownership: Option<Ownership>,
    cordoned_at: Option<Timestamp>,
    data: DataDir,
    tokens: ActionTokens,
    admin: AdminPassword,
    sdk: PathBuf,
    mounted: MountedFiles,
}

/// Opens everything in the data directory and connects to the servers. The parts run side by side, so a start takes as
/// long as the slowest. `web_url` is the base of links to the web UI.
async fn prepare(
    config: &Config,
    web_url: String,
    rbac_obstacle: Option<model::RbacObstacle>,
    board: &StartupStatus,
) -> Result<NodeResources> {
    let data = DataDir::open(&config.node.data_dir)?;
    let (own_config, own_data) = (config.clone(), data.clone());
    tokio::task::spawn_blocking(move || {
        start_guards::ensure_complete(&own_data)?;
        start_guards::ensure_roles_apply(&own_config, &own_data)
    })
    .await??;
    let name = config.node_name();

    let password = secrets::given_password(config)?;
    let own = (!config.cluster.is_on()).then(|| {
        let (data, key_path) = (data.clone(), config.keyvalue.encryption_key_path.clone());
        let password = password.clone();
        tokio::task::spawn_blocking(move || secrets::load_local(&data, key_path.as_deref(), password.as_deref()))
    });
    let root = data.root.clone();
    let unpacked = tokio::task::spawn_blocking(move || -> Result<_> {
        let packs = system_packs::unpack(&root).context("can't unpack the system packs")?;
        let sdk = runners::sdk::unpack(&root).context("can't unpack the Python SDK")?;
        Ok((packs, sdk))
    });
    let (opened_store, store_port) = oneshot::channel::<Arc<dyn Store>>();
    let store = async {
        let store = servers::store(config, &data, board).await?;
        // Only a new node waits for it.
        let _ = opened_store.send(store.port.clone());
        Ok(store)
    };
    let joined = async {
        let mut revoked = RefusedCertificates::default();
        if let Some(peer) = PeerClient::of_config(config)? {
            peer.write(&data.root)?;
            // A new node may bootstrap a group, which must not admit nodes that a former one has removed.
            if !Identity::exists(&data.raft()) {
                board.set("raft", Err("this node is new; waiting for the store".to_owned()));
                let store = store_port.await?;
                let read = || revocations::stored(&*store);
                revoked = retry_until_ready(board, "store", StoreError::is_retryable, read).await?;
            }
            board.set("raft", Err("waiting for the group to answer".to_owned()));
        }
        let membership = Arc::new(Membership::open(&data, &name, config, revoked).await?);
        let secrets = match own {
            Some(own) => own.await??,
            None => {
                board.set("raft", Err("waiting for the group to answer".to_owned()));
                secrets::load_shared(&membership, &data, config.keyvalue.encryption_key_path.clone(), password).await?
            }
        };
        board.set("raft", Ok(()));
        Ok::<_, anyhow::Error>((membership, secrets))
    };
    let coordinated = async {
        let ((membership, secrets), external) = tokio::try_join!(joined, servers::external_coordinator(config, board))?;
        let coordinator = external.unwrap_or_else(|| servers::embedded_coordinator(config, &membership.group, board));
        Ok::<_, anyhow::Error>((membership, secrets, coordinator))
    };
    let workflow = Box::pin(servers::workflow_for_node(config, &data, board));
    let (store, bus, workflow, (membership, secrets, coordinator)) =
        tokio::try_join!(store, servers::bus(config, &name, board), workflow, Box::pin(coordinated))?;
    let (system_packs, sdk) = unpacked.await??;

    let settings = Settings { webui_base_url: web_url, ..settings(config, &data, &system_packs) };
    let Secrets { crypto, tokens, admin } = secrets;
    let ports = OpenPorts { store: store.port.clone(), bus: bus.port.clone(), coordinator, workflow: workflow.clone() };
    let domain = NodeServices::new(config, ports, settings, crypto, &membership, &data)?;
    let services = &domain.services;
    let ownership = match config.store.is_embedded() {
        true => None,
        false => Some(Ownership::acquire(services, &membership, &data.raft(), board).await?),
    };
    if let Some(switch) = retry_until_ready(board, "store", StoreError::is_retryable, || domain.access.switch()).await?
    {
        crate::rbac_switch::ensure_enforceable(switch, rbac_obstacle)?;
    }
    bootstrap(services, system_packs, &data, board).await?;
    let mounted = Box::pin(MountedFiles::load(config, &domain, &data)).await;
    check_store(config, services, board).await?;
    if crate::pools::serves_pools(config) {
        retry_until_ready(board, "store", StoreError::is_retryable, || domain::executions::pools::register(services))
            .await?;
    }
    let read_cordon = || cordon::read(&*services.store, &name);
    let cordoned_at = retry_until_ready(board, "store", StoreError::is_retryable, read_cordon).await?;
    Ok(NodeResources {
        domain,
        store,
        bus,
        workflow,
        membership,
        ownership,
        cordoned_at,
        data,
        tokens,
        admin,
        sdk,
        mounted,
    })
}

/// Registers the system packs. If the store becomes unavailable meanwhile, waits for it.
async fn bootstrap(
    services: &Services,
    system_packs_dir: std::path::PathBuf,
    data: &DataDir,
    board: &StartupStatus,
) -> Result<()> {
    let options = content::BootstrapOptions { system_packs_dir, data_dir: data.root.clone() };
    let is_transient = |error: &DomainError| matches!(error, DomainError::Store(error) if error.is_retryable());
    let registered = retry_until_ready(board, "store", is_transient, || content::bootstrap(services, &options));
    registered.await.context("the system packs can't be registered")
}

/// Creates the system roles. Checks that the sensor of `sensors.only` is registered, and with RBAC that the system user
/// has a role. If the store becomes unavailable meanwhile, waits for it.
async fn check_store(config: &Config, services: &Services, board: &StartupStatus) -> Result<()> {
    let store = services.store.as_ref();
    let (user, only) = (&config.system.user, &config.sensors.only);
    let is_transient = |error: &StoreError| matches!(error, StoreError::Unavailable(_));
    let counted = retry_until_ready(board, "store", is_transient, || async {
        auth::rbac::ensure_system_roles(store).await?;
        let roles = store.count_all::<RoleAssignment>(&Query::eq("user", user.as_str())).await?;
        let sensors = match only {
            Some(sensor) => store.count_all::<SensorType>(&Query::eq("ref", sensor.as_str())).await?,
            None => 0,
        };
        Ok::<_, StoreError>((roles, sensors))
    });
    let (roles, sensors) = counted.await.context("the system's roles can't be stored")?;
    if let Some(sensor) = only {
        ensure!(sensors > 0, "{}: no sensor \"{sensor}\" is registered", config.key("sensors.only"));
    }
    if services.rbac.is_on() && roles == 0 {
        tracing::warn!(
            user,
            "RBAC is on and the system user has no role: rules' actions and sensors can't use the API"
        );
    }
    Ok(())
}

/// Returns the domain's settings. `system_packs` is the directory with the unpacked system packs.
pub fn settings(config: &Config, data: &DataDir, system_packs: &std::path::Path) -> Settings {
    let users = std::iter::once(data.packs()).chain(config.content.packs_dirs.iter().cloned());
    let mut index_urls = Settings::default().index_urls;
    if !config.content.index_urls.is_empty() {
        index_urls.clone_from(&config.content.index_urls);
    }
    // Without a chat service, nothing would empty its outbox.
    let chat_routes = match config.chatops.service {
        Some(_) => [vec![CHAT_ROUTE.to_owned()], config.chatops.routes.clone()].concat(),
        None => Vec::new(),
    };
    Settings {
        index_urls,
        runner_types: runner_types(),
        pack_group: config.content.pack_group.clone(),
        stackstorm_dir: Some(config.content.stackstorm_dir.clone()),
        base_requirements: config.content.base_requirements.clone(),
        system_user: config.system.user.clone(),
        base_path: config.content.base_path.clone().unwrap_or_else(|| data.root.clone()),
        pack_dirs: system_packs::directories(system_packs, users),
        shipped_packs: Some(system_packs.to_owned()),
        mask_secrets: config.api.mask_secrets,
        ssh_teams: Some(config.ssh.teams.clone()),
        chat_routes,
        stream_output: config.runners.stream_output,
        max_result_size: config.runners.max_result_size,
        validate_trigger_payload: config.system.validate_trigger_payload,
        validate_trigger_parameters: config.system.validate_trigger_parameters,
        validate_output_schema: config.system.validate_output_schema,
        max_workflow_depth: config.workflow.max_depth,
        max_recursive_calls: config.workflow.max_recursive_calls,
        evaluate_untrusted_text: config.workflow.evaluate_untrusted_text,
        databases_can_diverge: !config.store.is_embedded()
            || !config.workflow.is_embedded()
            || data.root.join(backup::DIVERGED).exists(),
        pools: config.runners.pools.clone(),
        pool_timeout: config.runners.pool_timeout.0,
        confirmation_timeout: config.runners.confirmation_timeout.0,
        filter_executions: config.rbac.filter_executions,
        max_user_datastore_size: config.keyvalue.max_user_size,
        ..Settings::default()
    }
}

/// Returns the declarations of all runner types.
pub fn runner_types() -> Vec<&'static str> {
    let mut types = runners::registry::declarations();
    types.extend([runners::workflows::ORQUESTA, runners::workflows::ACTION_CHAIN, runners::workflows::MISTRAL]);
    types
}
