//! `st2 action share` and `st2 action unshare`.

use api::shares::{GetActionShares, NewShare, ShareAction, UnshareAction};
use api_client::IntoRequest;
use serde_json::json;

use crate::args::{argument, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::Result;
use crate::terminal::{print_line, print_warning};

pub fn commands() -> Vec<Command> {
    let action = || argument("ref-or-id", "The action").value_parser(resource_name);
    let new_user = argument("user", "User to share it with; without one, shows who may run it").required(false);
    let user = argument("user", "User with whom it is shared").value_parser(resource_name);
    vec![
        Command::new("share", "Let a user run an action and see its results", [action(), new_user], share),
        Command::new("unshare", "Stop sharing an action with a user", [action(), user], unshare),
    ]
}

async fn share(context: &Context) -> Result<()> {
    let action = context.argument("ref-or-id")?.to_owned();
    let shares = match context.matches.text("user") {
        Some(user) => context.client.call(ShareAction { action }.body(&NewShare { user })).await?,
        None => context.client.call(GetActionShares { action }).await?,
    };
    context.show(&json!(shares), &["users", "roles", "team", "other_teams", "may_run"], true);
    shares.warnings.iter().for_each(|warning| print_warning(warning));
    crate::rbac::offer(context, context.matches.one("user").unwrap_or("every user")).await
}

async fn unshare(context: &Context) -> Result<()> {
    let (action, user) = (context.argument("ref-or-id")?, context.argument("user")?);
    context.client.send(UnshareAction { action: action.to_owned(), user: user.to_owned() }).await?;
    print_line(&format!("Action \"{action}\" is no longer shared with {user}."));
    Ok(())
}
