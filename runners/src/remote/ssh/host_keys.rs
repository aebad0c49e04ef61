//! Verification of host keys and host certificates.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::host::HostKey;
use parking_lot::Mutex;
use russh::Preferred;
use russh::keys::ssh_key::public::KeyData;
use russh::keys::{Algorithm, Certificate, HashAlg, PublicKeyOrCertificate};

use super::authenticate::is_current;
use super::known_hosts::{KeyRole, KnownHosts, KnownKey};
use super::patterns::matches_patterns;
use super::registered::RegisteredHost;
use super::route::HostTrust;
use crate::remote::options::HostKeyPolicy;
use crate::remote::target::SSH_PORT;

/// The ssh configuration may name another file for each host.
const MAX_INDEXED_FILES: usize = 1_000;

/// Reason why a host's key is rejected.
#[derive(Debug, thiserror::Error)]
pub enum HostKeyError {
    #[error("there is no file of known hosts to check the host's key against")]
    NoFile,
    #[error("{}: {error}. Check ssh.known_hosts", file.display())]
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
    #[error(
        "The host's key {reason}. If it is the right one, an administrator can run: st2 host trust {host} {fingerprint}"
    )]
    Untrusted { host: String, reason: String, fingerprint: String },
    /// The dialer connects again, and asks for another type.
    #[error("The host's {0} key isn't the trusted one")]
    OtherType(Algorithm),
    #[error("The host's key can't be checked: {0}")]
    Store(#[from] domain::DomainError),
    #[error("The host's certificate {0}")]
    Certificate(#[from] CertificateError),
    #[error(transparent)]
    Aborted(#[from] tokio::task::JoinError),
}

#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    #[error("has expired or isn't valid yet")]
    Outdated,
    #[error("isn't signed by an authority that is trusted for this host")]
    Untrusted,
    #[error("is a user's certificate, or has unknown critical options")]
    Unsuitable,
    #[error("isn't valid for the name {0}")]
    OtherName(String),
    #[error("has no principals. Sign the host's key again with: ssh-keygen -h -n {0}")]
    Unnamed(String),
}

/// Checks keys against files in the format of OpenSSH's `known_hosts`. Clones share the indexes of the files.
#[derive(Clone)]
pub struct HostKeys {
    policy: HostKeyPolicy,
    file: Option<PathBuf>,
    indexes: Arc<Mutex<Indexes>>,
}

type Indexes = HashMap<PathBuf, KnownHosts>;

/// The reason for which the files of known hosts accept a key.
#[derive(Debug, PartialEq, Eq)]
enum Accepted {
    ByAuthority,
    AsKey,
}

/// Checks the key of one host.
#[derive(Clone)]
pub struct HostVerifier {
    keys: HostKeys,
    other_files: Vec<PathBuf>,
    /// The host's name in certificates.
    principal: String,
    /// Its name in the files, which includes an unusual port.
    name: String,
    /// For a host with an alias: its name without that, under which the node may know it already.
    unaliased: Option<String>,
    registered: Option<Arc<RegisteredHost>>,
    /// Types of the keys that the host has just presented, and that weren't the trusted one.
    tried: Vec<Algorithm>,
}

impl HostKeys {
    pub fn new(policy: HostKeyPolicy, file: Option<PathBuf>) -> Self {
        Self { policy, file, indexes: Arc::default() }
    }

    pub fn verifier(&self, host: &str, port: u16, trust: &HostTrust) -> HostVerifier {
        let principal = trust.alias.as_deref().unwrap_or(host).to_ascii_lowercase();
        let own = if port == SSH_PORT { host.to_owned() } else { format!("[{host}]:{port}") }.to_ascii_lowercase();
        let (name, unaliased) = if trust.alias.is_some() { (principal.clone(), Some(own)) } else { (own, None) };
        let policy = match self.policy {
            _ if trust.is_strict => HostKeyPolicy::Strict,
            HostKeyPolicy::Off if trust.registered.is_some() => HostKeyPolicy::AcceptNew,
            policy => policy,
        };
        HostVerifier {
            keys: Self { policy, ..self.clone() },
            other_files: trust.files.clone(),
            registered: trust.registered.clone(),
            principal,
            name,
            unaliased,
            tried: Vec::new(),
        }
    }
}

/// An RSA key works with any hash.
fn has_type(types: &[Algorithm], algorithm: &Algorithm) -> bool {
    types
        .iter()
        .any(|own| own == algorithm || matches!((own, algorithm), (Algorithm::Rsa { .. }, Algorithm::Rsa { .. })))
}

fn fingerprint(key: &KeyData) -> String {
    key.fingerprint(HashAlg::Sha256).to_string()
}

/// Returns the first file that has the key in this role.
fn file_with<'a>(known: &[(KnownKey, &'a Path)], role: KeyRole, key: &KeyData) -> Option<&'a Path> {
    known.iter().find(|(known, _)| known.role == role && known.key.key_data() == key).map(|(_, file)| *file)
}

fn refuse_revoked(
    known: &[(KnownKey, &Path)],
    key: &KeyData,
    certificate: Option<&Certificate>,
) -> Result<(), HostKeyError> {
    for key in std::iter::once(key).chain(certificate.map(Certificate::signature_key)) {
        if let Some(file) = file_with(known, KeyRole::Revoked, key) {
            return Err(HostKeyError::Revoked { fingerprint: fingerprint(key), file: file.into() });
        }
    }
    Ok(())
}

impl HostVerifier {
    pub fn with_tried(self, tried: &[Algorithm]) -> Self {
        Self { tried: tried.to_vec(), ..self }
    }

    /// Requests the algorithms of the host's known keys first, since another key would count as changed. If the host
    /// has an authority, requests a certificate before these. Types that were tried come last, so a host presents one again
    /// only if it has no other.
    pub async fn prefer_known(&self, preferred: &mut Preferred) -> Result<(), HostKeyError> {
        if self.keys.policy == HostKeyPolicy::Off {
            return Ok(());
        }
        let this = self.clone();
        let read = tokio::task::spawn_blocking(move || {
            let known = this.known(&mut this.keys.indexes.lock());
            known.map(|known| known.into_iter().map(|(known, _)| known).collect::<Vec<_>>())
        });
        let known = read.await??;
        let own: Vec<Algorithm> = match self.registered.as_ref().map(|registered| &registered.host.host_keys[..]) {
            None | Some([]) => {
                known.iter().filter(|known| known.role == KeyRole::Host).map(|known| known.key.algorithm()).collect()
            }
            Some(trusted) => trusted.iter().filter_map(|key| key.algorithm.as_ref()?.parse().ok()).collect(),
        };
        preferred.key.to_mut().sort_by_key(|algorithm| (!has_type(&own, algorithm), has_type(&self.tried, algorithm)));
        if self.tried.is_empty() && known.iter().any(|known| known.role == KeyRole::Authority) {
            preferred.host_key_certificates = preferred.key.clone();
        }
        Ok(())
    }

    /// Fails if the certificate's key or its signer is revoked.
    pub async fn check_revocations(&self, certificate: Certificate) -> Result<(), HostKeyError> {
        let this = self.clone();
        let checked = tokio::task::spawn_blocking(move || {
            let known = this.known(&mut this.keys.indexes.lock())?;
            refuse_revoked(&known, certificate.public_key(), Some(&certificate))
        });
        checked.await?
    }

    pub async fn check(&self, presented: &PublicKeyOrCertificate) -> Result<(), HostKeyError> {
        if self.keys.policy == HostKeyPolicy::Off {
            return Ok(());
        }
        let (key, certificate) = match presented {
            PublicKeyOrCertificate::PublicKey { key, .. } => (key.key_data().clone(), None),
            PublicKeyOrCertificate::Certificate(one) => (one.public_key().clone(), Some(one.clone())),
        };
        let this = self.clone();
        let algorithm = key.algorithm();
        let is_certificate = certificate.is_some();
        let shown = HostKey { fingerprint: fingerprint(&key), algorithm: Some(algorithm.to_string()) };
        let in_files = tokio::task::spawn_blocking(move || this.check_now(&key, certificate.as_ref())).await?;
        match (&self.registered, &in_files) {
            (None, _)
            | (_, Ok(Accepted::ByAuthority) | Err(HostKeyError::Revoked { .. } | HostKeyError::Inaccessible { .. })) => {
                in_files.map(drop)
            }
            (Some(registered), _)
                if !has_type(&self.tried, &algorithm) && registered.may_have_other_key(&shown, is_certificate) =>
            {
                Err(HostKeyError::OtherType(algorithm))
            }
            (Some(registered), _) => registered.check(shown, in_files.map(drop)).await,
        }
    }

    /// As in OpenSSH, the key of a certificate that isn't accepted is treated like a plain key.
    fn check_now(&self, key: &KeyData, certificate: Option<&Certificate>) -> Result<Accepted, HostKeyError> {
        let mut indexes = self.keys.indexes.lock();
        let known = self.known(&mut indexes)?;
        refuse_revoked(&known, key, certificate)?;
        let certified = certificate.map(|certificate| self.check_certificate(certificate, &known));
        if matches!(certified, Some(Ok(()))) {
            return Ok(Accepted::ByAuthority);
        }
        if file_with(&known, KeyRole::Host, key).is_some() {
            return Ok(Accepted::AsKey);
        }
        if let Some((_, file)) = known.iter().find(|(known, _)| known.role == KeyRole::Host) {
            return Err(HostKeyError::Changed { fingerprint: fingerprint(key), file: file.into() });
        }
        // Its first key goes to the store instead.
        if self.registered.is_some() && self.keys.policy != HostKeyPolicy::Strict {
            return Ok(Accepted::AsKey);
        }
        let file = self.keys.file.clone().ok_or(HostKeyError::NoFile)?;
        if self.keys.policy == HostKeyPolicy::Strict {
            certified.transpose()?;
            return Err(HostKeyError::Unknown { fingerprint: fingerprint(key), file });
        }
        let learned = indexes.entry(file.clone()).or_default().append(&file, &self.name, &key.clone().into());
        learned.map(|()| Accepted::AsKey).map_err(|error| HostKeyError::Inaccessible { file, error })
    }

    fn check_certificate(
        &self,
        certificate: &Certificate,
        known: &[(KnownKey, &Path)],
    ) -> Result<(), CertificateError> {
        if !is_current(certificate) {
            return Err(CertificateError::Outdated);
        }
        let authorities = known.iter().filter(|(known, _)| known.role == KeyRole::Authority);
        let authorities: Vec<_> = authorities.map(|(known, _)| known.key.fingerprint(HashAlg::Sha256)).collect();
        certificate.validate(&authorities).map_err(|_| CertificateError::Untrusted)?;
        if !certificate.cert_type().is_host() || !certificate.critical_options().is_empty() {
            return Err(CertificateError::Unsuitable);
        }
        // It would let one host pose as all others of its authority.
        let names = certificate.valid_principals();
        if names.is_empty() {
            return Err(CertificateError::Unnamed(self.principal.clone()));
        }
        if !matches_patterns(&self.principal, names.iter().map(String::as_str)) {
            return Err(CertificateError::OtherName(self.principal.clone()));
        }
        Ok(())
    }

    /// Returns the keys that concern the host, each with its file. Blocks.
    fn known(&self, indexes: &mut Indexes) -> Result<Vec<(KnownKey, &Path)>, HostKeyError> {
        if indexes.len() >= MAX_INDEXED_FILES {
            indexes.clear();
        }
        let mut known = Vec::new();
        for file in self.keys.file.iter().chain(&self.other_files) {
            let index = indexes.entry(file.clone()).or_default();
            match index.refresh(file) {
                Ok(()) => {}
                Err(error) if self.keys.file.as_ref() == Some(file) => {
                    return Err(HostKeyError::Inaccessible { file: file.clone(), error });
                }
                // OpenSSH goes on, too.
                Err(error) => tracing::warn!(file = %file.display(), %error, "can't read a UserKnownHostsFile"),
            }
            let mut keys = index.keys_of(&self.name);
            // Authorities and revocations apply to all ports of a host.
            if self.name != self.principal {
                keys.extend(index.marked_keys_of(&self.principal));
            }
            known.extend(keys.into_iter().map(|key| (key, file.as_path())));
        }
        if let (Some(name), Some(file)) = (&self.unaliased, &self.keys.file) {
            let is_alias_known = known.iter().any(|(known, _)| known.role == KeyRole::Host);
            let keys = indexes.entry(file.clone()).or_default().keys_of(name).into_iter();
            let applies =
                |key: &KnownKey| key.role == KeyRole::Revoked || (key.role == KeyRole::Host && !is_alias_known);
            known.extend(keys.filter(applies).map(|key| (key, file.as_path())));
        }
        Ok(known)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ";
    const TWO: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA6rWI3G1sz07DnfFlrouTcysQlj2P+jpNSOEWD9OJ3X";

    fn key(text: &str) -> PublicKeyOrCertificate {
        russh::keys::PublicKey::from_openssh(text).unwrap().into()
    }

    impl HostKeys {
        async fn check(&self, host: &str, port: u16, key: &PublicKeyOrCertificate) -> Result<(), HostKeyError> {
            self.verifier(host, port, &HostTrust::default()).check(key).await
        }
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
        let mut preferred = Preferred::default();
        preferred.key.to_mut().reverse();
        accepting.verifier("h", 22, &HostTrust::default()).prefer_known(&mut preferred).await.unwrap();
        assert_eq!(preferred.key[0], Algorithm::Ed25519);
        assert_eq!(std::fs::read_to_string(&file).unwrap().lines().count(), 2);
        std::fs::write(&file, format!("@revoked * {TWO}\n*.example.org {ONE}\n")).unwrap();
        assert!(with(HostKeyPolicy::Strict).check("a.example.org", 22, &key(ONE)).await.is_ok());
        let revoked = accepting.check("new", 22, &key(TWO)).await.unwrap_err().to_string();
        assert!(revoked.contains("is revoked"), "{revoked}");
        // A revoked key doesn't make a host known.
        assert!(accepting.check("new", 22, &key(ONE)).await.is_ok());
    }
}
