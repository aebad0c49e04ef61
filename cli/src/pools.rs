//! `st2 pool`: shows pools of nodes.

use api::pools::{GetPool, ListPools};

use crate::args::{argument, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::Result;

const ATTRIBUTES: [&str; 5] = ["name", "runners", "sensor_nodes", "waiting", "running"];

pub fn commands() -> Vec<Command> {
    let name = argument("name", "Name of the pool").value_parser(resource_name);
    vec![
        Command::new("list", "List pools with their nodes and load", [columns(), width()], list),
        Command::new("get", "Show a pool", [columns(), name], get),
    ]
}

async fn list(context: &Context) -> Result<()> {
    let pools = context.client.send(ListPools).await?.documents();
    context.show_list(&pools, &context.columns(&pools, &ATTRIBUTES));
    Ok(())
}

async fn get(context: &Context) -> Result<()> {
    let pool = context.client.document(GetPool { name: context.argument("name")?.to_owned() }).await?;
    context.show(&pool, &ATTRIBUTES, false);
    Ok(())
}
