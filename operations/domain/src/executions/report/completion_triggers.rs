//! Trigger instances that report the completion of an execution: notifications, the action and the failure trigger.

use std::collections::BTreeSet;

use model::execution::Purpose;
use model::execution::remote_work::{HOSTS_FIELD, with_warning};
use model::host::login_test::TEST_ACTION;
use model::{Execution, Id, Json, JsonMap, Object, ResultValue, Status, Timestamp, TriggerInstance, texts};
use serde_json::{Value, json};
use store::{Query, StoreExt};

use crate::access::rights::limited;
use crate::access::token_permissions::can_view_keys;
use crate::datastore::DatastoreCaller;
use crate::executions::basis::purpose;
use crate::executions::control::cancel::root_of;
use crate::executions::control::steering::{is_granted, require_steer};
use crate::executions::record::ancestors::{Ancestor, controlling_ancestors};
use crate::executions::record::kinds;
use crate::executions::show::failure::{Failure, MAX_CAUSE_CHARS};
use crate::executions::show::view;
use crate::rendering::token_keys::with_token_keys;
use crate::rendering::{render_for, render_limited};
use crate::routes::audience::rule_of;
use crate::triggers::{ACTION_TRIGGER, FAILURE_TRIGGER, NOTIFY_TRIGGER, pending_instance};
use crate::{DomainError, Feature, Result, Services};

const DEFAULT_ROUTE: &str = "notify.default";

/// Larger results are replaced by their first bytes: a payload is one document, and rules rarely use the result.
const MAX_RESULT_BYTES: u64 = 4 << 20;

/// Returns the instance of the action trigger; `None` while no enabled rule uses it.
///
/// StackStorm stores one for each completed execution. Without a rule nobody reads it, and it would cost each plain
/// execution a fourth durable write.
pub(crate) async fn action_trigger(services: &Services, execution: &Execution) -> Result<Option<TriggerInstance>> {
    if services.catalog.rules_of(ACTION_TRIGGER).await?.is_empty()
        || services.catalog.trigger(ACTION_TRIGGER).await?.is_none()
    {
        return Ok(None);
    }
    let (parameters, _) = view::masked_parameters(services, execution).await?;
    // The payload is stored and shown in clear, and rules pass it on.
    let result = match preview(services, execution).await? {
        Some(preview) => preview,
        None if execution.result.is_none() => Value::Null,
        None => view::shown_result(services, execution, false).await?.into_value(),
    };
    let payload = json!({
        "execution_id": execution.id,
        "status": execution.status,
        "start_timestamp": execution.start_timestamp.to_datetime().format("%Y-%m-%d %H:%M:%S%.6f+00:00").to_string(),
        "action_name": execution.action,
        "action_ref": execution.action,
        "runner_ref": execution.runner_type,
        "parameters": parameters,
        "result": result,
    });
    let id = follower_id("action-trigger", execution, &[execution.status.as_str()]);
    Ok(Some(instance(services, execution, id, ACTION_TRIGGER, payload)))
}

/// Returns `true` if a rule or route wants to know that an execution has ended with this status, unless it is retried.
/// The cancellation of a retry or a workflow may hide a failure.
pub(crate) async fn reports_failure(services: &Services, execution: &Execution, status: Status) -> Result<bool> {
    // The request or execution that needed the choices reports their failure.
    if execution.context.server.choices_for.is_present() {
        return Ok(false);
    }
    // Whoever tests a login by hand sees the outcome, and a failure is a normal part of setting up a host.
    if execution.action == TEST_ACTION && rule_of(execution).is_none() {
        return Ok(false);
    }
    let may_hide_failure = status == Status::Canceled
        && (execution.action_is_workflow
            || retried(execution).is_some()
            || execution.remote_work.is_some()
            || execution.is_called_by_other_team());
    let is_run =
        execution.parent.is_none() || (execution.is_called_from_outside() && services.supports(Feature::NESTED_ALERTS));
    let is_failed_run =
        (status.is_failed() || may_hide_failure) && is_run && purpose::of_root(execution) != Purpose::Alert;
    Ok(is_failed_run
        && (!services.catalog.rules_of(FAILURE_TRIGGER).await?.is_empty()
            || crate::routes::is_watched(services, execution).await?))
}

fn failure_id(execution: &Execution) -> Id {
    follower_id("failure-trigger", execution, &[])
}

/// Returns the instance of the failure trigger for an execution that isn't retried at once.
pub(crate) async fn failure_trigger(services: &Services, execution: &Execution) -> Result<Option<TriggerInstance>> {
    if !reports_failure(services, execution, execution.status).await? {
        return Ok(None);
    }
    if let Some(root) = root_of(services, execution).await?
        && services.store.read::<Execution>(root).await?.is_some_and(|root| purpose::of_root(&root) == Purpose::Alert)
    {
        return Ok(None);
    }
    let Failure { mut cause, mut task, is_cancellation } = Failure::read(services, execution).await?;
    if is_cancellation || kinds::was_refused(execution) {
        match previous_attempt(services, execution).await? {
            // It was reported when this retry began to wait for a window.
            Some(attempt) if services.store.read::<TriggerInstance>(failure_id(&attempt)).await?.is_some() => {
                return Ok(None);
            }
            Some(attempt) => {
                let failure = Failure::read(services, &attempt).await?;
                (cause, task) = (format!("{} (retry: {cause})", failure.cause), failure.task);
            }
            None if is_cancellation && Box::pin(was_interrupted_by_caller(services, execution)).await? => {
                cause = format!(
                    "Canceled by the calling team {} after it had started",
                    execution.calling_team().unwrap_or_default()
                );
            }
            None if is_cancellation && execution.remote_work.is_none() => return Ok(None),
            None => {}
        }
    }
    let hosts = view::shown_hosts(services, execution).await?;
    let cause = with_warning(&format!("{cause:.MAX_CAUSE_CHARS$}"), &hosts);
    let mut payload = json!({
        "execution_id": execution.id,
        "status": execution.status,
        "pack": execution.context.pack.as_deref(),
        "action_ref": execution.action,
        "task": task,
        "cause": cause,
        HOSTS_FIELD: hosts,
        "user": execution.user(),
        "web_url": view::web_url(services, execution.id),
    });
    if let Some(parent) = execution.parent {
        payload["parent"] = json!(parent);
    }
    Ok(Some(instance(services, execution, failure_id(execution), FAILURE_TRIGGER, payload)))
}

/// Returns `true` if another team has canceled a team's run, which may have left a change half done.
async fn was_interrupted_by_caller(services: &Services, run: &Execution) -> Result<bool> {
    if run.attempt == 0 || !run.is_called_by_other_team() {
        return Ok(false);
    }
    // A workflow cancels its tasks in the name of their requester, so only the outermost one knows who has asked.
    let above = controlling_ancestors(services, run).await?;
    match above.iter().rev().find_map(Ancestor::canceled_by).or(run.context.cancelled_by.as_deref()) {
        Some(user) => Ok(!is_granted(require_steer(services, user, run).await)?),
        None => Ok(false),
    }
}

/// For a policy's retry, returns the live action that failed.
fn retried(execution: &Execution) -> Option<Id> {
    execution.context.server.policies.get()?.retry.get()?.retried_liveaction_id.get().copied()
}

pub(crate) async fn previous_attempt(services: &Services, execution: &Execution) -> Result<Option<Execution>> {
    let Some(retried) = retried(execution) else { return Ok(None) };
    Ok(services.store.find_first::<Execution>(&Query::eq("liveaction", retried)).await?.map(|found| found.doc))
}

/// Derives the id of a document that follows from an execution's completion, so that storing it again changes nothing.
pub(crate) fn follower_id(kind: &str, execution: &Execution, parts: &[&str]) -> Id {
    let completed_at = execution.end_timestamp.unwrap_or(execution.start_timestamp);
    let id = execution.id.to_string();
    let parts: Vec<&str> = std::iter::once(id.as_str()).chain(parts.iter().copied()).collect();
    Id::derive(kind, completed_at, &parts)
}

fn instance(services: &Services, execution: &Execution, id: Id, trigger: &str, payload: Value) -> TriggerInstance {
    let trace_context = Some(execution.child_trace_context());
    let instance = pending_instance(services, id, trigger, payload, services.now(), trace_context);
    TriggerInstance { caused_by: Some(execution.id), ..instance }
}

/// Returns the preview that replaces a result that is too large for a payload.
async fn preview(services: &Services, execution: &Execution) -> Result<Option<Value>> {
    Ok(match &execution.result {
        Some(ResultValue::Blob { preview, .. }) if execution.result_size > MAX_RESULT_BYTES => {
            Some(json!({"preview": view::mask_preview(services, execution, preview).await?}))
        }
        _ => None,
    })
}

/// Returns the notifications: one instance for each section of `notify` that applies and each of its routes.
pub(crate) async fn notifications(services: &Services, execution: &Execution) -> Result<Vec<TriggerInstance>> {
    let Some(notify) = execution.notify.as_ref().and_then(Value::as_object) else {
        return Ok(Vec::new());
    };
    let mut instances = Vec::new();
    let mut known_result: Option<Json> = None;
    for (names, word) in sections(execution.status) {
        let section = names.iter().find_map(|name| notify.get(*name)).and_then(Value::as_object);
        let Some(section) = section.filter(|section| !section.is_empty()) else { continue };
        if known_result.is_none() {
            if services.catalog.trigger(NOTIFY_TRIGGER).await?.is_none() {
                tracing::warn!(execution = %execution.id, "{NOTIFY_TRIGGER} is not registered: can't notify");
                return Ok(Vec::new());
            }
            known_result = Some(view::shown_result(services, execution, false).await?);
        }
        let result = &known_result.clone().unwrap_or_default();
        let payload = notification(services, execution, section, word, result).await?;
        for route in routes(section) {
            let mut payload = payload.clone();
            payload["route"] = route.as_str().into();
            payload["channel"] = route.as_str().into();
            let id = follower_id("notify", execution, &[word, &route]);
            instances.push(instance(services, execution, id, NOTIFY_TRIGGER, payload));
        }
    }
    Ok(instances)
}

/// Returns the sections that apply to a status: their two spellings, and the last word of the default message.
fn sections(status: Status) -> impl Iterator<Item = ([&'static str; 2], &'static str)> {
    [
        (["on-complete", "on_complete"], true, "completed"),
        (["on-success", "on_success"], status == Status::Succeeded, "succeeded"),
        // Canceled executions trigger only `on-complete`.
        (["on-failure", "on_failure"], status.is_failed(), "failed"),
    ]
    .into_iter()
    .filter_map(|(names, applies, word)| applies.then_some((names, word)))
}

/// Returns the section's `routes`, else the deprecated `channels`, else the default route.
fn routes(section: &Object) -> BTreeSet<String> {
    for name in ["routes", "channels"] {
        let routes = BTreeSet::from_iter(texts(section.get(name)));
        if !routes.is_empty() {
            return routes;
        }
    }
    BTreeSet::from([DEFAULT_ROUTE.to_owned()])
}

/// Builds the payload of a notification, without the route.
async fn notification(
    services: &Services,
    execution: &Execution,
    section: &Object,
    word: &str,
    result: &Json,
) -> Result<Value> {
    let vars = variables(services, execution, result).await?;
    let message = match section.get("message").and_then(Value::as_str).filter(|message| !message.is_empty()) {
        Some(template) => rendered(services, execution, &vars, &template.into()).await?,
        None => format!("Action {} {word}.", execution.action).into(),
    };
    let mut data = Object::new();
    for (name, value) in section.get("data").and_then(Value::as_object).into_iter().flatten() {
        data.insert(name.clone(), rendered(services, execution, &vars, value).await?);
    }
    let shown = match preview(services, execution).await? {
        Some(preview) => preview.to_string(),
        None => result.to_string(),
    };
    data.insert("result".to_owned(), shown.into());
    let text = view::mask_values(services, execution, json!({"message": message, "data": data})).await?;
    Ok(json!({
        "message": text["message"],
        "data": text["data"],
        "execution_id": execution.id,
        "status": execution.status,
        "start_timestamp": iso(execution.start_timestamp),
        "end_timestamp": iso(execution.end_timestamp.unwrap_or_else(|| services.now())),
        "action_ref": execution.action,
        "runner_ref": execution.runner_type,
    }))
}

/// Returns the variables of a notification's templates. Secrets are masked beforehand: a caller may have written the
/// template, which could transform them.
async fn variables(services: &Services, execution: &Execution, result: &Json) -> Result<JsonMap> {
    let parameters = view::parameters_by_name(services, execution).await?;
    let mut vars = JsonMap::new();
    vars.insert("action_parameters".to_owned(), parameters.into());
    vars.insert("action_context".to_owned(), execution.context.to_object().into());
    vars.insert("action_results".to_owned(), result.clone());
    let whole = Json::from(vars.clone());
    vars.insert("__context".to_owned(), whole);
    Ok(vars)
}

/// Renders a template. One that fails is used unrendered: a flawed notification is better than none.
async fn rendered(services: &Services, execution: &Execution, vars: &JsonMap, template: &Value) -> Result<Value> {
    let user = execution.context.principal().unwrap_or(services.system_user());
    let (reader, authors) =
        (DatastoreCaller { user, trusted: false }, limited(services, &execution.notify_authors).await?);
    let render = |context: &expr::Context<'_>| match template {
        Value::String(text) => expr::render_text(text, context).map(Value::from),
        other => expr::render_nested(other, context),
    };
    let outcome = if has_notify_of_limited_token(services, execution).await? {
        let can_view_keys = can_view_keys(&execution.context);
        let render = |context: &expr::Context<'_>| with_token_keys(context, can_view_keys, render);
        render_limited(services, reader, &authors, vars, render).await
    } else {
        render_for(services, reader, &authors, vars, render).await
    };
    let error = match outcome {
        Ok((Ok(value), _)) => return Ok(value),
        Ok((Err(error), _)) => error.to_string(),
        Err(error @ DomainError::Store(_)) => return Err(error),
        Err(error) => error.to_string(),
    };
    tracing::warn!(execution = %execution.id, error, "a notification's template can't be rendered");
    Ok(template.clone())
}

/// Returns `true` if a token with limited permissions has requested an execution with another `notify` than its action's.
async fn has_notify_of_limited_token(services: &Services, execution: &Execution) -> Result<bool> {
    if !execution.context.permissions.is_present() || execution.parent.is_some() || execution.cause.is_some() {
        return Ok(false);
    }
    let action = services.catalog.action(&execution.action).await?;
    Ok(action.is_none_or(|action| execution.notify.as_ref().and_then(Value::as_object) != Some(&action.notify)))
}

fn iso(at: Timestamp) -> String {
    at.to_datetime().format("%Y-%m-%dT%H:%M:%S%.6f+00:00").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(status: Status) -> Vec<&'static str> {
        sections(status).map(|(_, word)| word).collect()
    }

    #[test]
    fn sections_by_status() {
        assert_eq!(words(Status::Succeeded), ["completed", "succeeded"]);
        for status in [Status::Failed, Status::Timeout, Status::Abandoned] {
            assert_eq!(words(status), ["completed", "failed"]);
        }
        assert_eq!(words(Status::Canceled), ["completed"]);
    }

    #[test]
    fn routes_fall_back() {
        let section = |value: Value| routes(value.as_object().unwrap()).into_iter().collect::<Vec<_>>();
        assert_eq!(section(json!({"routes": ["b", "a"], "channels": ["c"]})), ["a", "b"]);
        assert_eq!(section(json!({"channels": ["c"], "routes": []})), ["c"]);
        assert_eq!(section(json!({"message": "m"})), [DEFAULT_ROUTE]);
    }
}
