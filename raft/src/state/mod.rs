//! The replicated state: a deterministic, versioned state machine.
//!
//! [`State::apply`] depends only on the state and the command. Apart from log messages it does no I/O, and it uses no
//! clock, no random numbers, and only ordered maps. Equal commands therefore give equal states on all nodes, which
//! [`State::hash`] compares.
//!
//! These invariants always hold (tested in `tests`):
//! * session epochs and fencing tokens grow over the life of the cluster, duty epochs over the life of a duty;
//! * each epoch of a duty or sensor has one holder, whose session is live and not suspended;
//! * a key has at most as many permits as its limit when they were granted.
//!
//! Equal logs must give equal states on all releases, so the effect of a released command never changes; new behaviour
//! needs a new command. New fields are `#[serde(default)]`, so that older snapshots can be read, and are omitted while
//! they have their default, so that a state without newer commands is written as in older releases.

/// Logs a change of a [`State`], unless the command is being replayed.
macro_rules! log_change {
    ($state:ident, $($event:tt)+) => {
        if !$state.is_replaying {
            tracing::info!($($event)+);
        }
    };
}

mod certificates;
mod command;
mod duties;
mod permits;
mod secret;
mod sensors;
mod snapshot;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use coordinator::{GrantEvent, KeyState};
use model::Duty;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub use certificates::RefusedCertificates;
pub(crate) use command::is_zero;
pub use command::{COMMAND_VERSION, Claim, Command, CommandError, PermitRecord, Proposal, Response};
pub use duties::{DutyState, Holder, known_since};
pub use secret::Secret;
pub use sensors::{MAX_SENSORS, SENSOR_ROLE, SENSORS_ROLE, SensorState};
pub use snapshot::{SNAPSHOT_FORMAT, SnapshotError};

/// A node's permanent id within its cluster; never reused.
pub type NodeId = u64;

/// Maximum length of keys, requests and sensor names in bytes.
pub const MAX_KEY_BYTES: usize = coordinator::port::MAX_NAME_BYTES;
/// Maximum number of agreed values, and maximum size of one in bytes.
pub const MAX_AGREED: (usize, usize) = (64, 16 << 10);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionState {
    pub name: String,
    pub epoch: u64,
    pub roles: BTreeSet<String>,
    /// Duties that the node accepts.
    pub duties: BTreeSet<Duty>,
    /// Time for which the session stays live after its last accepted renewal, in milliseconds by the leader's clock.
    pub ttl_ms: u64,
    /// The same for its duties and sensors; 0: as long as the session.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub lease_ms: u64,
    /// Number of suspensions. A lease is valid only in the generation in which it was renewed.
    #[serde(default, rename = "era", skip_serializing_if = "is_zero")]
    pub lease_generation: u64,
    /// See [`Claim`].
    #[serde(default, skip_serializing_if = "is_zero")]
    pub nonce: u64,
    /// The session wasn't renewed in time: it has neither duties nor sensors, and gets none.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspended: bool,
    /// The node will stop or is cordoned: it hands its duties and sensors to eligible sessions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub draining: bool,
}

impl SessionState {
    /// Returns `true` if the session may get duties and sensors.
    pub const fn is_eligible(&self) -> bool {
        !self.suspended && !self.draining
    }

    pub const fn ttl(&self) -> Duration {
        Duration::from_millis(self.ttl_ms)
    }

    pub fn lease(&self) -> Duration {
        let lease = if self.lease_ms == 0 { self.ttl_ms } else { self.lease_ms.min(self.ttl_ms) };
        Duration::from_millis(lease)
    }
}

/// Part of the state that no release has ever changed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct ContentState {
    revision: u64,
    history: [(); 0],
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// Highest session epoch that was ever assigned.
    #[serde(default)]
    pub last_session_epoch: u64,
    /// Highest fencing token that was ever granted.
    #[serde(default)]
    pub last_token: u64,
    #[serde(default)]
    pub sessions: BTreeMap<NodeId, SessionState>,
    #[serde(default)]
    pub duties: BTreeMap<Duty, DutyState>,
    /// Always empty, like `content`. Snapshots and hashes contain both, and must be equal on all releases.
    #[serde(default)]
    permits: BTreeMap<String, ()>,
    #[serde(default)]
    content: ContentState,
    /// Version of commands that all members have agreed on; 0 means 1.
    #[serde(default, skip_serializing_if = "is_first")]
    pub format: u16,
    /// The leader, as recorded for the assignment of duties.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<NodeId>,
    /// Permits. Keys without holders and waiters are removed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub keys: BTreeMap<String, KeyState>,
    /// Highest sensor epoch that was ever assigned.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub last_sensor_epoch: u64,
    /// Counts changes of the sensors that should run.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub sensor_revision: u64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub sensors: BTreeMap<String, SensorState>,
    /// Time at which the group was created, in seconds since 1970; 0 for groups of earlier releases. All epochs are
    /// higher, see [`State::initialize`].
    #[serde(default, skip_serializing_if = "is_zero")]
    pub founded: u64,
    /// Values that all nodes share.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub agreed: BTreeMap<String, Secret>,
    #[serde(default, skip_serializing_if = "RefusedCertificates::is_empty")]
    pub refused_certificates: RefusedCertificates,
    /// Set only during [`State::replay_in`].
    #[serde(skip)]
    is_replaying: bool,
}

#[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
const fn is_first(format: &u16) -> bool {
    *format <= 1
}

/// Checks the length of a key, request or sensor name.
fn check_key(key: &str) -> Result<(), CommandError> {
    if (1..=MAX_KEY_BYTES).contains(&key.len()) { Ok(()) } else { Err(CommandError::BadKey) }
}

/// Returns the name of a node that has a session, for log messages.
fn name_of(sessions: &BTreeMap<NodeId, SessionState>, node: NodeId) -> &str {
    sessions.get(&node).map_or("", |session| &session.name)
}

impl State {
    /// Like [`Self::apply_in`], but logs nothing: the entry is from before this node's start.
    pub fn replay_in(&mut self, term: u64, command: &Command) -> (Response, Vec<GrantEvent>) {
        self.is_replaying = true;
        let applied = self.apply_in(term, command);
        self.is_replaying = false;
        applied
    }

    /// Applies a committed command from an entry of the given term.
    pub fn apply_in(&mut self, term: u64, command: &Command) -> (Response, Vec<GrantEvent>) {
        if command.decided_in().is_some_and(|decided| decided != term) {
            return (Response::Refused(CommandError::StaleCommand), Vec::new());
        }
        self.apply(command)
    }

    /// Applies a committed command regardless of the term in which it was decided. Also returns the permits that
    /// waiting requests got.
    pub fn apply(&mut self, command: &Command) -> (Response, Vec<GrantEvent>) {
        let mut events = Vec::new();
        let response = self.apply_into(command, &mut events).unwrap_or_else(Response::Refused);
        (response, events)
    }

    fn apply_into(&mut self, command: &Command, events: &mut Vec<GrantEvent>) -> Result<Response, CommandError> {
        match command {
            Command::RegisterSession { node, name, roles, duties, ttl_ms, lease_ms, claim } => {
                let session = SessionState {
                    name: name.clone(),
                    roles: roles.clone(),
                    duties: duties.clone(),
                    ttl_ms: *ttl_ms,
                    lease_ms: *lease_ms,
                    nonce: claim.map_or(0, |claim| claim.nonce),
                    ..SessionState::default()
                };
                self.register(*node, session, *claim)
            }
            Command::EndSession { node, epoch } => self.end(*node, *epoch, false),
            Command::ExpireSession { node, epoch, .. } => self.end(*node, *epoch, true),
            Command::SetLease { node, epoch, lease_ms } => {
                self.live_mut(*node, *epoch)?.lease_ms = *lease_ms;
                Ok(Response::Done)
            }
            Command::SuspendSession { node, epoch, lease_generation, .. } => {
                self.suspend(*node, *epoch, *lease_generation)
            }
            Command::ResumeSession { node, epoch, lease_generation } => self.resume(*node, *epoch, *lease_generation),
            Command::DrainSession { node, epoch } => self.drain(*node, *epoch),
            Command::UndrainSession { node, epoch } => {
                self.live_mut(*node, *epoch)?.draining = false;
                self.reassign();
                Ok(Response::Done)
            }
            Command::SetVersion { version } => {
                if *version > self.agreed_version() {
                    self.format = *version;
                    log_change!(self, version, "all members read commands of this version");
                    self.assign_duties();
                }
                Ok(Response::Done)
            }
            Command::SetLeader { node } => {
                self.leader = Some(*node);
                self.rebalance_duties();
                Ok(Response::Done)
            }
            Command::ReleaseDuty { duty, node, epoch } => self.release_duty(*duty, *node, *epoch),
            Command::YieldDuty { duty, node, epoch } => self.hand_over_duty(*duty, *node, *epoch),
            Command::AcceptDuties { node, epoch, duties } => self.accept_duties(*node, *epoch, duties),
            Command::WantSensors { revision, refs, pins } => self.set_wanted_sensors(*revision, refs, pins),
            Command::ReleaseSensor { sensor, node, epoch } => self.release_sensor(sensor, *node, *epoch),
            Command::AcquirePermit { key, limit, request, wait } => {
                self.acquire_permit(key, *limit, request, *wait, events)
            }
            Command::ReleasePermit { key, request } => self.release_permit(key, request, events),
            Command::RestorePermits { key, limit, holders } => self.restore_permits(key, *limit, holders, events),
            Command::InspectPermits { key } => self.inspect_permits(key),
            Command::Agree { name, value } => self.agree(name, value),
            Command::ReplaceAgreed { name, expected, value } => self.replace_agreed(name, expected, value),
            Command::RefuseCertificates { name, issued_before } => {
                self.refused_certificates.refuse(name, *issued_before);
                Ok(Response::Done)
            }
        }
    }

    /// Initializes the epochs of a new group. It may use the servers of a lost one, which reject epochs lower than
    /// those they know. So epochs start at the current time instead of 1; none grows by more than one per second for
    /// long.
    pub fn initialize(&mut self, now: u64) {
        if self.founded == 0 && self.last_session_epoch == 0 {
            (self.founded, self.last_session_epoch, self.last_sensor_epoch, self.last_token) = (now, now, now, now);
        }
    }

    /// SHA-256 of the state's canonical form in hex. It is equal on all replicas at the same log index.
    pub fn hash(&self) -> String {
        // A struct of ordered maps and plain values can always be serialised.
        hex::encode(Sha256::digest(serde_json::to_vec(self).unwrap_or_default()))
    }

    /// The version of commands that all members have agreed on.
    pub fn agreed_version(&self) -> u16 {
        self.format.max(1)
    }

    /// Returns `true` if `node` has a live session with this epoch.
    pub fn is_live(&self, node: NodeId, epoch: u64) -> bool {
        self.sessions.get(&node).is_some_and(|session| session.epoch == epoch)
    }

    fn live_mut(&mut self, node: NodeId, epoch: u64) -> Result<&mut SessionState, CommandError> {
        self.sessions.get_mut(&node).filter(|session| session.epoch == epoch).ok_or(CommandError::SessionEnded)
    }

    fn register(
        &mut self,
        node: NodeId,
        session: SessionState,
        claim: Option<Claim>,
    ) -> Result<Response, CommandError> {
        if let Some(live) = self.sessions.get(&node) {
            match claim {
                Some(claim) if live.nonce == claim.nonce => return Ok(Response::Session { epoch: live.epoch }),
                Some(claim) if live.epoch > claim.after => return Err(CommandError::StaleCommand),
                // A late copy from the time of version 1, which had no claims.
                None if self.agreed_version() >= 2 => return Err(CommandError::StaleCommand),
                _ => {}
            }
            // Only one process at a time uses a data directory, so a new session of a node proves that the old one has
            // ended.
            let epoch = live.epoch;
            self.remove_session(node, epoch, false);
        }
        self.last_session_epoch += 1;
        let epoch = self.last_session_epoch;
        self.sessions.insert(node, SessionState { epoch, ..session });
        log_change!(
            self,
            node = format!("{node:x}"),
            node_name = name_of(&self.sessions, node),
            epoch,
            "session began"
        );
        self.reassign();
        Ok(Response::Session { epoch })
    }

    fn end(&mut self, node: NodeId, epoch: u64, expired: bool) -> Result<Response, CommandError> {
        self.live_mut(node, epoch)?;
        self.remove_session(node, epoch, expired);
        self.assign_duties();
        if self.agreed_version() >= 2 {
            self.rebalance_duties();
        }
        self.place_sensors();
        Ok(Response::Done)
    }

    /// Removes a session with its duties and sensors; the caller assigns them again.
    fn remove_session(&mut self, node: NodeId, epoch: u64, expired: bool) {
        log_change!(
            self,
            node = format!("{node:x}"),
            node_name = name_of(&self.sessions, node),
            epoch,
            expired,
            "session ended"
        );
        self.sessions.remove(&node);
        let holder = Holder { node, session: epoch };
        self.drop_duties(holder);
        self.drop_sensors(holder);
    }

    /// Assigns free duties and sensors, and requests handovers, after the sessions have changed.
    fn reassign(&mut self) {
        self.assign_duties();
        self.rebalance_duties();
        self.place_sensors();
    }

    fn suspend(&mut self, node: NodeId, epoch: u64, lease_generation: u64) -> Result<Response, CommandError> {
        let session = self.live_mut(node, epoch)?;
        if session.lease_generation != lease_generation || session.suspended {
            return Err(CommandError::StaleCommand);
        }
        session.suspended = true;
        session.lease_generation += 1;
        log_change!(
            self,
            node = format!("{node:x}"),
            node_name = name_of(&self.sessions, node),
            epoch,
            "session suspended, its duties and sensors are free"
        );
        let holder = Holder { node, session: epoch };
        self.drop_duties(holder);
        self.drop_sensors(holder);
        self.reassign();
        Ok(Response::Done)
    }

    fn resume(&mut self, node: NodeId, epoch: u64, lease_generation: u64) -> Result<Response, CommandError> {
        let session = self.live_mut(node, epoch)?;
        if session.lease_generation != lease_generation || !session.suspended {
            return Err(CommandError::StaleCommand);
        }
        session.suspended = false;
        log_change!(
            self,
            node = format!("{node:x}"),
            node_name = name_of(&self.sessions, node),
            epoch,
            "session resumed"
        );
        self.reassign();
        Ok(Response::Done)
    }

    fn drain(&mut self, node: NodeId, epoch: u64) -> Result<Response, CommandError> {
        self.live_mut(node, epoch)?.draining = true;
        log_change!(
            self,
            node = format!("{node:x}"),
            node_name = name_of(&self.sessions, node),
            epoch,
            "session drains"
        );
        for state in self.duties.values_mut().filter(|state| state.wanted_by == Some(node)) {
            state.wanted_by = None;
        }
        self.reassign();
        Ok(Response::Done)
    }

    fn agree(&mut self, name: &str, value: &Secret) -> Result<Response, CommandError> {
        if let Some(agreed) = self.agreed.get(name) {
            return Ok(Response::Agreed(agreed.clone()));
        }
        check_key(name)?;
        if value.len() > MAX_AGREED.1 || self.agreed.len() >= MAX_AGREED.0 {
            return Err(CommandError::LimitExceeded);
        }
        self.agreed.insert(name.to_owned(), value.clone());
        Ok(Response::Agreed(value.clone()))
    }

    fn replace_agreed(&mut self, name: &str, expected: &Secret, value: &Secret) -> Result<Response, CommandError> {
        if value.len() > MAX_AGREED.1 {
            return Err(CommandError::LimitExceeded);
        }
        let agreed = self.agreed.get_mut(name).ok_or(CommandError::StaleCommand)?;
        if agreed == expected {
            agreed.clone_from(value);
        }
        Ok(Response::Agreed(agreed.clone()))
    }
}
