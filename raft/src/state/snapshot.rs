//! The state in serialised form, with a format version. Old formats stay readable; there are samples in `testdata/`.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{COMMAND_VERSION, State};

/// Highest format that this release can read. Snapshots are written in the version that the members have agreed on, see
/// [`State::format`].
pub const SNAPSHOT_FORMAT: u16 = COMMAND_VERSION;

#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    #[error("the snapshot can't be read: {0}")]
    Damaged(#[from] serde_json::Error),
    #[error("snapshot format {0} is not known to this release (up to {SNAPSHOT_FORMAT})")]
    Format(u16),
}

#[derive(Serialize, Deserialize)]
struct Snapshot<S> {
    format: u16,
    state: S,
}

impl State {
    pub fn to_snapshot(&self) -> Result<Vec<u8>, SnapshotError> {
        Ok(serde_json::to_vec(&Snapshot { format: self.agreed_version(), state: self })?)
    }

    pub fn from_snapshot(bytes: &[u8]) -> Result<Self, SnapshotError> {
        // Only a known format has a state that this release can read.
        let read: Snapshot<Value> = serde_json::from_slice(bytes)?;
        if read.format == 0 || read.format > SNAPSHOT_FORMAT {
            return Err(SnapshotError::Format(read.format));
        }
        Ok(serde_json::from_value(read.state)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{Command, PermitRecord, Proposal, Response, Secret};

    /// Applies recorded commands, and compares the result with the recorded snapshot.
    fn assert_samples_decode(commands: &str, snapshot: &str) -> (State, usize) {
        let mut state = State::default();
        let mut count = 0;
        for line in commands.lines() {
            let proposal: Proposal = serde_json::from_str(line).unwrap();
            assert_eq!(serde_json::to_string(&proposal).unwrap(), line, "the encoding of a version has changed");
            assert_eq!(proposal.v, proposal.command.version());
            state.apply(&proposal.command);
            count += 1;
        }
        let written = String::from_utf8(state.to_snapshot().unwrap()).unwrap();
        assert_eq!(written, snapshot.trim(), "the meaning of a version has changed");
        assert_eq!(State::from_snapshot(snapshot.trim().as_bytes()).unwrap().hash(), state.hash());
        (state, count)
    }

    /// The recorded files of each version must stay readable, with the same meaning.
    #[test]
    fn version_1_samples_decode() {
        let commands = include_str!("../../testdata/commands-v1.jsonl");
        let (state, count) = assert_samples_decode(commands, include_str!("../../testdata/snapshot-v1.json"));
        assert_eq!((count, state.agreed_version()), (4, 1));
    }

    #[test]
    fn version_2_samples_decode() {
        let commands = include_str!("../../testdata/commands-v2.jsonl");
        let (state, count) = assert_samples_decode(commands, include_str!("../../testdata/snapshot-v2.json"));
        assert_eq!((count, state.agreed_version()), (21, 2));
    }

    #[test]
    fn version_3_samples_decode() {
        let commands = include_str!("../../testdata/commands-v3.jsonl");
        let (state, count) = assert_samples_decode(commands, include_str!("../../testdata/snapshot-v3.json"));
        assert_eq!((count, state.agreed_version()), (4, 3));
    }

    #[test]
    fn version_4_samples_decode() {
        let commands = include_str!("../../testdata/commands-v4.jsonl");
        let (state, count) = assert_samples_decode(commands, include_str!("../../testdata/snapshot-v4.json"));
        assert_eq!((count, state.agreed_version()), (6, 4));
    }

    #[test]
    fn version_5_samples_decode() {
        let commands = include_str!("../../testdata/commands-v5.jsonl");
        let (state, count) = assert_samples_decode(commands, include_str!("../../testdata/snapshot-v5.json"));
        assert_eq!((count, state.agreed_version()), (4, 5));
    }

    #[test]
    fn version_6_samples_decode() {
        let commands = include_str!("../../testdata/commands-v6.jsonl");
        let (state, count) = assert_samples_decode(commands, include_str!("../../testdata/snapshot-v6.json"));
        assert_eq!((count, state.agreed_version()), (4, 6));
    }

    #[test]
    fn newer_and_damaged_formats_are_rejected() {
        let newer = br#"{"format":99,"state":{"whatever":1}}"#;
        assert!(matches!(State::from_snapshot(newer), Err(SnapshotError::Format(99))));
        assert!(matches!(State::from_snapshot(b"{"), Err(SnapshotError::Damaged(_))));
        let newer = r#"{"v":99,"command":{"new_thing":{}}}"#;
        assert!(serde_json::from_str::<Proposal>(newer).unwrap_err().to_string().contains("version 99"));
    }

    #[test]
    fn log_texts_hide_keys_and_values() {
        let secret = "hunter2";
        let command = Command::AcquirePermit { key: secret.into(), limit: 1, request: secret.into(), wait: true };
        for text in [
            command.to_string(),
            format!("{command:?}"),
            format!("{:?}", Proposal::new(command.clone())),
            Command::Agree { name: "n".into(), value: Secret::new(secret.into()) }.to_string(),
            format!("{:?}", Response::Agreed(Secret::new(secret.into()))),
            Command::RestorePermits { key: secret.into(), limit: 1, holders: vec![(secret.into(), 0)] }.to_string(),
            format!("{:?}", Response::Holders(vec![PermitRecord { request: secret.into(), slot: 0, token: 1 }])),
            Command::ReleasePermit { key: secret.into(), request: secret.into() }.to_string(),
        ] {
            assert!(!text.contains(secret), "{text}");
        }
    }
}
