//! Opens the configured adapters: embedded ones, or clients of servers that may be unavailable for a while. Of the
//! servers, a node waits only for the store: it starts without the others, as it keeps running without them.
//!
//! The cargo features `mongodb`, `rabbitmq`, `redis` and `zookeeper` include the adapters of those names.

#[cfg(feature = "mongodb")]
mod mongodb;
#[cfg(feature = "rabbitmq")]
mod rabbitmq;
#[cfg(feature = "redis")]
mod redis;
#[cfg(feature = "zookeeper")]
mod zookeeper;

use std::pin::Pin;
use std::sync::Arc;

use anyhow::{Context, Result};
use bus::{Bus, LocalBus};
use coordinator::{Coordinator, LocalCoordinator};
use raft::RaftGroup;
use store::{SqliteOptions, SqliteStore, Store};
use workflow_state::postgres::{PostgresOptions, PostgresState};
use workflow_state::{OpenError, SqliteState, WorkflowState};

use crate::config::{Config, CoordinatorBackend, read_secret, read_url};
use crate::data_dir::DataDir;
use crate::startup::{StartupStatus, retry_until_ready};

/// An adapter as its port, and the future that finishes its queued work and closes it.
pub struct Opened<Port: ?Sized> {
    pub port: Arc<Port>,
    pub close: Pin<Box<dyn Future<Output = ()>>>,
}

/// Opens the store: a MongoDB, or a file in the data directory.
pub async fn store(config: &Config, data: &DataDir, board: &StartupStatus) -> Result<Opened<dyn Store>> {
    if !config.store.is_embedded() {
        #[cfg(feature = "mongodb")]
        return mongodb::open(config, data, board).await;
        #[cfg(not(feature = "mongodb"))]
        return Err(left_out("store", "mongodb"));
    }
    let options = SqliteOptions::new(data.private_database("squall.db")?);
    let store = Arc::new(SqliteStore::open(options).await.context("can't open the store")?);
    board.set("store", Ok(()));
    let port: Arc<dyn Store> = store.clone();
    Ok(Opened { port, close: Box::pin(async move { store.close().await }) })
}

/// Opens the bus: RabbitMQ, or queues in this process.
pub async fn bus(config: &Config, name: &str, board: &StartupStatus) -> Result<Opened<dyn Bus>> {
    if !config.bus.is_embedded() {
        #[cfg(feature = "rabbitmq")]
        return rabbitmq::open(config, name, board).await;
        #[cfg(not(feature = "rabbitmq"))]
        return Err(left_out("bus", "rabbitmq"));
    }
    let bus = Arc::new(LocalBus::default());
    board.set("bus", Ok(()));
    let port: Arc<dyn Bus> = bus.clone();
    Ok(Opened { port, close: Box::pin(async move { bus.close() }) })
}

/// Returns the coordinator that needs no server.
pub fn embedded_coordinator(config: &Config, group: &RaftGroup, board: &StartupStatus) -> Arc<dyn Coordinator> {
    board.set("coordinator", Ok(()));
    // On a single node no other one needs to know the permits, and the store has them, too.
    if config.cluster.is_on() { Arc::new(group.clone()) } else { Arc::new(LocalCoordinator::new()) }
}

/// Opens the coordinator in Redis or ZooKeeper, if one is configured.
pub async fn external_coordinator(config: &Config, board: &StartupStatus) -> Result<Option<Arc<dyn Coordinator>>> {
    let coordinator: Option<Arc<dyn Coordinator>> = match config.coordinator.backend {
        CoordinatorBackend::Raft => None,
        #[cfg(feature = "redis")]
        CoordinatorBackend::Redis => Some(redis::open(config).await?),
        #[cfg(not(feature = "redis"))]
        CoordinatorBackend::Redis => return Err(left_out("coordinator", "redis")),
        #[cfg(feature = "zookeeper")]
        CoordinatorBackend::ZooKeeper => Some(zookeeper::open(config).await?),
        #[cfg(not(feature = "zookeeper"))]
        CoordinatorBackend::ZooKeeper => return Err(left_out("coordinator", "zookeeper")),
    };
    if let Some(coordinator) = coordinator.clone() {
        board.follow("coordinator", coordinator, |coordinator| async move { coordinator.health_check().await });
    }
    Ok(coordinator)
}

/// Like [`workflow()`], but doesn't wait for a server that is unavailable.
pub async fn workflow_for_node(
    config: &Config,
    data: &DataDir,
    board: &StartupStatus,
) -> Result<Arc<dyn WorkflowState>> {
    if config.workflow.is_embedded() {
        return workflow(config, data, board).await;
    }
    let opened = PostgresState::open_or_defer(postgres_options(config)?).await;
    let state = Arc::new(opened.with_context(|| config.section("workflow"))?);
    board.follow("workflow", state.clone(), |state| async move { state.health_check().await });
    Ok(state)
}

/// Opens the store of workflow state: a PostgreSQL server, for which it waits, or a file in the data directory.
pub async fn workflow(config: &Config, data: &DataDir, board: &StartupStatus) -> Result<Arc<dyn WorkflowState>> {
    if config.workflow.is_embedded() {
        let state =
            SqliteState::open(workflow_state::SqliteOptions::new(data.private_database("workflow.db")?)).await?;
        board.set("workflow", Ok(()));
        return Ok(Arc::new(state));
    }
    let options = postgres_options(config)?;
    let is_transient = |error: &OpenError| matches!(error, OpenError::State(_));
    let opened = retry_until_ready(board, "workflow", is_transient, || PostgresState::open(options.clone()));
    Ok(Arc::new(opened.await.with_context(|| config.section("workflow"))?))
}

pub fn postgres_options(config: &Config) -> Result<PostgresOptions> {
    let section = &config.workflow;
    let url = config.located(read_url("workflow", &section.url, &section.url_file))?;
    let mut options = PostgresOptions::new(url.reveal());
    options.username.clone_from(&section.username);
    let password = read_secret("workflow.password", &section.password, &section.password_file);
    options.password = config.located(password)?;
    options.schema = schema(&config.cluster.name);
    options.max_connections = section.pool_size;
    options.tls.root_cert.clone_from(&section.tls.ca_file);
    options.tls.client_cert.clone_from(&section.tls.cert_file);
    options.tls.client_key.clone_from(&section.tls.key_file);
    if section.tls.is_set() {
        options.tls.mode = Some("verify-full".to_owned());
    }
    Ok(options)
}

#[cfg(not(all(feature = "mongodb", feature = "rabbitmq", feature = "redis", feature = "zookeeper")))]
fn left_out(section: &str, feature: &str) -> anyhow::Error {
    anyhow::anyhow!("section [{section}]: this program was built without the feature `{feature}`")
}

/// Returns the cluster's schema name: letters, digits and _, not beginning with a digit.
fn schema(cluster: &str) -> String {
    let name = cluster.replace('-', "_");
    if name.starts_with(|c: char| c.is_ascii_digit()) || name.starts_with("pg_") { format!("c_{name}") } else { name }
}
