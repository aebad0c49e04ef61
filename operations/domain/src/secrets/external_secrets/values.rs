//! References in JSON values, and the values that replace them.

use std::collections::{BTreeMap, BTreeSet};

use model::has_text;
use secret_source::{ResolveError, SecretReference, reference};
use serde_json::Value;

use crate::secrets::masking::SecretTexts;
use crate::{DomainError, Result, Services};

/// Maximum number of different references in a configuration, or in the defaults of an action.
const MAX_REFERENCES: usize = 100;

pub type References = BTreeSet<SecretReference>;

#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub enum FetchError {
    Secret(#[from] ResolveError),
    Domain(#[from] DomainError),
}

impl From<FetchError> for DomainError {
    fn from(error: FetchError) -> Self {
        match error {
            FetchError::Secret(error) => Self::Invalid(error.to_string()),
            FetchError::Domain(error) => error,
        }
    }
}

pub fn has_reference(value: &Value) -> bool {
    has_text(value, &reference::occurs_in)
}

/// Returns the references in the texts of values. Fails with [`DomainError::Invalid`] if one is malformed.
pub fn references_in<'a>(values: impl IntoIterator<Item = &'a Value>) -> Result<References> {
    let (mut found, mut pending) = (References::new(), Vec::from_iter(values));
    while let Some(value) = pending.pop() {
        match value {
            Value::String(text) => {
                let all = reference::find_all(text).map_err(|error| DomainError::Invalid(error.to_string()))?;
                if all.iter().take(MAX_REFERENCES).any(|(place, _)| ends_in_expression(&text[..place.start])) {
                    let text = "A secret reference can't be inside a template expression. Make it the default of \
                                another parameter, and read that parameter.";
                    return Err(DomainError::Invalid(text.to_owned()));
                }
                found.extend(all.into_iter().map(|(_, reference)| reference));
            }
            Value::Array(items) => pending.extend(items),
            Value::Object(fields) if fields.keys().any(|name| reference::occurs_in(name)) => {
                return Err(DomainError::Invalid("A secret reference can't be the key of a mapping.".to_owned()));
            }
            Value::Object(fields) => pending.extend(fields.values()),
            _ => {}
        }
        if found.len() > MAX_REFERENCES {
            return Err(DomainError::Invalid(format!("There are more than {MAX_REFERENCES} secret references.")));
        }
    }
    Ok(found)
}

fn ends_in_expression(text: &str) -> bool {
    text.rfind("{{") > text.rfind("}}") || text.rfind("{%") > text.rfind("%}")
}

/// Calls `change` with each text in a value, except keys.
pub(crate) fn change_texts(value: &mut Value, change: &dyn Fn(&mut String) -> Result<()>) -> Result<()> {
    match value {
        Value::String(text) => change(text),
        Value::Array(items) => items.iter_mut().try_for_each(|item| change_texts(item, change)),
        Value::Object(fields) => fields.values_mut().try_for_each(|field| change_texts(field, change)),
        _ => Ok(()),
    }
}

/// Charges the memory for inserted secrets: a short text may name a long secret many times.
pub(crate) fn charge(bytes: usize) -> Result<()> {
    budget::charge(bytes).map_err(|error| DomainError::Invalid(error.to_string()))
}

/// The values of references of one pack.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SecretValues(pub(crate) BTreeMap<SecretReference, String>);

impl SecretValues {
    pub async fn fetch(services: &Services, pack: &str, references: References) -> Result<Self, ResolveError> {
        let mut values = BTreeMap::new();
        for reference in references {
            let value = services.secret_resolver.resolve(pack, &reference).await?;
            values.insert(reference, value);
        }
        Ok(Self(values))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn references(&self) -> References {
        self.0.keys().cloned().collect()
    }

    /// Returns the texts to mask.
    pub fn texts(&self) -> SecretTexts {
        texts_of(self.0.values())
    }

    /// Replaces the references in a text; `None` if the value of one is missing.
    pub(crate) fn expand(&self, text: &str) -> Result<Option<String>> {
        let Ok(found) = reference::find_all(text) else { return Ok(None) };
        let (mut expanded, mut from) = (String::new(), 0);
        for (place, reference) in found {
            let Some(value) = self.0.get(&reference) else { return Ok(None) };
            charge(value.len())?;
            expanded.extend([&text[from..place.start], value.as_str()]);
            from = place.end;
        }
        Ok(Some(expanded + &text[from..]))
    }
}

/// Returns the texts to mask for values. Actions take JSON apart, so its members count too.
pub(crate) fn texts_of<'a>(values: impl Iterator<Item = &'a String>) -> SecretTexts {
    let values: Vec<&String> = values.collect();
    let mut texts = SecretTexts::default();
    // The number of texts is limited, so whole values come before their parts.
    values.iter().for_each(|value| texts.add_whole(value));
    for value in values {
        texts.add(value);
        // A shell's error message may show the command, in which an apostrophe splits the value.
        if value.contains('\'') {
            texts.add_whole(&pycompat::shell::quote(value));
        }
        texts.add_value(&serde_json::from_str(value).unwrap_or_default());
    }
    texts
}
