//! Secrets in the `immutable_parameters` of action aliases.

use model::ActionAlias;
use serde_json::Value;

use crate::rules::without_secrets;
use crate::{DomainError, Result, Services};

/// Returns an alias as users and bots see it: with masks for the parameters that its action declares as secret.
pub async fn masked(services: &Services, alias: &ActionAlias) -> Result<ActionAlias> {
    let mut shown = alias.clone();
    if !services.settings.mask_secrets || alias.immutable_parameters.is_empty() {
        return Ok(shown);
    }
    match without_secrets(services, &alias.action_ref, &alias.immutable_parameters).await? {
        Some(Value::Object(parameters)) => shown.immutable_parameters = parameters,
        Some(mask) => shown.immutable_parameters.values_mut().for_each(|value| *value = mask.clone()),
        None => {}
    }
    Ok(shown)
}

/// Keeps the old secrets of an alias that a client sends back with masks in their place. Its action and the other fixed
/// parameters must be unchanged: otherwise a user who may edit the alias could have its password sent elsewhere.
pub async fn keep_secrets(services: &Services, old: &ActionAlias, alias: &mut ActionAlias) -> Result<()> {
    let shown = masked(services, old).await?.immutable_parameters;
    let (known, given) = (&old.immutable_parameters, &alias.immutable_parameters);
    let is_masked = |name: &&String| shown.get(*name) == given.get(*name) && known.get(*name) != given.get(*name);
    let Some(name) = given.keys().find(is_masked) else { return Ok(()) };
    if alias.action_ref != old.action_ref || *given != shown {
        return Err(DomainError::Invalid(format!(
            "The immutable parameter \"{name}\" is masked: provide its value, or change neither the action nor \
             another immutable parameter."
        )));
    }
    alias.immutable_parameters = known.clone();
    Ok(())
}
