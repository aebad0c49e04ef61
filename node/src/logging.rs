//! Structured logs on standard error.

use std::fmt::{Debug, Write};

use anyhow::Result;
use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::EnvFilter;
use tracing_subscriber::layer::{Context, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;

use crate::config::{Config, LogFormat};

/// Libraries that log secrets at their more verbose levels (Kerberos session keys).
const QUIET: [&str; 2] = ["sspi=warn", "picky_krb=warn"];

/// Warnings and errors of libraries that tell an operator nothing: their target, and the texts that identify them.
const NOISE: &[(&str, &[&str])] = &[
    // A new group's first entry is written in term 0, and its first leader, elected in term 1, ignores that the write has
    // ended.
    ("openraft::core::raft_core", &["msg sent by vote: <T0-", "(LocalIO Notification)"]),
    // Each failed call to another node, many times a second. The group reports such a node itself, at a limited rate.
    ("openraft::core::raft_core", &["while requesting pre-vote, error"]),
    ("openraft::core::heartbeat::failure_log", &["heartbeat failed"]),
    ("openraft::replication", &["recv RPCError"]),
    ("openraft::engine::handler::replication_handler", &["update progress error"]),
    // Calls that are under way when the consensus stops. If it has failed, other lines have the cause.
    ("openraft::raft::raft_inner", &["error: raft stopped"]),
    ("openraft::raft::raft_inner", &["failed to receive from RaftCore"]),
    ("openraft::raft::stream_append", &["RaftCore stopped: raft stopped"]),
    ("openraft::core::heartbeat::worker", &["to RaftCore; when:"]),
    // The answer by which the bus recognises a broker that is recent enough.
    ("lapin::channel", &["invalid arg 'x-dead-letter-strategy' for queue 'amq.gen-"]),
];

/// Installs the subscriber for the rest of the process.
pub fn init(config: &Config) -> Result<()> {
    let filter = config.located(config.log.filter())?;
    let quiet = QUIET.iter().filter_map(|quiet| quiet.parse().ok());
    let filter = quiet.fold(filter, EnvFilter::add_directive);
    let registry = tracing_subscriber::registry().with(filter).with(WithoutNoise);
    let layer = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    match config.log.format {
        LogFormat::Text => registry.with(layer.with_ansi(false)).try_init()?,
        LogFormat::Json => registry.with(layer.json().flatten_event(true)).try_init()?,
    }
    Ok(())
}

/// Leaves out the [`NOISE`].
struct WithoutNoise;

impl<S: Subscriber> Layer<S> for WithoutNoise {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if *metadata.level() > Level::WARN || NOISE.iter().all(|(target, _)| *target != metadata.target()) {
            return true;
        }
        let mut fields = String::new();
        // Writing to a string can't fail.
        event.record(&mut |_: &Field, value: &dyn Debug| write!(fields, "{value:?} ").unwrap_or_default());
        !is_noise(metadata.target(), &fields)
    }
}

fn is_noise(target: &str, fields: &str) -> bool {
    NOISE.iter().any(|(noisy, texts)| *noisy == target && texts.iter().all(|text| fields.contains(text)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stop_of_the_consensus_is_left_out_but_its_failure_is_not() {
        assert!(is_noise("openraft::raft::raft_inner", "recv_msg: error: raft stopped"));
        assert!(!is_noise("openraft::raft::raft_inner", "recv_msg: error: panicked"));
    }

    #[test]
    fn only_the_warning_about_the_first_term_is_left_out() {
        let is_left_out = |message: &str| is_noise("openraft::core::raft_core", message);
        let message = |term: u64| format!("ignored: msg sent by vote: <T{term}-N97:Q>; when (LocalIO Notification)");
        assert!(is_left_out(&message(0)));
        assert!(!is_left_out(&message(1)));
        assert!(!is_left_out("timeout while requesting Vote"));
    }
}
