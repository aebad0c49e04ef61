//! Callback URLs. Each has a random token, which is among the encrypted secrets of its workflow's execution.

use model::{Execution, Id, Object};
use serde_json::Value;
use sha2::{Digest, Sha256};
use store::StoreExt;

use super::settings::{MAX_KEEP, signal_name};
use super::signals::{self, NewSignal};
use crate::executions::record::secrets::ExecutionSecrets;
use crate::executions::update;
use crate::secrets::masking::SecretTexts;
use crate::{DomainError, Feature, Result, Services};

/// Maximum number of URLs of one execution. Their tokens must leave room for its other masked texts.
const MAX_CALLBACKS: usize = 500;

/// Returns the URL that sends a signal to the waits of a workflow. It is the same in each call.
pub async fn url(services: &Services, workflow: Id, signal: &str) -> Result<String> {
    services.require(Feature::WAITS)?;
    let signal = signal_name("name", signal)?;
    if services.crypto.is_none() {
        return Err(DomainError::Invalid("callback_url() needs the datastore's encryption key.".to_owned()));
    }
    let mut token = String::new();
    update(services, workflow, |execution, _| {
        let mut secrets = ExecutionSecrets::open(services, execution)?;
        if let Some(known) = secrets.callback_tokens.get(signal) {
            token.clone_from(known);
            return Ok(false);
        }
        token = hex::encode(rand::random::<[u8; 24]>());
        let mut masked = SecretTexts::default();
        masked.add(&token);
        if secrets.callback_tokens.len() >= MAX_CALLBACKS || !secrets.texts.extend(&masked) {
            return Err(DomainError::Invalid(format!("A workflow can have at most {MAX_CALLBACKS} callback URLs.")));
        }
        secrets.callback_tokens.insert(signal.to_owned(), token.clone());
        execution.secrets = secrets.seal(services)?;
        Ok(true)
    })
    .await?;
    Ok(format!("{}/api/v1/callbacks/{workflow}/{token}", services.settings.webui_base_url.trim_end_matches('/')))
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
