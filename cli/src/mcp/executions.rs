//! The tools that list and explain executions.

use std::time::Duration;

use api::executions::{
    ExecutionFilter, ExecutionListQuery, ExecutionQuery, GetExecution, GetExecutionFailure, GetExecutionTable,
    GetExecutionWait, ItemDigest,
};
use api_client::IntoRequest;
use model::{Clock, ConfigDuration, Id, Status, SystemClock};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::{MAX_TEXT_BYTES, Session, ToolCall};
use crate::error::{Error, Result, if_found};
use crate::output::value;

const PAGE_SIZE: usize = 25;
const MAX_WAIT_SECONDS: u64 = 30;
const POLL_INTERVAL: Duration = Duration::from_millis(300);
const HOSTS_NOTE: &str = "hosts may be incomplete, because it has only the failed commands that the result reports. \
                          items counts every host or item that has failed, and says which were rolled back.";

/// Lists executions, latest first.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListExecutions {
    /// The action's full name, such as ops.backup.
    action: Option<String>,
    /// With failed, the list includes timeout and abandoned.
    status: Option<Status>,
    /// Only those that ran on this host, including the tasks of workflows.
    host: Option<String>,
    /// How far to look back, such as 12h or 7d.
    since: Option<String>,
    /// Lists the tasks of the workflow with this id.
    parent: Option<Id>,
    /// The value of next_after from the previous page.
    after: Option<Id>,
}

impl ToolCall for ListExecutions {
    const NAME: &str = "list_executions";

    async fn answer(self, session: &Session<'_>) -> Result<Value> {
        let since = self.since.map(|text| text.parse::<ConfigDuration>()).transpose();
        let since = since.map_err(|_| Error::failed("since must be a duration, such as 12h or 7d."))?;
        if self.action.as_ref().is_some_and(|action| !action.contains('.')) {
            return Err(Error::failed("action must include its pack, as in ops.backup. find_actions lists the names."));
        }
        let only_roots = self.host.is_none() && self.action.is_none();
        let conditions = ExecutionFilter {
            parent: self.parent.map(|id| id.to_string()).or_else(|| only_roots.then(|| "null".to_owned())),
            status: self.status.map(|status| {
                if status == Status::Failed { "failed,timeout,abandoned" } else { status.as_str() }.to_owned()
            }),
            timestamp_gt: since.map(|since| SystemClock.now().saturating_sub(since.0).to_string()),
            action: self.action,
            host: self.host,
            ..ExecutionFilter::default()
        };
        let after = self.after.map(|id| id.to_string());
        let mut query = ExecutionListQuery {
            conditions,
            after,
            sort_desc: Some(true.to_string()),
            viewable: true,
            view: Some("row".to_owned()),
            ..ExecutionListQuery::default()
        };
        query.list.page.limit = i64::try_from(PAGE_SIZE).ok();
        let rows = session.client.send(api::executions::ListExecutions.query(&query)).await?.documents();
        let fields = ["id", "action", "status", "start_timestamp", "user", "rule", "hosts", "parent", "error"];
        let next = rows.get(PAGE_SIZE - 1).map(|last| &last["id"]);
        Ok(json!({"executions": Value::from_iter(rows.iter().map(|row| pick(row, &fields))), "next_after": next}))
    }
}

/// Returns those of the fields that have a value, with a notice in place of each that is too large.
fn pick(document: &Value, fields: &[&str]) -> Value {
    let present = fields.iter().filter(|field| !document[**field].is_null());
    present.map(|field| (*field, bounded(document[*field].clone()))).collect()
}

fn bounded(value: Value) -> Value {
    let text = value.to_string();
    if text.len() <= MAX_TEXT_BYTES {
        value
    } else {
        format!("{}… (truncated)", &text[..text.floor_char_boundary(MAX_TEXT_BYTES)]).into()
    }
}

/// Explains an execution: its result, the cause of its failure, or what it is waiting for. items groups its hosts or other
/// items by state; only those in succeeded have completed all steps and weren't rolled back. Rolled back means only that
/// rollback_steps have succeeded. An item with failed_cleanup isn't rolled back. For the outcome of each task of a
/// workflow, call list_executions with parent.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExplainExecution {
    pub id: Id,
    /// First waits up to this many seconds, at most 30, until it ends or needs a person.
    #[serde(default)]
    pub wait_seconds: u64,
}

impl ToolCall for ExplainExecution {
    const NAME: &str = "explain_execution";

    async fn answer(self, session: &Session<'_>) -> Result<Value> {
        let deadline = Instant::now() + Duration::from_secs(self.wait_seconds.min(MAX_WAIT_SECONDS));
        let (client, id) = (session.client, || self.id.to_string());
        let query = ExecutionQuery { max_result_size: i64::try_from(MAX_TEXT_BYTES).ok(), ..ExecutionQuery::default() };
        loop {
            let execution = client.document(GetExecution { id: id() }.query(&query)).await?;
            let mut answer = pick(
                &execution,
                &["id", "status", "start_timestamp", "end_timestamp", "parameters", "hosts", "parent", "web_url"],
            );
            answer["action"] = execution["action"]["ref"].clone();
            match Status::parse(value::text(&execution, "status")).filter(|status| status.is_completed()) {
                Some(Status::Succeeded | Status::Canceled) => {
                    answer["result"] =
                        execution.get("result").cloned().map_or_else(|| "Too large. Use read_output.".into(), bounded);
                }
                Some(_) => answer["failure"] = bounded(client.document(GetExecutionFailure { id: id() }).await?),
                None => {
                    let wait = client.document(GetExecutionWait { id: id() }).await?;
                    answer["waiting"] = pick(&wait, &["reason", "message", "until", "ahead", "paused_by", "window"]);
                    if let Some(inquiry) = wait["inquiry"].as_str() {
                        answer["approval_url"] = value::text(&execution, "web_url").replace(&id(), inquiry).into();
                        answer["next"] =
                            "Give approval_url to a person. Once they have responded, call explain_execution.".into();
                    } else if Instant::now() < deadline {
                        sleep(POLL_INTERVAL).await;
                        continue;
                    } else {
                        answer["next"] = "It hasn't ended yet. Call explain_execution with wait_seconds.".into();
                    }
                }
            }
            if let Some(items) = items(session, self.id).await {
                let failure = answer.get_mut("failure").and_then(Value::as_object_mut);
                if let Some(failure) = failure.filter(|_| items["total"].as_u64() > Some(0)) {
                    failure.insert("hosts_note".to_owned(), HOSTS_NOTE.into());
                }
                answer["items"] = items;
            }
            return Ok(answer);
        }
    }
}

/// Returns `None` for an execution without items, and from a node that has no tables.
async fn items(session: &Session<'_>, id: Id) -> Option<Value> {
    let request = GetExecutionTable { id: id.to_string() }.query(&ItemDigest::query());
    match if_found(session.client.call(request).await) {
        Ok(table) => Some(ItemDigest::new(&table?)).filter(|items| !items.is_empty()).map(|items| json!(items)),
        // An error of the whole call would hide that run_action has started something.
        Err(error) => Some(format!("Unknown: {}", error.fault()).into()),
    }
}
