//! The keys with which registered hosts may identify themselves.

use model::Host;
use model::host::{HostKey, HostLogin};
use ssh_key::Fingerprint;

use crate::{DomainError, Result, Services};

/// Replaces a host's trusted keys with the one that has this fingerprint.
pub async fn replace(services: &Services, name: &str, fingerprint: &str) -> Result<Host> {
    let Some(parsed) = fingerprint
        .trim()
        .parse::<Fingerprint>()
        .ok()
        .filter(|parsed| parsed.is_sha256() && parsed.to_string() == fingerprint.trim())
    else {
        let text =
            "A fingerprint is \"SHA256:\" and 43 more characters, as `ssh-keygen -lf FILE` prints it.".to_owned();
        return Err(DomainError::InvalidField { field: "fingerprint".to_owned(), text });
    };
    let fingerprint = parsed.to_string();
    let trust = |host: &mut Host| {
        let is_named = |key: &HostKey| key.fingerprint == fingerprint;
        let seen = host.rejected_key.take_if(|key| is_named(key)).or_else(|| host.host_keys.drain(..).find(is_named));
        host.host_keys = vec![seen.unwrap_or_else(|| HostKey { fingerprint: fingerprint.clone(), algorithm: None })];
    };
    super::change(services, name, &trust).await
}

/// Records the key that was presented at `login`, and returns the host's trusted keys. With `may_be_first`, a host that
/// has none gets this one. Of two nodes that see different first keys, only one succeeds.
pub async fn on_presented(
    services: &Services,
    name: &str,
    login: &HostLogin,
    key: &HostKey,
    may_be_first: bool,
) -> Result<Vec<HostKey>> {
    let record = |host: &mut Host| {
        if (&host.login.address, host.login.port) != (&login.address, login.port) {
            return;
        }
        if host.host_keys.is_empty() && may_be_first {
            host.host_keys.push(key.clone());
        }
        host.rejected_key = Some(key.clone());
        if let Some(trusted) = host.host_keys.iter_mut().find(|trusted| trusted.fingerprint == key.fingerprint) {
            (*trusted, host.rejected_key) = (key.clone(), None);
        }
    };
    Ok(super::change(services, name, &record).await?.host_keys)
}

/// Completes a trusted fingerprint with the type of its key, so that later logins ask for that type at once.
pub async fn record_algorithm(services: &Services, name: &str, key: &HostKey) -> Result<()> {
    let record = |host: &mut Host| {
        if let Some(trusted) = host.host_keys.iter_mut().find(|trusted| trusted.fingerprint == key.fingerprint) {
            trusted.algorithm.clone_from(&key.algorithm);
        }
    };
    super::change(services, name, &record).await.map(drop)
}
