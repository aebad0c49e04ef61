//! Executions as the API and the stream show them.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::executions::{Execution as ShownExecution, ExecutionParameters, LiveAction, RunnerInfo, Verbatim};
use api::stream::LiveActionEvent;
use model::{Execution, Id, Json, Object, Resource, ResourceSnapshot, ResultValue, StatusChange};
use serde_json::{Value, json};
use store::chunks::corrupt;
use store::{Order, Query};

use crate::executions::record::draft;
use crate::executions::record::mask::ExecutionMask;
use crate::executions::record::secret_results::{self, Reader};
use crate::secrets::masking::Masker;
use crate::{Result, Services};

#[derive(Debug, Clone, Copy, Default)]
pub struct ViewOptions {
    pub show_secrets: bool,
    /// Read large results from their blobs; otherwise they are left out.
    pub with_blobs: bool,
    /// Show log timestamps with microseconds, as in the response to the request that created the execution.
    pub fresh: bool,
    /// Leave out the ids of a workflow's child executions.
    pub without_children: bool,
}

/// Maximum number of child executions that are listed for a workflow.
const MAX_CHILDREN: u64 = 50_000;

/// Returns the execution in API form: with the snapshots inserted, without empty fields, and with secrets masked.
pub async fn execution(services: &Services, execution: &Execution, options: ViewOptions) -> Result<ShownExecution> {
    execution_parts(services, execution, options, &|_| true).await
}

/// Like [`execution`], but attributes for which `wants` returns `false` may be empty, so the caller must not show them.
/// Long lists mostly need few, which saves most of the time.
pub async fn execution_parts(
    services: &Services,
    execution: &Execution,
    options: ViewOptions,
    wants: &(dyn Fn(&str) -> bool + Send + Sync),
) -> Result<ShownExecution> {
    let can_hold_secrets = ["parameters", "liveaction", "context", "result", "trigger_instance"].into_iter().any(wants);
    let mask = mask_of(services, execution, options.show_secrets || !can_hold_secrets).await?;
    let parameters = wants("parameters").then(|| mask.parameters());
    let liveaction = match wants("liveaction") {
        true => live(execution, parameters.clone().unwrap_or_else(|| mask.parameters())),
        false => bare_live(execution),
    };
    let cause = |name: &str| execution.cause.as_deref().filter(|_| wants(name));
    let rule = shown_snapshot(services, cause("rule").map(|cause| cause.rule)).await?;
    let trigger = shown_snapshot(services, cause("trigger").map(|cause| cause.trigger)).await?;
    let trigger_type = shown_snapshot(services, cause("trigger_type").map(|cause| cause.trigger_type)).await?;
    let children = match execution.action_is_workflow && !options.without_children && wants("children") {
        true => children(services, execution.id).await?,
        false => Vec::new(),
    };
    let result = match execution.result.as_ref().filter(|_| wants("result")) {
        Some(ResultValue::Inline(value)) => Some(Json::from(value)),
        Some(ResultValue::Blob { .. }) if options.with_blobs => Some(shared_result(services, execution).await?),
        _ => None,
    };
    let result = result.map(|result| as_requested(services, execution, result, options.show_secrets)).transpose()?;
    let instance = cause("trigger_instance").map(|cause| mask.trigger_instance(cause.trigger_instance.to_json()));
    Ok(ShownExecution {
        id: execution.id,
        status: execution.status,
        start_timestamp: execution.start_timestamp,
        end_timestamp: execution.end_timestamp,
        elapsed_seconds: execution.elapsed_seconds().filter(|seconds| *seconds > 0.0),
        action: wants("action").then(|| draft::shown(&mask.action)).and_then(unless_empty),
        runner: wants("runner").then(|| mask.runner.clone()).and_then(unless_empty),
        liveaction,
        parameters: parameters.filter(|parameters| !parameters.is_empty()),
        context: wants("context").then(|| Value::Object(mask.context())).and_then(unless_empty),
        log: if wants("log") { log(execution, options.fresh) } else { Vec::new() },
        result_size: Some(execution.result_size).filter(|size| *size > 0),
        delay: execution.delay.filter(|delay| *delay > 0),
        pool: execution.pool.unless_default().map(str::to_owned),
        hosts: execution.hosts.iter().filter(|_| wants("hosts")).flat_map(|hosts| hosts.names()).cloned().collect(),
        hosts_truncated: execution.hosts.as_ref().and_then(|hosts| hosts.is_truncated.then_some(true)),
        skipped_hosts: execution.selection.iter().flat_map(|selection| selection.skipped.keys()).cloned().collect(),
        skipped_by_cleanup: execution.selection.as_ref().map(|it| it.skipped_by_cleanup.clone()).unwrap_or_default(),
        approved_by: execution.approved_by.clone(),
        root_action: execution.hosts.as_ref().and(execution.root_action.as_ref()).cloned(),
        parent: execution.parent,
        workflow_execution: execution.workflow_execution,
        task_execution: execution.task_execution,
        web_url: if wants("web_url") { web_url(services, execution.id) } else { String::new() },
        rule,
        trigger,
        trigger_type,
        trigger_instance: instance.filter(Json::is_truthy).map(Verbatim::from),
        result: result.map(|result| mask.result(result)).filter(Json::is_truthy),
        children,
    })
}

/// Adds the encrypted parts to a stored result if secrets are to be shown.
fn as_requested(services: &Services, execution: &Execution, stored: Json, show_secrets: bool) -> Result<Json> {
    if show_secrets { secret_results::restore(services, execution, stored, Reader::Administrator) } else { Ok(stored) }
}

fn unless_empty<T>(json: impl Into<Verbatim<T>>) -> Option<Verbatim<T>> {
    Some(json.into()).filter(|json| pycompat::is_truthy(json))
}

async fn shown_snapshot<T>(services: &Services, id: Option<Id>) -> Result<Option<Verbatim<T>>> {
    let Some(id) = id else { return Ok(None) };
    Ok(services.catalog.snapshot(id).await?.and_then(unless_empty))
}

/// Returns the ids of a workflow's child executions, oldest first.
async fn children(services: &Services, workflow: Id) -> Result<Vec<Id>> {
    let query = Query::eq("parent", workflow).order(Order::Asc("start_timestamp")).limit(MAX_CHILDREN);
    Ok(services.store.ids(Execution::COLLECTION, &query).await?)
}

pub fn web_url(services: &Services, execution: Id) -> String {
    services.settings.execution_url(execution)
}

/// Returns the live action in the stream's form.
pub async fn liveaction(services: &Services, execution: &Execution) -> Result<LiveActionEvent> {
    let mask = mask_of(services, execution, false).await?;
    let result = match &execution.result {
        Some(ResultValue::Inline(value)) => mask.result(value.into()).to_text(),
        Some(ResultValue::Blob { preview, .. }) => json!({"preview": mask.preview(preview)}).to_string(),
        None => "{}".to_owned(),
    };
    Ok(LiveActionEvent {
        status: execution.status,
        start_timestamp: execution.start_timestamp,
        end_timestamp: execution.end_timestamp,
        liveaction: live(execution, mask.parameters()),
        context: Value::Object(mask.context()).into(),
        delay: execution.delay,
        workflow_execution: execution.workflow_execution,
        task_execution: execution.task_execution,
        result,
    })
}

/// Returns the whole result as the API shows it; an empty object if there is none. Secrets in it are masked, unless
/// `show_secrets` is set or the node masks none.
pub async fn shown_result(services: &Services, execution: &Execution, show_secrets: bool) -> Result<Json> {
    let value = as_requested(services, execution, shared_result(services, execution).await?, show_secrets)?;
    let shown = mask_of(services, execution, show_secrets).await?.result(value);
    Ok(if shown.is_null() { json!({}).into() } else { shown })
}

/// Masks the beginning of an execution's large result.
pub async fn mask_preview(services: &Services, execution: &Execution, preview: &str) -> Result<String> {
    Ok(mask_of(services, execution, false).await?.preview(preview))
}

/// Masks the execution's secrets by value in something that is made from its parameters or result.
pub async fn mask_values(services: &Services, execution: &Execution, value: Value) -> Result<Value> {
    Ok(mask_of(services, execution, false).await?.masker.mask(value))
}

/// Returns the parameters as the API shows them, and what masks the execution's other secrets by value. Nothing is
/// masked if the node masks no secrets.
pub async fn masked_parameters(services: &Services, execution: &Execution) -> Result<(Value, Masker)> {
    let mask = mask_of(services, execution, false).await?;
    Ok((mask.parameters().into(), mask.masker))
}

/// Returns the masked parameters for a summary: large lists and objects may have only their first members.
pub async fn abridged_parameters(services: &Services, execution: &Execution) -> Result<ExecutionParameters> {
    Ok(mask_of(services, execution, false).await?.abridged_parameters())
}

/// Returns the masked parameters, also where the API shows one mask for all of them.
pub async fn parameters_by_name(services: &Services, execution: &Execution) -> Result<Object> {
    Ok(mask_of(services, execution, false).await?.parameters_by_name())
}

/// Returns what shows an execution's data: with its secrets if `show_secrets` is set or the node masks none.
pub(super) async fn mask_of<'a>(
    services: &'a Services,
    execution: &'a Execution,
    show_secrets: bool,
) -> Result<ExecutionMask<'a>> {
    let action = snapshot(services, execution.action_snapshot).await?;
    let runner = snapshot(services, execution.runner_snapshot).await?;
    let hides_secrets = services.settings.mask_secrets && !show_secrets;
    Ok(ExecutionMask::new(services, execution, action, runner, hides_secrets))
}

/// Returns the stored result, even if it is a blob; null if there is none. Only its [encrypted parts](secret_results) are
/// masked.
pub async fn shared_result(services: &Services, execution: &Execution) -> Result<Json> {
    match &execution.result {
        None => Ok(Json::default()),
        Some(ResultValue::Inline(value)) => Ok(value.into()),
        Some(ResultValue::Blob { blob, .. }) => {
            let bytes = services.store.get_blob(*blob).await?.ok_or_else(|| corrupt(*blob, "missing".to_owned()))?;
            Ok(budget::uninterruptible(|| Json::from_stored(&bytes))
                .map_err(|error| corrupt(*blob, error.to_string()))?)
        }
    }
}

/// Like [`shared_result`], but parses all of it. Fails if that takes more memory than a unit of work may.
pub async fn result(services: &Services, execution: &Execution) -> Result<Value> {
    let result = shared_result(services, execution).await?;
    let value = result
        .bounded_value()
        .map_err(|limit| crate::DomainError::Invalid(format!("The result is too large: {limit}.")))?;
    Ok(value.into_owned())
}

/// Returns a snapshot. A missing one is shown as null, so that the execution can still be shown.
async fn snapshot(services: &Services, id: Id) -> Result<Arc<ResourceSnapshot>> {
    let found = services.catalog.snapshot(id).await?;
    Ok(found.unwrap_or_else(|| Arc::new(ResourceSnapshot { id, body: Value::Null })))
}

fn live(execution: &Execution, parameters: ExecutionParameters) -> LiveAction {
    LiveAction {
        parameters,
        callback: execution.callback.clone().unwrap_or_default(),
        runner_info: execution.runner_info.clone().map(Into::into).unwrap_or_default(),
        notify: execution.notify.clone(),
        ..bare_live(execution)
    }
}

/// Returns the live action with only its id and its action.
fn bare_live(execution: &Execution) -> LiveAction {
    LiveAction {
        id: execution.liveaction_id,
        action: execution.action.clone(),
        action_is_workflow: execution.action_is_workflow,
        parameters: ExecutionParameters::default(),
        callback: Object::new(),
        runner_info: RunnerInfo::default(),
        notify: None,
    }
}

/// Shows log timestamps with milliseconds, as they are in later responses, or with microseconds if `fresh` is set.
fn log(execution: &Execution, fresh: bool) -> Vec<StatusChange> {
    let entries = execution.log.iter().map(|entry| {
        let timestamp = if fresh { entry.timestamp } else { entry.timestamp.to_millis_precision() };
        StatusChange { timestamp, status: entry.status }
    });
    entries.collect()
}

/// Returns an execution's unconfirmed hosts, with its secrets masked.
pub async fn shown_hosts(services: &Services, execution: &Execution) -> Result<BTreeSet<String>> {
    let hosts = mask_values(services, execution, json!(execution.unconfirmed_hosts())).await?;
    Ok(serde_json::from_value(hosts).unwrap_or_default())
}
