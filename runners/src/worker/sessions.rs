//! The sessions under which this node may claim and run executions.
//!
//! One is the session that the Raft group renews. While the group doesn't, a [lease in the store](runner_leases) takes its
//! place, and that lasts until the last attempt of its session has ended, even if the group has begun another one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use domain::Services;
use domain::cluster::runner_leases;
use model::{Session, Timestamp};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::running::ActiveAttempts;

/// Interval between checks whether a lease is needed, which cost nothing.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
const RENEWALS_PER_TTL: u32 = 6;
/// Part of the TTL for which a renewal is relied on. The rest is for stopping the actions.
const USABLE_PART: f64 = 0.9;

/// The facts that decide whether a node may run executions.
pub struct SessionSource {
    /// This node's session while it is certainly live in the group.
    pub group: watch::Receiver<Option<Session>>,
    /// Time of the cordon that keeps the node from taking new executions.
    pub cordon: watch::Receiver<Option<Timestamp>>,
    /// `None` if the node never takes a lease in the store.
    pub lease: Option<LeaseOptions>,
}

pub struct LeaseOptions {
    pub ttl: Duration,
    /// Returns `true` while the group doesn't renew the session, although the node may work.
    pub is_needed: Box<dyn Fn() -> bool + Send + Sync>,
}

impl From<watch::Receiver<Option<Session>>> for SessionSource {
    fn from(group: watch::Receiver<Option<Session>>) -> Self {
        Self { group, cordon: watch::channel(None).1, lease: None }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UsableSessions {
    /// The session for new claims.
    pub current: Option<Session>,
    /// Epochs of the sessions whose attempts may continue.
    pub epochs: BTreeSet<u64>,
    /// Time of the cordon, if there is one. A cordoned node has no current session.
    pub cordoned_at: Option<Timestamp>,
}

#[derive(Debug, Clone)]
struct HeldLease {
    session: Session,
    /// Time at which the last accepted renewal was sent.
    sent: Instant,
    /// Set if new claims may be made under it.
    is_current: bool,
}

pub struct Sessions {
    source: SessionSource,
    /// By epoch.
    leases: watch::Sender<BTreeMap<u64, HeldLease>>,
    usable: watch::Sender<UsableSessions>,
    /// Set while the node claims nothing, because it is about to restart.
    pub is_held: watch::Sender<bool>,
}

impl Sessions {
    pub fn new(source: SessionSource) -> Self {
        let sessions = Self {
            source,
            leases: watch::Sender::default(),
            usable: watch::Sender::default(),
            is_held: watch::Sender::default(),
        };
        sessions.publish();
        sessions
    }

    pub fn subscribe(&self) -> watch::Receiver<UsableSessions> {
        self.usable.subscribe()
    }

    pub fn current(&self) -> Option<Session> {
        // A hold applies at once, before it is published.
        let is_held = *self.is_held.borrow();
        self.usable.borrow().current.clone().filter(|_| !is_held)
    }

    pub fn epochs(&self) -> BTreeSet<u64> {
        self.usable.borrow().epochs.clone()
    }

    /// Returns the node's name in its sessions, if it has one.
    pub fn node(&self) -> Option<String> {
        let leased = || self.leases.borrow().values().next().map(|lease| lease.session.clone());
        self.source.group.borrow().clone().or_else(leased).map(|session| session.node)
    }

    /// Keeps the sessions up to date, and stops the attempts of those that have ended. Never returns.
    pub async fn follow(&self, running: &ActiveAttempts) {
        let (mut group, mut cordon) = (self.source.group.clone(), self.source.cordon.clone());
        let (mut leases, mut is_held) = (self.leases.subscribe(), self.is_held.subscribe());
        loop {
            let next_end = self.publish();
            running.stop_other_sessions(&self.epochs());
            tokio::select! {
                Ok(()) = group.changed() => {}
                Ok(()) = cordon.changed() => {}
                Ok(()) = is_held.changed() => {}
                // Its sender lives as long as this loop, so one branch is always enabled.
                _ = leases.changed() => {}
                () = sleep_until(next_end.unwrap_or_else(Instant::now)), if next_end.is_some() => {}
            }
        }
    }

    /// Returns the time at which the next lease ends.
    fn publish(&self) -> Option<Instant> {
        let usable_time = self.source.lease.as_ref().map_or(Duration::ZERO, |lease| lease.ttl.mul_f64(USABLE_PART));
        let (group, cordoned_at) = (self.source.group.borrow().clone(), *self.source.cordon.borrow());
        let mut leases: Vec<HeldLease> = self.leases.borrow().values().cloned().collect();
        leases.retain(|lease| lease.sent.elapsed() < usable_time);
        let epochs = leases.iter().map(|lease| &lease.session).chain(&group).map(|session| session.epoch).collect();
        let current =
            group.or_else(|| leases.iter().rfind(|lease| lease.is_current).map(|lease| lease.session.clone()));
        let usable = UsableSessions {
            current: current.filter(|_| cordoned_at.is_none() && !*self.is_held.borrow()),
            epochs,
            cordoned_at,
        };
        self.usable.send_if_modified(|known| std::mem::replace(known, usable) != *known);
        leases.iter().map(|lease| lease.sent + usable_time).min()
    }

    /// Takes, renews and releases the leases in the store. Never returns.
    pub async fn keep_leases(&self, services: &Services, running: &ActiveAttempts) {
        let Some(LeaseOptions { ttl, is_needed }) = &self.source.lease else { return std::future::pending().await };
        // The group's latest session, unless recovery has ended it.
        let mut latest: Option<Session> = None;
        loop {
            sleep(CHECK_INTERVAL).await;
            let group = self.source.group.borrow().clone();
            latest = group.clone().or(latest);
            let needed = latest.clone().filter(|_| is_needed());
            let mut sessions: Vec<Session> = self.leases.borrow().values().map(|lease| lease.session.clone()).collect();
            sessions.extend(needed.clone().filter(|needed| !sessions.contains(needed)));
            for session in sessions {
                let is_current = needed.as_ref() == Some(&session);
                if !is_current && (group.as_ref() == Some(&session) || !running.has_session(session.epoch)) {
                    self.release(services, &session, *ttl).await;
                } else if self.renew(services, &session, *ttl, is_current).await == Some(false) {
                    latest.take_if(|latest| *latest == session);
                }
            }
        }
    }

    /// Renews a lease if that is due. Returns `Some(false)` if recovery has ended it.
    async fn renew(&self, services: &Services, session: &Session, ttl: Duration, is_current: bool) -> Option<bool> {
        let (epoch, sent) = (session.epoch, Instant::now());
        let last = self.leases.borrow().get(&epoch).map(|lease| lease.sent);
        if last.is_some_and(|last| last.elapsed() < ttl / RENEWALS_PER_TTL) {
            return None;
        }
        let renewed = timeout(ttl, runner_leases::renew(services, session, ttl)).await.ok()?;
        let is_valid =
            renewed.inspect_err(|error| tracing::debug!(%error, "the runner's lease wasn't renewed")).ok()?;
        if !is_valid {
            tracing::warn!(epoch, "recovery has decided about the executions of this node's session");
        } else if last.is_none() {
            tracing::warn!(
                epoch,
                "the Raft group doesn't renew this node's session; actions continue under a lease in the store"
            );
        }
        self.leases.send_modify(|leases| match is_valid {
            true => drop(leases.insert(epoch, HeldLease { session: session.clone(), sent, is_current })),
            false => drop(leases.remove(&epoch)),
        });
        Some(is_valid)
    }

    async fn release(&self, services: &Services, session: &Session, within: Duration) {
        self.leases.send_modify(|leases| drop(leases.remove(&session.epoch)));
        // Otherwise it expires.
        let _ = timeout(within, runner_leases::release(services, session)).await;
    }
}
