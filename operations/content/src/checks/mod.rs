//! Conversion of untrusted objects to resources. They are checked against schemas, with StackStorm's error texts.
//!
//! The same checks apply to the files of packs and to request bodies. Callers add to errors where an object came from.

pub mod file_parameters;
mod pack;
mod passing;
mod resources;
mod routes;
pub mod runner_names;
mod secret_references;
pub mod steps;
mod team_limits;
mod webhooks;

pub(crate) use pack::complete_config;
pub use pack::{config_values, pack};
pub(crate) use resources::convert_policy_durations;
pub use resources::{action, alias, policy, rule, sensor, trigger_type};
pub use routes::route;
pub use team_limits::TeamLimits;
pub use webhooks::webhook_settings;

use domain::DomainError;
use model::Object;
use serde_json::Value;

fn invalid(text: impl Into<String>) -> DomainError {
    DomainError::Invalid(text.into())
}

fn text(object: &Object, field: &str) -> Option<String> {
    object.get(field).and_then(Value::as_str).map(str::to_owned)
}

fn object(source: &Object, field: &str) -> Object {
    source.get(field).and_then(Value::as_object).cloned().unwrap_or_default()
}
