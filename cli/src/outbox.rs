//! `st2 outbox`: manages the messages that haven't reached their receivers.

use api::outbox::{DismissMessage, ListOutbox, RetryMessage, UnsentStatus};
use model::Id;

use crate::args::{argument, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::{Error, Result};
use crate::terminal::print_line;

const ATTRIBUTES: [&str; 5] = ["id", "receiver", "status", "subject", "error"];

pub fn commands() -> Vec<Command> {
    let target = || {
        argument("id-or-route", "ID of a message, or a route for its undelivered messages").value_parser(resource_name)
    };
    vec![
        Command::new("list", "List messages that have failed or are overdue", [columns(), width()], list),
        Command::new("retry", "Send undelivered messages again", [target()], retry),
        Command::new("dismiss", "Stop sending and reporting messages", [target()], dismiss),
    ]
}

async fn list(context: &Context) -> Result<()> {
    let messages = context.client.send(ListOutbox).await?.documents();
    context.show_list(&messages, &context.columns(&messages, &ATTRIBUTES));
    Ok(())
}

async fn retry(context: &Context) -> Result<()> {
    for id in chosen(context).await? {
        context.client.send(RetryMessage { id: id.to_string() }).await?;
        print_line(&format!("Message {id} is queued."));
    }
    Ok(())
}

async fn dismiss(context: &Context) -> Result<()> {
    for id in chosen(context).await? {
        context.client.send(DismissMessage { id: id.to_string() }).await?;
        print_line(&format!("Message {id} has been dismissed."));
    }
    Ok(())
}

async fn chosen(context: &Context) -> Result<Vec<Id>> {
    let target = context.argument("id-or-route")?;
    if let Ok(id) = target.parse() {
        return Ok(vec![id]);
    }
    let mut messages = context.client.call(ListOutbox).await?;
    messages.retain(|message| message.receiver == target && message.status == UnsentStatus::Undelivered);
    if messages.is_empty() {
        return Err(Error::failed(format!(
            "\"st2 outbox list\" has no message to \"{target}\" with the status undelivered."
        )));
    }
    Ok(messages.iter().map(|message| message.id).collect())
}
