//! Progress of the executions that install and remove packs.

use std::collections::HashMap;

use api::Endpoint;
use api::packs::PackExecution;
use api_client::Request;
use serde_json::Value;

use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{Format, execution, value};
use crate::show_execution::show;
use crate::terminal::{print_line, print_now};
use crate::waiting::{until_completed, wait_until};

const CREATED: &str = "st2.execution__create";
const STATUS_WIDTH: usize = 20;

/// Starts an operation on packs, and prints the progress of its tasks until it has completed. If it fails, the
/// exit code is 1. The error is printed, or the whole execution for JSON, YAML and `--detail`.
pub async fn follow(context: &Context, request: Request<impl Endpoint<Response = PackExecution>>) -> Result<Value> {
    let id = context.client.call(request).await?.execution_id.to_string();
    let query = until_completed(&id, CREATED);
    let mut line_is_open = false;
    let mut seen: HashMap<String, String> = HashMap::new();
    let observe = |event: Option<&Value>| match event {
        _ if context.style.format != Format::Human => {}
        Some(body) if value::text(body, "parent") == id => progress(context, &mut seen, body),
        Some(_) => {}
        None => {
            print_now(".");
            line_is_open = true;
        }
    };
    let current = wait_until(context, &id, &query, execution::is_completed, observe).await?;
    if !seen.is_empty() {
        print_line("\n");
    } else if line_is_open {
        print_line("");
    }
    if execution::status(&current) != "succeeded" {
        let reason = current.pointer("/result/errors/0/message").and_then(Value::as_str);
        if let Some(reason) = reason.filter(|_| context.style.format == Format::Human && !context.matches.has("detail"))
        {
            return Err(Error::failed(format!(
                "{}\nFor the full log, run `st2 execution get {id}`.",
                reason.trim_end()
            )));
        }
        show(context, &current, execution::RUN, "").await?;
        return Err(Error::Exit(1));
    }
    Ok(current)
}

/// Prints one line per task, which is rewritten when the status changes.
fn progress(context: &Context, seen: &mut HashMap<String, String>, body: &Value) {
    let id = value::text(body, "id").to_owned();
    let status = execution::status(body).to_owned();
    let lead = match seen.insert(id, status.clone()) {
        Some(old) if old == status => return,
        Some(_) => "\r",
        None if seen.len() > 1 => "\n",
        None => "",
    };
    let gap = STATUS_WIDTH.saturating_sub(status.len());
    let (left, right) = (" ".repeat(gap / 2), " ".repeat(gap - gap / 2));
    print_now(&format!(
        "{lead}\t[{left}{}{right}] {}",
        context.style.status(&status),
        execution::task_name(body).unwrap_or("unknown")
    ));
}
