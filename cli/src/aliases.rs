//! `st2 action-alias`: matches, runs and tests chat commands.

use api::aliases::{AliasCommandInput, AliasMatchInput, MatchAlias, MatchAndExecuteAlias};
use api::executions::{CreateExecution, NewExecution};
use api_client::IntoRequest;
use model::Object;
use serde_json::Value;

use crate::args::{argument, flag, option};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{execution, value};
use crate::show_execution;
use crate::terminal::print_line;
use crate::waiting::wait_until_settled;

pub fn commands() -> Vec<Command> {
    let command = || argument("command", "Chat command, as typed in the chat");
    let user = || option("-u --user", "Run the action as this user");
    let no_wait = flag("-a --async", "Accepted for compatibility, and ignored");
    let test_args = show_execution::options().into_iter().chain([no_wait, user(), command()]);
    let match_args = [columns(), width(), command()];
    vec![
        Command::new("match", "Find the alias that a chat command matches", match_args, find_matching),
        Command::new("execute", "Run the action of a chat command", [user(), command()], execute),
        Command::new("test", "Run a chat command and show the reply as in the chat", test_args, test),
    ]
}

async fn find_matching(context: &Context) -> Result<()> {
    let input = AliasMatchInput { command: context.argument("command")?.to_owned() };
    let found = context.client.send(MatchAlias.body(&input)).await?.documents();
    let found: Vec<Value> = found.into_iter().map(|item| item.get("actionalias").cloned().unwrap_or(item)).collect();
    context.show_list(&found, &context.columns(&found, &["name", "description"]));
    Ok(())
}

async fn execute(context: &Context) -> Result<()> {
    for result in start(context).await? {
        print_line(&format!("Matching Action-alias: '{}'", value::text(&result, "actionalias.ref")));
        print_line(&format!(
            "To get the results, execute:\n st2 execution get {}",
            value::text(&result, "execution.id")
        ));
    }
    Ok(())
}

/// Runs the alias that matches the command. One command may start several executions.
async fn start(context: &Context) -> Result<Vec<Value>> {
    let input = AliasCommandInput {
        command: context.argument("command")?.to_owned(),
        user: context.matches.text("user").unwrap_or_default(),
        source_channel: "cli".to_owned(),
        ..AliasCommandInput::default()
    };
    let answer = context.client.document(MatchAndExecuteAlias.body(&input)).await?;
    Ok(answer.get("results").and_then(Value::as_array).cloned().unwrap_or_default())
}

/// Runs the alias and prints the result as a chat would show it.
async fn test(context: &Context) -> Result<()> {
    print_line("Triggering execution via action alias\n");
    let started = start(context).await?.into_iter().next();
    let Some(execution) = started.and_then(|mut result| result.get_mut("execution").map(Value::take)) else {
        return Err(Error::failed("the alias didn't start an execution"));
    };
    let completed = finished(context, execution).await?;
    let id = value::text(&completed, "id");
    print_line(&format!("\nExecution ({id}) has finished, rendering result...\n"));
    let formatting = NewExecution {
        action: "chatops.format_execution_result".to_owned(),
        parameters: Some(Object::from_iter([("execution_id".to_owned(), id.into())])),
        user: Some(context.matches.text("user").unwrap_or_default()),
        ..NewExecution::default()
    };
    let rendered = finished(context, context.client.document(CreateExecution.body(&formatting)).await?).await?;
    let message = value::at(&rendered, "result.result.message").and_then(Value::as_str).map(str::to_owned);
    let Some(message) = message else {
        show_execution::show(context, &rendered, execution::RUN, "").await?;
        return Err(Error::Exit(1));
    };
    let line = "=".repeat(80);
    print_line(&format!("\nFormatted ChatOps result message\n\n{line}\n{message}\n{line}\n"));
    Ok(())
}

async fn finished(context: &Context, execution: Value) -> Result<Value> {
    let id = value::text(&execution, "id").to_owned();
    print_line(&format!("Execution ({id}) has been started, waiting for it to finish...\n"));
    wait_until_settled(context, execution, &id).await
}
