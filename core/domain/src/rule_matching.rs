//! Matching of a rule with a trigger instance. The rules engine and dry runs ([`crate::rule_trials`]) share these steps.

use expr::Context;
use expr::criteria::MatchInput;
use model::context::{Field, ResourceLink};
use model::execution::UntrustedText;
use model::{ExecutionContext, Object, Rule, TriggerInstance};
use serde_json::{Value, json};

use crate::datastore::DatastoreCaller;
use crate::executions::{ExecutionRequest, Origin, ParameterSource, PreparedExecution, prepare, rights};
use crate::pools::PoolRequest;
use crate::rendering::render_for;
use crate::token_permissions::PERMISSIONS;
use crate::{DomainError, Result, Services};

/// Returns the user who saved a rule through the API. Rules of packs name none, or the system user.
fn owner(services: &Services, rule: &Rule) -> Option<String> {
    let user = rule.context.get("user").and_then(Value::as_str);
    user.filter(|user| *user != services.settings.system_user).map(str::to_owned)
}

/// Calls `evaluate` with a payload; if the rule's criteria need datastore keys, fetches those that its owner may view and
/// calls it again.
pub async fn with_payload<R: Send>(
    services: &Services,
    rule: &Rule,
    payload: &Value,
    evaluate: impl Fn(&MatchInput<'_>) -> R + Send + Sync,
) -> Result<R> {
    let (user, now, variables) = (&services.settings.system_user, services.now(), Object::new());
    let evaluate = move |context: &Context<'_>| evaluate(&MatchInput::new(payload, context.keys, now));
    let authors = rights::limited(services, owner(services, rule).as_slice()).await?;
    let reader = DatastoreCaller { user, trusted: false };
    render_for(services, reader, &authors, &variables, evaluate).await.map(|(evaluated, _)| evaluated)
}

/// Returns the request for the execution that a rule starts for a trigger instance, without id and cause.
pub fn execution_request(services: &Services, rule: &Rule, instance: &TriggerInstance) -> ExecutionRequest {
    request_with(services, rule, instance, Object::from_iter([("trigger".to_owned(), instance.payload.clone())]))
}

/// Like [`execution_request`], but with these variables for the templates.
pub(crate) fn request_with(
    services: &Services,
    rule: &Rule,
    instance: &TriggerInstance,
    vars: Object,
) -> ExecutionRequest {
    // The trace that the instance was sent with, else its own.
    let trace = json!({"id_": instance.trace_id(), "trace_tag": instance.trace_tag()});
    let context = ExecutionContext {
        trigger_instance: Field::new(ResourceLink::new(instance.id, None)),
        rule: Field::new(ResourceLink::new(rule.id, Some(&rule.name))),
        trace_context: Field::from_value(trace),
        permissions: rule.context.get(PERMISSIONS).cloned().map(Field::from_value).unwrap_or_default(),
        // The system user, not the rule's owner.
        ..ExecutionContext::of_user(&services.settings.system_user)
    };
    ExecutionRequest {
        origin: Origin::Rule,
        source: ParameterSource::Authors(owner(services, rule).into_iter().collect()),
        action: rule.action.reference.clone(),
        parameters: rule.action.parameters.clone(),
        pool: PoolRequest::new(rule.action.pool.clone()),
        context,
        // The sender of an event chooses the tag of its trace.
        untrusted: UntrustedText { in_context: true, ..UntrustedText::default() },
        vars,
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
