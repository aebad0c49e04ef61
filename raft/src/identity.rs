//! The node and cluster to which a data directory belongs, in `identity.json`. The file is written once and checked at
//! every start.
//!
//! A node's id must never be used with another log, because a node that has lost its vote could vote twice. So a
//! directory without its log, or with a damaged or foreign identity, is rejected rather than repaired.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::error::RaftError;
use crate::state::NodeId;

const FORMAT_VERSION: u16 = 1;
pub(crate) const FILE_NAME: &str = "identity.json";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    pub cluster_id: String,
    pub node_id: NodeId,
    /// The log was created; from then on it must exist.
    pub has_log: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct IdentityFile {
    format: u16,
    cluster_id: String,
    /// 16 hex digits, because many tools lose digits of large JSON numbers.
    node_id: String,
    has_log: bool,
    /// First 8 bytes of the SHA-256 of the other fields, in hex. Detects damage and editing mistakes.
    check: String,
}

impl Identity {
    /// Generates the identity of a new node in the given cluster, or in a new one.
    pub fn generate(cluster_id: Option<&str>) -> Self {
        let cluster_id = cluster_id.map_or_else(|| hex(rand::random()), str::to_owned);
        // 0 is reserved, and 63 bits are positive in every language.
        let node_id = (rand::random::<u64>() >> 1).max(1);
        Self { cluster_id, node_id, has_log: false }
    }

    pub fn node_hex(&self) -> String {
        hex(self.node_id)
    }

    pub fn exists(dir: &Path) -> bool {
        dir.join(FILE_NAME).symlink_metadata().is_ok()
    }

    /// Reads the directory's identity, or creates one for the given cluster or a new one. Blocks.
    pub fn load_or_create(dir: &Path, cluster: Option<&str>) -> Result<Self, RaftError> {
        let path = dir.join(FILE_NAME);
        let refuse = |reason: String| RaftError::Identity { path: path.clone(), reason };
        fs::create_dir_all(dir).map_err(|error| refuse(format!("can't create the directory: {error}")))?;
        match fs::read(&path) {
            Ok(bytes) => Self::decode(&bytes).map_err(refuse),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                if log_path(dir).symlink_metadata().is_ok() {
                    return Err(refuse("is missing, but a log exists; restore the file".to_owned()));
                }
                let identity = Self::generate(cluster);
                identity.save(dir)?;
                Ok(identity)
            }
            Err(error) => Err(refuse(format!("can't be read: {error}"))),
        }
    }

    /// Replaces the file atomically and durably. Blocks.
    pub fn save(&self, dir: &Path) -> Result<(), RaftError> {
        let path = dir.join(FILE_NAME);
        let replaced = self.encode().and_then(|bytes| files::replace(&path, &bytes, 0o644));
        replaced.map_err(|error| RaftError::Storage(format!("{}: {error}", path.display())))
    }

    fn check(&self) -> String {
        let text = format!("{FORMAT_VERSION} {} {} {}", self.cluster_id, self.node_hex(), self.has_log);
        hex::encode(Sha256::digest(text))[..16].to_owned()
    }

    fn encode(&self) -> io::Result<Vec<u8>> {
        let file_content = IdentityFile {
            format: FORMAT_VERSION,
            cluster_id: self.cluster_id.clone(),
            node_id: self.node_hex(),
            has_log: self.has_log,
            check: self.check(),
        };
        let mut bytes = serde_json::to_vec_pretty(&file_content)?;
        bytes.push(b'\n');
        Ok(bytes)
    }

    fn decode(bytes: &[u8]) -> Result<Self, String> {
        let file_content: IdentityFile =
            serde_json::from_slice(bytes).map_err(|error| format!("is damaged: {error}"))?;
        if file_content.format != FORMAT_VERSION {
            return Err(format!("format {} is not known to this release", file_content.format));
        }
        let node_id = u64::from_str_radix(&file_content.node_id, 16).map_err(|_| "is damaged: node_id".to_owned())?;
        let identity = Self { cluster_id: file_content.cluster_id, node_id, has_log: file_content.has_log };
        if identity.check() != file_content.check {
            return Err("is damaged: checksum mismatch".to_owned());
        }
        Ok(identity)
    }
}

pub fn log_path(dir: &Path) -> PathBuf {
    dir.join("raft.redb")
}

/// Returns `true` if a process has the log in this directory open. Blocks.
pub fn is_in_use(dir: &Path) -> bool {
    matches!(redb::ReadOnlyDatabase::open(log_path(dir)), Err(redb::DatabaseError::DatabaseAlreadyOpen))
}

/// Returns an id as 16 hex digits.
pub(crate) fn hex(number: u64) -> String {
    format!("{number:016x}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identity_is_stable_and_damage_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let created = Identity::load_or_create(dir.path(), None).unwrap();
        assert_eq!(Identity::load_or_create(dir.path(), Some("other")).unwrap(), created);

        let path = dir.path().join(FILE_NAME);
        let text = fs::read_to_string(&path).unwrap();
        for damage in [text.replacen(&created.node_hex()[..4], "dead", 1), text[..20].to_owned(), String::new()] {
            fs::write(&path, damage).unwrap();
            let error = Identity::load_or_create(dir.path(), None).unwrap_err().to_string();
            assert!(error.contains("damaged"), "{error}");
        }
        fs::remove_file(&path).unwrap();
        fs::write(log_path(dir.path()), b"x").unwrap();
        let error = Identity::load_or_create(dir.path(), None).unwrap_err().to_string();
        assert!(error.contains("a log exists"), "{error}");
    }

    #[test]
    fn generated_identities_differ() {
        let (one, two) = (Identity::generate(None), Identity::generate(Some("c")));
        assert_ne!(one.node_id, two.node_id);
        assert_eq!(two.cluster_id, "c");
    }
}
