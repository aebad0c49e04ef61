//! Secrets that all nodes share: the datastore's key, the secret of action tokens, the first administrator.
//!
//! A node on its own creates them at its first start and keeps them in its data directory, where an operator may replace
//! them. The nodes of a cluster agree on them through the Raft group: each proposes those in its directory, or new ones.
//! The first proposal wins, and every node stores a copy of it.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use domain::access::action_token::ActionTokens;
use domain::secrets::crypto::Crypto;
use serde::{Deserialize, Serialize};

use crate::config::{Config, read_file};
use crate::data_dir::{AdminPassword, DataDir, hash_password, random_password, write_private};
use crate::key_files::AGREED_KEY;
use crate::membership::Membership;

pub struct Secrets {
    pub crypto: Crypto,
    pub tokens: ActionTokens,
    pub admin: AdminPassword,
}

/// Returns the administrator's password from its file or from the environment.
pub fn given_password(config: &Config) -> Result<Option<String>> {
    let variable = std::env::var("SQUALL_ADMIN_PASSWORD").ok().filter(|password| !password.is_empty());
    let Some(file) = &config.auth.admin_password_file else { return Ok(variable) };
    if variable.is_some() {
        tracing::warn!("SQUALL_ADMIN_PASSWORD is ignored, because `auth.admin_password_file` is set");
    }
    Ok(Some(config.located(read_file("auth.admin_password_file", file))?))
}

/// Returns the secrets of a node on its own. Blocks.
pub fn load_local(data: &DataDir, key_path: Option<&Path>, password: Option<&str>) -> Result<Secrets> {
    let admin = data.admin(password)?;
    let crypto = data.crypto(key_path)?;
    let tokens = ActionTokens::open(&data.action_token_secret())?;
    Ok(Secrets { crypto, tokens, admin })
}

#[derive(Serialize, Deserialize)]
struct AgreedAdmin {
    /// bcrypt hash of the password.
    hash: String,
    /// The password, if it was generated, so that every node can write it to its file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    password: Option<String>,
}

/// Returns the secrets of the cluster. Waits until the Raft group has a leader.
///
/// # Errors
/// Fails if the group rejects a proposal, or if a file can't be read or written.
pub async fn load_shared(
    membership: &Membership,
    data: &DataDir,
    key_path: Option<PathBuf>,
    password: Option<String>,
) -> Result<Secrets> {
    let (own, needs_key, proposed) = (data.clone(), key_path.is_none(), password.clone());
    let Proposals { token_secret, admin, key } = blocking(move || Proposals::new(&own, needs_key, proposed)).await?;
    let secret = membership.agree("action-token-secret", token_secret).await?;
    let admin = membership.agree("first-administrator", admin).await?;
    let key = match key {
        Some(proposal) => Some(membership.agree(AGREED_KEY, proposal).await?),
        None => None,
    };
    let data = data.clone();
    blocking(move || {
        let secret: [u8; 32] =
            secret.try_into().map_err(|_| anyhow!("the agreed secret of action tokens doesn't have 32 bytes"))?;
        // For the commands on this host.
        write_private(&data.action_token_secret(), secret)?;
        if let Some(key) = key {
            data.keep_agreed_key(&String::from_utf8(key).context("the agreed datastore key is not a string")?)?;
        }
        let crypto = data.crypto(key_path.as_deref())?;
        let admin: AgreedAdmin = serde_json::from_slice(&admin).context("the agreed administrator")?;
        let admin = match password {
            Some(password) => data.admin(Some(&password))?,
            None => data.adopt_admin(&admin.hash, admin.password.as_deref())?,
        };
        Ok(Secrets { crypto, tokens: ActionTokens::new(secret), admin })
    })
    .await
}

struct Proposals {
    token_secret: Vec<u8>,
    admin: Vec<u8>,
    /// `None` if a key is configured, which is the same on all nodes.
    key: Option<Vec<u8>>,
}

impl Proposals {
    /// Returns the secrets in the data directory, and new ones in place of those that are missing.
    fn new(data: &DataDir, needs_key: bool, password: Option<String>) -> Result<Self> {
        let token_secret = match std::fs::read(data.action_token_secret()) {
            Ok(secret) if secret.len() == 32 => secret,
            _ => rand::random::<[u8; 32]>().to_vec(),
        };
        let admin = match (password, data.admin_hash()?) {
            (None, Some(hash)) => AgreedAdmin { hash, password: None },
            (Some(password), _) => AgreedAdmin { hash: hash_password(&password)?, password: None },
            (None, None) => {
                let password = random_password();
                AgreedAdmin { hash: hash_password(&password)?, password: Some(password) }
            }
        };
        let key = match needs_key {
            true => Some(data.own_key()?.unwrap_or_else(Crypto::generate_key_file).into_bytes()),
            false => None,
        };
        Ok(Self { token_secret, admin: serde_json::to_vec(&admin)?, key })
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await?
}
