//! The running consensus: openraft on top of this crate's storage. It is replaced by a new instance when its storage
//! fails.
//!
//! Proposals and renewals need the leader. On other nodes they are forwarded to it, and repeated until the deadline
//! while there is none, because every command can be repeated safely.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, Fatal, RaftError as OpenraftError};
use openraft::raft::linearizable_read::LinearizerOption;
use openraft::{Config, Raft, RaftMetrics, ReadPolicy, ServerState, SnapshotPolicy};
use parking_lot::Mutex;
use rand::RngExt;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use super::blocking;
use super::deadlines::{Leadership, RenewalOutcome, SessionDeadlines};
use super::leader_contact::LeaderContactLog;
use super::round_limiter::RoundLimiter;
use crate::error::RaftError;
use crate::identity::{Identity, log_path};
use crate::network::client::Network;
use crate::network::peers::{CallError, ConnectionClass, PeerPool};
use crate::network::proto::Request;
use crate::network::wire::{CallFailure, PeerAddress, Propose, ProposeReply, Renew, RenewReply};
use crate::network::{Client, MethodReply};
use crate::options::{Options, millis};
use crate::state::{COMMAND_VERSION, Command, CommandError, NodeId, Proposal, Response};
use crate::storage::{ApplyNotifier, LogStore, ReplicatedStateMachine, StateReader, open_database};
use crate::types::{Peer, TypeConfig, Vote};

/// Shortest and longest delay before a call to the leader is repeated. A new leader ends it.
const MIN_LEADER_RETRY_DELAY: Duration = Duration::from_millis(5);
const MAX_LEADER_RETRY_DELAY: Duration = Duration::from_millis(20);
/// The call must be repeated with the leader that is known by then.
pub const NOT_LEADER: RaftError = RaftError::NotLeader { leader: None };

pub struct Core {
    pub raft: Raft<TypeConfig, ReplicatedStateMachine>,
    pub reader: StateReader,
    /// The leader's record of when sessions expire.
    pub deadlines: Mutex<SessionDeadlines>,
    /// Contacts with other leaders, recorded by the network service.
    pub contact_log: LeaderContactLog,
    /// Connections to the other members; `None` in a group of one.
    pub peers: Option<Arc<PeerPool>>,
    pub node: NodeId,
    rounds: RoundLimiter,
    log: LogStore,
    changed: watch::Sender<()>,
}

/// Heartbeat and election timeouts of a group of one, which waits for no other node.
const SINGLE_NODE_TIMEOUTS: (Duration, Duration, Duration) =
    (Duration::from_millis(250), Duration::from_secs(1), Duration::from_secs(2));

fn config(options: &Options, identity: &Identity) -> Result<Config, RaftError> {
    let (heartbeat, election_min, election_max) = match options.cluster {
        Some(_) => (options.heartbeat, options.election_min, options.election_max),
        None => SINGLE_NODE_TIMEOUTS,
    };
    let config = Config {
        cluster_name: identity.cluster_id.clone(),
        heartbeat_interval: millis(heartbeat),
        election_timeout_min: millis(election_min),
        election_timeout_max: millis(election_max),
        snapshot_policy: SnapshotPolicy::LogsSinceLast(options.snapshot_after),
        replication_lag_threshold: options.snapshot_after.saturating_add(options.keep_entries),
        max_in_snapshot_log_to_keep: options.keep_entries,
        purge_batch_size: 64,
        api_channel_size: Some(1_024),
        notification_channel_size: Some(1_024),
        state_machine_channel_size: Some(256),
        enable_pre_vote: Some(true),
        // A leader that gets no replies in time can't renew sessions, but its heartbeats would prevent an election. It
        // pauses them for long enough that the followers' leader lease and election timeout pass, and they notice that.
        quorum_loss_probe_interval: Some(millis((election_max + heartbeat) * 2)),
        // State is rebuilt from the snapshot and the log, so a restarted leader must first find out what is committed.
        enable_leader_restore: Some(false),
        ..Config::default()
    };
    config.validate().map_err(|error| RaftError::Option { name: "raft timings", reason: error.to_string() })
}

pub fn fatal(error: &Fatal<TypeConfig>) -> RaftError {
    match error {
        Fatal::StorageError(error) => RaftError::Storage(error.to_string()),
        Fatal::Panicked => RaftError::Storage("the consensus task panicked".to_owned()),
        Fatal::Stopped => RaftError::Storage("the consensus task has stopped".to_owned()),
    }
}

impl CallFailure {
    pub fn from_error(error: RaftError) -> Self {
        match error {
            RaftError::NotLeader { .. } => Self::NotLeader,
            RaftError::Removed => Self::NotMember,
            RaftError::Refused(refusal) => Self::Refused(refusal),
            RaftError::Timeout(_) => Self::Timeout,
            other => Self::Unavailable(other.to_string()),
        }
    }
}

impl Core {
    /// Opens the log and starts the consensus. A group of one is initialized at its first start.
    pub async fn start(
        options: &Options,
        identity: &Identity,
        peers: Option<Arc<PeerPool>>,
        notifier: ApplyNotifier,
    ) -> Result<Self, RaftError> {
        let config = config(options, identity)?;
        let started = Instant::now();
        let (dir, cache, owner) = (options.data_dir.clone(), options.cache_bytes, identity.clone());
        let changed = notifier.changed.clone();
        let (log, machine) = blocking(move || {
            let path = log_path(&dir);
            let storage = |error: std::io::Error| RaftError::Storage(format!("{}: {error}", path.display()));
            let database = open_database(&path, cache, &owner)?;
            if !owner.has_log {
                Identity { has_log: true, ..owner }.save(&dir)?;
            }
            let log = LogStore::open(database).map_err(storage)?;
            let machine = ReplicatedStateMachine::open(log.clone(), notifier).map_err(storage)?;
            Ok((log, machine))
        })
        .await?;
        let node = identity.node_id;
        let reader = machine.reader();
        let network = Network(peers.clone());
        let raft = match Raft::new(node, Arc::new(config), network, log.clone(), machine).await {
            Ok(raft) => raft,
            Err(error) => {
                log.close().await;
                return Err(match error {
                    OpenraftError::Fatal(error) => fatal(&error),
                    OpenraftError::APIError(error) => RaftError::Option { name: "raft", reason: error.to_string() },
                });
            }
        };
        let vote_refusal_time = options.cluster.as_ref().map_or(Duration::ZERO, |_| options.election_max);
        // A node with an empty log has neither voted nor been in contact with a leader.
        let is_log_empty = matches!(raft.is_initialized().await, Ok(false));
        let started =
            if is_log_empty { started.checked_sub(vote_refusal_time * 2).unwrap_or(started) } else { started };
        let contact_log = LeaderContactLog::new(started, vote_refusal_time);
        let rounds = RoundLimiter::new(options, started);
        let core = Self { raft, reader, deadlines: Mutex::default(), contact_log, rounds, peers, log, node, changed };
        if let Err(error) = core.initialize_or_elect(options).await {
            core.close().await;
            return Err(error);
        }
        Ok(core)
    }

    /// Initializes a group of one from an empty log. A sole voter becomes the leader now instead of after its election
    /// timeout.
    async fn initialize_or_elect(&self, options: &Options) -> Result<(), RaftError> {
        if !self.raft.is_initialized().await.map_err(|error| fatal(&error))? {
            if options.cluster.is_some() {
                // The group is bootstrapped or joined after contacting the other nodes; see `join`.
                return Ok(());
            }
            let me = Peer { name: options.node_name.clone(), ..Peer::default() };
            return self.initialize(BTreeMap::from([(self.node, me)])).await;
        }
        let is_sole_voter = self.raft.voter_ids().eq([self.node]);
        if is_sole_voter {
            self.raft.trigger().elect(false).await.map_err(|error| fatal(&error))?;
        }
        Ok(())
    }

    /// Initializes a group of these members, which include this node, from an empty log.
    pub async fn initialize(&self, mut members: BTreeMap<NodeId, Peer>) -> Result<(), RaftError> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |now| now.as_secs());
        members.values_mut().for_each(|member| member.founded = now);
        match self.raft.initialize(members).await {
            Ok(()) => Ok(()),
            Err(OpenraftError::Fatal(error)) => Err(fatal(&error)),
            Err(error) => Err(RaftError::Storage(error.to_string())),
        }
    }

    /// Returns the term in which this node leads, once it has applied an entry of that term and thus knows everything
    /// that earlier leaders committed. openraft reports leadership earlier.
    pub fn leading_term(&self) -> Option<u64> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let current = metrics.last_applied.is_some_and(|at| at.leader_id.term == metrics.current_term);
        (metrics.state == ServerState::Leader && current).then_some(metrics.current_term)
    }

    pub fn vote(&self) -> Vote {
        self.raft.server_metrics().borrow_watched().vote
    }

    pub fn term(&self) -> u64 {
        self.vote().leader_id.term
    }

    /// Returns the data about this node's leadership that the session deadlines need; `None` if it doesn't lead.
    pub fn leadership(&self) -> Option<Leadership> {
        let term = self.leading_term()?;
        self.reader.with(|applied| {
            let voters = applied.members.membership().voter_ids().count();
            let earlier = if applied.term.0 == term { applied.term.1 } else { 0 };
            Some(Leadership {
                term,
                time_without_other_leader: self.contact_log.time_without_other_leader(Instant::now(), term, voters),
                earlier,
            })
        })
    }

    /// Returns the reason if the consensus task has ended.
    pub fn failure(&self) -> Option<RaftError> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.running_state.as_ref().err().map(fatal)
    }

    /// The leader, as far as this node knows.
    pub fn leader(&self) -> Option<NodeId> {
        self.raft.server_metrics().borrow_watched().current_leader
    }

    pub fn leader_contact(&self) -> Option<PeerAddress> {
        let id = self.leader()?;
        self.members().into_iter().find(|contact| contact.id == id)
    }

    /// All members with their addresses, from the newest membership known here.
    pub fn members(&self) -> Vec<PeerAddress> {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let contact = |(id, peer): (&NodeId, &Peer)| PeerAddress {
            id: *id,
            name: peer.name.clone(),
            address: peer.address.clone().unwrap_or_default(),
        };
        metrics.membership_config.membership().nodes().map(contact).collect()
    }

    /// A member's entry in the newest membership known here.
    pub fn member(&self, id: NodeId) -> Option<Peer> {
        self.raft.server_metrics().borrow_watched().membership_config.membership().get_node(&id).cloned()
    }

    pub fn member_name(&self, id: NodeId) -> Option<String> {
        self.member(id).map(|peer| peer.name)
    }

    /// Returns `true` if a committed membership contains the node.
    pub fn was_member(&self, id: NodeId) -> bool {
        self.reader.with(|applied| applied.members.membership().get_node(&id).is_some())
    }

    /// The highest version of commands that every member can read.
    pub fn readable_version(&self) -> u16 {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let members = metrics.membership_config.membership();
        if members.nodes().count() == 1 {
            // The entry of a group of one may be from an earlier release, because nobody updates it.
            return COMMAND_VERSION;
        }
        members.nodes().map(|(_, peer)| peer.reads.command).min().unwrap_or(COMMAND_VERSION)
    }

    /// Proposes a command through the leader, and waits until this node has applied it too. Commands that some member
    /// couldn't read are rejected.
    pub async fn propose(&self, command: Command, within: Duration) -> Result<Response, RaftError> {
        let deadline = Instant::now() + within;
        let agreed = self.reader.with(|applied| applied.state.agreed_version());
        if command.needs() > agreed {
            return Err(RaftError::NotAgreed { needs: command.needs(), agreed });
        }
        let command = &command;
        let proposing = self.with_leader(within, |other, left| async move {
            let Some((peers, leader)) = other else { return self.propose_as_leader(command.clone(), left).await };
            let body = Propose { command: command.clone(), within_ms: millis(left) };
            let method = async |mut client: Client, request| client.propose(request).await;
            match self.call_leader(peers, leader, &body, left, method).await? {
                ProposeReply::Applied { response, index } => Ok((response, index)),
                ProposeReply::Failed(failure) => Err(self.to_error(failure, within)),
            }
        });
        let (response, index) = proposing.await?;
        // Callers see their own writes.
        let mut changed = self.changed.subscribe();
        let is_applied = |_: &()| self.reader.with(|applied| applied.last.is_some_and(|last| last.index >= index));
        match tokio::time::timeout_at(deadline.into(), changed.wait_for(is_applied)).await {
            Ok(_) => Ok(response),
            Err(_) => Err(super::timed_out(within)),
        }
    }

    /// Renews this node's session through the leader.
    ///
    /// Returns the lease generation for which the renewal also extends the lease of duties and sensors; `None` if it
    /// extends only the session.
    pub async fn renew(&self, epoch: u64, within: Duration) -> Result<Option<u64>, RaftError> {
        let renewing = self.with_leader(within, |other, left| async move {
            let Some((peers, leader)) = other else { return self.renew_as_leader(self.node, epoch, left).await };
            let body = Renew { epoch, within_ms: millis(left) };
            let method = async |mut client: Client, request| client.renew(request).await;
            match self.call_leader(peers, leader, &body, left, method).await? {
                RenewReply::Accepted { lease_generation } => Ok(lease_generation),
                RenewReply::Failed(failure) => Err(self.to_error(failure, within)),
            }
        });
        renewing.await
    }

    /// Runs `call` with the leader if that is another node, and repeats it until the deadline while it returns
    /// [`RaftError::NotLeader`]. `call` also gets the time that is left.
    pub async fn with_leader<'a, T, F>(
        &'a self,
        within: Duration,
        call: impl Fn(Option<(&'a PeerPool, NodeId)>, Duration) -> F,
    ) -> Result<T, RaftError>
    where
        F: Future<Output = Result<T, RaftError>>,
    {
        let deadline = Instant::now() + within;
        loop {
            let leader = self.leader();
            let other = self.peers.as_deref().zip(leader.filter(|leader| *leader != self.node));
            match call(other, deadline.saturating_duration_since(Instant::now())).await {
                Err(RaftError::NotLeader { .. }) => {}
                outcome => return outcome,
            }
            // A failed core doesn't change any more, so the loop would otherwise repeat without delay.
            if let Some(error) = self.failure() {
                return Err(error);
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                // If a leader was known, the command may have been applied; otherwise it can't have been.
                let contact = self.leader_contact().map(|contact| contact.name);
                return Err(leader.map_or(RaftError::NotLeader { leader: contact }, |_| super::timed_out(within)));
            }
            let delay = rand::rng().random_range(MIN_LEADER_RETRY_DELAY..MAX_LEADER_RETRY_DELAY).min(left);
            let mut metrics = self.raft.server_metrics();
            tokio::select! {
                () = tokio::time::sleep(delay) => {}
                // Once openraft has stopped, there is no new leader.
                Ok(_) = metrics.wait_until(|metrics| metrics.current_leader != leader) => {}
            }
        }
    }

    /// Calls the leader; gives up as soon as another one is known.
    async fn call_leader<A: DeserializeOwned>(
        &self,
        peers: &PeerPool,
        leader: NodeId,
        body: &impl Serialize,
        within: Duration,
        method: impl AsyncFnOnce(Client, Request) -> MethodReply,
    ) -> Result<A, RaftError> {
        let mut metrics = self.raft.server_metrics();
        let reply = tokio::select! {
            reply = peers.call(leader, ConnectionClass::Bulk, body, within, method) => reply,
            _ = metrics.wait_until(|metrics| metrics.current_leader != Some(leader)) => return Err(NOT_LEADER),
        };
        if matches!(reply, Err(CallError::Unreachable(_))) {
            self.replace_leader(leader, within).await;
        }
        reply.map_err(|_| NOT_LEADER)
    }

    /// Requests votes if it is this node's turn to replace a leader that rejects connections. openraft alone would wait
    /// for a random time first. The caller repeats its call until there is a leader, and thereby this request.
    async fn replace_leader(&self, leader: NodeId, within: Duration) {
        let turn = self.raft.voter_ids().filter(|voter| *voter != leader).position(|voter| voter == self.node);
        if turn.is_some_and(|turn| self.contact_log.begin_campaign(Instant::now(), turn)) {
            // With a pre-vote, which changes nothing while a quorum has contact with the leader. If the consensus has
            // ended, the caller notices.
            let _ = tokio::time::timeout(within, self.raft.trigger().elect(true)).await;
        }
    }

    fn to_error(&self, failure: CallFailure, within: Duration) -> RaftError {
        match failure {
            CallFailure::NotMember if self.was_member(self.node) => RaftError::Removed,
            // Otherwise the entry with this node's membership was lost with the former leader; the node asks to join
            // again.
            CallFailure::NotMember | CallFailure::NotLeader | CallFailure::Unavailable(_) => NOT_LEADER,
            CallFailure::Refused(refusal) => RaftError::Refused(refusal),
            CallFailure::Timeout => super::timed_out(within),
        }
    }

    /// Proposes a command as the leader; returns the response and the index at which it was applied.
    pub async fn propose_as_leader(&self, command: Command, within: Duration) -> Result<(Response, u64), RaftError> {
        let write = self.raft.client_write(Proposal::new(command));
        match tokio::time::timeout(within, write).await {
            Ok(Ok(written)) => Ok((written.data, written.log_id.index)),
            Ok(Err(OpenraftError::Fatal(error))) => Err(fatal(&error)),
            Ok(Err(OpenraftError::APIError(
                ClientWriteError::ForwardToLeader(_) | ClientWriteError::LogEntryDiscarded(_),
            ))) => Err(NOT_LEADER),
            Ok(Err(error)) => Err(RaftError::Storage(error.to_string())),
            Err(_) => Err(super::timed_out(within)),
        }
    }

    /// Renews a session as the leader: confirms the leadership by a quorum, then extends the session's deadlines.
    /// Writes to the log only if the session was suspended and resumes.
    pub async fn renew_as_leader(&self, node: NodeId, epoch: u64, within: Duration) -> Result<Option<u64>, RaftError> {
        self.confirm_leadership(within).await?;
        let mut outcome = self.renew_deadlines(node, epoch)?;
        if let RenewalOutcome::Suspended { lease_generation } = outcome {
            // The session itself is renewed already; a slow disk delays only its duties and sensors.
            let resume = Command::ResumeSession { node, epoch, lease_generation };
            match self.propose_as_leader(resume, within / 2).await {
                Err(RaftError::Timeout(_)) => return Ok(None),
                resumed => drop(resumed?),
            }
            outcome = self.renew_deadlines(node, epoch)?;
        }
        match outcome {
            RenewalOutcome::SessionAndLease { lease_generation } => Ok(Some(lease_generation)),
            RenewalOutcome::Session | RenewalOutcome::Suspended { .. } => Ok(None),
            RenewalOutcome::SessionEnded => Err(RaftError::Refused(CommandError::SessionEnded)),
        }
    }

    /// Returns after a quorum has replied to a round that began after the call.
    async fn confirm_leadership(&self, within: Duration) -> Result<(), RaftError> {
        // Attempts during an election must not use up the rounds of its winner.
        if self.leader() != Some(self.node) {
            return Err(NOT_LEADER);
        }
        let own_round = async {
            while let Err(delay) = self.rounds.try_start(Instant::now()) {
                tokio::time::sleep(delay).await;
            }
            self.raft.ensure_linearizable(ReadPolicy::ReadIndex).await
        };
        // Like `ReadIndex`, this accepts no reply to an earlier round, but it sends no heartbeats itself.
        let any_round = self.raft.ensure_linearizable(LinearizerOption::new(Some(Duration::ZERO), false));
        let confirm = async {
            tokio::select! {
                biased;
                confirmed = any_round => confirmed,
                confirmed = own_round => confirmed,
            }
        };
        match tokio::time::timeout(within, confirm).await {
            Ok(Ok(_)) => {}
            Ok(Err(OpenraftError::Fatal(error))) => return Err(fatal(&error)),
            Ok(Err(OpenraftError::APIError(_))) => return Err(NOT_LEADER),
            Err(_) => return Err(super::timed_out(within)),
        }
        if let Some(term) = self.leading_term() {
            self.contact_log.record(term, Instant::now());
        }
        Ok(())
    }

    fn renew_deadlines(&self, node: NodeId, epoch: u64) -> Result<RenewalOutcome, RaftError> {
        let lead = self.leadership().ok_or(NOT_LEADER)?;
        self.reader.with(|applied| {
            let session = applied.state.sessions.get(&node).filter(|session| session.epoch == epoch);
            let session = session.ok_or(RaftError::Refused(CommandError::SessionEnded))?;
            Ok(self.deadlines.lock().renew(lead, node, session, Instant::now()))
        })
    }

    /// As the leader, makes another voter the leader: the given one, or the one with the longest log. Returns the new
    /// leader, which may be a third node that was elected meanwhile; `None` if no node took over in time.
    pub async fn transfer_leadership(&self, to: Option<NodeId>, within: Duration) -> Result<Option<NodeId>, RaftError> {
        let leader = self.leader();
        if leader != Some(self.node) {
            return Ok(leader);
        }
        let deadline = Instant::now() + within;
        // A successor without the latest entries doesn't take over, and a leader that has requested a transfer accepts
        // no further proposals. So the successor first gets all current entries; openraft waits for the few that are
        // added meanwhile.
        let mut metrics = self.raft.metrics();
        let last = metrics.borrow_watched().last_log_index;
        let has_entries = |metrics: &_| self.successor(metrics, to).is_none_or(|(_, matched)| matched >= last);
        let is_ready = tokio::time::timeout(within / 2, metrics.wait_until(has_entries)).await.is_ok();
        let successor = self.successor(&metrics.borrow_watched(), to);
        let Some((successor, _)) = successor else { return Ok(self.leader().filter(|leader| *leader != self.node)) };
        if to.is_some() && !is_ready {
            // A request now would lead to an election, which any node could win.
            return Ok(None);
        }
        // Lifetime of a request. It is repeated in case it is lost or the successor's disk is slow.
        let retry_interval = Duration::from_millis(self.raft.config().election_timeout_min);
        let request_transfer = async {
            loop {
                if let Err(error) = self.raft.trigger().transfer_leader(successor).await {
                    return fatal(&error);
                }
                tokio::time::sleep(retry_interval).await;
            }
        };
        let mut metrics = self.raft.server_metrics();
        let is_taken_over = |leader: Option<NodeId>| leader.is_some_and(|leader| leader != self.node);
        tokio::select! {
            error = request_transfer => Err(error),
            metrics = metrics.wait_until(|metrics| is_taken_over(metrics.current_leader)) => {
                Ok(metrics.ok().and_then(|metrics| metrics.current_leader))
            }
            () = tokio::time::sleep_until(deadline.into()) => Ok(None),
        }
    }

    /// As the leader, returns the best successor (the given voter, or the one with the longest log) and the last index
    /// in its log.
    fn successor(&self, metrics: &RaftMetrics<TypeConfig>, to: Option<NodeId>) -> Option<(NodeId, Option<u64>)> {
        let replication = metrics.replication.as_ref()?;
        let members = metrics.membership_config.membership();
        let matched = |id: &NodeId| replication.get(id).copied().flatten();
        let others = members.voter_ids().filter(|id| *id != self.node && to.is_none_or(|to| to == *id));
        // Among equals, the one that replied last.
        let last_seen = |id: &NodeId| self.peers.as_ref().and_then(|peers| peers.last_seen(*id));
        let best = others.max_by_key(|id| (matched(id), last_seen(id)))?;
        Some((best, matched(&best).map(|at| at.index)))
    }

    /// Stops the consensus and closes the file.
    pub async fn close(&self) {
        if self.raft.shutdown().await.is_err() {
            tracing::error!("the consensus task panicked");
        }
        self.log.close().await;
    }
}
