//! Notifications between nodes with LISTEN and NOTIFY.
//!
//! Writes don't notify in their own transactions, because PostgreSQL serialises the commits of such transactions. A
//! separate task notifies once for all writes since the last time. Engines also poll at an interval, so a lost
//! notification only causes a delay.

use std::sync::Arc;
use std::time::Duration;

use model::Backoff;
use sqlx::postgres::{PgConnectOptions, PgListener, PgPoolOptions};
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

use super::pool::Pool;
use crate::sql::{Select, Statement};

/// Minimum interval between two notifications.
const NOTIFY_COALESCE_INTERVAL: Duration = Duration::from_millis(2);
/// A connection without notifications for this long is replaced, because it may be dead without an error.
const IDLE_CONNECTION_TIMEOUT: Duration = Duration::from_secs(60);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(2);

/// Notifies this node and the other nodes.
#[derive(Debug, Default)]
pub(super) struct ClusterWaker {
    this_node: watch::Sender<()>,
    peers: Notify,
}

impl ClusterWaker {
    pub fn notify(&self) {
        self.this_node.send_replace(());
        self.peers.notify_one();
    }

    pub fn subscribe(&self) -> watch::Receiver<()> {
        self.this_node.subscribe()
    }

    /// Forwards notifications to the other nodes until the task is aborted.
    pub async fn notify_peers(self: Arc<Self>, pool: Arc<Pool>, channel: String, node: String) {
        let notify = Select::any(Statement::new("SELECT pg_notify($1, $2)").text(channel).text(node));
        loop {
            self.peers.notified().await;
            if let Err(error) = pool.fetch(&notify).await {
                tracing::debug!(%error, "can't notify the other nodes of new work");
            }
            tokio::time::sleep(NOTIFY_COALESCE_INTERVAL).await;
        }
    }

    /// Receives notifications of the other nodes until the task is aborted.
    pub async fn listen_for_peers(self: Arc<Self>, pool: Arc<Pool>, channel: String, node: String) {
        let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
        let mut primary = pool.hosts.primary.subscribe();
        loop {
            let host = primary.borrow_and_update().host;
            let listened = tokio::select! {
                listened = self.listen_once(&pool.hosts.all[host], &channel, &node) => listened,
                _ = primary.changed() => Ok(()),
            };
            match listened {
                // The connection worked for a while.
                Ok(()) => backoff.reset(),
                Err(error) => {
                    tracing::debug!(%error, "not listening for work of other nodes");
                    tokio::time::sleep(backoff.next_delay()).await;
                }
            }
        }
    }

    /// Listens with one connection until it ends.
    async fn listen_once(&self, options: &PgConnectOptions, channel: &str, node: &str) -> Result<(), sqlx::Error> {
        let pool = PgPoolOptions::new().max_connections(1).acquire_timeout(CONNECT_TIMEOUT);
        let mut listener = PgListener::connect_with(&pool.connect_lazy_with(options.clone())).await?;
        listener.eager_reconnect(false);
        listener.listen(channel).await?;
        // Notifications may have been missed before the connection was open.
        self.this_node.send_replace(());
        while let Ok(Some(notification)) =
            timeout(IDLE_CONNECTION_TIMEOUT, listener.try_recv()).await.unwrap_or(Ok(None))
        {
            if notification.payload() != node {
                self.this_node.send_replace(());
            }
        }
        Ok(())
    }
}
