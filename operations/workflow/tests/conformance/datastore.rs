//! Datastore of a recorded case.

use std::collections::HashMap;

use expr::{DecryptError, KeyLookup, KeyRequest, KeySource};
use model::Scope;
use model::resource::Object;
use serde_json::Value;

#[derive(Debug)]
pub struct Datastore(HashMap<KeyRequest, KeyLookup>);

impl Datastore {
    /// Reads keys such as `system.x`; others belong to the user. A mapping contains the plain text of a secret.
    pub fn new(kv: &Object) -> Self {
        let entry = |(name, value): (&String, &Value)| {
            let (scope, name) = match name.strip_prefix("system.") {
                Some(name) => (Scope::System, name),
                None => (Scope::User, name.strip_prefix("user.").unwrap_or(name)),
            };
            let (value, secret) = match value {
                Value::Object(secret) => (secret.values().next().and_then(Value::as_str).unwrap_or_default(), true),
                value => (value.as_str().unwrap_or_default(), false),
            };
            (KeyRequest { scope, name: name.to_owned() }, KeyLookup::Value { value: value.to_owned(), secret })
        };
        Self(kv.iter().map(entry).collect())
    }
}

impl KeySource for Datastore {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        self.0.get(request).cloned().unwrap_or(KeyLookup::Absent)
    }

    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError> {
        Ok(ciphertext.to_owned())
    }
}
