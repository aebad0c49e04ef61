//! The task that maintains this node's session: it registers and renews the session, hands duties over, and reopens the
//! log after a storage failure.

use std::sync::Arc;
use std::time::{Duration, Instant};

use model::{Backoff, Duty};
use tokio::sync::watch;

use super::leases::RelinquishedLeases;
use super::own_session::{OwnSession, accept_new_duties};
use super::{Core, Inner, slot};
use crate::error::RaftError;
use crate::state::{Command, CommandError, NodeId, Response, State};

/// Delay before a failed registration or renewal is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(50);
/// First and longest delay before the log is reopened.
const INITIAL_REOPEN_BACKOFF: Duration = Duration::from_millis(200);
const MAX_REOPEN_BACKOFF: Duration = Duration::from_secs(5);
/// Interval at which a node without a session checks for a failure of its storage.
const FAILURE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const LEADER_TRANSFER_TIMEOUT: Duration = Duration::from_millis(500);
const END_SESSION_TIMEOUT: Duration = Duration::from_secs(1);

pub async fn run(inner: Arc<Inner>) {
    let mut manager = SessionManager {
        inner: inner.clone(),
        session: OwnSession::new(&inner.options),
        reopen_backoff: Backoff::new(INITIAL_REOPEN_BACKOFF, MAX_REOPEN_BACKOFF),
    };
    loop {
        let outcome = tokio::select! {
            () = inner.cancel.cancelled() => break,
            outcome = manager.step() => outcome,
        };
        match outcome {
            Ok(()) => {}
            // A shutdown doesn't interrupt this, because a half-opened log would keep the file in use.
            Err(RaftError::Storage(reason)) => manager.reopen(reason).await,
            Err(RaftError::Removed) => manager.report_removal().await,
            Err(error) => {
                tracing::debug!(%error, "can't renew the session at the moment");
                manager.sleep(RETRY_DELAY).await;
            }
        }
    }
    manager.end_session().await;
}

/// Returns a duty that this node should release, with its epoch, because another node should have it or because this
/// node has already given it up (the command may have been lost).
pub fn duty_to_release(state: &State, me: NodeId, relinquished: &RelinquishedLeases) -> Option<(Duty, u64)> {
    let (&duty, held) = state.duties.iter().find(|(duty, held)| {
        let mine = held.holder.is_some_and(|holder| holder.node == me);
        mine && (held.wanted_by.is_some() || held.epoch <= relinquished.duties[slot(**duty)])
    })?;
    Some((duty, held.epoch))
}

struct SessionManager {
    inner: Arc<Inner>,
    session: OwnSession,
    reopen_backoff: Backoff,
}

impl SessionManager {
    /// Performs the next due operation, or waits for one.
    async fn step(&mut self) -> Result<(), RaftError> {
        let mut changed = self.inner.notifier.lease_changes.subscribe();
        changed.borrow_and_update();
        if self.inner.is_removed() {
            return Err(RaftError::Removed);
        }
        let core = self.inner.live_core()?;
        if let Some(failure) = core.failure() {
            return Err(failure);
        }
        let me = self.inner.identity.node_id;
        let renewed =
            core.reader.with(|applied| self.session.live(me, &applied.state, &self.inner.relinquished.lock()));
        let Some(renewed) = renewed else {
            let mut session_requested = self.inner.session_requested.subscribe();
            // The leader of a new group first sets the version of commands that all members can read.
            let has_version = core.reader.with(|applied| applied.state.agreed_version() >= 2);
            if *session_requested.borrow_and_update() && has_version {
                return self.register(&core, &mut changed).await;
            }
            drop(core);
            tokio::select! {
                _ = session_requested.changed() => {}
                _ = changed.changed() => {}
                () = self.inner.broken.notified() => {}
                () = tokio::time::sleep(FAILURE_CHECK_INTERVAL) => {}
            }
            return Ok(());
        };
        let due = renewed.sent + self.inner.options.renew_every();
        if due <= Instant::now() {
            self.renew(&core, renewed.epoch).await?;
            return self.release_sensors(&core).await;
        }
        if self.accept_duties(&core, renewed.epoch).await? || self.hand_over(&core).await? {
            return Ok(());
        }
        drop(core);
        tokio::select! {
            () = tokio::time::sleep_until(due.into()) => {}
            _ = changed.changed() => {}
            () = self.inner.broken.notified() => {}
        }
        Ok(())
    }

    /// Reports the removal until the node is stopped.
    async fn report_removal(&mut self) {
        self.session.renewed = None;
        self.inner.set_removed().await;
        if let Ok(core) = self.inner.live_core() {
            core.raft.runtime_config().elect(false);
        }
        let text = RaftError::Removed.to_string();
        if self.inner.trouble.lock().replace(text.clone()).as_ref() != Some(&text) && !self.inner.options.is_ephemeral()
        {
            tracing::error!("{text}");
        }
        self.sleep(MAX_REOPEN_BACKOFF).await;
    }

    /// Sleeps, unless the group stops.
    async fn sleep(&self, duration: Duration) {
        self.inner.cancel.run_until_cancelled(tokio::time::sleep(duration)).await;
    }

    async fn register(&mut self, core: &Core, changed: &mut watch::Receiver<()>) -> Result<(), RaftError> {
        // Registering a session ends the leases of the old one at once.
        self.inner.revoke_all();
        let (me, options) = (self.inner.identity.node_id, &self.inner.options);
        let (nonce, now) = (rand::random::<u64>().max(1), Instant::now());
        let command = core.reader.with(|applied| self.session.register(me, options, &applied.state, nonce, now));
        match core.propose(command, options.request_timeout).await? {
            Response::Session { epoch } => {
                self.session.on_registered(epoch, options);
                self.publish_renewal();
                Ok(())
            }
            // This node's copy of the state doesn't show its former session yet.
            Response::Refused(CommandError::StaleCommand) => {
                let _ = tokio::time::timeout(RETRY_DELAY, changed.changed()).await;
                Ok(())
            }
            other => Err(super::unexpected(&other)),
        }
    }

    async fn renew(&mut self, core: &Core, epoch: u64) -> Result<(), RaftError> {
        let options = &self.inner.options;
        let sent = Instant::now();
        match core.renew(epoch, self.session.renewal_timeout.min(options.request_timeout)).await {
            Ok(lease_generation) => {
                self.session.on_renewed(epoch, lease_generation, sent, Instant::now(), options);
                self.publish_renewal();
                Ok(())
            }
            Err(RaftError::Refused(CommandError::SessionEnded)) => {
                self.session.renewed = None;
                Ok(())
            }
            Err(error) => {
                self.session.on_renewal_failed(options);
                Err(error)
            }
        }
    }

    /// Publishes an accepted renewal, which also shows that the storage works.
    fn publish_renewal(&mut self) {
        self.reopen_backoff.reset();
        *self.inner.trouble.lock() = None;
        self.inner.renewed.send_replace(self.session.renewed);
    }

    /// Timeout of a proposal, which is short enough that it doesn't delay the next renewal. The proposal is repeated.
    fn proposal_timeout(&self) -> Duration {
        (self.inner.options.renewal_timeout() * 2).min(self.inner.options.request_timeout)
    }

    /// Accepts duties that all members have come to know since the session was registered.
    async fn accept_duties(&self, core: &Core, epoch: u64) -> Result<bool, RaftError> {
        let (me, options) = (self.inner.identity.node_id, &self.inner.options);
        let command = core.reader.with(|applied| accept_new_duties(me, epoch, options, &applied.state));
        let Some(command) = command else { return Ok(false) };
        core.propose(command, self.proposal_timeout()).await?;
        Ok(true)
    }

    /// Releases a duty that another node should have, after withdrawing its lease here.
    async fn hand_over(&mut self, core: &Core) -> Result<bool, RaftError> {
        let node = self.inner.identity.node_id;
        let next = core.reader.with(|applied| {
            let mut relinquished = self.inner.relinquished.lock();
            let next = duty_to_release(&applied.state, node, &relinquished);
            // From now on the lease isn't shown, whatever happens to the state before the release is applied.
            next.inspect(|(duty, epoch)| relinquished.duty(*duty, *epoch))
        });
        let Some((duty, epoch)) = next else { return Ok(false) };
        self.inner.publish_once();
        core.propose(Command::YieldDuty { duty, node, epoch }, self.proposal_timeout()).await?;
        Ok(true)
    }

    /// Releases sensors that don't run here and that no one else would release.
    async fn release_sensors(&mut self, core: &Core) -> Result<(), RaftError> {
        let node = self.inner.identity.node_id;
        let stopped = core.reader.with(|applied| {
            let mut relinquished = self.inner.relinquished.lock();
            let stopped = relinquished.stopped_sensors(Instant::now(), node, &applied.state);
            // From now on they aren't shown under these epochs, whatever happens to the state.
            stopped.iter().for_each(|(sensor, epoch)| relinquished.sensor(sensor, *epoch));
            stopped
        });
        for (sensor, epoch) in stopped {
            let command = Command::ReleaseSensor { sensor, node, epoch };
            core.propose(command, self.proposal_timeout()).await?;
        }
        Ok(())
    }

    /// Handles a storage failure: withdraws all leases, and reopens the log with backoff.
    async fn reopen(&mut self, reason: String) {
        tracing::error!(reason, "the raft group stops until its storage works again");
        self.session.renewed = None;
        *self.inner.trouble.lock() = Some(reason);
        self.inner.revoke_all();
        if let Some(core) = self.inner.take_core() {
            core.close().await;
        }
        let delay = self.reopen_backoff.next_delay();
        self.sleep(delay).await;
        if self.inner.cancel.is_cancelled() {
            return;
        }
        let Inner { options, identity, notifier, .. } = &*self.inner;
        match Core::start(options, identity, self.inner.peers().cloned(), notifier.clone()).await {
            Ok(core) => {
                *self.inner.core.write() = Some(Arc::new(core));
                self.inner.notifier.notify_all();
            }
            Err(error) => *self.inner.trouble.lock() = Some(error.to_string()),
        }
    }

    async fn end_session(self) {
        self.inner.revoke_all();
        // Calls of other nodes are served until the end, because a successor may need this node's vote.
        let core = self.inner.core.read().clone();
        let Some(core) = core else { return };
        // The other nodes get a new leader before they notice that this one is gone.
        if let Err(error) = core.transfer_leadership(None, LEADER_TRANSFER_TIMEOUT).await {
            tracing::warn!(%error, "can't transfer leadership");
        }
        if let Some(renewed) = self.session.renewed {
            let command = Command::EndSession { node: self.inner.identity.node_id, epoch: renewed.epoch };
            if let Err(error) = core.propose(command, END_SESSION_TIMEOUT).await {
                tracing::warn!(%error, "the session couldn't be ended; it is left to expire");
            }
        }
        if self.inner.options.is_ephemeral() && !self.inner.is_removed() {
            super::ephemeral::leave(&self.inner).await;
        }
        self.inner.take_core();
        core.close().await;
    }
}
