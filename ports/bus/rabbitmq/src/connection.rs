//! Connections that are restored automatically.
//!
//! Publishing and consuming have a connection each, so that a broker that blocks publishers doesn't stop consumers. The
//! client library's own recovery isn't used: it restores channels without telling their users. But with a new connection,
//! unconfirmed messages have failed, and the broker delivers unacknowledged ones again.

use std::collections::HashSet;
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use lapin::Channel;
use lapin::options::ConfirmSelectOptions;
use model::{Backoff, PoolName};
use tokio::sync::{Mutex, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::Adapter;
use crate::error::{ConnectionError, Disconnected};
use crate::options::Broker;
use crate::session::Session;
use crate::topology::is_recent;

/// First and longest delay between attempts to connect.
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(2);
/// After a connection that lasted this long the backoff starts from the beginning.
const STABLE_CONNECTION_AGE: Duration = Duration::from_secs(2);
const LIVENESS_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Timeout of a call on an open connection.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The open connection, or the reason why there is none.
pub(crate) type CurrentConnection = Result<Arc<OpenConnection>, Disconnected>;

pub(crate) struct OpenConnection {
    pub connection: Session,
    pub broker: Broker,
    /// Channel with confirms.
    pub publishing: Mutex<Channel>,
    /// `true` from the moment when the other nodes' events arrive on this connection.
    pub receives_events: AtomicBool,
    /// Pools whose queues were declared on this connection.
    pub declared_pools: parking_lot::Mutex<HashSet<PoolName>>,
    /// A channel for the next query of a length.
    pub spare_channel: parking_lot::Mutex<Option<Channel>>,
    given_up: CancellationToken,
}

impl OpenConnection {
    /// Returns `true` while the broker accepts no messages because it is short of memory or disk space.
    pub fn is_blocked(&self) -> bool {
        self.connection.status().blocked()
    }

    /// Ends this connection. With the next one, the topology is declared again.
    pub fn give_up(&self, reason: &str) {
        tracing::warn!(reason, "closing the connection to the message broker");
        self.given_up.cancel();
    }

    async fn ended(&self) {
        while self.connection.status().connected() {
            if timeout(LIVENESS_CHECK_INTERVAL, self.given_up.cancelled()).await.is_ok() {
                return;
            }
        }
    }
}

/// Limits the time of a call on the consuming connection. A channel or queue of the broker may hang while the connection's
/// heartbeats continue; a new connection then helps. On the publishing one, calls may wait for the end of an alarm.
pub(crate) async fn in_time<T>(call: impl Future<Output = lapin::Result<T>>) -> lapin::Result<T> {
    let late = |_| Err(io::Error::new(io::ErrorKind::TimedOut, "the broker didn't answer a call in time").into());
    timeout(CALL_TIMEOUT, call).await.unwrap_or_else(late)
}

impl Adapter {
    /// Keeps a connection open and calls `serve` with each new one, until the bus is closed.
    pub async fn keep_connected<'a>(
        &'a self,
        purpose: &'static str,
        state: watch::Sender<CurrentConnection>,
        serve: impl Fn(Arc<OpenConnection>) -> BoxFuture<'a, lapin::Result<()>>,
    ) {
        let connecting = async {
            // Nodes start with different brokers, which spreads the load.
            let first = rand::random_range(0..self.brokers.len());
            let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
            for broker in self.brokers.iter().cycle().skip(first) {
                let opened = self.open(broker, purpose).await.map_err(Arc::new);
                let error = match &opened {
                    Ok(live) => {
                        let since = Instant::now();
                        tracing::info!(%broker, purpose, "connected to the message broker");
                        let _ = state.send_replace(Ok(live.clone()));
                        let served = tokio::select! {
                            served = serve(live.clone()) => served,
                            () = live.ended() => Ok(()),
                        };
                        if self.local.fanout().is_closed() {
                            return;
                        }
                        if since.elapsed() >= STABLE_CONNECTION_AGE {
                            backoff.reset();
                        }
                        Arc::new(served.map_or_else(ConnectionError::Amqp, |()| ConnectionError::Ended))
                    }
                    Err(error) => error.clone(),
                };
                tracing::warn!(%broker, purpose, error = error.to_string(), "can't reach the message broker; retrying");
                metrics::counter!("squall_bus_reconnects_total", "purpose" => purpose).increment(1);
                let _ = state.send_replace(Err(Disconnected::Retrying { broker: broker.to_string(), error }));
                if let Ok(live) = opened {
                    live.connection.end().await;
                }
                sleep(backoff.next_delay()).await;
            }
        };
        // Dropped after the connection is closed: its consumers would otherwise cancel themselves in the middle of that.
        let mut connecting = Box::pin(connecting);
        self.cancel.run_until_cancelled(&mut connecting).await;
        if let Ok(live) = state.send_replace(Err(Disconnected::Closed)) {
            live.connection.end().await;
        }
    }

    async fn open(&self, broker: &Broker, purpose: &str) -> Result<Arc<OpenConnection>, ConnectionError> {
        let connection = self.connect(broker, format!("squall {} ({purpose})", self.options.node)).await?;
        let preparing = async {
            if !is_recent(&connection).await? {
                return Ok(None);
            }
            self.declare(&connection).await?;
            let channel = connection.create_channel().await?;
            channel.confirm_select(ConfirmSelectOptions::default()).await?;
            Ok::<_, lapin::Error>(Some(Mutex::new(channel)))
        };
        let publishing = match timeout(self.options.connect_timeout, preparing).await {
            Ok(Ok(Some(publishing))) => publishing,
            Ok(Ok(None)) => return Err(ConnectionError::BrokerTooOld),
            Ok(Err(error)) => return Err(ConnectionError::DeclarationFailed(error)),
            Err(_) => return Err(ConnectionError::DeclarationTimedOut),
        };
        let (receives_events, given_up) = (AtomicBool::new(false), CancellationToken::new());
        Ok(Arc::new(OpenConnection {
            connection: Session::new(connection),
            broker: broker.clone(),
            spare_channel: Default::default(),
            publishing,
            receives_events,
            declared_pools: Default::default(),
            given_up,
        }))
    }
}
