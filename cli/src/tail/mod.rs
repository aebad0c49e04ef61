//! `execution tail` and `run --tail`: prints the output of an execution while it is written.

mod follower;
mod stored;

use std::time::Duration;

use api::executions::{
    ChildrenQuery, ExecutionListQuery, GetExecutionOutput, ListExecutionChildren, ListExecutions, OutputQuery,
};
use api::stream::{StreamEvents, StreamExecutionOutput};
use api_client::{Events, IntoRequest};
use serde_json::Value;
use tokio::time::Instant;

use self::follower::Follower;
use self::stored::StoredOutput;
use crate::client::next_event;
use crate::context::Context;
use crate::error::{Error, Result, if_found};
use crate::execution_items;
use crate::output::{execution, value};
use crate::terminal::{print_line, print_line_to_stderr, print_now};
use crate::waiting::{SERVER_RETRY_TIMEOUT, poll, polling_error, until_completed};

const OUTPUT: &str = "st2.execution.output__create";
/// Time to wait for the last output of a completed action, in case the server doesn't end the stream.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);
/// Time to wait for the last events of a completed workflow, in case that of its completion was missed.
const LAST_EVENTS_TIMEOUT: Duration = Duration::from_secs(5);

pub async fn run(context: &Context) -> Result<()> {
    let mut id = context.matches.one("id").unwrap_or("last").to_owned();
    if id == "last" {
        let mut query = ExecutionListQuery::default();
        query.list.page.limit = Some(1);
        let request = ListExecutions.query(&query).into_any().with_trailing_slash();
        let newest = context.client.send(request).await?.documents();
        match newest.first().and_then(|document| document.get("id")).and_then(Value::as_str) {
            Some(newest) => newest.clone_into(&mut id),
            None => {
                print_line("No executions found in db.");
                return Ok(());
            }
        }
    }
    follow(context, &id).await?;
    if execution_items::is_terminal() {
        show_table(context, &id).await;
    }
    Ok(())
}

/// Tells a person how each host has fared, which StackStorm's lines about the tasks don't.
async fn show_table(context: &Context, id: &str) {
    match poll(context, id).await {
        Ok(done) => execution_items::brief(context, &done).await.as_deref().into_iter().for_each(print_line),
        Err(error) => execution_items::warn_of_missing_table(&error),
    }
}

/// Interval between checks of the execution itself. They notice what a stream missed, and reopen one that broke.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Prints the output of an execution and its tasks until it has completed.
pub async fn follow(context: &Context, id: &str) -> Result<()> {
    // open the common stream before reading the execution, so that no output of tasks is missed between the two
    let common = open(context, id, true).await;
    let unknown = || Error::failed(format!("Action execution with id \"{id}\" cannot be found."));
    let current = if_found(poll(context, id).await)?.ok_or_else(unknown)?;
    let kind = context.matches.one("type").filter(|kind| *kind != "all");
    let status = execution::status(&current);
    if execution::is_completed(status) {
        return finished(context, id, kind, status).await;
    }
    let is_workflow = execution::is_workflow(&current);
    let opened = match is_workflow {
        true => common,
        false => {
            // nobody would read it
            drop(common);
            open(context, id, false).await
        }
    };
    let mut follower = Follower::new(id, kind, context.matches.has("include-metadata"));
    let completed = match opened {
        // Streams need a permission of their own, which a share doesn't grant.
        Err(Error::Http { status: 403, .. }) => follow_by_polling(context, id, current, &mut follower).await?,
        Err(error) if !error.is_transient() => return Err(error),
        opened => follow_stream(context, id, current, opened.ok(), &mut follower).await?,
    };
    print_now(&follower.update(&completed));
    Ok(())
}

/// Prints the stored output as it grows. Returns the completed execution.
async fn follow_by_polling(context: &Context, id: &str, mut current: Value, follower: &mut Follower) -> Result<Value> {
    let mut stored = StoredOutput::from_beginning(context, id);
    while !execution::is_completed(execution::status(&current)) {
        print_now(&follower.update(&current));
        match stored.print_new(follower).await {
            Err(error) if !error.is_transient() => return Err(error),
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
        current = poll(context, id).await?;
    }
    print_missed(context, &current, &mut stored, follower).await;
    Ok(current)
}

/// Prints what a stream reports, and opens it again if it breaks. Returns the completed execution.
async fn follow_stream(
    context: &Context,
    id: &str,
    mut current: Value,
    mut stream: Option<Events>,
    follower: &mut Follower,
) -> Result<Value> {
    let is_workflow = execution::is_workflow(&current);
    let mut stored = None;
    print_now(&follower.update(&current));
    if is_workflow {
        stored = StoredOutput::from_now(context, id).await.ok();
        let tasks = tasks_so_far(context, &current).await;
        follower.skip_ended(&tasks);
        print_now(&follower.include(&tasks));
    }
    let mut has_all_output = false;
    let mut broken_since: Option<Instant> = None;
    let completed = 'following: loop {
        if execution::is_completed(execution::status(&current)) {
            if !has_all_output {
                let limit = if is_workflow { LAST_EVENTS_TIMEOUT } else { DRAIN_TIMEOUT };
                // the completion is printed even if the output never ends
                let _ = tokio::time::timeout(limit, drain(context, id, is_workflow, &mut stream, follower)).await;
            }
            break current;
        }
        print_now(&follower.update(&current));
        if stream.is_some() {
            broken_since = None;
        } else if !has_all_output {
            let since = *broken_since.get_or_insert_with(Instant::now);
            match open(context, id, is_workflow).await {
                Err(error) if since.elapsed() > SERVER_RETRY_TIMEOUT => return Err(polling_error(id, &error)),
                opened => stream = opened.ok(),
            }
            if is_workflow && stream.is_some() {
                close_gap(context, &current, stored.as_mut(), follower).await;
            }
        }
        let next_poll = Instant::now() + POLL_INTERVAL;
        while let Ok(event) = tokio::time::timeout_at(next_poll, next_event(&mut stream)).await {
            let Some(event) = event else { continue };
            if event.name == "EOF" {
                has_all_output = true;
                break;
            }
            if let Some(completed) = follower.print(&event) {
                break 'following completed;
            }
        }
        current = poll(context, id).await?;
    };
    // A stream that has never broken also lacks what a lost node had stored, but not yet announced.
    if let Some(stored) = &mut stored {
        print_missed(context, &completed, stored, follower).await;
    }
    Ok(completed)
}

/// Prints what a workflow's tasks have done while its stream was broken.
async fn close_gap(
    context: &Context,
    workflow: &Value,
    stored: Option<&mut StoredOutput<'_>>,
    follower: &mut Follower,
) {
    match stored {
        // All output is read again at the end, so a failure only delays it.
        Some(stored) => drop(stored.print_new(follower).await),
        None => print_line_to_stderr("warning: the event stream was interrupted; some output may be missing"),
    }
    print_now(&follower.include(&tasks_so_far(context, workflow).await));
}

/// Prints whatever hasn't been printed about the output and the tasks of a completed execution.
async fn print_missed(context: &Context, completed: &Value, stored: &mut StoredOutput<'_>, follower: &mut Follower) {
    let deadline = Instant::now() + SERVER_RETRY_TIMEOUT;
    while let Err(error) = stored.print_rest(follower).await {
        if !error.is_transient() || Instant::now() > deadline {
            print_line_to_stderr(&format!("warning: some output may be missing: {error}"));
            break;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    if follower.has_open_tasks() {
        print_now(&follower.include(&tasks_so_far(context, completed).await));
    }
}

/// Opens a stream with the output of an execution. An action has one of its own, which starts from the beginning. The
/// output of a workflow's tasks is in the `common` stream, with that of all other executions.
async fn open(context: &Context, id: &str, common: bool) -> Result<Events> {
    match common {
        true => context.client.events(StreamEvents.query(&until_completed(id, OUTPUT))).await,
        false => context.client.events(StreamExecutionOutput { id: id.to_owned() }).await,
    }
}

/// Returns all executions below a workflow. A stream doesn't report those that have started before it was opened.
async fn tasks_so_far(context: &Context, workflow: &Value) -> Vec<Value> {
    if workflow["children"].as_array().is_none_or(Vec::is_empty) {
        return Vec::new();
    }
    let query = ChildrenQuery::default();
    let request = ListExecutionChildren { id: value::text(workflow, "id").to_owned() }.query(&query);
    match context.client.send(request.into_any()).await {
        Ok(response) => response.documents(),
        Err(error) => {
            print_line_to_stderr(&format!(
                "warning: the output of tasks that are already running may be missing: {error}"
            ));
            Vec::new()
        }
    }
}

/// Prints what the stream still has about a completed execution: the check of the execution may notice the completion
/// first. The stream of an action ends with `EOF`, and is read again if it breaks before.
async fn drain(context: &Context, id: &str, is_workflow: bool, stream: &mut Option<Events>, follower: &mut Follower) {
    loop {
        while stream.is_some()
            && let Some(event) = next_event(stream).await
        {
            if event.name == "EOF" || follower.print(&event).is_some() {
                return;
            }
        }
        if is_workflow {
            return;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        let Ok(events) = open(context, id, false).await else { return };
        *stream = Some(events);
    }
}

async fn finished(context: &Context, id: &str, kind: Option<&str>, status: &str) -> Result<()> {
    let query = OutputQuery { output_type: kind.map(str::to_owned), below: false };
    let output = context.client.document(GetExecutionOutput { id: id.to_owned() }.query(&query)).await?;
    let text = if output.is_null() { String::new() } else { pycompat::to_str(&output) };
    print_now(&text);
    print_line(&format!("\nExecution {id} has completed (status={status})."));
    Ok(())
}
