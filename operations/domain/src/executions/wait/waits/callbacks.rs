//! Callback URLs. Each has a random token, which is among the encrypted secrets of its workflow's execution.

use model::{Execution, Id, Object};
use serde_json::Value;
use sha2::{Digest, Sha256};
use store::StoreExt;

use super::settings::{MAX_KEEP, signal_name};
use super::signals::{self, NewSignal};
use crate::executions::record::secrets::ExecutionSecrets;
use crate::executions::update;
use crate::secrets::token_family;
use crate::{DomainError, Feature, Result, Services};

/// Maximum number of URLs of one execution. Their tokens are stored in its document.
const MAX_CALLBACKS: usize = 500;

/// Returns the URLs that send these signals to the waits of a workflow, in the same order. A signal has the same URL in
/// each call. The inner errors concern one signal.
pub async fn urls(services: &Services, workflow: Id, signals: &[String]) -> Result<Vec<Result<String>>> {
    services.require(Feature::WAITS)?;
    if services.crypto.is_none() {
        return Err(DomainError::Invalid("callback_url() needs the datastore's encryption key.".to_owned()));
    }
    let mut tokens: Vec<Result<String>> = Vec::new();
    update(services, workflow, |execution, _| {
        let mut secrets = ExecutionSecrets::open(services, execution)?;
        let known = secrets.callback_tokens.len();
        tokens = signals.iter().map(|signal| token_for(services, &mut secrets, signal)).collect();
        if secrets.callback_tokens.len() == known {
            return Ok(false);
        }
        execution.secrets = secrets.seal(services)?;
        Ok(true)
    })
    .await?;
    let base = services.settings.webui_base_url.trim_end_matches('/');
    Ok(tokens.into_iter().map(|token| Ok(format!("{base}/api/v1/callbacks/{workflow}/{}", token?))).collect())
}

/// Returns the token of a signal, and adds it if it is new. The tokens of a workflow are one family, because each of its
/// tasks has to mask them all.
fn token_for(services: &Services, secrets: &mut ExecutionSecrets, signal: &str) -> Result<String> {
    let signal = signal_name("name", signal)?;
    if let Some(known) = secrets.callback_tokens.get(signal) {
        return Ok(known.clone());
    }
    let token = token_family::generate(secrets.callback_tokens.values().next().map(String::as_str));
    let masked = if services.supports(Feature::TOKEN_FAMILIES) { token_family::pattern(&token) } else { token.clone() };
    if secrets.callback_tokens.len() < MAX_CALLBACKS {
        secrets.texts.add_whole(&masked);
        if secrets.texts.contains(&masked) {
            secrets.callback_tokens.insert(signal.to_owned(), token.clone());
            return Ok(token);
        }
    }
    Err(DomainError::Invalid(format!("A workflow can have at most {MAX_CALLBACKS} callback URLs.")))
}

/// Sends the signal that a token stands for. Returns `false` if the token is unknown, or its workflow has completed.
pub async fn call(services: &Services, workflow: Id, token: &str, data: Value, query: Object) -> Result<bool> {
    let found = services.store.read::<Execution>(workflow).await?.filter(|found| !found.status.is_completed());
    let Some(Ok(secrets)) = found.map(|found| ExecutionSecrets::open(services, &found)) else { return Ok(false) };
    // The time that a comparison of hashes takes says nothing about the token.
    let hash = Sha256::digest(token);
    let Some((name, _)) = secrets.callback_tokens.iter().find(|(_, known)| Sha256::digest(known) == hash) else {
        return Ok(false);
    };
    let signal =
        NewSignal { name, data, query: Some(query), execution: Some(workflow), senders: Vec::new(), keep: MAX_KEEP };
    signals::send(services, signal).await.map(|_| true)
}
