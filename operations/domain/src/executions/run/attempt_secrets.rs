//! The external secrets of one attempt of an execution.

use std::borrow::Cow;

use expr::params::{FinalParameters, ParamError, has_template};
use model::{Execution, Id, Object, has_text};
use pycompat::shell;
use secret_source::SecretReference;
use serde_json::Value;

use crate::executions::basis::Basis;
use crate::executions::basis::deferred_defaults::DeferredDefaults;
use crate::executions::record::secrets::{self, ExecutionSecrets};
use crate::executions::update;
use crate::rendering::authorship::limited_authors_of_defaults;
use crate::rendering::pack_config::config_references;
use crate::secrets::external_secrets::placeholder::{Placeholder, find_use, placeholders_in, random_text};
use crate::secrets::external_secrets::values::{
    FetchError, References, SecretValues, change_texts, charge, has_reference, texts_of,
};
use crate::secrets::masking::SecretTexts;
use crate::services::catalog::Plan;
use crate::{Denial, DomainError, Feature, Result, Services};

#[derive(Default)]
pub struct AttemptSecrets {
    deferred: DeferredDefaults,
    /// The values of the references of the action's pack. For a workflow they are placeholders.
    values: SecretValues,
    /// Random texts for the same references. They keep values out of the source of templates.
    markers: SecretValues,
    /// Markers, and the placeholders in a task's parameters, with their values.
    replacements: Vec<(String, String)>,
    /// A workflow's own placeholders.
    placeholders: Vec<Placeholder>,
}

impl AttemptSecrets {
    /// Reads the secrets that an execution needs. With `reads_config`, its runner gets the pack's whole configuration.
    pub async fn fetch(
        services: &Services,
        plan: &Plan,
        execution: &Execution,
        reads_config: bool,
    ) -> Result<Self, FetchError> {
        let pack = &plan.action.pack;
        let fixed = Basis::of(services, execution).await?.settings(services).await?;
        let deferred = Box::pin(DeferredDefaults::of_execution(services, plan, &fixed, execution)).await?;
        let mut references = deferred.own_references(plan)?;
        if !references.is_empty()
            && let Some(author) = limited_authors_of_defaults(services, &plan.action).await?.first()
        {
            return Err(DomainError::Forbidden(Denial::SecretInDefaults { author: author.to_string() }).into());
        }
        references.extend(deferred.config_references()?);
        if reads_config {
            references.extend(Box::pin(config_references(services, fixed.of(pack))).await?);
        }
        if !references.is_empty() {
            services.require(Feature::SECRET_REFERENCES)?;
        }
        let mut secrets = Self { deferred, ..Self::default() };
        let inherited = ExecutionSecrets::open(services, execution)?.placeholders;
        if plan.is_workflow() {
            secrets.assign_placeholders(pack, references, &inherited);
        } else {
            secrets.values = SecretValues::fetch(services, pack, references).await?;
            secrets.replacements = resolve_placeholders(services, execution, inherited).await?;
        }
        for (reference, value) in &secrets.values.0 {
            let marker = random_text();
            secrets.markers.0.insert(reference.clone(), marker.clone());
            secrets.replacements.push((marker, value.clone()));
        }
        Ok(secrets)
    }

    fn assign_placeholders(&mut self, pack: &str, references: References, inherited: &[Placeholder]) {
        for reference in references {
            let new = Placeholder::new(pack, &reference);
            let known = inherited.iter().find(|known| known.pack == new.pack && known.reference == new.reference);
            let placeholder = known.cloned().unwrap_or(new);
            self.values.0.insert(reference, placeholder.text.clone());
            self.placeholders.push(placeholder);
        }
    }

    /// Stores a workflow's placeholders in its execution, from which its tasks inherit them.
    pub async fn store_placeholders(&self, services: &Services, execution: Id) -> Result<()> {
        if !self.placeholders.is_empty() {
            let add = |execution: &mut Execution, _| secrets::add_placeholders(services, execution, &self.placeholders);
            Box::pin(update(services, execution, add)).await?;
        }
        Ok(())
    }

    pub fn values(&self) -> &SecretValues {
        &self.values
    }

    /// Returns the texts that must not be stored.
    pub fn texts(&self) -> SecretTexts {
        texts_of(self.replacements.iter().map(|(_, value)| value))
    }

    /// Puts the secrets into the input of the rendering: the action's schemas, and the given parameters.
    pub(crate) fn insert(&self, schemas: &mut Cow<'_, Object>, given: &mut Cow<'_, Object>) -> Result<()> {
        if self.replacements.is_empty() {
            return Ok(());
        }
        self.replace_in(given.to_mut())?;
        for name in &self.deferred.names {
            let Some(Value::Object(schema)) = schemas.to_mut().get_mut(name) else { continue };
            let Some(default) = schema.get_mut("default").filter(|default| has_reference(default)) else { continue };
            let is_template = has_template(default);
            let values = if is_template { &self.markers } else { &self.values };
            change_texts(default, &|text| {
                let missing = || DomainError::Internal(format!("the secrets of parameter \"{name}\" weren't fetched"));
                *text = values.expand(text)?.ok_or_else(missing)?;
                Ok(())
            })?;
            if !is_template {
                // Given parameters are never rendered.
                given.to_mut().insert(name.clone(), default.take());
                schema.remove("immutable");
            }
        }
        Ok(())
    }

    /// Converts an error of the rendering. That of a cast would quote the value.
    pub(crate) fn explain(&self, error: &ParamError) -> DomainError {
        DomainError::Invalid(match error {
            ParamError::Cast { parameter, .. } if self.deferred.names.contains(parameter) => {
                let hint = if self.placeholders.is_empty() { "" } else { " In a workflow, a secret must be a string." };
                format!(
                    "The secret in the default of parameter \"{parameter}\" doesn't have the parameter's type.{hint}"
                )
            }
            other => other.to_string(),
        })
    }

    /// Replaces the markers in the output of the rendering.
    pub(crate) fn complete(&self, parameters: &mut FinalParameters) -> Result<()> {
        self.replace_in(&mut parameters.runner)?;
        self.replace_in(&mut parameters.action)
    }

    /// Replaces markers and placeholders, also after `shell_quote`. Fails if one was transformed in another way.
    fn replace_in(&self, parameters: &mut Object) -> Result<()> {
        for (from, to) in &self.replacements {
            let quoted = (shell::quote(from), shell::quote(to));
            let replace = |text: &mut String| -> Result<()> {
                for (from, to) in [(&quoted.0, &quoted.1), (from, to)] {
                    let count = text.matches(from.as_str()).count();
                    if count > 0 {
                        charge(count.saturating_mul(to.len()))?;
                        *text = text.replace(from.as_str(), to);
                    }
                }
                Ok(())
            };
            parameters.values_mut().try_for_each(|value| change_texts(value, &replace))?;
            if let Some(name) = find_use(parameters, from) {
                return Err(DomainError::Invalid(format!(
                    "Parameter \"{name}\" contains an external secret that an expression has transformed or used as a \
                     key. The value is inserted only when the action starts. Pass it unchanged and transform it in the \
                     action, or apply shell_quote to the secret alone."
                )));
            }
        }
        Ok(())
    }
}

/// Returns the placeholders of a running workflow for these references, and stores those that it lacks.
pub(crate) async fn placeholders_for(
    services: &Services,
    workflow: Id,
    pack: &str,
    references: &References,
) -> Result<SecretValues> {
    let mut assigned = AttemptSecrets::default();
    if !references.is_empty() {
        services.require(Feature::SECRET_REFERENCES)?;
        let assign = |execution: &mut Execution, _| {
            let known = ExecutionSecrets::open(services, execution)?.placeholders;
            assigned = AttemptSecrets::default();
            assigned.assign_placeholders(pack, references.clone(), &known);
            secrets::add_placeholders(services, execution, &assigned.placeholders)
        };
        Box::pin(update(services, workflow, assign)).await?;
    }
    Ok(assigned.values)
}

/// A placeholder for the tests of workflows. Its secret is the mask.
#[derive(Debug)]
pub struct TestPlaceholder(String);

impl TestPlaceholder {
    pub fn random() -> Self {
        Self(random_text())
    }

    pub fn text(&self) -> &str {
        &self.0
    }

    /// Replaces it as the start of an action does. Fails if it was transformed.
    pub fn resolve(&self, parameters: &mut Object) -> Result<()> {
        let replacements = vec![(self.0.clone(), model::schema::MASK.to_owned())];
        AttemptSecrets { replacements, ..AttemptSecrets::default() }.replace_in(parameters)
    }
}

/// Returns the placeholders in the parameters of a task, with their values.
async fn resolve_placeholders(
    services: &Services,
    execution: &Execution,
    inherited: Vec<Placeholder>,
) -> Result<Vec<(String, String)>, FetchError> {
    if inherited.is_empty() && (execution.parent.is_none() || !services.secret_resolver.has_sources()) {
        return Ok(Vec::new());
    }
    let given = secrets::parameters(services, execution)?;
    let has_foreign = |text: &str| placeholders_in(text).any(|found| inherited.iter().all(|own| own.text != found));
    if let Some((name, _)) = given.iter().find(|(_, value)| has_text(value, &has_foreign)) {
        return Err(DomainError::Invalid(format!(
            "Parameter \"{name}\" contains a secret of another workflow. A workflow can pass an external secret to its \
             tasks, but can't return it."
        ))
        .into());
    }
    let mut resolved = Vec::new();
    for Placeholder { text, pack, reference } in inherited {
        if find_use(&given, &text).is_some() {
            let reference =
                reference.parse::<SecretReference>().map_err(|error| DomainError::Internal(error.to_string()))?;
            resolved.push((text, services.secret_resolver.resolve(&pack, &reference).await?));
        }
    }
    Ok(resolved)
}
