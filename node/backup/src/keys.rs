//! Finds the key for the secrets of an archive, and makes them readable for the installation.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result};
use domain::secret_upkeep::protection::{Position, protect_page};
use domain::secrets::crypto::Crypto;
use domain::{Parts, Rbac, Services, Settings};
use model::{KeyValue, SshKey};
use store::{Query, Store, StoreExt};

use crate::layout::KEY;
use crate::{Installation, Progress};

/// Number of the datastore's secrets on which keys are tried.
const MAX_SAMPLES: usize = 100;

impl Installation {
    pub(crate) fn key_path(&self) -> PathBuf {
        self.key_file.clone().unwrap_or_else(|| self.data_dir.join(KEY))
    }

    /// Returns `true` if a restore can't give the installation another key: the Raft group or the configuration has it.
    pub(crate) const fn has_fixed_key(&self) -> bool {
        self.is_cluster || self.key_file.is_some()
    }
}

pub async fn read_text(path: &Path) -> Result<Option<String>> {
    match tokio::fs::read_to_string(path).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        read => read.map(Some).with_context(|| format!("can't read {}", path.display())),
    }
}

/// Reads a key file; `None` if there is none.
pub async fn read(path: &Path) -> Result<Option<Crypto>> {
    let text = read_text(path).await?;
    text.map(|text| Crypto::from_key_file(&text).with_context(|| path.display().to_string())).transpose()
}

/// Returns some of the datastore's encrypted values, and some SSH keys.
pub async fn samples(store: &dyn Store) -> Result<Vec<String>> {
    let (mut samples, mut after) = (Vec::new(), None);
    while samples.len() < MAX_SAMPLES
        && let Some(page) = store.next_page::<KeyValue>(Query::all().limit(500), &mut after).await?
    {
        samples.extend(page.into_iter().filter(|pair| pair.secret).map(|pair| pair.doc.value));
    }
    let ssh_keys = store.find_all::<SshKey>(&Query::all().limit(MAX_SAMPLES as u64)).await?;
    samples.extend(ssh_keys.into_iter().map(|stored| stored.doc.encrypted));
    Ok(samples)
}

/// Returns the names of the secrets and SSH keys that the key can't decrypt: all of them without a key.
pub async fn lost_secrets(store: &dyn Store, key: Option<&Crypto>) -> Result<Vec<String>> {
    let is_lost = |pair: &KeyValue| pair.secret && key.is_none_or(|key| key.decrypt(&pair.value).is_err());
    let (mut names, mut after) = (Vec::new(), None);
    while let Some(page) = store.next_page::<KeyValue>(Query::all().limit(500), &mut after).await? {
        names.extend(page.into_iter().map(|pair| pair.doc).filter(is_lost).map(|pair| pair.name));
    }
    for stored in store.find_all::<SshKey>(&Query::all()).await? {
        if key.is_none_or(|key| key.decrypt(&stored.encrypted).is_err()) {
            names.push(format!("the SSH key {}", stored.name));
        }
    }
    Ok(names)
}

/// Encrypts the secrets in a store with the key `to` instead of `from`, as a rotation does.
pub async fn reencrypt(store: Arc<dyn Store>, from: &Crypto, to: &Crypto, progress: &Progress) -> Result<()> {
    progress.step("Re-encrypting secrets", None)?;
    let crypto = Some(to.also_decrypting(from)?);
    let services = Services::new(Parts { crypto, ..Parts::single_node(store, Settings::default(), Rbac::Off) });
    let mut next = Some(Position::default());
    while let Some(position) = next {
        next = protect_page(&services, position, None).await?.next;
        progress.advance(1)?;
    }
    Ok(())
}
