//! Tasks of the leader for the group. It suspends and ends sessions that were not renewed in time (see
//! [`super::deadlines`]), records the leader in the state, and activates newer commands once every member can read
//! them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::{Core, Inner};
use crate::error::RaftError;
use crate::state::{Command, NodeId, State};

/// Longest interval between checks. A new leader starts to count at its first check.
const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Interval between checks of a new leader whose first entry isn't applied yet. openraft reports that entry a little
/// later than the state machine, and the sessions of a new group wait for the leader's first command.
const NEW_LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(5);

pub async fn run(inner: Arc<Inner>) {
    let mut changed = inner.notifier.lease_changes.subscribe();
    loop {
        let next = match inner.live_core() {
            Ok(core) => expire_sessions(&inner, &core).await,
            Err(_) => None,
        };
        let latest = Instant::now() + EXPIRY_CHECK_INTERVAL;
        let at = next.map_or(latest, |next| next.min(latest));
        let _ = tokio::time::timeout_at(at.into(), changed.changed()).await;
    }
}

/// Returns the other commands that a leader has to propose: the version that all members can read, and its own
/// leadership.
pub fn pending_commands(state: &State, me: NodeId, readable: u16) -> Vec<Command> {
    let agreed = state.agreed_version();
    let mut due = Vec::new();
    if readable > agreed {
        due.push(Command::SetVersion { version: readable });
    }
    if agreed >= 2 && state.leader != Some(me) {
        due.push(Command::SetLeader { node: me });
    }
    due
}

async fn expire_sessions(inner: &Inner, core: &Core) -> Option<Instant> {
    let lead = core.leadership();
    let readable = core.readable_version();
    let me = inner.identity.node_id;
    let (mut due, next) = core.reader.with(|applied| {
        let now = Instant::now();
        let (mut due, next) = core.deadlines.lock().expire_overdue(lead, &applied.state, now);
        if lead.is_some() {
            due.extend(pending_commands(&applied.state, me, readable));
        }
        (due, next)
    });
    // Suspensions come first, because they free duties and sensors.
    due.sort_by_key(|command| !matches!(command, Command::SuspendSession { .. }));
    for command in due {
        let text = command.to_string();
        let overdue = match &command {
            Command::SuspendSession { node, .. } | Command::ExpireSession { node, .. } => {
                core.reader.with(|applied| applied.state.sessions.get(node).map(|session| session.name.clone()))
            }
            _ => None,
        };
        // Not through another leader, because the decision is valid only in this node's term.
        match core.propose_as_leader(command, inner.options.request_timeout).await {
            Ok(_) if overdue.is_some() => tracing::warn!(member = overdue, command = text, "no renewal in time"),
            Ok(_) => tracing::debug!(command = text, "command proposed"),
            // A leader without a majority gets this at each check, and the nodes that don't answer are reported already.
            Err(RaftError::NotLeader { .. }) => tracing::debug!(command = text, "can't be proposed without a majority"),
            Err(RaftError::Storage(_)) => inner.broken.notify_one(),
            Err(error) => tracing::warn!(%error, command = text, "can't be proposed yet"),
        }
    }
    let is_new_leader = lead.is_none() && core.leader() == Some(me);
    if is_new_leader { Some(Instant::now() + NEW_LEADER_CHECK_INTERVAL) } else { next }
}
