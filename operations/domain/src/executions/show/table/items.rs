//! The items of loops as a reader may see them.

use std::collections::HashSet;

use model::execution::outline::{ItemOutline, Outline};
use model::host::selector::{HostItem, Selector};
use model::{Execution, Id, Object};
use serde_json::Value;

use crate::executions::show::view;
use crate::secrets::masking::Masker;
use crate::{Result, Services};

const MAX_NAME_CHARS: usize = 120;

/// An element of a loop's list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Item {
    /// A hash of its value; `None` if that is unknown.
    pub key: Option<Id>,
    /// `None` if it is unknown, or may be a part of a secret.
    pub name: Option<String>,
    /// The list of the hosts that it stands for.
    pub hosts: Option<String>,
}

impl Item {
    /// Returns the item for a value that the reader may see.
    pub fn shown(value: &Value) -> Self {
        let hosts = value.as_str().filter(|text| Selector::host_in(text).is_some()).map(str::to_owned);
        Self { key: Some(key_of(value)), name: name_of(value), hosts }
    }
}

fn key_of(value: &Value) -> Id {
    Id::of_content(value.to_string().as_bytes())
}

fn name_of(value: &Value) -> Option<String> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let name = match value {
        Value::Array(parts) => Vec::from_iter(parts.iter().map(text)).join(", "),
        Value::Object(fields) => {
            Vec::from_iter(fields.iter().map(|(name, field)| format!("{name}={}", text(field)))).join(" ")
        }
        other => text(other),
    };
    let line = Vec::from_iter(name.split_whitespace()).join(" ");
    let cut = line.char_indices().nth(MAX_NAME_CHARS).map(|(end, _)| format!("{}…", &line[..end]));
    Some(cut.unwrap_or(line)).filter(|name| !name.is_empty())
}

/// Decides which items of a workflow are shown. A template may have cut an item out of a secret, so that masking doesn't
/// find it. In a workflow with secrets, an item is therefore shown only if it can be read elsewhere.
#[derive(Default)]
pub(super) struct ItemMask {
    /// The texts in the masked parameters; `None` if the workflow has no secrets.
    readable: Option<HashSet<String>>,
    masker: Masker,
}

impl ItemMask {
    pub async fn read(services: &Services, workflow: &Execution) -> Result<Self> {
        let mask = view::mask_of(services, workflow, false).await?;
        // Without a key, a workflow doesn't record the secrets that it reads.
        let has_none = workflow.secrets.is_none() && mask.masker.is_empty() && services.crypto.is_some();
        if has_none || !services.settings.mask_secrets {
            return Ok(Self::default());
        }
        Ok(Self::with_secrets(&mask.parameters_by_name(), mask.masker))
    }

    pub fn with_secrets(masked_parameters: &Object, masker: Masker) -> Self {
        let mut readable = HashSet::new();
        for value in masked_parameters.values() {
            all_texts(value, &mut |text| {
                readable.insert(text.to_owned());
                true
            });
        }
        Self { readable: Some(readable), masker }
    }

    /// `is_constant` is set if the workflow's file has the item.
    pub fn item(&self, item: &ItemOutline, is_constant: bool) -> Item {
        let is_shown = |value: &Value| {
            let is_readable = |text: &str| {
                let is_selector = !matches!(HostItem::split(text).next(), Some(HostItem::Plain(_)));
                is_constant || is_selector || self.readable.as_ref().is_none_or(|readable| readable.contains(text))
            };
            all_texts(value, &mut |text| is_readable(text)) && self.masker.mask(value.clone()) == *value
        };
        Item {
            key: item.value.as_ref().map(key_of),
            name: item.value.as_ref().filter(|value| is_shown(value)).and_then(name_of),
            // A template may have added a secret to a constant item.
            hosts: item.hosts.clone().filter(|hosts| {
                let is_item = item.value.as_ref().and_then(Value::as_str) == Some(hosts);
                let hosts = ItemOutline { value: Some(hosts.as_str().into()), ..ItemOutline::default() };
                self.item(&hosts, is_constant && is_item).name.is_some()
            }),
        }
    }
}

/// Returns `true` if `check` does so for each text and number in a value. A text counts as a list with commas.
fn all_texts(value: &Value, check: &mut dyn FnMut(&str) -> bool) -> bool {
    match value {
        Value::Null | Value::Bool(_) => true,
        Value::Number(number) => check(&number.to_string()),
        Value::String(text) => text.split([',', '\n']).map(str::trim).all(check),
        Value::Array(parts) => parts.iter().all(|part| all_texts(part, check)),
        Value::Object(fields) => fields.values().all(|field| all_texts(field, check)),
    }
}

/// An outline with the mask for its items.
pub(super) struct MaskedOutline {
    pub outline: Outline,
    pub mask: ItemMask,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::secrets::masking::SecretTexts;

    #[test]
    fn workflow_with_secrets_shows_only_items_that_can_be_read_elsewhere() {
        let mut secrets = SecretTexts::default();
        secrets.add("first-half,second-half");
        let parameters = json!({"hosts": "a, b", "sites": [{"name": "eu", "port": 80}], "token": "********"});
        let mask = ItemMask::with_secrets(parameters.as_object().unwrap(), Masker::new(&secrets));
        let shown = |value: Value, is_constant| {
            let hosts = value.as_str().map(str::to_owned);
            let item = mask.item(&ItemOutline { value: Some(value), hosts, has_succeeded: None }, is_constant);
            assert!(item.key.is_some() && (item.name.is_some() || item.hosts.is_none()));
            item.name
        };
        assert_eq!(shown(json!("b"), false).as_deref(), Some("b"));
        assert_eq!(shown(json!("host:web1"), false).as_deref(), Some("host:web1"));
        assert_eq!(shown(json!({"name": "eu", "port": 80}), false).as_deref(), Some("name=eu port=80"));
        assert_eq!(shown(json!("written"), true).as_deref(), Some("written"));
        assert_eq!(shown(json!("second-half"), false), None);
        assert_eq!(shown(json!(["a", "second-half"]), false), None);
        assert_eq!(shown(json!("first-half,second-half"), true), None);
    }
}
