//! Matching of a rule with a trigger instance. The rules engine and dry runs ([`crate::rule_trials`]) share these steps.

use expr::Context;
use expr::criteria::MatchInput;
use model::execution::UntrustedText;
use model::{Object, Rule, TriggerInstance};
use serde_json::{Value, json};

use crate::executions::{ExecutionRequest, ParameterSource, PreparedExecution, prepare};
use crate::rendering::render_with_keys;
use crate::token_permissions::PERMISSIONS;
use crate::{DomainError, Result, Services};

/// Calls `evaluate` with a payload; if criteria need datastore keys, fetches them and calls it again.
pub async fn with_payload<R: Send>(
    services: &Services,
    payload: &Value,
    evaluate: impl Fn(&MatchInput<'_>) -> R + Send + Sync,
) -> Result<R> {
    let (user, now, variables) = (&services.settings.system_user, services.now(), Object::new());
    let evaluate = move |context: &Context<'_>| evaluate(&MatchInput::new(payload, context.keys, now));
    render_with_keys(services, user, &variables, evaluate).await
}

/// Returns the request for the execution that a rule starts for a trigger instance, without id and cause.
pub fn execution_request(services: &Services, rule: &Rule, instance: &TriggerInstance) -> ExecutionRequest {
    let mut context = Object::new();
    context.insert("trigger_instance".to_owned(), json!({"id": instance.id, "name": null}));
    context.insert("rule".to_owned(), json!({"id": rule.id, "name": rule.name}));
    // The system user, not the rule's owner.
    context.insert("user".to_owned(), services.settings.system_user.as_str().into());
    // The trace that the instance was sent with, else its own.
    context.insert("trace_context".to_owned(), json!({"id_": instance.trace_id(), "trace_tag": instance.trace_tag()}));
    if let Some(permissions) = rule.context.get(PERMISSIONS) {
        context.insert(PERMISSIONS.to_owned(), permissions.clone());
    }
    // The API records the user who saves a rule. Rules of packs name none, or the system user.
    let owner = rule.context.get("user").and_then(Value::as_str).filter(|user| *user != services.settings.system_user);
    ExecutionRequest {
        source: ParameterSource::Authors(owner.map(str::to_owned).into_iter().collect()),
        action: rule.action.reference.clone(),
        parameters: rule.action.parameters.clone(),
        context,
        strict: true,
        // The sender of an event chooses the tag of its trace.
        untrusted: UntrustedText { in_context: true, ..UntrustedText::default() },
        vars: Object::from_iter([("trigger".to_owned(), instance.payload.clone())]),
        ..ExecutionRequest::default()
    }
}

/// Prepares the execution of a rule that matched, or says why there is none. Fails only with errors of the store.
pub async fn prepare_execution(
    services: &Services,
    request: ExecutionRequest,
) -> Result<Result<PreparedExecution, String>> {
    if services.catalog.action(&request.action).await?.is_none() {
        return Ok(Err(format!("Action \"{}\" doesn't exist", request.action)));
    }
    match prepare(services, request).await {
        Ok(prepared) => Ok(Ok(prepared)),
        Err(error @ DomainError::Store(_)) => Err(error),
        Err(error) => Ok(Err(error.to_string())),
    }
}
