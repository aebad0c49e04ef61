//! `st2 execution`: shows, cancels, pauses and resumes executions.

use api::executions::{
    CancelExecution, ExecutionQuery, ExecutionUpdate, GetExecution, OverrideExecutionWindow, UpdateExecution,
    WindowOverrideRequest,
};
use api_client::IntoRequest;
use chrono::Utc;
use model::Status;
use serde_json::Value;

use crate::args::{argument, flag, option, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{execution, value};
use crate::resource_commands::named;
use crate::resources::EXECUTION;
use crate::show_execution::{self, show};
use crate::terminal::print_line;
use crate::{execution_files, export_test, run_action, tail};

pub fn commands() -> Vec<Command> {
    let ids = |name, help| argument(name, help).value_parser(resource_name).num_args(1..);
    let many = || ids("ids", "IDs of executions");
    let show_many = || show_execution::options().into_iter().chain([many()]);
    let exclude = flag("-x --exclude-result", "Leave out the result");
    let get_args = [exclude, ids("id", "IDs of executions; \"last\" for the newest")];
    let tail_args = [
        option("--type", "Print only this type of output: stdout or stderr [default: all]"),
        flag("--include-metadata", "Print the time and type of each piece of output"),
        argument("id", "ID of the execution [default: last]").required(false).value_parser(resource_name),
    ];
    let reason = option("--reason", "Why they can't wait; kept in the audit log").required(true);
    let force = flag("--force", "Also stop a workflow's running actions, and skip on_failure and finally");
    vec![
        Command::new("get", "Show executions", show_execution::options().into_iter().chain(get_args), get),
        run_action::re_run_command(),
        Command::new("cancel", "Cancel executions", [force, many()], cancel),
        Command::new("pause", "Pause executions", show_many(), async |context: &Context| {
            put_status(context, Status::Pausing).await
        }),
        Command::new("resume", "Resume executions", show_many(), async |context: &Context| {
            put_status(context, Status::Resuming).await
        }),
        Command::new("override-window", "Start executions that wait for a window", [reason, many()], override_window),
        Command::new("tail", "Print the output of an execution while it is written", tail_args, tail::run),
        export_test::command(),
        execution_files::list_command(),
        execution_files::download_command(),
    ]
}

async fn get(context: &Context) -> Result<()> {
    let attributes = context.attributes().unwrap_or_else(|| execution::GET.to_vec());
    let mut query = ExecutionQuery::default();
    if context.matches.has("exclude-result") {
        query.attributes.exclude_attributes = vec!["result".to_owned()];
    } else if !context.everything() {
        let needed = [
            "action.ref",
            "action.runner_type",
            "action.entry_point",
            "action.metadata_file",
            "start_timestamp",
            "end_timestamp",
            "log",
        ];
        let schema = context.matches.has("with-schema").then_some("action.output_schema");
        let names = needed.into_iter().chain(schema).chain(attributes);
        query.attributes.include_attributes = value::needed(names).into_iter().collect();
    }
    for document in named(context, &EXECUTION, |id| GetExecution { id }.query(&query).into()).await? {
        let elapsed = execution::elapsed(&document, Utc::now());
        show(context, &document, execution::GET, &elapsed).await?;
    }
    Ok(())
}

async fn cancel(context: &Context) -> Result<()> {
    for id in context.matches.all("ids") {
        let answer = if context.matches.has("force") {
            let update = ExecutionUpdate { status: Some(Status::Canceled), result: None, force: Some(true) };
            context.client.document(UpdateExecution { id: id.clone() }.body(&update)).await
        } else {
            context.client.document(CancelExecution { id: id.clone() }).await
        };
        let text = match &answer {
            Ok(answer) if answer.is_null() => format!("Cannot cancel action execution with id {id}."),
            Ok(answer) => match answer.get("faultstring").and_then(Value::as_str) {
                Some(fault) => fault.to_owned(),
                None => format!("action execution with id {id} canceled."),
            },
            // a missing execution is only reported; any other error ends the command
            Err(error @ Error::Http { status: 404, .. }) => error.fault(),
            Err(_) => return answer.map(drop),
        };
        print_line(&text);
        // The pause of a restore outlasts a cancellation.
        if let Some(paused) = answer.ok().filter(|answer| answer["context"]["paused_by"].is_string()) {
            crate::wait_reason::explain(context, &paused).await;
        }
    }
    Ok(())
}

async fn override_window(context: &Context) -> Result<()> {
    let request = WindowOverrideRequest { reason: context.argument("reason")?.to_owned() };
    for id in context.matches.all("ids") {
        context.client.document(OverrideExecutionWindow { id: id.clone() }.body(&request)).await?;
        print_line(&format!("Execution {id} no longer waits for a window."));
    }
    Ok(())
}

/// Requests a status, and prints the execution that the server returns.
async fn put_status(context: &Context, status: Status) -> Result<()> {
    let update = ExecutionUpdate { status: Some(status), ..ExecutionUpdate::default() };
    for id in context.matches.all("ids") {
        let answer = context.client.document(UpdateExecution { id: id.clone() }.body(&update)).await?;
        show(context, &answer, execution::RUN, "").await?;
    }
    Ok(())
}
