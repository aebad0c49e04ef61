//! Definitions of resources, as files of packs and request bodies contain them.
//!
//! Their schemas are in `definitions.json`, in the dialect of [`model::schema`], because validation reports errors in
//! StackStorm's words. Clients may send the fields that the server computes, such as `uid`; they are ignored.

use std::borrow::Cow;
use std::sync::LazyLock;

use model::Object;
use model::route::RouteEvent;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::schema::{VALIDATED_BY_HANDLER, to_standard};

/// Header of the response to a stored definition: what validation has found, as a JSON list of strings.
pub const WARNINGS_HEADER: &str = "x-squall-warnings";

/// Returns one of the schemas that are part of the binary; a test checks that they can be read.
fn load(name: &str) -> Value {
    let mut schemas: Value = serde_json::from_str(include_str!("definitions.json")).unwrap_or_default();
    schemas[name].take()
}

pub static ACTION: LazyLock<Value> = LazyLock::new(|| load("action"));
pub static TRIGGER_TYPE: LazyLock<Value> = LazyLock::new(|| load("trigger_type"));
pub static RULE: LazyLock<Value> = LazyLock::new(|| load("rule"));
pub static ALIAS: LazyLock<Value> = LazyLock::new(|| load("alias"));
pub static POLICY: LazyLock<Value> = LazyLock::new(|| load("policy"));
pub static SENSOR: LazyLock<Value> = LazyLock::new(|| load("sensor"));
pub static WEBHOOK_SETTINGS: LazyLock<Value> = LazyLock::new(|| load("webhook_settings"));
pub static ROUTE: LazyLock<Value> = LazyLock::new(|| {
    let mut schema = load("route");
    let events = &mut schema["properties"]["events"];
    events["maxItems"] = RouteEvent::ALL.len().into();
    events["items"] = json!({"type": "string", "enum": RouteEvent::ALL});
    schema
});
pub static PACK: LazyLock<Value> = LazyLock::new(|| load("pack"));

/// Declares request bodies that the handler validates like the file of a pack.
macro_rules! definitions {
    ($($(#[$attribute:meta])* $name:ident = $schema:ident;)*) => {$(
        $(#[$attribute])*
        #[derive(Debug, Clone, Default, Serialize, Deserialize)]
        pub struct $name(pub Object);

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                let mut schema = Schema::try_from(to_standard(&$schema)).unwrap_or_default();
                schema.insert(VALIDATED_BY_HANDLER.to_owned(), true.into());
                schema
            }
        }
    )*};
}

definitions! {
    /// An action, as in `actions/*.yaml`.
    ActionDefinition = ACTION;
    /// An action alias, as in `aliases/*.yaml`.
    AliasDefinition = ALIAS;
    /// A policy, as in `policies/*.yaml`.
    PolicyDefinition = POLICY;
    /// A rule, as in `rules/*.yaml`.
    RuleDefinition = RULE;
    /// A trigger type, as in `triggers/*.yaml`.
    TriggerTypeDefinition = TRIGGER_TYPE;
    /// A webhook's settings, as in `webhooks/*.yaml`.
    WebhookSettingsDefinition = WEBHOOK_SETTINGS;
}
