//! Secrets of an execution, which the store has encrypted with the datastore's key: its secret parameters, which have
//! masks in [`Execution::parameters`], and the texts that are masked wherever the execution is shown.
//!
//! Nodes of earlier releases read parameters only in clear. So they are stored in clear until every node is upgraded.

use std::borrow::Cow;
use std::collections::BTreeMap;

use model::{Execution, Id, Object};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::inherited_secrets::InheritedSecrets;
use super::mask;
use super::secret_results::WithheldParts;
use super::update::update;
use crate::secrets::external_secrets::Placeholder;
use crate::secrets::hidden_parts::HiddenParts;
use crate::secrets::masking::{Masker, SecretTexts};
use crate::{DomainError, Feature, Result, Services};

/// Memory of the largest parameter that is encrypted whole. Of larger ones, only what the masks hide is encrypted.
const MAX_WHOLE_BYTES: usize = 16 << 10;

/// Decrypted secrets.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ExecutionSecrets {
    /// Parameters that are secret or contain secrets, in clear.
    #[serde(default)]
    parameters: Object,
    /// For the large ones among such parameters instead: what their masks hide.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    hidden_parts: BTreeMap<String, HiddenParts>,
    /// Texts that are masked: values of secret parameters, and what templates decrypted for the execution.
    #[serde(default)]
    pub texts: SecretTexts,
    /// Placeholders of external secrets that are valid in the execution.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub placeholders: Vec<Placeholder>,
    /// For a workflow: the tokens of its callback URLs, by the name of their signal.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) callback_tokens: BTreeMap<String, String>,
    /// The paths of the secret settings that parameters have taken as their defaults.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) defaults: BTreeMap<String, String>,
    /// The values that the masks in the stored result hide.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) result: Option<WithheldParts>,
}

impl ExecutionSecrets {
    /// Decrypts the secrets of an execution. Those of an execution without secrets are empty.
    pub fn open(services: &Services, execution: &Execution) -> Result<Self> {
        let Some(sealed) = &execution.secrets else { return Ok(Self::default()) };
        let failed = |reason: &str| unreadable(execution.id, reason);
        let crypto = services.crypto.as_ref().ok_or_else(|| failed("no crypto key is configured"))?;
        let text = crypto.decrypt(sealed).map_err(|error| failed(&error.to_string()))?;
        // An error of serde may quote the text.
        model::resource::stored_json::parse(text.as_bytes()).map_err(|_| failed("they have an unknown format"))
    }

    /// Encrypts the secrets; `None` if there are none.
    pub(crate) fn seal(&self, services: &Services) -> Result<Option<String>> {
        let is_empty = self.parameters.is_empty() && self.hidden_parts.is_empty() && self.texts.is_empty();
        let Some(crypto) = services.crypto.as_ref().filter(|_| !is_empty) else { return Ok(None) };
        let invalid = |error: &dyn std::fmt::Display| DomainError::Invalid(error.to_string());
        let text = serde_json::to_string(self).map_err(|error| invalid(&error))?;
        crypto.encrypt(&text).map(Some).map_err(|error| invalid(&error))
    }

    /// Removes the secrets of a parameter, and returns it in clear. `stored` is its value in the execution.
    fn take_parameter(&mut self, execution: Id, name: &str, stored: Value) -> Result<Value> {
        let Some(parts) = self.hidden_parts.remove(name) else {
            return Ok(self.parameters.remove(name).unwrap_or(stored));
        };
        parts.restore(stored).ok_or_else(|| unreadable(execution, "they don't match the stored parameters"))
    }

    fn add_parameter(&mut self, services: &Services, name: String, masked: &Value, clear: Value) {
        if budget::json::footprint(&clear) > MAX_WHOLE_BYTES && services.supports(Feature::HIDDEN_PARTS) {
            self.hidden_parts.insert(name, HiddenParts::between(masked, &clear));
        } else {
            self.parameters.insert(name, clear);
        }
    }
}

fn unreadable(execution: Id, reason: &str) -> DomainError {
    DomainError::Invalid(format!("The secret parameters of execution {execution} can't be read: {reason}"))
}

/// Returns the parameters in clear. Each call parses the large ones.
pub fn parameters<'a>(services: &Services, execution: &'a Execution) -> Result<Cow<'a, Object>> {
    if execution.secrets.is_none() {
        return Ok(execution.parameters.object());
    }
    let mut parameters = execution.parameters.object().into_owned();
    let mut secrets = ExecutionSecrets::open(services, execution)?;
    for (name, value) in &mut parameters {
        *value = secrets.take_parameter(execution.id, name, value.take())?;
    }
    Ok(Cow::Owned(parameters))
}

/// Encrypts the parameters of an execution that are secret by their schemas (those of the action and of the runner), or
/// that contain its secrets. Adds `texts` to these. Returns `false` if nothing has to be encrypted, or can't be yet.
pub fn protect(
    services: &Services,
    execution: &mut Execution,
    schemas: [Option<&Object>; 2],
    texts: &SecretTexts,
) -> Result<bool> {
    let hidden = mask::hide_stored(execution, schemas);
    let has_secrets = hidden.is_some() || !texts.is_empty() || execution.secrets.is_some();
    if !has_secrets || services.crypto.is_none() || !services.supports(Feature::PROTECTED_SECRETS) {
        return Ok(false);
    }
    let mut secrets = ExecutionSecrets::open(services, execution)?;
    let mut is_changed = secrets.texts.extend(texts);
    let hidden = hidden.unwrap_or_default();
    for (name, masked) in &hidden {
        secrets.texts.add_hidden(masked, &execution.parameters.member(name).unwrap_or_default());
    }
    let shown = Masker::new(&secrets.texts).mask_parameters(execution.parameters.replacing(hidden));
    for (name, masked) in shown.into_fields().unwrap_or_default() {
        if let Some(stored) = execution.parameters.get(&name).filter(|stored| !stored.is_null() && *stored != masked) {
            // It may have been masked before.
            let clear = secrets.take_parameter(execution.id, &name, stored.into_value())?;
            secrets.add_parameter(services, name.clone(), &masked.value(), clear);
            execution.parameters.insert(&name, masked);
            is_changed = true;
        }
    }
    if is_changed {
        super::hosts::remove_secret(execution, &secrets.texts);
        execution.secrets = secrets.seal(services)?;
    }
    Ok(is_changed)
}

/// Adds texts to the secrets of an execution. Returns `false` if it has them already, or if they can't be stored yet.
pub fn add_texts(services: &Services, execution: &mut Execution, texts: &SecretTexts) -> Result<bool> {
    let has_all = |known: InheritedSecrets| texts.iter().all(|text| known.texts.contains(text));
    if texts.is_empty() || InheritedSecrets::cached(services, execution).is_some_and(has_all) {
        return Ok(false);
    }
    protect(services, execution, [None, None], texts)
}

/// Makes placeholders valid in an execution, and masks them. Returns `false` if it has them already.
pub(crate) fn add_placeholders(services: &Services, execution: &mut Execution, added: &[Placeholder]) -> Result<bool> {
    if added.is_empty() {
        return Ok(false);
    }
    let mut secrets = ExecutionSecrets::open(services, execution)?;
    let new: Vec<Placeholder> = added.iter().filter(|one| !secrets.placeholders.contains(one)).cloned().collect();
    if new.is_empty() {
        return Ok(false);
    }
    new.iter().flat_map(Placeholder::texts).for_each(|text| secrets.texts.add(text));
    secrets.placeholders.extend(new);
    execution.secrets = secrets.seal(services)?;
    Ok(true)
}

/// Stores texts that are masked in an execution from now on, such as a workflow's whose task has decrypted them.
/// Returns only errors of the store.
pub async fn store_texts(services: &Services, execution: Id, texts: &SecretTexts) -> Result<()> {
    if texts.is_empty() {
        return Ok(());
    }
    match update(services, execution, |execution, _| add_texts(services, execution, texts)).await {
        Ok(_) | Err(DomainError::NotFound(_)) => Ok(()),
        Err(error @ DomainError::Store(_)) => Err(error),
        Err(error) => {
            tracing::warn!(%execution, %error, "an execution's secrets can't be stored");
            Ok(())
        }
    }
}

/// Encrypts the secrets again if another key than the current one was used. Returns `true` if they changed.
pub fn reseal(services: &Services, execution: &mut Execution) -> Result<bool> {
    let is_old = |sealed: &String| services.crypto.as_ref().is_some_and(|crypto| !crypto.is_current(sealed));
    if !execution.secrets.as_ref().is_some_and(is_old) {
        return Ok(false);
    }
    execution.secrets = ExecutionSecrets::open(services, execution)?.seal(services)?;
    Ok(true)
}
