//! Follows the values of restricted callers through defaults, tasks and re-runs, and keeps them from becoming more than
//! [values](crate::access::caller_values).

use std::collections::BTreeSet;

use expr::params::{FinalParameters, reads_variable};
use model::execution::restricted::RestrictedInput;
use model::runner::{Control, Shell, has_listed_values};
use model::{Execution, Object, OwnedPrincipal, has_text};

use super::ExecutionRequest;
use crate::access::caller_values::{CallerTexts, has_syntax};
use crate::executions::record::{large, secrets};
use crate::services::catalog::Plan;
use crate::{Denial, Result, Services};

/// Records that a restricted caller wrote the parameters of a request.
pub(super) fn add_caller(plan: &Plan, request: &mut ExecutionRequest, caller: OwnedPrincipal) {
    let chosen = request.parameters.iter().filter(|(name, value)| {
        let is_authors =
            plan.parameters.get(*name).is_some_and(|schema| has_listed_values(schema) || schema["default"] == **value);
        !is_authors && !value.is_null() && !request.unchanged.contains(*name)
    });
    let chosen = Vec::from_iter(chosen.map(|(name, _)| name.clone()));
    if !chosen.is_empty() {
        let input = request.restricted.get_or_insert_default();
        input.callers.insert(caller);
        input.given.extend(chosen.clone());
        input.affected.extend(chosen);
    }
}

/// Returns what a task inherits. Its workflow has marked the parameters that may come from the input as `untrusted`.
pub(super) fn of_task(
    services: &Services,
    workflow: &Execution,
    parameters: &Object,
    untrusted: &BTreeSet<String>,
) -> Option<Box<RestrictedInput>> {
    let RestrictedInput { callers, sources, .. } = workflow.restricted.as_deref()?.clone();
    let has_marks = !services.settings.evaluate_untrusted_text;
    let affected =
        BTreeSet::from_iter(parameters.keys().filter(|name| !has_marks || untrusted.contains(*name)).cloned());
    (!affected.is_empty()).then(|| Box::new(RestrictedInput { callers, given: BTreeSet::new(), affected, sources }))
}

/// Returns what a retry or re-run inherits: a value stays its caller's, whoever repeats it.
pub(super) fn of_repetition(original: &Execution, changed: &BTreeSet<String>) -> Option<Box<RestrictedInput>> {
    let mut input = original.restricted.clone()?;
    (input.given, input.affected) = (&input.given - changed, &input.affected - changed);
    input.sources.remove(&original.id);
    Some(input)
}

/// Completes the record of an execution that isn't stored yet, and checks the parameters that are known before its start.
pub(super) async fn admit(services: &Services, plan: &Plan, execution: &mut Execution) -> Result<()> {
    let Some(mut input) = execution.restricted.take() else { return Ok(()) };
    input.affected.retain(|name| !plan.parameters.get(name).is_some_and(has_listed_values));
    // A bundled action declares what its defaults do with each parameter.
    if !plan.action.is_bundled() {
        add_defaults(&plan.action.parameters, &mut input.affected);
    }
    let is_source = |values: &Object| {
        input.given.iter().filter_map(|name| values.get(name)).any(|value| has_text(value, &has_syntax))
    };
    if !input.given.is_empty() && is_source(&*secrets::parameters(services, execution)?) {
        input.sources.insert(execution.id);
    }
    execution.restricted = Some(input);
    if !execution.status.is_completed()
        && controlling(plan, execution).next().is_some()
        && let Ok(parameters) = plan.final_parameters(services, execution).await?
    {
        require_values(services, plan, execution, &parameters).await?;
    }
    Ok(())
}

/// Adds the parameters whose defaults read an affected one.
fn add_defaults(schemas: &Object, affected: &mut BTreeSet<String>) {
    while let Some((name, _)) = schemas.iter().find(|(name, schema)| {
        !affected.contains(*name)
            && has_text(&schema["default"], &|text| reads_variable(text, |read| affected.contains(read)))
    }) {
        affected.insert(name.clone());
    }
}

/// Returns the affected parameters that control something.
fn controlling<'a>(plan: &'a Plan, execution: &'a Execution) -> impl Iterator<Item = (&'a String, Control)> {
    let affected = execution.restricted.iter().flat_map(|input| &input.affected);
    affected
        .map(|name| (name, plan.action.control(name)))
        .filter(|(_, control)| !matches!(control, Control::Setting | Control::Value))
}

/// Fails if a restricted caller's text would become code, an option or a file of the node. It is called again at the start,
/// when the defaults that need files or external secrets are rendered too.
pub(crate) async fn require_values(
    services: &Services,
    plan: &Plan,
    execution: &Execution,
    parameters: &FinalParameters,
) -> Result<()> {
    let Some(input) = execution.restricted.as_ref().filter(|_| controlling(plan, execution).next().is_some()) else {
        return Ok(());
    };
    let mut texts = CallerTexts::default();
    for &id in &input.sources {
        if id == execution.id {
            add_given(services, execution, &mut texts)?;
        } else if let Some(workflow) = large::read(services, id).await? {
            add_given(services, &workflow, &mut texts)?;
        }
    }
    // Any shell may read a raw command.
    let is_raw = parameters.runner.get("raw").is_some_and(|raw| raw == true);
    for (name, control) in controlling(plan, execution) {
        let value = parameters.runner.get(name).or_else(|| parameters.action.get(name));
        let readings = match control {
            Control::Command(_) if is_raw => &[Shell::Posix, Shell::Cmd, Shell::PowerShell].map(Control::Command)[..],
            _ => &[control],
        };
        if let Some(misuse) =
            readings.iter().find_map(|control| texts.misuse(*control, value?, input.given.contains(name)))
        {
            return Err(
                Denial::CallerValue { action: execution.action.clone(), parameter: name.clone(), misuse }.into()
            );
        }
    }
    Ok(())
}

fn add_given(services: &Services, execution: &Execution, texts: &mut CallerTexts) -> Result<()> {
    let values = secrets::parameters(services, execution)?;
    let given = execution.restricted.iter().flat_map(|input| &input.given);
    given.filter_map(|name| values.get(name)).for_each(|value| texts.add(value));
    Ok(())
}
