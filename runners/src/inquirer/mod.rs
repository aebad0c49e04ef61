//! `inquirer`: dispatches the inquiry trigger and leaves the execution pending until a person responds.

use async_trait::async_trait;
use domain::executions::admit::fractional_ttl;
use domain::triggers::cause::on_behalf_of;
use domain::triggers::{NewTriggerInstance, dispatch};
use model::{Id, Status};
use serde_json::{Value, json};

use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};

/// Trigger by which rules learn of an inquiry, in order to notify people.
const TRIGGER: &str = "core.st2.generic.inquiry";

pub struct Inquirer;

#[async_trait]
impl Runner for Inquirer {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let given = |name: &str| run.parameters.runner.get(name).cloned();
        let route = given("route").unwrap_or_else(|| json!(""));
        dispatch_trigger(run, json!({"id": run.execution.id, "route": route})).await?;
        let result = json!({
            "schema": given("schema").unwrap_or_else(|| json!({})),
            "roles": given("roles").unwrap_or_else(|| json!([])),
            "users": given("users").unwrap_or_else(|| json!([])),
            "route": route,
            "ttl": ttl(run),
        });
        Ok(AttemptOutcome::new(Status::Pending, result))
    }
}

/// Returns the minutes until the inquiry expires.
pub(crate) fn ttl(run: &Attempt<'_>) -> Value {
    let fractional = fractional_ttl(&run.action.parameters, &run.execution.parameters.object()).map(Value::from);
    fractional.or_else(|| run.parameters.runner.get("ttl").cloned()).unwrap_or_else(|| json!(1440))
}

/// Dispatches the inquiry trigger, once for each attempt.
pub(crate) async fn dispatch_trigger(run: &Attempt<'_>, payload: Value) -> Result<(), AttemptError> {
    let execution = run.execution;
    let attempt = execution.attempt.to_string();
    let event = NewTriggerInstance {
        trigger: TRIGGER.to_owned(),
        payload: payload.into(),
        occurrence_time: run.services.now(),
        id: Some(Id::derive("inquiry", execution.start_timestamp, &[&execution.id.to_string(), &attempt])),
        trace_context: Some(execution.child_trace_context()),
        validate: false,
        fence: None,
        only_rule: None,
    };
    on_behalf_of(Some(execution.id), dispatch(run.services, event)).await?;
    Ok(())
}
