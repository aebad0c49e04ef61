//! Validates the rendered parameters, and chooses the pool.

use model::{Object, PackBehavior, PoolName};
use serde_json::Value;

use super::render::Rendered;
use crate::executions::admit::{Origin, error_text, pool};
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

pub(super) struct Checked {
    pub rendered: Rendered,
    pub pool: PoolName,
}

pub(super) async fn check(services: &Services, mut rendered: Rendered) -> Result<Checked> {
    validate(&rendered)?;
    rendered.parameters.extend(rendered.uncast.take());
    let vars = std::mem::take(&mut rendered.pool_vars);
    // One that has failed needs its pool too, because a policy may retry it.
    let pool = pool::choose(services, &rendered.plan, &rendered.request, &rendered.parameters, vars).await;
    let pool =
        pool.map_err(|error| change_text(error, |text| rendered.show(rendered.failure.as_ref().unwrap_or(&text))))?;
    Ok(Checked { rendered, pool })
}

fn validate(rendered: &Rendered) -> Result<()> {
    let Rendered { plan, request, parameters, failure, .. } = rendered;
    if let Some(cause) = failure {
        if request.origin != Origin::Rule {
            return Ok(());
        }
        // Rendering has failed, so a parameter is still a template. The error therefore also names the cause.
        return check_parameters(plan, PackBehavior::default(), parameters, parameters)
            .map_err(|error| change_text(error, |text| rendered.show(&format!("{text}; {cause}"))));
    }
    check_enabled(plan)?;
    match request.origin {
        Origin::Retry => Ok(()),
        Origin::Rerun { is_validated: false } => {
            plan.check_durations(parameters)?;
            check_formats(plan, request.behavior, parameters)
        }
        Origin::Rerun { is_validated: true }
        | Origin::Api
        | Origin::Rule
        | Origin::Task { .. }
        | Origin::ChainNode { .. } => check_parameters(plan, request.behavior, parameters, &request.parameters)
            .map_err(|error| change_text(error, |text| rendered.show(&text))),
    }
}

impl Rendered {
    /// Masks the secrets in an error that quotes the parameters.
    fn show(&self, text: &str) -> String {
        error_text::shown(text, &self.plan, &self.parameters, &self.request.secrets)
    }
}

/// Changes the text of an error about parameters.
fn change_text(error: DomainError, change: impl FnOnce(String) -> String) -> DomainError {
    match error {
        DomainError::Invalid(text) => DomainError::Invalid(change(text)),
        DomainError::InvalidField { field, text } => DomainError::InvalidField { field, text: change(text) },
        other => other,
    }
}

pub fn check_enabled(plan: &Plan) -> Result<()> {
    if plan.action.enabled {
        return Ok(());
    }
    Err(DomainError::Invalid(format!("Unable to execute. Action \"{}\" is disabled.", plan.action.reference)))
}

/// Checks the rendered parameters against the schemas. Also fails if `given` overrides an immutable parameter.
pub fn check_parameters(plan: &Plan, behavior: PackBehavior, live: &Object, given: &Object) -> Result<()> {
    model::schema::check_parameters(&plan.parameters, live)?;
    check_formats(plan, behavior, live)?;
    let immutable: Vec<&str> = given
        .keys()
        .filter(|name| plan.parameters.get(*name).and_then(|s| s.get("immutable")) == Some(&Value::Bool(true)))
        .map(String::as_str)
        .collect();
    let Some(first) = immutable.first() else { return Ok(()) };
    let names: Vec<String> = immutable.iter().map(|name| format!("'{name}'")).collect();
    let text = format!("Override of immutable parameter(s) [{}] is unsupported.", names.join(", "));
    Err(DomainError::InvalidField { field: (*first).to_owned(), text })
}

fn check_formats(plan: &Plan, behavior: PackBehavior, live: &Object) -> Result<()> {
    if behavior.checks_formats {
        model::schema::check_formats(&plan.parameters, live)?;
    }
    Ok(())
}
