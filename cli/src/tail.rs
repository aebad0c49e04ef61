//! `execution tail` and `run --tail`: prints the output of an execution while it is written.

use std::collections::HashSet;
use std::time::Duration;

use api::executions::{
    ChildrenQuery, ExecutionListQuery, GetExecutionOutput, ListExecutionChildren, ListExecutions, OutputQuery,
};
use api::stream::{StreamEvents, StreamExecutionOutput};
use api_client::{Event, Events, IntoRequest};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::client::next_event;
use crate::context::Context;
use crate::error::{Error, Result, if_found};
use crate::execution_items;
use crate::output::{execution, value};
use crate::terminal::{print_line, print_line_to_stderr, print_now};
use crate::waiting::{SERVER_RETRY_TIMEOUT, UPDATED, poll, polling_error, until_completed};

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
    let mut current = if_found(poll(context, id).await)?.ok_or_else(unknown)?;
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
    let mut stream = match opened {
        Err(error) if !error.is_transient() => return Err(error),
        opened => opened.ok(),
    };
    let mut follower = Follower::new(id, kind, context.matches.has("include-metadata"));
    let mut has_all_output = false;
    let mut broken_since: Option<Instant> = None;
    let mut may_lack_tasks = is_workflow;
    loop {
        if execution::is_completed(execution::status(&current)) && !has_all_output {
            let limit = if is_workflow { LAST_EVENTS_TIMEOUT } else { DRAIN_TIMEOUT };
            let rest = print_rest(context, id, is_workflow, &mut stream, &mut follower);
            // the completion is printed even if the output never ends
            if tokio::time::timeout(limit, rest).await == Ok(true) {
                return Ok(());
            }
        }
        let (text, is_completed) = follower.update(&current);
        print_now(&text);
        if is_completed {
            return Ok(());
        }
        if stream.is_some() {
            broken_since = None;
        } else if !has_all_output {
            may_lack_tasks = is_workflow;
            let since = *broken_since.get_or_insert_with(Instant::now);
            match open(context, id, is_workflow).await {
                Err(error) if since.elapsed() > SERVER_RETRY_TIMEOUT => return Err(polling_error(id, &error)),
                opened => stream = opened.ok(),
            }
            if is_workflow && stream.is_some() {
                print_line_to_stderr("warning: the event stream was interrupted; some output may be missing");
            }
        }
        if stream.is_some() && std::mem::take(&mut may_lack_tasks) {
            print_now(&follower.include(&tasks_so_far(context, &current).await));
        }
        let next_poll = Instant::now() + POLL_INTERVAL;
        while let Ok(event) = tokio::time::timeout_at(next_poll, next_event(&mut stream)).await {
            let Some(event) = event else { continue };
            if event.name == "EOF" {
                has_all_output = true;
                break;
            }
            if follower.print(&event) {
                return Ok(());
            }
        }
        current = poll(context, id).await?;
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
/// first. Returns `true` if the stream told of it, too. That of an action ends with `EOF`, and is read again if it
/// breaks before.
async fn print_rest(
    context: &Context,
    id: &str,
    is_workflow: bool,
    stream: &mut Option<Events>,
    follower: &mut Follower,
) -> bool {
    loop {
        while stream.is_some()
            && let Some(event) = next_event(stream).await
        {
            if event.name == "EOF" {
                return false;
            }
            if follower.print(&event) {
                return true;
            }
        }
        if is_workflow {
            return false;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        match open(context, id, false).await {
            Ok(events) => *stream = Some(events),
            Err(_) => return false,
        }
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

/// Followed execution with its children, and what has been printed about them.
struct Follower {
    root: String,
    /// Type of output to print, `stdout` or `stderr`; `None` means both.
    kind: Option<String>,
    /// Prints the time and the type before each piece of output.
    metadata: bool,
    tree: HashSet<String>,
    announced: HashSet<String>,
    /// Ids of the printed pieces of output: a reopened stream starts from the beginning.
    printed: HashSet<String>,
}

impl Follower {
    fn new(root: &str, kind: Option<&str>, metadata: bool) -> Follower {
        Follower {
            root: root.to_owned(),
            kind: kind.map(str::to_owned),
            metadata,
            tree: HashSet::from([root.to_owned()]),
            announced: HashSet::new(),
            printed: HashSet::new(),
        }
    }

    /// Prints what an event reports; returns `true` if the followed execution has completed.
    fn print(&mut self, event: &Event) -> bool {
        let (text, is_completed) = match event.name.as_str() {
            OUTPUT => (self.output(&event.body()), false),
            UPDATED => self.update(&event.body()),
            _ => return false,
        };
        print_now(&text);
        is_completed
    }

    /// Follows these tasks from now on. Returns the text to print for those that are running.
    fn include(&mut self, tasks: &[Value]) -> String {
        self.tree.extend(tasks.iter().map(|task| value::text(task, "id").to_owned()));
        tasks.iter().filter(|task| execution::status(task) == "running").map(|task| self.announce(task)).collect()
    }

    fn announce(&mut self, body: &Value) -> String {
        let id = value::text(body, "id");
        if !self.announced.insert(id.to_owned()) {
            return String::new();
        }
        if id == self.root {
            return format!("Execution {id} has started.\n\n");
        }
        format!("Child execution (task={}) {id} has started.\n\n", task(body))
    }

    /// Returns the text to print for an update, and `true` if the followed execution has completed.
    fn update(&mut self, body: &Value) -> (String, bool) {
        let id = value::text(body, "id");
        if id != self.root {
            let parents = ["parent", "context.parent.execution_id"].map(|path| value::text(body, path));
            if !parents.iter().any(|parent| self.tree.contains(*parent)) {
                return (String::new(), false);
            }
            self.tree.insert(id.to_owned());
        }
        let status = execution::status(body);
        if status == "running" {
            return (self.announce(body), false);
        }
        if !execution::is_completed(status) {
            return (String::new(), false);
        }
        // the update to `running` may have been missed
        let started = self.announce(body);
        if id == self.root {
            return (format!("{started}\nExecution {id} has completed (status={status}).\n"), true);
        }
        (format!("{started}\nChild execution (task={}) {id} has finished (status={status}).\n", task(body)), false)
    }

    fn output(&mut self, body: &Value) -> String {
        let (execution, written_to) = (value::text(body, "execution_id"), value::text(body, "output_type"));
        // output shows that the execution runs
        let started = if execution == self.root { self.announce(&json!({ "id": execution })) } else { String::new() };
        let id = value::text(body, "id");
        if !self.tree.contains(execution)
            || self.kind.as_ref().is_some_and(|kind| kind != written_to)
            || (!id.is_empty() && !self.printed.insert(id.to_owned()))
        {
            return started;
        }
        let data = value::text(body, "data");
        match self.metadata {
            true => format!("{started}[{}][{written_to}] {data}", value::text(body, "timestamp")),
            false => format!("{started}{data}"),
        }
    }
}

fn task(body: &Value) -> &str {
    execution::task_name(body).unwrap_or("unknown")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_followed_tree_is_told_about() {
        let mut follower = Follower::new("r", Some("stdout"), true);
        let child = |id: &str, parent: &str, status: &str| json!({"id": id, "parent": parent, "status": status, "context": {"orquesta": {"task_name": "t"}}});
        assert_eq!(follower.update(&json!({"id": "r", "status": "running"})).0, "Execution r has started.\n\n");
        assert_eq!(follower.update(&child("x", "other", "running")).0, "");
        assert_eq!(follower.update(&child("a", "r", "scheduled")).0, "");
        assert_eq!(follower.update(&child("a", "r", "running")).0, "Child execution (task=t) a has started.\n\n");
        assert_eq!(follower.update(&child("a", "r", "running")).0, "");
        let piece = json!({"id": "p", "execution_id": "a", "output_type": "stdout", "data": "hi\n", "timestamp": "T"});
        assert_eq!(follower.output(&piece), "[T][stdout] hi\n");
        assert_eq!(follower.output(&piece), "", "each piece is printed once");
        let other = json!({"id": "q", "execution_id": "a", "output_type": "stderr", "data": "ho\n"});
        assert_eq!(follower.output(&other), "");
        let end = follower.update(&child("a", "r", "failed"));
        assert_eq!(end, ("\nChild execution (task=t) a has finished (status=failed).\n".to_owned(), false));
        let end = follower.update(&json!({"id": "r", "status": "succeeded"}));
        assert_eq!(end, ("\nExecution r has completed (status=succeeded).\n".to_owned(), true));
    }
}
