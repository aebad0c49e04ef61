//! Commands of the group, and their responses.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use model::Duty;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{NodeId, Secret};

/// Highest version of commands that this release supports. A node rejects newer commands, so a leader proposes none
/// above the version that the members have agreed on ([`State::format`](super::State::format)). All earlier versions
/// stay readable; there are samples in `testdata/`.
///
/// * 1: sessions, duties.
/// * 2: leases shorter than sessions, draining, sensors, permits, agreed values.
/// * 3: sensors that are pinned to nodes.
/// * 4: replaced agreed values, certificates of removed nodes. From here on, all nodes also read hashed tokens and
///   encrypted parameters in the store.
/// * 5: the duty `chatops`, and duties that a session accepts later.
/// * 6: sessions that stop draining. From here on, all nodes also respect cordons and the leases of runners in the store.
/// * 7: no new command. From here on, all nodes apply the flow control of rules, the settings of webhooks, and approvals.
/// * 8: no new command. From here on, all nodes read and apply what release 0.3.0 stores.
/// * 9: no new command. From here on, all nodes read and apply what release 0.4.0 stores.
/// * 10: no new command. From here on, all nodes read and apply what release 0.5.0 stores.
/// * 11: no new command. From here on, all nodes read and apply what release 0.6.0 stores.
pub const COMMAND_VERSION: u16 = 11;

/// A change of the [`State`](super::State). Every command can be repeated safely.
///
/// `Display` and `Debug` show only kinds, duties and numbers, because openraft writes entries to logs, and keys may
/// contain parameters of actions.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// Starts a node's session and ends its former one.
    RegisterSession {
        node: NodeId,
        name: String,
        roles: BTreeSet<String>,
        duties: BTreeSet<Duty>,
        ttl_ms: u64,
        /// Time for which duties and sensors stay with the node after its last accepted renewal; 0: as long as the
        /// session.
        #[serde(default, skip_serializing_if = "is_zero")]
        lease_ms: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        claim: Option<Claim>,
    },
    /// Ends the session of a node that stops.
    EndSession { node: NodeId, epoch: u64 },
    /// Ends a session that wasn't renewed in time; proposed by the leader.
    ExpireSession {
        node: NodeId,
        epoch: u64,
        /// See [`Command::decided_in`].
        #[serde(default, skip_serializing_if = "is_zero")]
        term: u64,
    },
    /// Releases a duty that its holder has stopped because another node was chosen for it.
    ReleaseDuty { duty: Duty, node: NodeId, epoch: u64 },

    // Since version 2:
    /// Sets the version of commands that all members can read; proposed by the leader.
    SetVersion { version: u16 },
    /// Records the leader. Duties that must be taken over quickly are assigned to other nodes.
    #[serde(rename = "lead")]
    SetLeader { node: NodeId },
    /// Adds the lease to a session that was registered with version 1.
    SetLease { node: NodeId, epoch: u64, lease_ms: u64 },
    /// Suspends a session whose lease wasn't renewed in time: its duties and sensors go to other nodes, but the session
    /// continues. Proposed by the leader.
    SuspendSession {
        node: NodeId,
        epoch: u64,
        /// Number of suspensions before this one; with another number, the command is out of date.
        #[serde(rename = "era")]
        lease_generation: u64,
        term: u64,
    },
    /// Resumes a suspended session after a renewal.
    ResumeSession {
        node: NodeId,
        epoch: u64,
        #[serde(rename = "era")]
        lease_generation: u64,
    },
    /// Marks a node that will stop: it hands over its duties and sensors, and gets no new ones.
    DrainSession { node: NodeId, epoch: u64 },
    /// Releases a duty that its holder has stopped. The next node gets it with a new epoch.
    YieldDuty { duty: Duty, node: NodeId, epoch: u64 },
    /// Sets the sensors that should run, unless they were changed after `revision`.
    WantSensors {
        revision: u64,
        refs: BTreeSet<String>,
        /// Names of the only nodes that may run a sensor. Sensors that aren't listed may run anywhere. Since version 3.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pins: BTreeMap<String, BTreeSet<String>>,
    },
    /// Releases a sensor that its holder has stopped.
    ReleaseSensor { sensor: String, node: NodeId, epoch: u64 },
    /// Requests a permit of `key`, of which at most `limit` exist; `request` identifies the request when it is
    /// repeated.
    #[serde(rename = "ask_permit")]
    AcquirePermit { key: String, limit: u32, request: String, wait: bool },
    /// Removes a request, whether it is waiting or was granted.
    #[serde(rename = "give_up_permit")]
    ReleasePermit { key: String, request: String },
    /// Sets the holders of the key, as pairs of request and slot.
    RestorePermits { key: String, limit: u32, holders: Vec<(String, u32)> },
    /// Returns the key's holders at this position of the log.
    InspectPermits { key: String },
    /// Sets a value, or returns the existing one.
    Agree { name: String, value: Secret },

    // Since version 4:
    /// Replaces an agreed value if it is the expected one, and returns the value that holds then.
    ReplaceAgreed { name: String, expected: Secret, value: Secret },
    /// Refuses, for ever, the certificates of a node's name that were issued before this time, in seconds since 1970.
    RefuseCertificates { name: String, issued_before: u64 },

    // Since version 5:
    /// Adds duties that a session accepts, because some member didn't know them when the session was registered.
    AcceptDuties { node: NodeId, epoch: u64, duties: BTreeSet<Duty> },

    // Since version 6:
    /// Lets a draining session get duties and sensors again.
    UndrainSession { node: NodeId, epoch: u64 },
}

/// Makes a registration repeatable, and a late copy of an old one harmless. Otherwise such a copy would end a session
/// whose node relies on its leases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// Epoch of the node's latest session that the registering process knows. A live session with a higher epoch is
    /// newer than this registration, and stays.
    pub after: u64,
    /// Random number of this registration, the same in all repetitions.
    pub nonce: u64,
}

#[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
pub(crate) fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl Command {
    /// The version that a node must support to read the command.
    pub fn version(&self) -> u16 {
        match self {
            Self::UndrainSession { .. } => 6,
            Self::AcceptDuties { .. } => 5,
            Self::RegisterSession { duties, .. } if duties.contains(&Duty::Chatops) => 5,
            Self::ReplaceAgreed { .. } | Self::RefuseCertificates { .. } => 4,
            Self::WantSensors { pins, .. } if !pins.is_empty() => 3,
            Self::RegisterSession { lease_ms: 0, claim: None, .. } | Self::ExpireSession { term: 0, .. } => 1,
            Self::EndSession { .. } | Self::ReleaseDuty { .. } => 1,
            Self::RegisterSession { .. }
            | Self::ExpireSession { .. }
            | Self::SetVersion { .. }
            | Self::SetLeader { .. }
            | Self::SetLease { .. }
            | Self::SuspendSession { .. }
            | Self::ResumeSession { .. }
            | Self::DrainSession { .. }
            | Self::YieldDuty { .. }
            | Self::WantSensors { .. }
            | Self::ReleaseSensor { .. }
            | Self::AcquirePermit { .. }
            | Self::ReleasePermit { .. }
            | Self::RestorePermits { .. }
            | Self::InspectPermits { .. }
            | Self::Agree { .. } => 2,
        }
    }

    /// Returns `true` if the command may change the holders of duties or sensors, or what nodes have to do about them.
    pub const fn affects_leases(&self) -> bool {
        !matches!(
            self,
            Self::AcquirePermit { .. }
                | Self::ReleasePermit { .. }
                | Self::RestorePermits { .. }
                | Self::InspectPermits { .. }
                | Self::Agree { .. }
                | Self::ReplaceAgreed { .. }
                | Self::RefuseCertificates { .. }
        )
    }

    /// The term in which the leader decided this according to its session deadlines. In an entry of another term the
    /// command is void, because that term's leader may have accepted renewals since. (Version 1 doesn't contain the
    /// term.)
    pub const fn decided_in(&self) -> Option<u64> {
        match self {
            Self::ExpireSession { term, .. } | Self::SuspendSession { term, .. } if *term > 0 => Some(*term),
            _ => None,
        }
    }

    /// The version that the members must have agreed on before the command may be proposed. The agreement itself needs
    /// none; the leader proposes it when all members can read it.
    pub fn needs(&self) -> u16 {
        match self {
            Self::SetVersion { .. } => 1,
            other => other.version(),
        }
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A command is serialised as an object with its kind as the only key.
        let command = serde_json::to_value(self).map_err(|_| fmt::Error)?;
        for (kind, fields) in command.as_object().into_iter().flatten() {
            f.write_str(kind)?;
            for (name, value) in fields.as_object().into_iter().flatten() {
                match (name.as_str(), value) {
                    ("node", Value::Number(node)) => write!(f, " node={:x}", node.as_u64().unwrap_or_default())?,
                    ("duty", _) | (_, Value::Number(_)) => write!(f, " {name}={value}")?,
                    _ => {}
                }
            }
        }
        Ok(())
    }
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A command with its version, as written to the log.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub struct Proposal {
    pub v: u16,
    pub command: Command,
}

impl Proposal {
    pub fn new(command: Command) -> Self {
        Self { v: command.version(), command }
    }
}

impl<'de> Deserialize<'de> for Proposal {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        struct Wire {
            v: u16,
            command: Value,
        }
        let wire = Wire::deserialize(deserializer)?;
        if wire.v == 0 || wire.v > COMMAND_VERSION {
            let text = format!("command version {} is not known to this release (up to {COMMAND_VERSION})", wire.v);
            return Err(serde::de::Error::custom(text));
        }
        let command = serde_json::from_value(wire.command).map_err(serde::de::Error::custom)?;
        Ok(Self { v: wire.v, command })
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.command.fmt(f)
    }
}

impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response {
    /// No further result; also for entries without a command.
    Done,
    Session {
        epoch: u64,
    },
    /// The request holds a permit.
    #[serde(rename = "Granted")]
    PermitGrant {
        token: u64,
        slot: u32,
    },
    /// The request waits behind `ahead` others.
    Queued {
        ahead: u32,
    },
    Refused(CommandError),
    Agreed(Secret),
    Holders(Vec<PermitRecord>),
}

/// Holder of a permit. `Debug` omits the name, as in [`Command`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PermitRecord {
    pub request: String,
    pub slot: u32,
    pub token: u64,
}

impl fmt::Debug for PermitRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PermitRecord").field("slot", &self.slot).field("token", &self.token).finish_non_exhaustive()
    }
}

/// Reason why the state machine rejected a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum CommandError {
    #[error("the session has ended")]
    SessionEnded,
    #[error("the duty is not held under this epoch")]
    DutyNotHeld,
    #[error("no permit is free")]
    Busy,
    #[error("too many waiters for this permit")]
    TooManyWaiters,
    #[error("a key must have 1 to 512 bytes, and a limit must be at least 1")]
    BadKey,
    #[error("the decision is out of date")]
    #[serde(rename = "OutOfDate")]
    StaleCommand,
    #[error("the sensor is not held under this epoch")]
    SensorNotHeld,
    #[error("too many or too large: at most 10000 sensors, 64 agreed values of 16 KiB")]
    #[serde(rename = "TooMuch")]
    LimitExceeded,
}

impl CommandError {
    pub fn is_retryable(self) -> bool {
        matches!(self, Self::SessionEnded | Self::Busy | Self::TooManyWaiters)
    }
}
