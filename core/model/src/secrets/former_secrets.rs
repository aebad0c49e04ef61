//! Settings and parameters that stay secret after the schema that marked them was replaced or removed.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::resource::id::Id;
use crate::resource::{Object, resource};
use crate::schema::MASK;

/// The places of stored values that earlier schemas of a configuration or an action marked as secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerSecrets {
    pub id: Id,
    /// Each path lists the names of nested members. It applies to all items of the arrays on its way.
    #[serde(default)]
    paths: BTreeSet<Vec<String>>,
}

resource!(FormerSecrets: "former_secrets", |_secrets| {}, []);

impl FormerSecrets {
    pub fn new(id: Id) -> Self {
        Self { id, paths: BTreeSet::new() }
    }

    pub fn id_of_config(pack: &str) -> Id {
        Id::of_content(format!("config:{pack}").as_bytes())
    }

    pub fn id_of_action(reference: &str) -> Id {
        Id::of_content(format!("action:{reference}").as_bytes())
    }

    pub fn is_empty(&self) -> bool {
        self.paths.is_empty()
    }

    /// Adds the places in which `masked` hides a part of `clear`.
    pub fn add_hidden(&mut self, masked: &Object, clear: &Object) {
        self.add_members(&mut Vec::new(), masked, clear);
    }

    fn add_members(&mut self, path: &mut Vec<String>, masked: &Object, clear: &Object) {
        for (name, masked) in masked {
            path.push(name.clone());
            self.add_value(path, masked, clear.get(name).unwrap_or(&Value::Null));
            path.pop();
        }
    }

    fn add_value(&mut self, path: &mut Vec<String>, masked: &Value, clear: &Value) {
        match (masked, clear) {
            (Value::Object(masked), Value::Object(clear)) => self.add_members(path, masked, clear),
            (Value::Array(masked), Value::Array(clear)) => {
                masked.iter().zip(clear).for_each(|(masked, clear)| self.add_value(path, masked, clear));
            }
            _ if masked == clear || clear.is_null() => {}
            _ => _ = self.paths.insert(path.clone()),
        }
    }

    /// Replaces the values in these places with masks.
    pub fn mask(&self, values: &mut Object) {
        self.paths.iter().for_each(|path| mask_member(values, path));
    }
}

fn mask_member(members: &mut Object, path: &[String]) {
    if let [name, rest @ ..] = path
        && let Some(member) = members.get_mut(name)
    {
        mask_value(member, rest);
    }
}

fn mask_value(value: &mut Value, path: &[String]) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| mask_value(item, path)),
        _ if path.is_empty() => *value = MASK.into(),
        Value::Object(members) => mask_member(members, path),
        _ => {}
    }
}
