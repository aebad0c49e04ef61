//! `st2 trigger getspecs` and `st2 trigger-instance re-emit`.

use api::trigger_instances::{ReEmitTriggerInstance, ReEmittedTriggerInstance};
use api::triggers::ListTriggers;
use api_client::IntoRequest;
use serde_json::Value;

use crate::args::{argument, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::Result;
use crate::output::{table, value};
use crate::terminal::print_line;

pub fn commands() -> Vec<Command> {
    let reference = argument("ref", "Reference of the trigger type").required(false);
    let about = "List triggers, which are trigger types with parameters";
    vec![Command::new("getspecs", about, [reference], get_specs)]
}

pub fn instance_commands() -> Vec<Command> {
    let id = argument("id", "ID of the trigger instance").value_parser(resource_name);
    let about = "Emit a copy of a trigger instance";
    vec![Command::new("re-emit", about, [id], re_emit)]
}

/// Lists all triggers: the API can't select those of one type, so the argument has no effect, as in StackStorm.
async fn get_specs(context: &Context) -> Result<()> {
    let found = context.client.send(ListTriggers.into_any().with_trailing_slash()).await?.documents();
    let mut columns = vec!["id", "name", "pack"];
    columns.extend(value::union(&found).into_iter().filter(|name| !["id", "name", "pack"].contains(name)));
    context.show_list_with_widths(&found, &columns, &[table::UNNAMED_WIDTH]);
    Ok(())
}

async fn re_emit(context: &Context) -> Result<()> {
    let id = context.argument("id")?.to_owned();
    // with a body, because some proxies reject a POST without a length
    let request = ReEmitTriggerInstance { id }.into_any().with_document(&Value::Null);
    print_line(&context.client.send(request).await?.decode::<ReEmittedTriggerInstance>()?.message);
    Ok(())
}
