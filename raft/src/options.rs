//! Options of a [`RaftGroup`](crate::RaftGroup), and their limits.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use model::{Duty, Safeguard, Secret};
use serde::{Deserialize, Serialize};

use crate::error::RaftError;
use crate::group::LeaseLimits;
use crate::state::RefusedCertificates;

/// Options of a node's membership in the group.
///
/// A follower without contact to the leader for `election_max` plus a random time between `election_min` and
/// `election_max` asks the others for their votes. It leaves out the random time if the leader also rejects
/// connections, because its process has ended. With the defaults there is a new leader within a second, which
/// `squall-bench cluster failover` measures, and busy machines cause no needless elections.
#[derive(Debug, Clone)]
pub struct Options {
    /// The group's own directory, which contains `identity.json` and `raft.redb`. Created if missing.
    pub data_dir: PathBuf,
    /// The node's name, as in [`model::Session::node`].
    pub node_name: String,
    /// Roles of the node. They appear in [`Status`](crate::Status), and determine whether it runs sensors.
    pub roles: BTreeSet<String>,
    /// Duties that this node accepts.
    pub duties: BTreeSet<Duty>,
    pub heartbeat: Duration,
    pub election_min: Duration,
    pub election_max: Duration,
    /// Time for which a session stays live after its last accepted renewal, by the leader's clock. Long enough that a
    /// busy node doesn't lose the executions that it runs.
    pub session_ttl: Duration,
    /// Time for which duties and sensors stay with the node after that renewal. Short, so that they soon move from a
    /// dead node. At most `session_ttl`.
    pub lease: Duration,
    /// Time by which the node stops earlier than the lease ends, by its own clock.
    pub lease_margin: Duration,
    /// The same for the session.
    pub session_margin: Duration,
    /// Timeout of one proposal.
    pub request_timeout: Duration,
    /// Number of entries after which a snapshot is made.
    pub snapshot_after: u64,
    /// Number of entries before the snapshot that stay in the log.
    pub keep_entries: u64,
    /// Size of redb's page cache in bytes.
    pub cache_bytes: usize,
    /// Connection to other nodes; `None` for a group of one that no node can join.
    pub cluster: Option<ClusterOptions>,
}

/// Options of a node in a group of several.
#[derive(Debug, Clone)]
pub struct ClusterOptions {
    /// Address on which this node listens for other nodes.
    pub listen: SocketAddr,
    /// `host:port` at which other nodes reach this one.
    pub advertise: String,
    pub tls: TlsFiles,
    /// Number of nodes that bootstrap a group: as soon as so many nodes without a log that want to vote see each other.
    /// Must be the same on all nodes.
    pub bootstrap_expect: u32,
    /// `host:port` of the nodes to call first; may include this node.
    pub peers: Vec<String>,
    /// `true` for a voter. A learner replicates the log and can do everything else.
    pub voter: bool,
    /// Maximum number of voters, applied while this node leads; further nodes stay learners.
    pub max_voters: u32,
    /// Lets a node without a certificate request one; see [`crate::pki::mint_token`].
    pub join_token: Option<Secret>,
    /// The authority's key, on nodes that issue certificates for join tokens.
    pub ca_key: Option<PathBuf>,
    /// The node issues its own certificate with `ca_key`, into the files of `tls`.
    pub is_self_issued: bool,
    /// Makes a learner ephemeral: it joins as a new member at each start and leaves when it stops. The leader removes
    /// it after this time without contact.
    pub ephemeral_timeout: Option<Duration>,
    /// Certificates that are refused in addition to those that the group knows: a former group has removed their nodes.
    pub refused_certificates: RefusedCertificates,
}

/// PEM files, reloaded when they change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TlsFiles {
    /// Certificate of the cluster's authority, or several while it is being replaced.
    pub ca: PathBuf,
    /// This node's certificate, followed by intermediate ones. Its common name must be the node's name.
    pub cert: PathBuf,
    pub key: PathBuf,
}

impl ClusterOptions {
    /// Options of a voter in a group of three.
    pub fn new(listen: SocketAddr, advertise: impl Into<String>, tls: TlsFiles, peers: Vec<String>) -> Self {
        Self {
            listen,
            advertise: advertise.into(),
            tls,
            bootstrap_expect: 3,
            peers,
            voter: true,
            max_voters: 5,
            join_token: None,
            ca_key: None,
            is_self_issued: false,
            ephemeral_timeout: None,
            refused_certificates: RefusedCertificates::default(),
        }
    }
}

impl Options {
    pub fn new(data_dir: impl Into<PathBuf>, node_name: impl Into<String>) -> Self {
        Self {
            data_dir: data_dir.into(),
            node_name: node_name.into(),
            roles: BTreeSet::new(),
            duties: Duty::ALL.into_iter().collect(),
            heartbeat: Duration::from_millis(100),
            election_min: Duration::from_millis(300),
            election_max: Duration::from_millis(500),
            session_ttl: Duration::from_secs(3),
            lease: Duration::from_secs(1),
            lease_margin: Duration::from_millis(100),
            session_margin: Duration::from_millis(200),
            request_timeout: Duration::from_secs(5),
            snapshot_after: 2_000,
            keep_entries: 200,
            cache_bytes: 2 << 20,
            cluster: None,
        }
    }

    pub(crate) fn is_ephemeral(&self) -> bool {
        self.cluster.as_ref().is_some_and(|cluster| cluster.ephemeral_timeout.is_some())
    }

    /// Interval between renewals. It is short compared with the lease, so that the leases of other nodes outlast the
    /// election of a new leader.
    pub(crate) fn renew_every(&self) -> Duration {
        self.lease.saturating_sub(self.lease_margin) / 6
    }

    /// First timeout of a renewal, after which there is time for two others.
    pub(crate) fn renewal_timeout(&self) -> Duration {
        self.lease.saturating_sub(self.lease_margin) / 3
    }

    /// Time for which a renewal counts for this node.
    pub(crate) fn limits(&self) -> LeaseLimits {
        let limits = LeaseLimits {
            session: self.session_ttl.saturating_sub(self.session_margin),
            lease: self.lease.saturating_sub(self.lease_margin),
        };
        if Safeguard::LeaseMargin.is_on() {
            return limits;
        }
        LeaseLimits { session: limits.session * 10, lease: limits.lease * 10 }
    }

    pub(crate) fn validate(&self) -> Result<(), RaftError> {
        let margins = [self.lease_margin, self.session_margin];
        let has_margins = margins.iter().all(|margin| self.lease >= *margin * 2 && !margin.is_zero());
        let is_voter = self.cluster.as_ref().is_none_or(|cluster| cluster.voter);
        let rules = [
            ("ephemeral_timeout", !(is_voter && self.is_ephemeral()), "a voter can't be ephemeral"),
            ("node_name", (1..=255).contains(&self.node_name.len()), "must have 1 to 255 bytes"),
            ("heartbeat", self.heartbeat >= Duration::from_millis(10), "must be at least 10 ms"),
            ("election_min", self.election_min > self.heartbeat * 2, "must be more than two heartbeats"),
            ("election_max", self.election_max > self.election_min, "must be more than election_min"),
            ("lease", has_margins, "must be at least twice each margin, and the margins more than zero"),
            ("session_ttl", self.session_ttl >= self.lease, "must be at least the lease"),
        ];
        match rules.into_iter().find(|(_, is_met, _)| !is_met) {
            Some((name, _, reason)) => Err(RaftError::Option { name, reason: reason.to_owned() }),
            None => Ok(()),
        }
    }
}

pub(crate) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_valid_and_invalid_timings_name_the_option() {
        let good = Options::new("x", "n");
        good.validate().unwrap();
        let invalid = Options { lease: Duration::from_millis(300), ..good.clone() };
        assert!(invalid.validate().unwrap_err().to_string().contains("'lease'"));
        let invalid = Options { election_max: good.election_min, ..good };
        assert!(invalid.validate().unwrap_err().to_string().contains("'election_max'"));
    }
}
