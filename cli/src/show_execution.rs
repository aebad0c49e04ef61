//! Shows an execution, for all commands that run or get one.

use api::executions::{ChildrenQuery, ListExecutionChildren};
use api_client::IntoRequest;
use chrono::Utc;
use clap::Arg;
use serde_json::Value;

use crate::args::{duration, flag, integer, option};
use crate::command::width;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::execution_items;
use crate::output::{execution, schema, value};
use crate::terminal::print_line;

/// Options that determine how an execution is shown, and those that StackStorm's client accepts along with them.
pub fn options() -> Vec<Arg> {
    vec![
        flag("--with-schema", "Suggest an output schema that fits the result"),
        flag("--raw", "Hide the tasks of a workflow"),
        flag("--show-tasks", "Show the tasks of a workflow"),
        flag("--all-items", "Show only the table of hosts or other items, with all its rows"),
        option("--depth", "Show this many levels of tasks; -1 for all").value_parser(integer),
        width(),
        option("--attr", "Show only these attributes; \"all\" for every attribute").num_args(1..),
        flag("-d --detail", "Show the attributes in a table"),
        option("-k --key", "Print only this key of the result; dots select nested ones"),
        option("--delay", "Wait this many milliseconds, or a time such as 5m, before scheduling the execution")
            .value_parser(duration),
        flag("--tail", "Print the output while it is written"),
        flag("--auto-dict", "Convert items such as a:1 in array parameters to objects"),
    ]
}

/// Prints a warning for each reason why the cleanup has left hosts out.
fn explain_skips_of_cleanup(document: &Value) {
    let mut by_reason = std::collections::BTreeMap::<&str, Vec<&str>>::new();
    for (host, reason) in document["skipped_by_cleanup"].as_object().into_iter().flatten() {
        by_reason.entry(reason.as_str().unwrap_or_default()).or_default().push(host);
    }
    for (reason, hosts) in by_reason {
        crate::terminal::print_warning(&format!("The cleanup skipped {}. Each is {reason}.", hosts.join(", ")));
    }
}

/// Prints an execution in the way that the options request.
pub async fn show(context: &Context, document: &Value, defaults: &[&str], elapsed: &str) -> Result<()> {
    crate::wait_reason::explain(context, document).await;
    let skipped = model::texts(document.get("skipped_hosts"));
    if !skipped.is_empty() {
        crate::terminal::print_warning(&format!(
            "These hosts were out of service, and are skipped: {}",
            skipped.join(", ")
        ));
    }
    explain_skips_of_cleanup(document);
    let matches = &context.matches;
    let style = &context.style;
    if matches.has("all-items") {
        return execution_items::show_all(context, value::text(document, "id")).await;
    }
    if let Some(key) = matches.one("key") {
        let path = format!("result.{key}");
        print_line(&match style.format.data(&value::pick(document, &[path.as_str()])) {
            Some(data) => data,
            None => match &execution::result_key(document, key)? {
                Value::String(text) => text.clone(),
                other => pycompat::to_repr(other).replace("\\n", "\n").replace("\\r", "\r"),
            },
        });
        return Ok(());
    }
    let workflow = execution::is_workflow(document);
    if matches.has("show-tasks") && !workflow {
        return Err(Error::failed("--show-tasks option can only be used with workflow actions"));
    }
    let asked = context.attributes();
    let items = execution_items::brief(context, document).await;
    if workflow && !matches.has("raw") && !matches.has("detail") {
        print_line(&execution::workflow_text(document, asked.as_deref(), style, elapsed));
        if items.is_none() || !execution_items::replaces_tasks(context, document) {
            show_tasks(context, document).await?;
        }
        items.as_deref().into_iter().for_each(print_line);
        return Ok(());
    }
    let names = match asked {
        Some(names) => names,
        None if context.everything() => value::ordered(document, defaults),
        None => defaults.iter().copied().chain(document.get("pool").map(|_| "pool")).collect(),
    };
    let for_people = || match matches.has("detail") {
        true => execution::detail(document, &names, style, elapsed),
        false => execution::listing(document, &names, style, elapsed),
    };
    print_line(&style.format.data(&value::pick(document, &names)).unwrap_or_else(for_people));
    items.as_deref().into_iter().for_each(print_line);
    let has_schema = value::at(document, "action.output_schema").is_some_and(pycompat::is_truthy);
    if matches.has("with-schema") && !has_schema {
        print_line(&format!("\n{}", schema::suggestion(document.get("result").unwrap_or(&Value::Null))));
    }
    Ok(())
}

async fn show_tasks(context: &Context, document: &Value) -> Result<()> {
    let id = value::text(document, "id");
    let depth = context.matches.number("depth").unwrap_or(-1);
    let request =
        ListExecutionChildren { id: id.to_owned() }.query(&ChildrenQuery { depth: Some(depth), result_fmt: None });
    let children = context.client.send(request.into_any().with_trailing_slash()).await?.documents();
    if !children.is_empty() {
        print_line(&execution::tasks(&children, id, &context.widths(), &context.style, Utc::now()));
    }
    Ok(())
}
