//! Commands that start executions: `st2 run`, `st2 action execute` and `st2 execution re-run`.

use api::actions::{GetAction, GetActionParameters};
use api::executions::{
    CreateExecution, ExecutionPreview, GetExecution, NewExecution, PreviewExecution, PreviewRerun, RerunExecution,
    RerunOptions, RerunPreview, RerunStart,
};
use api::runner_types::{ListRunnerTypes, RunnerTypeListQuery};
use api_client::IntoRequest;
use clap::Arg;
use model::execution::AfterRollback;
use serde_json::{Map, Value, json};

use crate::args::{argument, flag, option, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::control::escape;
use crate::output::{execution, help, value};
use crate::params::{self, Schemas};
use crate::terminal::print_line;
use crate::waiting::{poll, wait_until_settled};
use crate::{choices, execution_files, show_execution, tail};

pub fn run_command() -> Command {
    Command::new("run", "Run an action", arguments(), async |context: &Context| run(context, true).await)
}

/// Options and arguments of `run` and `action execute`.
pub fn arguments() -> Vec<Arg> {
    let arguments = [
        option("--trace-tag --trace_tag", "Tag of the trace that this execution starts"),
        option("--trace-id", "ID of an existing trace to add the execution to"),
        flag("--dry-run", "Check the request, list its hosts and what it would wait for, and start nothing"),
        option("-u --user", "Run the action as this user (administrators only)"),
        argument("ref-or-id", "Reference (pack.name) or ID of the action").required(false).value_parser(resource_name),
        parameters(
            "Parameters as key=value, key=FILE to upload a parameter of type file, or @key=FILE for a file's text; the \
             first word without \"=\" and all after it become the parameter cmd",
        ),
    ];
    show_execution::options().into_iter().chain(start_options()).chain(arguments).collect()
}

pub fn re_run_command() -> Command {
    let tasks = [
        option("--tasks", "Run only these tasks of the workflow again; TASK[2] is the third item").num_args(0..),
        option("--no-reset", "Of these tasks, run only the items that failed again").num_args(0..),
        flag("--failed-only", "Leave out the hosts, items and tasks that have succeeded"),
        option(
            "--after-rollback",
            "If on_failure has run: restart the steps that it may have undone, or keep their successes",
        )
        .value_name("CHOICE")
        .value_parser(AfterRollback::ALL.map(AfterRollback::as_str)),
        flag("--dry-run", "List what would run on which hosts, and start nothing"),
    ];
    let arguments = [
        argument("id", "ID of the execution").required(false).value_parser(resource_name),
        parameters("Parameters to change, as key=value"),
    ];
    let args = tasks.into_iter().chain(show_execution::options()).chain(start_options()).chain(arguments);
    Command::new("re-run", "Run an execution's action again", args, re_run)
}

fn start_options() -> [Arg; 4] {
    [
        option("--pool", "Run the action on a node of this pool"),
        option("--override-window", "Start even if the action's window is closed, for this reason")
            .value_name("REASON"),
        flag("-a --async", "Don't wait for the execution to complete"),
        flag("-e --inherit-env", "Pass the variables of this environment in the parameter env"),
    ]
}

fn parameters(help: &'static str) -> Arg {
    argument("parameters", help).num_args(0..).required(false)
}

/// Runs an action. With `waits`, the result is shown unless the options say otherwise.
pub async fn run(context: &Context, waits: bool) -> Result<()> {
    let matches = &context.matches;
    let reference = context.argument("ref-or-id")?;
    let words = matches.all("parameters");
    let mut target = reference.to_owned();
    let mut schemas = Schemas::default();
    if params::need_types(words) || !reference.contains('.') {
        let action = action(context, reference).await?.ok_or_else(|| no_action(reference))?;
        schemas = types(context, &action, words).await?;
        target = value::at(&action, "ref").and_then(Value::as_str).unwrap_or(reference).to_owned();
    }
    let mut parameters = Map::new();
    if matches.has("inherit-env") {
        parameters.insert("env".to_owned(), Value::Object(params::environment()));
    }
    parameters.extend(params::parse(words, &schemas, matches.has("auto-dict"), target == "core.http")?);
    execution_files::upload(context, &target, &schemas.action, &mut parameters).await?;
    let trace = matches.one("trace-id").map(|id| json!({ "id_": id }));
    let trace = trace.or_else(|| matches.one("trace-tag").map(|tag| json!({ "trace_tag": tag })));
    let execution = NewExecution {
        action: target,
        parameters: Some(parameters),
        context: trace.map(|trace| Map::from_iter([("trace_context".to_owned(), trace)])),
        delay: context.duration("delay", model::ConfigDuration::millis(1))?,
        user: matches.text("user"),
        pool: matches.text("pool"),
        override_window: matches.text("override-window"),
        ..NewExecution::default()
    };
    if matches.has("dry-run") {
        return dry_run(context, &execution).await;
    }
    match context.client.document(CreateExecution.body(&execution)).await {
        Ok(started) => follow(context, started, waits).await,
        // for an unknown action this is a bad request: report it as if the action had been looked up first
        Err(error @ Error::Http { status: 400, .. }) => match action(context, reference).await {
            Ok(None) => Err(no_action(reference)),
            Ok(Some(action)) => Err(explain_refusal(context, &action, error).await),
            Err(_) => Err(error),
        },
        Err(error) => Err(error),
    }
}

async fn dry_run(context: &Context, execution: &NewExecution) -> Result<()> {
    let preview = match context.client.call(PreviewExecution.body(execution)).await {
        Err(Error::Http { status: 404 | 405, .. }) => {
            return Err(Error::failed("This server is too old for --dry-run. Nothing was started."));
        }
        preview => preview?,
    };
    if let Some(data) = context.style.format.data(&json!(preview)) {
        print_line(&data);
        return Ok(());
    }
    let ExecutionPreview { hosts, waits, .. } = preview;
    let place = if hosts.is_empty() { String::new() } else { format!(" on {}", hosts.join(", ")) };
    print_line(&escape(&format!("This would run {}{place}.", execution.action)));
    waits.iter().for_each(|wait| print_line(&escape(wait)));
    print_line("This was a dry run: nothing was started.");
    Ok(())
}

/// Improves the error for a bad request with what the action's parameters tell.
async fn explain_refusal(context: &Context, action: &Value, error: Error) -> Error {
    let words = context.matches.all("parameters");
    match action["parameters"].as_object().and_then(|schemas| params::reject_files_as_text(words, schemas).err()) {
        Some(mistake) => mistake,
        None => choices::add_to_error(context, action, error).await,
    }
}

fn no_action(reference: &str) -> Error {
    Error::failed(format!("Resource with id or reference \"{reference}\" doesn't exist."))
}

async fn action(context: &Context, reference: &str) -> Result<Option<Value>> {
    context.client.find(GetAction { reference: reference.to_owned() }).await
}

/// Returns the schemas of the parameters that the words name. The runner's are only requested if the action doesn't
/// declare the types.
async fn types(context: &Context, action: &Value, words: &[String]) -> Result<Schemas> {
    let own = value::at(action, "parameters").and_then(Value::as_object).cloned().unwrap_or_default();
    let known = |word: &String| {
        let name = word.split_once('=').map(|(name, _)| name);
        name.is_none_or(|name| own.get(name).is_some_and(|schema| schema.get("type").is_some()))
    };
    let runner = if words.iter().all(known) { Map::new() } else { runner_parameters(context, action).await? };
    Ok(Schemas { runner, action: own })
}

async fn runner_parameters(context: &Context, action: &Value) -> Result<Map<String, Value>> {
    let name = Some(value::text(action, "runner_type").to_owned());
    let request = ListRunnerTypes.query(&RunnerTypeListQuery { name, ..RunnerTypeListQuery::default() });
    let runners = match context.client.send(request.into_any().with_trailing_slash()).await {
        // This view includes the runner's parameters, and needs only the right to view the action.
        Err(Error::Http { status: 403, .. }) => {
            let view = GetActionParameters { reference: value::text(action, "ref").to_owned() };
            return Ok(context.client.call(view).await?.parameters);
        }
        response => response?.documents(),
    };
    let parameters =
        runners.into_iter().next().and_then(|mut runner| runner.get_mut("runner_parameters").map(Value::take));
    Ok(parameters.and_then(|parameters| parameters.as_object().cloned()).unwrap_or_default())
}

async fn re_run(context: &Context) -> Result<()> {
    let matches = &context.matches;
    let id = matches.one("id").unwrap_or("None");
    let unknown = || Error::failed(format!("Action execution with id \"{id}\" cannot be found."));
    let old = context.client.find(GetExecution { id: id.to_owned() }).await?.ok_or_else(unknown)?;
    let words = matches.all("parameters");
    let reference = value::text(&old, "action.ref");
    let mut schemas = Schemas::default();
    if params::need_types(words) {
        let action = action(context, reference).await?.ok_or_else(|| no_action(reference))?;
        schemas = types(context, &action, words).await?;
    }
    let mut parameters = params::parse(words, &schemas, matches.has("auto-dict"), reference == "core.http")?;
    if matches.has("inherit-env") {
        parameters.entry("env").or_insert_with(|| Value::Object(params::environment()));
    }
    let tasks = matches.all("tasks");
    let keep = matches.all("no-reset");
    if keep.iter().any(|name| !tasks.contains(name)) {
        return Err(Error::failed("List of tasks to reset does not match the tasks to rerun."));
    }
    execution_files::upload(context, reference, &schemas.action, &mut parameters).await?;
    let mut options = RerunOptions {
        parameters: Some(parameters),
        delay: context.duration("delay", model::ConfigDuration::millis(1))?,
        ..RerunOptions::default()
    };
    options.pool = matches.text("pool");
    options.override_window = matches.text("override-window");
    options.after_rollback = matches.one("after-rollback").and_then(AfterRollback::parse);
    if !tasks.is_empty() {
        options.tasks = Some(tasks.to_vec());
        options.reset = Some(tasks.iter().filter(|name| !keep.contains(name)).cloned().collect());
    }
    if matches.has("failed-only") {
        options.failed_only = Some(true);
        options.reset = None;
    }
    // An older server would ignore these options. Its preview is missing, or lacks a field.
    let mut preview = None;
    if matches.has("dry-run") || matches.has("failed-only") || options.after_rollback.is_some() {
        preview = Some(context.client.call(PreviewRerun { id: id.to_owned() }.body(&options)).await?);
    }
    let rolled_back_by = preview.as_ref().and_then(|preview| preview.rolled_back_by.as_ref());
    match (options.after_rollback, rolled_back_by) {
        (Some(AfterRollback::Restart), None) => {
            return Err(Error::failed("This server can't restart after a rollback. Re-run the whole workflow."));
        }
        (Some(AfterRollback::Restart), Some(_)) => {}
        (_, Some(steps)) if !steps.is_empty() => crate::terminal::print_line_to_stderr(&format!(
            "WARNING: The re-run keeps successes that on_failure ({}) may have undone.",
            steps.join(", ")
        )),
        _ if !tasks.is_empty() || matches.has("failed-only") => print_warning(context, id, tasks).await,
        _ => {}
    }
    for warning in preview.iter().flat_map(|preview| &preview.warnings) {
        crate::terminal::print_line_to_stderr(&format!("WARNING: {warning}"));
    }
    if let Some(preview) = preview.filter(|_| matches.has("dry-run")) {
        show_preview(context, &preview);
        return Ok(());
    }
    match context.client.document(RerunExecution { id: id.to_owned() }.body(&options)).await {
        Ok(started) => follow(context, started, true).await,
        Err(error @ Error::Http { status: 400, .. }) => Err(explain_refusal(context, &old["action"], error).await),
        Err(error) => Err(error),
    }
}

/// Prints the server's warning about a re-run from these tasks, if it has one.
async fn print_warning(context: &Context, id: &str, tasks: &[String]) {
    // StackStorm has no such view, and the right to re-run doesn't include it.
    let view = context.client.call(api::workflows::GetWorkflowView { id: id.to_owned() }).await;
    let is_named = |affected: &Vec<String>| {
        tasks.iter().any(|task| affected.iter().any(|name| task.split('.').next() == Some(name.as_str())))
    };
    let view = view.ok().filter(|view| view.rerun_warning_tasks.as_ref().is_none_or(is_named));
    if let Some(warning) = view.and_then(|view| view.rerun_warning) {
        crate::terminal::print_line_to_stderr(&format!("WARNING: {warning}"));
    }
}

fn show_preview(context: &Context, preview: &RerunPreview) {
    if context.matches.has("json") || context.matches.has("yaml") {
        return context.show(
            &json!(preview),
            &["starts", "later", "needs_approval", "rolled_back_by", "warnings"],
            true,
        );
    }
    print_line(if preview.needs_approval {
        "After a new approval, the re-run would start:"
    } else {
        "The re-run would start:"
    });
    for RerunStart { task, action, hosts, item } in &preview.starts {
        let place = match item {
            _ if !hosts.is_empty() => format!(" on {}", hosts.join(", ")),
            Some(item) => format!(" for {item}"),
            None => String::new(),
        };
        print_line(&format!("  {}{action}{place}", task.as_ref().map(|task| format!("{task}: ")).unwrap_or_default()));
    }
    if !preview.later.is_empty() {
        print_line(&format!("Tasks that may follow: {}", preview.later.join(", ")));
    }
    preview.waits.iter().for_each(|wait| print_line(&escape(wait)));
}

/// Continues after the start. A rejected request says that the action has started, so that nobody runs it again.
async fn follow(context: &Context, started: Value, waits: bool) -> Result<()> {
    let id = value::text(&started, "id").to_owned();
    report(context, started, waits).await.map_err(|error| match error {
        Error::Http { status: 403, .. } => Error::failed(format!(
            "The action was started as execution {id}, but you don't have permission to view it.\n{}\nTo see results, \
             ask for the permission action_view on the action or its pack. To start actions without waiting, use --async.",
            error.fault()
        )),
        Error::Http { status, text, fault } => {
            let text = format!("{text}\nThe action was started. To check it, run:\n st2 execution get {id}");
            Error::Http { status, text, fault }
        }
        other => other,
    })
}

/// Prints the output, waits for the completion, or only prints how to get the result.
async fn report(context: &Context, started: Value, waits: bool) -> Result<()> {
    let id = value::text(&started, "id").to_owned();
    crate::wait_reason::explain(context, &started).await;
    let tailed = context.matches.has("tail");
    let waits = waits && !context.matches.has("async");
    if tailed {
        print_line(&format!("Tailing execution \"{id}\""));
        tail::follow(context, &id).await?;
        print_line("");
    }
    let done = match (tailed, waits) {
        (true, _) => poll(context, &id).await?,
        (false, true) => wait_until_settled(context, started, &id).await?,
        (false, false) => started,
    };
    if waits {
        show_execution::show(context, &done, execution::RUN, "").await?;
    } else {
        // in any format, because StackStorm's client does so, and scripts look for the id in this text
        print_line(&format!("To get the results, execute:\n st2 execution get {id}\n"));
        print_line(&format!("To view output in real-time, execute:\n st2 execution tail {id}"));
    }
    if execution::status(&done) == "failed" { Err(Error::Exit(1)) } else { Ok(()) }
}

/// Describes an action and its parameters, for `run REF -h`.
pub async fn describe_action(context: &Context, reference: &str) -> Result<()> {
    let Some(action) = action(context, reference).await? else {
        print_line(&format!(
            "Action \"{reference}\" is not found. Use \"st2 action list\" to see the list of available actions."
        ));
        return Ok(());
    };
    let runner = runner_parameters(context, &action).await?;
    let mut listed = Vec::new();
    for name in choices::parameters(&action) {
        let list = choices::list(context, &action, name).await;
        listed.push((name, list.map_or_else(|error| error.fault(), |list| choices::describe(&list))));
    }
    print_line(&help::action(&action, &runner, &listed));
    Ok(())
}
