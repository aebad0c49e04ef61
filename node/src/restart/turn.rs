//! The turn to restart: one permit of the consensus group, which a node holds from before its stop until it is ready again.

use std::sync::Arc;
use std::time::{Duration, Instant};

use coordinator::{AcquireOutcome, AcquireRequest, Coordinator, Grant};
use raft::RaftGroup;
use store::Store;
use tokio::time::timeout;

use super::START_TIMEOUT;
use super::obstacle::{Obstacle, Peer, PeerState};
use crate::cluster::cordon;

/// Key of the permit. Its request is the node's name.
const KEY: &str = "node-restart";
/// Time in which this node's copy of the group's state must show a grant.
const APPLY_TIMEOUT: Duration = Duration::from_secs(5);
const CORDON_READ_TIMEOUT: Duration = Duration::from_secs(1);

pub struct Turn {
    node: String,
    group: RaftGroup,
    store: Arc<dyn Store>,
    /// The grant of another node, and the time at which this one first saw it.
    seen: Option<(Grant, Instant)>,
}

impl Turn {
    pub fn new(node: String, group: RaftGroup, store: Arc<dyn Store>) -> Self {
        Self { node, group, store, seen: None }
    }

    /// Returns the obstacle that this node knows of. Ends the turn of a node that hasn't come back.
    pub async fn obstacle(&mut self) -> Option<Obstacle> {
        let status = self.group.status();
        if let Some(obstacle) = self.obstacle_among_members(&status).await {
            return Some(obstacle);
        }
        let (holder, grant) = self.holder().await.filter(|(holder, _)| *holder != self.node)?;
        self.seen.take_if(|(seen, _)| *seen != grant);
        let (_, since) = self.seen.get_or_insert_with(|| (grant, Instant::now()));
        let is_over = since.elapsed() >= START_TIMEOUT || status.members.iter().all(|member| member.name != holder);
        if is_over && self.group.release(KEY, &holder).await.is_ok() {
            tracing::warn!(node = holder, "that node hasn't come back from its restart; its turn has ended");
            return None;
        }
        Some(Obstacle::OtherRestart(holder))
    }

    /// Takes the turn, if the other nodes can do without this one.
    pub async fn take(&mut self) -> Result<(), Obstacle> {
        // The only member of a group needs no permit. Requesting one would fail on a full disk.
        if self.group.status().members.len() <= 1 {
            return Ok(());
        }
        let request = AcquireRequest { key: KEY.to_owned(), limit: 1, request: self.node.clone(), wait: false };
        let grant = match self.group.acquire(request).await {
            Ok(AcquireOutcome::Granted(grant)) => grant,
            Ok(AcquireOutcome::Queued | AcquireOutcome::NoneFree) => {
                let holder = self.holder().await.map_or_else(|| "another node".to_owned(), |(holder, _)| holder);
                return Err(Obstacle::OtherRestart(holder));
            }
            Err(error) => {
                tracing::debug!(%error, "the group hasn't granted the turn to restart");
                return Err(Obstacle::NoMajority);
            }
        };
        // A copy of the state that has the grant also has every earlier stop of a node.
        timeout(APPLY_TIMEOUT, self.until_applied(grant)).await.map_err(|_| Obstacle::NoMajority)?;
        self.obstacle_among_members(&self.group.status()).await.map_or(Ok(()), Err)
    }

    /// Releases this node's turn, if it has one: that of its previous run, or one that it couldn't use. Must be repeated,
    /// because a request that has timed out may still be granted.
    pub async fn release(&self) {
        if self.is_own().await
            && let Err(error) = self.group.release(KEY, &self.node).await
        {
            tracing::debug!(%error, "the turn to restart isn't released yet");
        }
    }

    pub async fn is_own(&self) -> bool {
        self.holder().await.is_some_and(|(holder, _)| holder == self.node)
    }

    async fn holder(&self) -> Option<(String, Grant)> {
        self.group.recent_holders(KEY).await.ok()?.pop()
    }

    async fn until_applied(&self, grant: Grant) {
        let mut changes = self.group.changes();
        while self.holder().await.is_none_or(|(_, held)| held != grant) {
            // The sender lives as long as the group's handle.
            let _ = changes.changed().await;
        }
    }

    async fn obstacle_among_members(&self, status: &raft::Status) -> Option<Obstacle> {
        if status.members.len() <= 1 {
            return None;
        }
        // Without a majority, the sessions are out of date.
        if !self.group.has_lease() {
            return Some(Obstacle::NoMajority);
        }
        let mut peers = Vec::new();
        for member in status.members.iter().filter(|member| member.id != status.node_id) {
            let session = status.sessions.iter().find(|session| session.node_id == member.id && !session.suspended);
            let state = match session {
                None => PeerState::Down,
                // Nodes before 0.6.0 take no turn, nor does one that a signal stops.
                Some(session) if session.draining && !self.is_cordoned(&member.name).await => PeerState::Stopping,
                Some(_) => PeerState::Up,
            };
            peers.push(Peer { name: member.name.clone(), is_voter: member.voter, state });
        }
        let is_voter = status.members.iter().any(|member| member.id == status.node_id && member.voter);
        Obstacle::find(is_voter, &peers)
    }

    async fn is_cordoned(&self, node: &str) -> bool {
        matches!(timeout(CORDON_READ_TIMEOUT, cordon::read(&*self.store, node)).await, Ok(Ok(Some(_))))
    }
}
