//! This node's membership in the Raft group: its session, its duties, and values that all nodes agree on.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use model::{Duty, Secret};
use raft::state::{RefusedCertificates, SENSOR_ROLE};
use raft::{ClusterOptions, Options, RaftGroup, TlsFiles};
use runners::python_script::interpreter;

use crate::cluster::reset::bootstraps_alone;
use crate::config::{Config, Role, read_secret};
use crate::data_dir::DataDir;
use crate::startup;

/// Timeout for the session of a single box, which normally takes milliseconds.
const SINGLE_NODE_READY_TIMEOUT: Duration = Duration::from_secs(30);
/// Time that one attempt waits for the group.
const READY_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
/// While the group isn't ready, one in this many attempts is logged.
const LOG_EVERY: u32 = 15;
/// Minimum TTL of a single box's session. No other node can take over, and the next start replaces the session at once;
/// so a machine that is suspended for a while doesn't lose its running executions.
const SINGLE_SESSION_TTL: Duration = Duration::from_secs(3_600);
/// Minimum lease of a single box's duties and sensors. No other node waits for its end, and renewals can be rare.
const SINGLE_LEASE: Duration = Duration::from_secs(3);
/// Time that a stopping node waits for others to take over.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);

/// Marks the session of a node that has no Python, among its roles.
pub const WITHOUT_PYTHON: &str = "without-python";

#[derive(Debug)]
pub struct Membership {
    /// Name of this node.
    pub name: String,
    pub group: RaftGroup,
    /// For a node of a cluster that runs actions or sensors and had no Python at its start: the reason.
    pub missing_python: Option<String>,
}

impl Membership {
    /// Opens the group. A node on its own has its session when this returns. A node of a cluster gets it by
    /// [`begin`](Self::begin), because duties and sensors come with it.
    pub async fn open(data: &DataDir, name: &str, config: &Config, revoked: RefusedCertificates) -> Result<Self> {
        let mut options = options(data, name, config)?;
        let mut missing_python = None;
        if config.cluster.is_on() && (config.node.has(Role::Runner) || config.node.has(Role::Sensors)) {
            missing_python = interpreter::resolve(config.runners.python.as_deref()).await.err().map(|error| error.0);
        }
        if let Some(reason) = &missing_python {
            tracing::warn!(reason, "this node leaves Python actions and sensors to other nodes");
            options.roles.insert(WITHOUT_PYTHON.to_owned());
        }
        if let Some(cluster) = &mut options.cluster {
            cluster.refused_certificates = revoked;
            if bootstraps_alone(&data.raft()) {
                cluster.bootstrap_expect = 1;
            }
        }
        let group = RaftGroup::open(options).await.context("can't open the consensus group")?;
        if !config.cluster.is_on() {
            group.wait_ready(SINGLE_NODE_READY_TIMEOUT).await.context("the consensus group isn't ready")?;
        }
        Ok(Self { name: name.to_owned(), group, missing_python })
    }

    /// Requests a session, because the node can now carry out duties and sensors, and waits until it has one.
    pub async fn begin(&self) {
        let mut attempts = 0_u32;
        while let Err(error) = self.group.wait_ready(READY_ATTEMPT_TIMEOUT).await {
            if attempts.is_multiple_of(LOG_EVERY) {
                let why = self.group.health_check().err().unwrap_or(error);
                tracing::warn!(error = %why, "waiting for the consensus group");
            }
            attempts += 1;
        }
    }

    /// Returns the value that the cluster has agreed on for this name; `proposal` if there was none. Waits for a
    /// leader.
    pub async fn agree(&self, name: &str, proposal: Vec<u8>) -> Result<Vec<u8>> {
        let mut backoff = startup::backoff();
        loop {
            match self.group.agree(name, proposal.clone()).await {
                Ok(value) => return Ok(value),
                Err(error) if error.is_retryable() => {
                    let why = self.group.health_check().err().unwrap_or(error);
                    tracing::info!(name, error = %why, "the cluster hasn't agreed yet");
                    tokio::time::sleep(backoff.next_delay()).await;
                }
                Err(error) => return Err(error).with_context(|| format!("the cluster can't agree on '{name}'")),
            }
        }
    }

    /// Returns the sensors that have a node of their own (single-sensor mode).
    pub fn dedicated_sensors(&self) -> BTreeSet<String> {
        let sessions = self.group.status().sessions;
        let roles = sessions.iter().flat_map(|session| &session.roles);
        roles.filter_map(|role| role.strip_prefix(SENSOR_ROLE)).map(str::to_owned).collect()
    }

    /// Returns the names of the nodes that aren't known to lack Python; `None` if none is.
    pub fn python_nodes(&self) -> Option<BTreeSet<String>> {
        let sessions = self.group.status().sessions.into_iter();
        let lacking = sessions.filter(|session| session.roles.iter().any(|role| role == WITHOUT_PYTHON));
        let mut lacking: BTreeSet<String> = lacking.map(|session| session.node).collect();
        // This node's session may be missing, or be that of its previous start.
        lacking.remove(&self.name);
        lacking.extend(self.missing_python.is_some().then(|| self.name.clone()));
        (!lacking.is_empty()).then(|| &BTreeSet::from_iter(self.node_names()) - &lacking)
    }

    /// Returns the names of all members and of this node.
    pub fn node_names(&self) -> Vec<String> {
        let status = self.group.status();
        let members = status.members.into_iter().map(|member| member.name);
        let names: BTreeSet<String> = members.chain([status.node_name]).collect();
        names.into_iter().collect()
    }

    /// Tells the group that a sensor was stopped here. If that fails, the group learns it when the lease expires.
    pub async fn release_sensor(&self, sensor: &str, epoch: u64) {
        if let Err(error) = self.group.release_sensor(sensor, epoch).await {
            tracing::debug!(sensor, epoch, %error, "the release of a sensor was not accepted");
        }
    }

    /// Hands duties, sensors and the leadership over to other nodes, if there are any. The session stays.
    pub async fn drain(&self) {
        match tokio::time::timeout(DRAIN_TIMEOUT, self.group.drain()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(%error, "the duties can't be handed over; their leases will expire"),
            Err(_) => tracing::warn!("the duties could not be handed over in time; their leases will expire"),
        }
    }
}

fn options(data: &DataDir, name: &str, config: &Config) -> Result<Options> {
    let Config { raft, node, sensors, timers, .. } = config;
    let (minimum_lease, minimum_ttl) =
        if config.cluster.is_on() { (Duration::ZERO, Duration::ZERO) } else { (SINGLE_LEASE, SINGLE_SESSION_TTL) };
    let has_chat = config.chat_service().is_some();
    let roles = node.roles.iter().filter(|role| **role != Role::Chatops || has_chat);
    let roles = roles.map(|role| role.name().to_owned());
    let only = sensors.only.iter().map(|sensor| format!("{SENSOR_ROLE}{sensor}"));
    let is_accepted = |duty: &Duty| match duty {
        Duty::Timers => node.has(Role::Timers) && timers.enable,
        Duty::GarbageCollector | Duty::BackupScheduler => node.has(Role::Scheduler),
        Duty::Chatops => has_chat,
    };
    Ok(Options {
        heartbeat: raft.heartbeat.0,
        election_min: raft.election_min.0,
        election_max: raft.election_max.0,
        lease: raft.lease.0.max(minimum_lease),
        session_ttl: raft.session_ttl.0.max(minimum_ttl),
        roles: roles.chain(only).chain(crate::pools::session_roles(config)).collect(),
        duties: Duty::ALL.into_iter().filter(is_accepted).collect(),
        cluster: cluster(config)?,
        ..Options::new(data.raft(), name)
    })
}

/// Returns the options for finding the other nodes; `None` if the node is on its own.
pub fn cluster(config: &Config) -> Result<Option<ClusterOptions>> {
    let section = &config.cluster;
    let Some(listen) = section.listen else { return Ok(None) };
    // Unless other paths are given, certificates that the node requests or issues are stored in the data directory.
    let file = |path: &Option<PathBuf>, name: &str| {
        path.clone().unwrap_or_else(|| config.node.data_dir.join("pki").join(name))
    };
    let tls = TlsFiles {
        ca: file(&section.ca_file, "ca.pem"),
        cert: file(&section.cert_file, "cert.pem"),
        key: file(&section.key_file, "key.pem"),
    };
    let join_token = read_secret("cluster.join_token", &section.join_token, &section.join_token_file);
    let advertise = section.advertised().unwrap_or_else(|| listen.to_string());
    Ok(Some(ClusterOptions {
        bootstrap_expect: section.bootstrap_expect,
        voter: config.node.has(Role::Raft),
        max_voters: section.max_voters,
        join_token: config.located(join_token)?.map(Secret::new),
        ca_key: section.ca_key_file.clone(),
        is_self_issued: section.is_self_issued(),
        ephemeral_timeout: section.ephemeral.then_some(section.ephemeral_timeout.0),
        ..ClusterOptions::new(listen, advertise, tls, section.peers.clone())
    }))
}
