//! `st2 rbac`: turns role-based access control on, and assigns roles directly.

use std::io::IsTerminal;

use api::rbac::{
    CreateRoleAssignment, DeleteRoleAssignment, ListRoleAssignments, NewRoleAssignment, RoleAssignmentListQuery,
};
use api::rbac_switch::{
    EnableRbac, GetRbacStatus, LimitedUser, RbacPlan, RbacStatus, RbacStatusQuery, RbacSwitchInput,
};
use api_client::IntoRequest;
use serde_json::json;

use crate::args::{argument, flag, option};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::terminal::{print_line, print_line_to_stderr, print_to_stderr, print_warning, read_line};

pub fn commands() -> Vec<Command> {
    let assignment = || [argument("user", "Name of the user"), argument("role", "Name of the role, such as admin")];
    let options = [
        option("--admin", "User who stays an administrator [default: you]"),
        flag("--allow-node-user", "Let nodes without a system user run actions as their own user"),
        flag("--dry-run", "Only show who and what would lose access"),
        flag("--yes", "Turn it on without asking"),
    ];
    vec![
        Command::new("status", "Show whether RBAC is on", [], status),
        Command::new("enable", "Turn RBAC on for all nodes, without a restart", options, enable),
        Command::new("assign", "Assign a role to a user", assignment(), assign),
        Command::new("unassign", "Remove a directly assigned role", assignment(), unassign),
    ]
}

/// If RBAC is off, warns that the user can do everything, and on a terminal offers to turn it on.
pub async fn offer(context: &Context, user: &str) -> Result<()> {
    let Some(plan) = read(context, None).await?.plan else { return Ok(()) };
    print_warning(&format!(
        "RBAC is off, so {user} can do everything, including reading secrets. `st2 rbac enable` turns it on."
    ));
    if !is_interactive() || !plan.obstacles.is_empty() {
        return Ok(());
    }
    print_line_to_stderr(&format!("\n{}", describe(&plan)));
    if confirm() {
        let allow_node_user = Some(!plan.nodes_without_action_user.is_empty());
        let input = RbacSwitchInput { enabled: true, administrator: None, allow_node_user };
        print_line_to_stderr(&summary(&context.client.call(EnableRbac.body(&input)).await?));
    }
    Ok(())
}

async fn read(context: &Context, administrator: Option<String>) -> Result<RbacStatus> {
    context.client.call(GetRbacStatus.query(&RbacStatusQuery { administrator })).await
}

async fn status(context: &Context) -> Result<()> {
    show(context, &read(context, None).await?);
    Ok(())
}

async fn enable(context: &Context) -> Result<()> {
    let administrator = context.matches.text("admin");
    let status = read(context, administrator.clone()).await?;
    let Some(plan) = &status.plan else {
        show(context, &status);
        return Ok(());
    };
    let is_dry_run = context.matches.has("dry-run");
    match context.style.format.data(&json!(status)) {
        Some(data) if is_dry_run => print_line(&data),
        Some(_) => print_line_to_stderr(&describe(plan)),
        None => print_line(&describe(plan)),
    }
    if !plan.obstacles.is_empty() {
        return Err(Error::failed(format!("RBAC can't be turned on yet. {}", plan.obstacles.join(" "))));
    }
    if is_dry_run {
        return Ok(());
    }
    let (needs_consent, has_consent) =
        (!plan.nodes_without_action_user.is_empty(), context.matches.has("allow-node-user"));
    if context.matches.has("yes") {
        if needs_consent && !has_consent {
            return Err(Error::failed("Nothing was changed. Pass --allow-node-user to accept the risk above."));
        }
    } else if !is_interactive() {
        return Err(Error::failed("Nothing was changed. Pass --yes to turn RBAC on without a terminal."));
    } else if !confirm() {
        return Err(Error::failed("Canceled. Nothing was changed."));
    }
    let input = RbacSwitchInput { enabled: true, administrator, allow_node_user: Some(needs_consent || has_consent) };
    show(context, &context.client.call(EnableRbac.body(&input)).await?);
    Ok(())
}

fn is_interactive() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

fn confirm() -> bool {
    print_to_stderr("\nTurn RBAC on now? Only the nodes' configuration can turn it off again. [y/N] ");
    read_line().is_ok_and(|answer| ["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}

fn show(context: &Context, status: &RbacStatus) {
    print_line(&context.style.format.data(&json!(status)).unwrap_or_else(|| summary(status)));
    if status.enabled && !status.exempt_nodes.is_empty() {
        let nodes = status.exempt_nodes.join(", ");
        print_warning(&format!("Every user can still do everything on nodes that set rbac.enable = false: {nodes}"));
    }
}

fn summary(status: &RbacStatus) -> String {
    match (status.configured, &status.enabled_by) {
        (Some(true), _) => "RBAC is on: the node sets rbac.enable = true.".to_owned(),
        (Some(false), _) => "RBAC is off: the node sets rbac.enable = false.".to_owned(),
        (None, Some(user)) => format!("RBAC is on. It was turned on by {user}."),
        (None, None) => "RBAC is off: every user can do everything. `st2 rbac enable` turns it on.".to_owned(),
    }
}

fn describe(plan: &RbacPlan) -> String {
    let assigned =
        plan.assignments.iter().map(|new| format!("{}: {} (gets the role {})", new.user, new.description, new.role));
    let mut limited: Vec<String> = plan.limited_users.iter().map(describe_user).collect();
    if plan.more_limited_users > 0 {
        limited.push(format!("and {} more users", plan.more_limited_users));
    }
    let risks = plan.nodes_without_action_user.iter().map(|node| {
        format!("On {node}, actions run as the node's own user. Whoever can write an action can read its secrets.")
    });
    let sections: [(&str, Vec<String>); 4] = [
        ("Keep full access", plan.administrators.iter().cloned().chain(assigned).collect()),
        ("Lose full access", limited),
        ("Other changes", plan.notes.clone()),
        ("Risk", risks.collect()),
    ];
    let sections = sections.iter().filter(|(_, lines)| !lines.is_empty());
    sections.map(|(title, lines)| format!("{title}:\n  {}", lines.join("\n  "))).collect::<Vec<_>>().join("\n")
}

fn describe_user(user: &LimitedUser) -> String {
    let mut parts = vec![match user.roles.is_empty() {
        true => "no access".to_owned(),
        false => format!("only {}", user.roles.join(", ")),
    }];
    if user.api_keys > 0 {
        parts.push(format!("the same for their API keys ({})", user.api_keys));
    }
    if !user.rules.is_empty() {
        parts.push(format!("their rules may lose datastore keys and pools ({})", user.rules.join(", ")));
    }
    if user.has_unfinished_executions {
        parts.push("their unfinished executions may fail".to_owned());
    }
    format!("{}: {}", user.name, parts.join("; "))
}

async fn assign(context: &Context) -> Result<()> {
    let (user, role) = (context.argument("user")?, context.argument("role")?);
    let input = NewRoleAssignment { user: user.to_owned(), role: role.to_owned() };
    let assignment = context.client.document(CreateRoleAssignment.body(&input)).await?;
    print_line(&context.style.format.data(&assignment).unwrap_or_else(|| format!("{user} has the role {role}.")));
    offer(context, "every user").await
}

async fn unassign(context: &Context) -> Result<()> {
    let (user, role) = (context.argument("user")?, context.argument("role")?);
    let query =
        RoleAssignmentListQuery { user: Some(user.to_owned()), role: Some(role.to_owned()), ..Default::default() };
    let mut assignments = context.client.call(ListRoleAssignments.query(&query)).await?;
    // Without a direct one, the server says where the role comes from.
    assignments.sort_by_key(|assignment| !assignment.is_direct());
    let Some((first, others)) = assignments.split_first() else {
        return Err(Error::failed(format!("{user} doesn't have the role {role}.")));
    };
    context.client.send(DeleteRoleAssignment { id: first.id.to_string() }).await?;
    print_line(&format!("The direct assignment of {role} to {user} was removed."));
    for other in others {
        print_warning(&format!("{user} still has the role from \"{}\".", other.source));
    }
    Ok(())
}
