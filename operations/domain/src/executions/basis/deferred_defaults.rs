//! Defaults of parameters that need a secret, and so are rendered only when the execution starts.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use expr::params::{has_template, reads_variable};
use model::execution::UntrustedText;
use model::{Object, has_text};
use secret_source::reference;
use serde_json::Value;

use crate::rendering::fixed_settings::FixedSettings;
use crate::rendering::pack_config::keys_with_references;
use crate::secrets::external_secrets::values::{References, has_reference, references_in};
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

/// The defaults that contain a reference, read a key of the configuration that has one, or read another such default.
#[derive(Debug, Default)]
pub(crate) struct DeferredDefaults {
    pub(crate) names: BTreeSet<String>,
    /// The keys with references that these defaults read.
    config: Object,
}

impl DeferredDefaults {
    /// Finds them among the defaults that `given` doesn't replace.
    pub async fn find(services: &Services, plan: &Plan, fixed: &FixedSettings, given: &Object) -> Result<Self> {
        let mut config = match plan.wants_config {
            true => Box::pin(keys_with_references(services, fixed.of(&plan.action.pack))).await?,
            false => Object::new(),
        };
        let schemas = &plan.action.parameters;
        if config.is_empty() && !schemas.values().any(|schema| has_reference(&schema["default"])) {
            return Ok(Self::default());
        }
        let applies = |name: &str, schema: &Value| {
            schema["immutable"] == true || given.get(name).is_none_or(|value| asks_for_default(value, schema))
        };
        let in_use = schemas.iter().filter(|(name, schema)| applies(name, schema));
        let defaults: Vec<(&String, &Value)> = in_use.map(|(name, schema)| (name, &schema["default"])).collect();
        config.retain(|key, _| defaults.iter().any(|(_, default)| reads_config(default, key)));
        let mut names = BTreeSet::new();
        while let Some((name, _)) = defaults.iter().find(|(name, default)| {
            !names.contains(*name)
                && (has_reference(default)
                    || config.keys().any(|key| reads_config(default, key))
                    || has_text(default, &|text| reads_variable(text, |used| names.contains(used))))
        }) {
            names.insert(String::clone(name));
        }
        Ok(Self { names, config })
    }

    /// Like [`Self::find`]. A default without text is never deferred, so its parameter isn't parsed.
    pub async fn of_execution(
        services: &Services,
        plan: &Plan,
        fixed: &FixedSettings,
        execution: &model::Execution,
    ) -> Result<Self> {
        let can_be_deferred = |schema: &Value| has_text(&schema["default"], &|_| true);
        let given =
            execution.parameters.members_named(|name| plan.action.parameters.get(name).is_some_and(can_be_deferred));
        Self::find(services, plan, fixed, &given).await
    }

    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    pub(crate) fn own_references(&self, plan: &Plan) -> Result<References> {
        references_in(self.names.iter().filter_map(|name| plan.action.parameters.get(name)?.get("default")))
    }

    pub(crate) fn config_references(&self) -> Result<References> {
        references_in(self.config.values())
    }

    /// Removes the parameters of a request that ask for such a default, and rejects those that are references.
    pub fn check_request(&self, plan: &Plan, given: &mut Object, untrusted: &UntrustedText) -> Result<()> {
        if !self.is_empty() {
            given.retain(|name, value| {
                !(self.names.contains(name) && asks_for_default(value, &plan.action.parameters[name]))
            });
        }
        let is_reference = |value: &Value| matches!(value.as_str().map(reference::parse_whole), Some(Ok(Some(_))));
        match given.iter().find(|(name, value)| is_reference(value) && !untrusted.parameters.contains(*name)) {
            None => Ok(()),
            Some((name, _)) => Err(DomainError::InvalidField {
                field: name.clone(),
                text: format!(
                    "Parameter \"{name}\" can't be set to a secret reference. Put the reference in the pack's \
                     configuration, or in the default of an action's or workflow's parameter."
                ),
            }),
        }
    }

    /// Marks the templates among these defaults if the request has untrusted text, which they may read.
    pub fn mark_untrusted(&self, plan: &Plan, untrusted: &mut UntrustedText) {
        if untrusted.in_context || !untrusted.parameters.is_empty() {
            let templates = self.names.iter().filter(|name| has_template(&plan.action.parameters[*name]["default"]));
            untrusted.parameters.extend(templates.cloned());
        }
    }

    /// Returns the action's schemas without these parameters, so that a template that reads one fails.
    pub fn other_schemas<'a>(&self, plan: &'a Plan) -> Cow<'a, Object> {
        let mut schemas = Cow::Borrowed(&plan.action.parameters);
        for name in &self.names {
            schemas.to_mut().shift_remove(name);
        }
        schemas
    }

    /// Returns the plan for validating a request, in which these parameters are optional.
    pub fn relax(&self, mut plan: Arc<Plan>) -> Arc<Plan> {
        for name in &self.names {
            if let Some(Value::Object(schema)) = Arc::make_mut(&mut plan).parameters.get_mut(name) {
                schema.retain(|keyword, _| keyword == "immutable");
            }
        }
        plan
    }
}

/// Forms send a default back unchanged.
fn asks_for_default(given: &Value, schema: &Value) -> bool {
    given.is_null() || *given == schema["default"]
}

/// Returns `true` if a default may read a key of the configuration.
fn reads_config(default: &Value, key: &str) -> bool {
    has_text(default, &|text| expr::may_read_member(text, "config_context", key))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn config_key_is_read_by_its_name_or_by_a_computed_access() {
        let reads = |access: &str| reads_config(&format!("{{{{ config_context{access} }}}}").into(), "token");
        for access in [".token", ".token.a", "['token']", ".get('token', 1)", "[name]", "['to' ~ x]", ".items()", ""] {
            assert!(reads(access), "{access}");
        }
        for access in [".token_url", ".a.token", "[\"url\"]", ".get('url')"] {
            assert!(!reads(access), "{access}");
        }
    }
}
