//! Key-value pairs of the datastore.

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::{index, resource, unique};
use crate::time::Timestamp;

named_enum! {
    /// `st2kv.system` or `st2kv.user`.
    pub enum Scope {
        System = "st2kv.system",
        User = "st2kv.user",
    }
}

impl Scope {
    /// Parses a scope, including the deprecated names `system` and `user`.
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "system" | "st2kv.system" => Some(Self::System),
            "user" | "st2kv.user" => Some(Self::User),
            _ => None,
        }
    }
}

/// A key-value pair. In the user scope `name` is `<user>:<key>`. The `value` of a secret is encrypted.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct KeyValue {
    pub id: Id,
    pub uid: String,
    pub name: String,
    pub description: Option<String>,
    pub value: String,
    #[serde(default)]
    pub secret: bool,
    pub scope: Scope,
    pub expire_timestamp: Option<Timestamp>,
}

impl KeyValue {
    pub fn uid_of(scope: Scope, name: &str) -> String {
        format!("key_value_pair:{}:{name}", scope.as_str())
    }

    /// Returns the name as stored: in the user scope it is prefixed with the user.
    pub fn stored_name(scope: Scope, user: &str, name: &str) -> String {
        match scope {
            Scope::System => name.to_owned(),
            Scope::User => format!("{user}:{name}"),
        }
    }

    pub fn is_expired(&self, now: Timestamp) -> bool {
        self.expire_timestamp.is_some_and(|at| at <= now)
    }
}

resource!(KeyValue: "key_values", |pair| {
    "scope": Text = pair.scope.as_str(),
    name: Text,
    expire_timestamp: Int,
}, [unique(&["scope", "name"]), index(&["expire_timestamp"])]);
