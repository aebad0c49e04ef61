//! Short form of executions for lists (`view=row`): what people need to choose one, without results and schemas.

use std::sync::Arc;

use api::executions::{Execution as ShownExecution, ExecutionEntry, ExecutionParameters, ExecutionRow, ExecutionTask};
use domain::executions::show::abridged::without_escapes;
use domain::executions::show::failure::Failure;
use domain::executions::show::fault;
use domain::executions::show::view::{self, ViewOptions};
use domain::executions::wait::approval;
use domain::{DomainError, Services};
use model::host::selector::Selector;
use model::{Action, Execution, Object, Versioned};
use serde_json::Value;

use crate::http::{List, RequestContext, Response, Result, View};

/// Number of parameters that are shown, and the maximum length of each in characters.
const MAX_PARAMETERS: usize = 4;
const MAX_VALUE_CHARS: usize = 80;
/// Number of hosts that are shown.
const MAX_HOSTS: usize = 20;
/// Maximum size in bytes of a result that is read for its error: larger ones are stored apart from the execution.
const MAX_RESULT_BYTES: u64 = 256 * 1024;
/// Maximum length of an error or a question in characters.
const MAX_LINE_CHARS: usize = 300;

/// Answers a list request with rows.
pub async fn list(ctx: RequestContext, list: List) -> Result<Response<Vec<ExecutionEntry>>> {
    let show = |ctx: Arc<RequestContext>, row: Versioned<Execution>| async move {
        Ok(ExecutionEntry::from(read(ctx.services(), &row).await?))
    };
    list.answer(ctx, View::each(show).cached("row".to_owned(), |_| true)).await
}

pub async fn read(services: &Services, execution: &Execution) -> Result<ExecutionRow, DomainError> {
    let cause =
        if has_summary(execution) { Some(Box::pin(Failure::read(services, execution)).await?.cause) } else { None };
    Ok(of(execution, &attributes(services, execution).await?, cause))
}

/// Returns those attributes of an execution that its row is made from, with secrets masked.
async fn attributes(services: &Services, execution: &Execution) -> Result<ShownExecution, DomainError> {
    let needs_result = execution.status.is_failed() && !has_summary(execution);
    let with_blobs = needs_result && execution.result_size <= MAX_RESULT_BYTES;
    let options = ViewOptions { show_secrets: false, with_blobs, without_children: true, fresh: false };
    let wants = |name: &str| name == "rule" || name == "result" && needs_result;
    let parameters = Some(view::abridged_parameters(services, execution).await?);
    Ok(ShownExecution { parameters, ..view::execution_parts(services, execution, options, &wants).await? })
}

fn has_summary(execution: &Execution) -> bool {
    execution.status.is_failed() && execution.failure.is_some()
}

/// `cause` is that of the stored summary. Without one, the result has to tell.
fn of(execution: &Execution, shown: &ShownExecution, cause: Option<String>) -> ExecutionRow {
    ExecutionRow {
        id: execution.id,
        status: execution.status,
        action: execution.action.clone(),
        is_workflow: execution.action_is_workflow,
        about: match &shown.parameters {
            Some(ExecutionParameters::ByName(parameters)) => {
                match parameters.member("title").as_deref().and_then(Value::as_str) {
                    Some(title) if execution.runner_type == approval::RUNNER => cut(title, MAX_LINE_CHARS),
                    _ if is_nested_list(execution) => {
                        parameters.member("item").map(|item| about_item(&item)).unwrap_or_default()
                    }
                    _ => about(&parameters.object()),
                }
            }
            Some(ExecutionParameters::Masked(_)) | None => String::new(),
        },
        error: cause
            .or_else(|| fault::line(&shown.result.as_ref()?.value()))
            .map(|line| cut(&without_escapes(&line), MAX_LINE_CHARS)),
        start_timestamp: execution.start_timestamp,
        end_timestamp: execution.end_timestamp,
        user: execution.user().unwrap_or_default().to_owned(),
        rule: shown.rule.as_deref().and_then(|rule| text(rule, "ref")),
        pool: execution.pool.unless_default().map(str::to_owned),
        hosts: execution.hosts.iter().flat_map(|hosts| hosts.names()).take(MAX_HOSTS).cloned().collect(),
        has_more_hosts: execution.hosts.as_ref().is_some_and(|hosts| hosts.names().len() > MAX_HOSTS),
        approved_by: shown.approved_by.clone(),
        root_action: shown.root_action.clone(),
        parent: execution.parent,
        task: task(execution),
        log: execution.log.clone(),
    }
}

fn is_nested_list(execution: &Execution) -> bool {
    execution.action_is_workflow && execution.action.contains(Action::STEP_SEPARATOR)
}

/// Returns the item of a nested list as one line. The list's other parameters only pass on those of its workflow.
fn about_item(item: &Value) -> String {
    item.as_str().and_then(Selector::host_in).map(str::to_owned).or_else(|| short(item)).unwrap_or_default()
}

fn text(object: &Value, name: &str) -> Option<String> {
    object.get(name).and_then(Value::as_str).map(str::to_owned)
}

/// Returns the place of an execution in its parent workflow, if it has one.
pub(crate) fn task(execution: &Execution) -> Option<ExecutionTask> {
    if let Some(task) = execution.context.task() {
        return Some(ExecutionTask {
            name: task.task_name.get().cloned(),
            instance: task.task_execution_id.get().cloned(),
            item: task.item_id.get().copied(),
        });
    }
    let name = execution.context.chain_task_name()?.to_owned();
    Some(ExecutionTask { name: Some(name), instance: Some(execution.id.to_string()), item: None })
}

/// Returns the first parameters as one line: `host=web1  port=80`, or only the value if there is one parameter.
pub(crate) fn about(parameters: &Object) -> String {
    if let Some(question) = parameters.get("schema").and_then(Value::as_object).and_then(question) {
        return question;
    }
    match first_fields(parameters).as_slice() {
        [(_, value)] => value.clone(),
        several => with_names(several),
    }
}

/// Like [`about`], but also names a single field.
pub(crate) fn about_fields(fields: &Object) -> String {
    with_names(&first_fields(fields))
}

fn first_fields(fields: &Object) -> Vec<(&String, String)> {
    fields.iter().filter_map(|(name, value)| Some((name, short(value)?))).take(MAX_PARAMETERS).collect()
}

fn with_names(fields: &[(&String, String)]) -> String {
    fields.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join("  ")
}

/// Returns what an inquiry asks, from the schema of the response.
pub(crate) fn question(schema: &Object) -> Option<String> {
    let properties = schema.get("properties")?.as_object()?.values();
    let texts: Vec<&str> = properties.filter_map(|property| property.get("description")?.as_str()).collect();
    (!texts.is_empty()).then(|| cut(&texts.join("  "), MAX_LINE_CHARS))
}

/// Returns a value as one line; `None` for values that say nothing.
fn short(value: &Value) -> Option<String> {
    let text = match value {
        Value::Null | Value::Bool(false) => return None,
        Value::String(text) => text.trim().lines().next().unwrap_or_default().to_owned(),
        Value::Array(items) if items.is_empty() => return None,
        Value::Object(fields) if fields.is_empty() => return None,
        Value::Array(items) if items.iter().all(|item| model::FileRef::id_in(item).is_some()) => {
            items.iter().filter_map(short).collect::<Vec<_>>().join(", ")
        }
        file if model::FileRef::id_in(file).is_some() => return short(&file["name"]),
        other => other.to_string(),
    };
    (!text.is_empty()).then(|| cut(&text, MAX_VALUE_CHARS))
}

fn cut(text: &str, max_chars: usize) -> String {
    match text.char_indices().nth(max_chars) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn item_of_a_registered_host_is_its_name() {
        assert_eq!(about_item(&json!("host:web1")), "web1");
        assert_eq!(about_item(&json!("db:5432")), "db:5432");
        assert_eq!(about_item(&json!({"zone": "eu"})), r#"{"zone":"eu"}"#);
    }

    #[test]
    fn parameters_fit_on_a_line() {
        let line = |value: Value| about(&model::resource::to_object(&value));
        assert_eq!(line(json!({"cmd": "date\nuptime"})), "date");
        assert_eq!(line(json!({"a": 1, "b": [], "c": false, "d": ["x"]})), "a=1  d=[\"x\"]");
        let schema = json!({"type": "object", "properties": {"go": {"type": "boolean", "description": "Deploy?"}}});
        assert_eq!(line(json!({"schema": schema, "ttl": 5})), "Deploy?");
        assert_eq!(line(json!({"a": "ö".repeat(200)})).chars().count(), MAX_VALUE_CHARS + 1);
    }
}
