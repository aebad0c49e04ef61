//! `st2 service-registry`: lists the running services.

use api::service_registry::{ListServiceGroups, ListServiceMembers};
use serde_json::{Value, json};

use crate::args::{option, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::Result;

pub fn commands() -> Vec<Command> {
    let group = option("--group-id", "List only members of this group").value_parser(resource_name);
    let groups = Command::new("list", "List groups", [columns(), width()], list_groups);
    let members = Command::new("list", "List members", [columns(), width(), group], list_members);
    vec![
        Command::group("group", "Show groups of services", vec![groups]),
        Command::group("member", "Show the members of groups", vec![members]),
    ]
}

async fn list_groups(context: &Context) -> Result<()> {
    let groups = context.client.call(ListServiceGroups).await?.groups;
    let groups: Vec<Value> = groups.into_iter().map(|name| json!({ "group_id": name })).collect();
    context.show_list(&groups, &["group_id"]);
    Ok(())
}

async fn list_members(context: &Context) -> Result<()> {
    let groups = match context.matches.one("group-id") {
        Some(group) => vec![group.to_owned()],
        None => context.client.call(ListServiceGroups).await?.groups,
    };
    let mut members = Vec::new();
    for id in groups {
        let answer = context.client.document(ListServiceMembers { id }).await?;
        members.extend(answer.get("members").and_then(Value::as_array).cloned().unwrap_or_default());
    }
    let columns = context.columns(&members, &["group_id", "member_id", "capabilities"]);
    context.show_list(&members, &columns);
    Ok(())
}
