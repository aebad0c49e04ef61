//! Checks that the node's key can read the secrets in the datastore.

use std::path::Path;

use anyhow::{Context, Result};
use api::keys::{KeyListQuery, KeyValuePair, ListKeys};
use api_client::IntoRequest;
use domain::secrets::crypto::Crypto;

use super::Finding;
use crate::api_client::ApiClient;

/// Number of keys that are checked.
const MAX_KEYS: i64 = 1000;

pub(super) async fn check(api: &ApiClient, key_file: &Path) -> Finding {
    match unreadable(api, key_file).await {
        Ok(names) if names.is_empty() => Finding::ok("secrets", "the datastore key can decrypt them"),
        Ok(names) => Finding::failure(
            "secrets",
            format!("{} can't decrypt {}", key_file.display(), names.join(", ")),
            "Stop the node and put the previous key file back, or set these keys again.",
        ),
        Err(error) => {
            Finding::warning("secrets", format!("not checked: {error:#}"), "Try again when the node is ready.")
        }
    }
}

/// Decrypts here, so that no secret leaves the node in plaintext.
async fn unreadable(api: &ApiClient, key_file: &Path) -> Result<Vec<String>> {
    let text =
        tokio::fs::read_to_string(key_file).await.with_context(|| format!("can't read {}", key_file.display()))?;
    let key = Crypto::from_key_file(&text)?;
    let mut query = KeyListQuery::default();
    query.page.limit = Some(MAX_KEYS);
    let pairs = api.call(ListKeys.query(&query)).await?;
    let is_lost = |pair: &KeyValuePair| pair.secret && key.decrypt(&pair.value).is_err();
    Ok(pairs.into_iter().filter(is_lost).map(|pair| pair.name).collect())
}
