//! Parameters whose default is a secret setting. An execution that has waited starts with the setting's current value,
//! because the one of its request may have been revoked.

use std::borrow::Cow;
use std::collections::BTreeMap;

use model::schema::MASK;
use model::{Execution, Object};
use serde_json::Value;

use crate::executions::record::secrets::ExecutionSecrets;
use crate::rendering::fixed_settings::FixedSettings;
use crate::rendering::pack_config::masked_settings;
use crate::services::catalog::Plan;
use crate::{Result, Services};

/// Dotted paths of settings, by parameter.
pub(crate) type SecretDefaults = BTreeMap<String, String>;

/// Returns the path in a default like `{{ config_context.db.password }}`.
fn path_in(default: &Value) -> Option<&str> {
    default.as_str()?.strip_prefix("{{")?.strip_suffix("}}")?.trim().strip_prefix("config_context.")
}

fn setting<'a>(config: &'a Object, path: &str) -> Option<&'a str> {
    let mut names = path.split('.');
    let first = config.get(names.next()?)?;
    names.try_fold(first, |value, name| value.get(name))?.as_str()
}

/// Finds them among the defaults that `given` doesn't replace.
pub(crate) async fn find(
    services: &Services,
    plan: &Plan,
    fixed: &FixedSettings,
    given: &Object,
) -> Result<SecretDefaults> {
    let mut found = SecretDefaults::new();
    for (name, schema) in &plan.action.parameters {
        if let Some(path) = path_in(&schema["default"]).filter(|_| given.get(name).is_none_or(Value::is_null)) {
            found.insert(name.clone(), path.to_owned());
        }
    }
    if !found.is_empty() {
        let masked = Box::pin(masked_settings(services, fixed.of(&plan.action.pack))).await?.unwrap_or_default();
        found.retain(|_, path| setting(&masked, path) == Some(MASK));
    }
    Ok(found)
}

pub(crate) fn record(services: &Services, execution: &mut Execution, mut found: SecretDefaults) -> Result<()> {
    found.retain(|name, _| execution.parameters.has_member(name));
    if !found.is_empty() && execution.secrets.is_some() {
        let mut secrets = ExecutionSecrets::open(services, execution)?;
        secrets.defaults = found;
        execution.secrets = secrets.seal(services)?;
    }
    Ok(())
}

/// Replaces these parameters with their values in `config`.
pub(crate) fn refresh(
    services: &Services,
    execution: &Execution,
    config: &Object,
    given: &mut Cow<'_, Object>,
) -> Result<()> {
    if execution.was_delayed() {
        for (name, path) in ExecutionSecrets::open(services, execution)?.defaults {
            given.to_mut().extend(setting(config, &path).map(|value| (name, Value::from(value))));
        }
    }
    Ok(())
}
