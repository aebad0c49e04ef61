//! Idle connections, kept for the next task of a workflow.

use std::sync::Arc;
use std::time::Duration;

use model::Id;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::{Instant, sleep_until};
use tokio_util::task::AbortOnDropHandle;

use super::connection::Connection;
use super::route::Route;
use crate::runner::Attempt;

const IDLE_TTL: Duration = Duration::from_secs(60);
/// Bounds the time for which a login outlives the removal of its key from the host.
const LOGIN_TTL: Duration = Duration::from_secs(3_600);
const MAX_KEPT: usize = 500;

/// An attempt's use of kept connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reuse {
    Never,
    /// Like `Never`, but also closes the route's idle connections, so that later tasks don't return to an older login.
    Renew,
    /// Shares logins with the other tasks of this workflow.
    InWorkflow(Id),
    /// Shares logins with other executions that ask for it and aren't tasks.
    OutsideWorkflows,
}

impl Reuse {
    pub(super) const fn keeps(self) -> bool {
        matches!(self, Self::InWorkflow(_) | Self::OutsideWorkflows)
    }

    pub fn for_attempt(run: &Attempt<'_>) -> Self {
        match (run.parameters.runner.get("reuse_connection").and_then(Value::as_bool), run.execution.parent) {
            (Some(false), _) => Self::Renew,
            (Some(true), parent) => parent.map_or(Self::OutsideWorkflows, Self::InWorkflow),
            (None, Some(parent)) if run.execution.behavior.reuses_connections => Self::InWorkflow(parent),
            (None, _) => Self::Never,
        }
    }
}

#[derive(Default)]
pub struct KeptConnections {
    /// Oldest first.
    idle: Arc<Mutex<Vec<IdleConnection>>>,
}

struct IdleConnection {
    connection: Box<Connection>,
    expiry: Instant,
    _timer: AbortOnDropHandle<()>,
}

impl KeptConnections {
    pub fn take(&self, route: &Route, reuse: Reuse, accepts: fn(&Connection) -> bool) -> Option<Connection> {
        let mut idle = self.idle.lock();
        if reuse == Reuse::Renew {
            idle.retain(|kept| kept.connection.route != *route);
        }
        let at = idle.iter().rposition(|kept| {
            kept.connection.reuse == reuse && kept.connection.route == *route && accepts(&kept.connection)
        })?;
        Some(*idle.remove(at).connection)
    }

    /// Returns the connection if it isn't kept.
    pub fn insert(&self, connection: Connection) -> Option<Connection> {
        if !connection.reuse.keeps() || connection.is_closed() || connection.link.opened.elapsed() > LOGIN_TTL {
            return Some(connection);
        }
        let mut idle = self.idle.lock();
        if idle.len() >= MAX_KEPT {
            // A workflow that displaced its own connections would lose each one before its next task needs it.
            let Some(oldest) = idle.iter().position(|kept| kept.connection.reuse != connection.reuse) else {
                return Some(connection);
            };
            idle.remove(oldest);
        }
        let (all, expiry) = (Arc::downgrade(&self.idle), Instant::now() + IDLE_TTL);
        let timer = tokio::spawn(async move {
            sleep_until(expiry).await;
            if let Some(all) = all.upgrade() {
                all.lock().retain(|kept| kept.expiry > expiry);
            }
        });
        idle.push(IdleConnection { connection: Box::new(connection), expiry, _timer: AbortOnDropHandle::new(timer) });
        None
    }
}
