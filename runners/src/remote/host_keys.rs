//! Verification of host keys.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use russh::keys::{Algorithm, PublicKey};

use super::known_hosts::{KnownKey, keys_of};
use super::options::HostKeyPolicy;

/// Reason why a host's key is rejected.
#[derive(Debug, thiserror::Error)]
pub enum HostKeyError {
    #[error("there is no file of known hosts to check the host's key against")]
    NoFile,
    #[error("{}: {error}", file.display())]
    Inaccessible { file: PathBuf, error: std::io::Error },
    #[error("The host's key {fingerprint} is revoked in {}", file.display())]
    Revoked { fingerprint: String, file: PathBuf },
    #[error(
        "The host's key has changed: {fingerprint} is not the one in {}. If this is expected, remove the old entry",
        file.display()
    )]
    Changed { fingerprint: String, file: PathBuf },
    #[error("The host is not known: its key {fingerprint} is not in {}", file.display())]
    Unknown { fingerprint: String, file: PathBuf },
    #[error(transparent)]
    Aborted(#[from] tokio::task::JoinError),
}

/// Checks keys against a file in the format of OpenSSH's `known_hosts`. Clones share the lock for adding hosts.
#[derive(Debug, Clone)]
pub struct HostKeys {
    policy: HostKeyPolicy,
    file: Option<PathBuf>,
    lock: Arc<Mutex<()>>,
}

impl HostKeys {
    pub fn new(policy: HostKeyPolicy, file: Option<PathBuf>) -> Self {
        Self { policy, file, lock: Arc::default() }
    }

    /// Returns the algorithms of a host's known keys, to request those first: another key would count as changed.
    pub async fn known_algorithms(&self, host: &str, port: u16) -> Vec<Algorithm> {
        let Some(file) = self.file.clone().filter(|_| self.policy != HostKeyPolicy::Off) else { return Vec::new() };
        let host = host.to_owned();
        let read = tokio::task::spawn_blocking(move || known(&host, port, &file)).await;
        let keys = read.ok().and_then(Result::ok).unwrap_or_default();
        keys.iter().filter(|known| !known.is_revoked).map(|known| known.key.algorithm()).collect()
    }

    /// Checks a host's key.
    pub async fn check(&self, host: &str, port: u16, key: &PublicKey) -> Result<(), HostKeyError> {
        if self.policy == HostKeyPolicy::Off {
            return Ok(());
        }
        let (this, host, key) = (self.clone(), host.to_owned(), key.clone());
        tokio::task::spawn_blocking(move || this.check_now(&host, port, &key)).await?
    }

    fn check_now(&self, host: &str, port: u16, key: &PublicKey) -> Result<(), HostKeyError> {
        let Some(file) = &self.file else {
            return Err(HostKeyError::NoFile);
        };
        let _guard = self.lock.lock();
        let inaccessible = |error| HostKeyError::Inaccessible { file: file.clone(), error };
        let known = known(host, port, file).map_err(inaccessible)?;
        let fingerprint = key.fingerprint(russh::keys::HashAlg::Sha256).to_string();
        let mut same = known.iter().filter(|known| known.key.key_data() == key.key_data()).peekable();
        if same.peek().is_some() {
            return match same.any(|known| known.is_revoked) {
                true => Err(HostKeyError::Revoked { fingerprint, file: file.clone() }),
                false => Ok(()),
            };
        }
        if known.iter().any(|known| !known.is_revoked) {
            return Err(HostKeyError::Changed { fingerprint, file: file.clone() });
        }
        if self.policy == HostKeyPolicy::Strict {
            return Err(HostKeyError::Unknown { fingerprint, file: file.clone() });
        }
        learn(host, port, key, file).map_err(inaccessible)
    }
}

/// Reads the keys of a host. A missing file has none.
fn known(host: &str, port: u16, file: &Path) -> std::io::Result<Vec<KnownKey>> {
    match std::fs::read(file) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
        read => Ok(keys_of(&file_name(host, port), &String::from_utf8_lossy(&read?))),
    }
}

/// Returns the name of a host in the file.
fn file_name(host: &str, port: u16) -> String {
    if port == super::target::SSH_PORT { host.to_owned() } else { format!("[{host}]:{port}") }
}

fn learn(host: &str, port: u16, key: &PublicKey, file: &Path) -> std::io::Result<()> {
    if let Some(parent) = file.parent() {
        std::fs::create_dir_all(parent)?;
    }
    let text = key.to_openssh().map_err(std::io::Error::other)?;
    let name = file_name(host, port);
    let complete = std::fs::read(file).map_or(true, |old| old.last().is_none_or(|last| *last == b'\n'));
    let gap = if complete { "" } else { "\n" };
    let mut opened = std::fs::OpenOptions::new().append(true).create(true).open(file)?;
    // A single write, because other processes may append to the file at the same time.
    opened.write_all(format!("{gap}{name} {text}\n").as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ";
    const TWO: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA6rWI3G1sz07DnfFlrouTcysQlj2P+jpNSOEWD9OJ3X";

    fn key(text: &str) -> PublicKey {
        PublicKey::from_openssh(text).unwrap()
    }

    #[tokio::test]
    async fn policies() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("ssh/known_hosts");
        let with = |policy| HostKeys::new(policy, Some(file.clone()));
        assert!(with(HostKeyPolicy::Strict).check("h", 22, &key(ONE)).await.is_err());
        assert!(with(HostKeyPolicy::Off).check("h", 22, &key(ONE)).await.is_ok());
        assert!(!file.exists());
        let accepting = with(HostKeyPolicy::AcceptNew);
        assert!(accepting.check("h", 22, &key(ONE)).await.is_ok());
        assert!(accepting.check("h", 2222, &key(TWO)).await.is_ok());
        assert!(with(HostKeyPolicy::Strict).check("h", 22, &key(ONE)).await.is_ok());
        assert!(with(HostKeyPolicy::Strict).check("h", 2222, &key(TWO)).await.is_ok());
        let changed = accepting.check("h", 22, &key(TWO)).await.unwrap_err().to_string();
        assert!(changed.contains("has changed"), "{changed}");
        assert!(with(HostKeyPolicy::Off).check("h", 22, &key(TWO)).await.is_ok());
        assert_eq!(accepting.known_algorithms("h", 22).await, [Algorithm::Ed25519]);
        assert_eq!(std::fs::read_to_string(&file).unwrap().lines().count(), 2);
        std::fs::write(&file, format!("@revoked * {TWO}\n*.example.org {ONE}\n")).unwrap();
        assert!(with(HostKeyPolicy::Strict).check("a.example.org", 22, &key(ONE)).await.is_ok());
        let revoked = accepting.check("new", 22, &key(TWO)).await.unwrap_err().to_string();
        assert!(revoked.contains("is revoked"), "{revoked}");
        // A revoked key doesn't make a host known.
        assert!(accepting.check("new", 22, &key(ONE)).await.is_ok());
    }
}
