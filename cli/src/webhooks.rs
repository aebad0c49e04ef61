//! `st2 webhook`: settings and rejected deliveries.

use api::webhooks::ListWebhookRejections;
use serde_json::Value;

use crate::args::argument;
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::Result;
use crate::resource_commands;
use crate::resources::{Resource, WEBHOOK_SETTINGS};
use crate::terminal::{print_advice, shows_advice};

const ATTRIBUTES: [&str; 5] = ["last_at", "status", "count", "client", "reason"];

pub fn commands() -> Vec<Command> {
    let url = argument("url", "URL of the webhook, as in its rules");
    vec![
        Command::new(
            "rejections",
            "List the latest rejected deliveries with their reasons",
            [columns(), width(), url],
            rejections,
        ),
        Command::group("settings", WEBHOOK_SETTINGS.about, resource_commands::commands(&WEBHOOK_SETTINGS)),
    ]
}

async fn rejections(context: &Context) -> Result<()> {
    let url = context.argument("url")?.to_owned();
    let rejections = context.client.send(ListWebhookRejections { url }).await?.documents();
    context.show_list(&rejections, &context.columns(&rejections, &ATTRIBUTES));
    Ok(())
}

/// Points to the rejected deliveries of a webhook that is shown, if it has any.
pub async fn advise_of_rejections(context: &Context, resource: &Resource, document: &Value) {
    let Some(url) = document["url"].as_str().filter(|_| resource.title == "Webhook" && shows_advice()) else { return };
    let rejections = context.client.call(ListWebhookRejections { url: url.to_owned() }).await.unwrap_or_default();
    if !rejections.is_empty() {
        print_advice(&format!("Deliveries were rejected: see \"st2 webhook rejections {url}\"."));
    }
}
