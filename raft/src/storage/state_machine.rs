//! openraft's state machine port: applies committed entries to [`State`], and creates and installs snapshots.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use coordinator::GrantEvent;
use futures::{Stream, TryStreamExt};
use openraft::alias::SnapshotOf;
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use parking_lot::RwLock;
use tokio::sync::watch;

use super::log::LogStore;
use crate::state::{Response, State};
use crate::types::{LogId, SnapshotMeta, StoredMembership, TypeConfig, corrupt_error};

/// The state at a log index.
#[derive(Default)]
pub struct Applied {
    pub state: State,
    pub last: Option<LogId>,
    pub members: StoredMembership,
    /// Latest term of which an entry was applied since the start, and the highest session epoch before it.
    pub term: (u64, u64),
    /// Hashes of the state at the last indexes divisible by [`HASH_INTERVAL`], oldest first.
    pub hashes: VecDeque<(u64, String)>,
}

/// Replicas can be compared at indexes divisible by this. Hashing at every index would cost more than applying the
/// entries.
const HASH_INTERVAL: u64 = 64;
const MAX_HASHES: usize = 32;

impl Applied {
    /// Records the hash of the state if it is due at this index.
    fn record_hash(&mut self, index: u64) {
        if index.is_multiple_of(HASH_INTERVAL) {
            self.hashes.push_back((index, self.state.hash()));
            if self.hashes.len() > MAX_HASHES {
                self.hashes.pop_front();
            }
        }
    }
}

/// Read access to the state; cheap to clone.
#[derive(Clone)]
pub struct StateReader(Arc<RwLock<Applied>>);

impl StateReader {
    /// Runs `read` under a lock, so it must neither block nor wait.
    pub fn with<T>(&self, read: impl FnOnce(&Applied) -> T) -> T {
        read(&self.0.read())
    }
}

pub struct ReplicatedStateMachine {
    applied: Arc<RwLock<Applied>>,
    log: LogStore,
    notifier: ApplyNotifier,
    /// The last entry that was in the log when it was opened.
    replayed_until: Option<LogId>,
}

/// Notifications about applied entries.
#[derive(Clone, Default)]
pub struct ApplyNotifier {
    /// Notified of every change of the state.
    pub changed: watch::Sender<()>,
    /// Notified of changes that may affect sessions, duties and sensors. Permits change a thousand times as often.
    pub lease_changes: watch::Sender<()>,
    /// Permits that were granted to waiting requests.
    pub grants: coordinator::GrantBroadcaster,
}

impl ApplyNotifier {
    /// Notifies of a change that may affect anything.
    pub fn notify_all(&self) {
        self.notify(true);
    }

    fn notify(&self, lease_changes: bool) {
        if lease_changes {
            self.lease_changes.send_replace(());
        }
        self.changed.send_replace(());
    }
}

impl ReplicatedStateMachine {
    /// Loads the snapshot on disk; openraft then applies the log after it. Blocks.
    pub fn open(log: LogStore, notifier: ApplyNotifier) -> io::Result<Self> {
        let mut applied = Applied::default();
        if let Some((meta, data)) = log.read_snapshot()? {
            applied = restore(meta, &data)?;
        }
        // Subscribers may have missed grants since the previous state machine.
        notifier.grants.send(GrantEvent::Lost);
        Ok(Self { applied: Arc::new(RwLock::new(applied)), replayed_until: log.last_entry(), log, notifier })
    }

    pub fn reader(&self) -> StateReader {
        StateReader(self.applied.clone())
    }
}

fn restore(meta: SnapshotMeta, data: &[u8]) -> io::Result<Applied> {
    let SnapshotMeta { last_log_id: last, last_membership: members } = meta;
    let state = State::from_snapshot(data).map_err(corrupt_error)?;
    // Another entry of the snapshot's term may follow, so none of the sessions counts as earlier than that term.
    let term = (last.map_or(0, |last| last.leader_id.term), 0);
    Ok(Applied { state, last, members, term, hashes: VecDeque::new() })
}

impl RaftStateMachine<TypeConfig> for ReplicatedStateMachine {
    type SnapshotData = Vec<u8>;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let applied = self.applied.read();
        Ok((applied.last, applied.members.clone()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> io::Result<()>
    where
        Strm: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let mut lease_changes = false;
        while let Some((entry, responder)) = entries.try_next().await? {
            lease_changes |= match &entry.payload {
                EntryPayload::Normal(proposal) => proposal.command.affects_leases(),
                // The leader or the members have changed.
                EntryPayload::Blank | EntryPayload::Membership(_) => true,
            };
            let response = {
                let mut applied = self.applied.write();
                applied.last = Some(entry.log_id);
                if applied.term.0 < entry.log_id.leader_id.term {
                    applied.term = (entry.log_id.leader_id.term, applied.state.last_session_epoch);
                }
                let response = match entry.payload {
                    EntryPayload::Blank => Response::Done,
                    EntryPayload::Normal(proposal) => {
                        let is_new = Some(entry.log_id) > self.replayed_until;
                        let apply = if is_new { State::apply_in } else { State::replay_in };
                        let (response, events) =
                            apply(&mut applied.state, entry.log_id.leader_id.term, &proposal.command);
                        events.into_iter().for_each(|event| self.notifier.grants.send(event));
                        response
                    }
                    EntryPayload::Membership(members) => {
                        let founded = members.nodes().map(|(_, member)| member.founded).max();
                        applied.state.initialize(founded.unwrap_or_default());
                        applied.members = StoredMembership::new(Some(entry.log_id), members);
                        Response::Done
                    }
                };
                applied.record_hash(entry.log_id.index);
                response
            };
            if let Some(responder) = responder {
                responder.send(response);
            }
        }
        self.notifier.notify(lease_changes);
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        let applied = self.applied.read();
        let meta = SnapshotMeta { last_log_id: applied.last, last_membership: applied.members.clone() };
        Builder { state: applied.state.clone(), meta, log: self.log.clone() }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: Vec<u8>) -> io::Result<()> {
        let restored = restore(meta.clone(), &snapshot)?;
        self.log.save_snapshot(meta, snapshot).await?;
        *self.applied.write() = restored;
        self.notifier.grants.send(GrantEvent::Lost);
        self.notifier.notify_all();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<TypeConfig, Vec<u8>>>> {
        let found = self.log.read_snapshot()?;
        Ok(found.map(|(meta, snapshot)| SnapshotOf::<TypeConfig, Vec<u8>> { meta, snapshot }))
    }
}

/// A copy of the state from which a snapshot is made.
pub struct Builder {
    state: State,
    meta: SnapshotMeta,
    log: LogStore,
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = Vec<u8>;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<TypeConfig, Vec<u8>>> {
        let data = self.state.to_snapshot().map_err(corrupt_error)?;
        self.log.save_snapshot(&self.meta, data.clone()).await?;
        Ok(SnapshotOf::<TypeConfig, Vec<u8>> { meta: self.meta.clone(), snapshot: data })
    }
}
