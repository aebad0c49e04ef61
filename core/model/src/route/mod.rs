//! Routes: where a pack's notifications go, and which events they report.

pub mod incident;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::outbox::WebhookFormat;
use crate::resource::names::named_enum;
use crate::resource::{index, resource, unique, yes};
use crate::{ConfigDuration, Id, NamePattern};

/// The action that sends a message through a route.
pub const NOTIFY_ACTION: &str = "core.notify";
/// The action that a team must be allowed to run if its route posts to a chat.
pub const CHAT_ACTION: &str = "chatops.post_message";

/// A route as its file defines it. It has exactly one of `mail`, `webhook` and `chat`, whose texts may be templates.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Route {
    pub id: Id,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    #[serde(default = "yes")]
    pub enabled: bool,
    #[serde(flatten)]
    #[schemars(with = "DestinationFields")]
    pub destination: RouteDestination,
    /// Combines the messages about many jobs. By default, routes to mail and chats do.
    pub summarize: Option<bool>,
    #[serde(default)]
    pub events: Vec<RouteEvent>,
    /// Packs whose events the route reports besides those of its own.
    #[serde(default)]
    pub packs: Vec<NamePattern>,
    /// The only actions whose events the route reports; empty for all.
    #[serde(default)]
    pub actions: Vec<NamePattern>,
    /// Actions whose events the route never reports.
    #[serde(default)]
    pub exclude_actions: Vec<NamePattern>,
    /// Minimum time between messages about a job that keeps failing.
    #[serde(default = "default_reminder_interval")]
    pub remind_every: ConfigDuration,
    #[serde(default)]
    pub metadata_file: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RouteDestination {
    Mail(MailRoute),
    Webhook(WebhookRoute),
    Chat(ChatRoute),
}

// The released schema of a route has these fields.
#[skip_serializing_none]
#[derive(Debug, Serialize, JsonSchema)]
pub struct DestinationFields {
    mail: Option<MailRoute>,
    webhook: Option<WebhookRoute>,
    chat: Option<ChatRoute>,
}

resource!(Route: "routes", |route| {
    "ref": Text = route.reference.as_str(),
    pack name: Text,
}, [unique(&["ref"]), index(&["pack", "name"])]);

const fn default_reminder_interval() -> ConfigDuration {
    ConfigDuration::secs(4 * 3600)
}

impl Route {
    /// The fields of which a route has exactly one.
    pub const DESTINATIONS: [&str; 3] = ["mail", "webhook", "chat"];

    pub fn reports(&self, event: RouteEvent) -> bool {
        self.events.contains(&event)
    }

    /// Returns `true` if the route covers the pack of the action or rule with this ref.
    pub fn covers(&self, reference: &str) -> bool {
        let pack = reference.split_once('.').map_or(reference, |(pack, _)| pack);
        pack == self.pack || self.packs.iter().any(|pattern| pattern.matches(pack))
    }

    /// Returns `true` if the route reports on an action, which may run inside a workflow.
    pub fn selects(&self, action: &str, workflow: Option<&str>) -> bool {
        let matches =
            |pattern: &NamePattern| pattern.matches(action) || workflow.is_some_and(|one| pattern.matches(one));
        (self.actions.is_empty() || self.actions.iter().any(matches)) && !self.exclude_actions.iter().any(matches)
    }

    /// Returns the unrendered settings of the destination.
    pub fn templates(&self) -> serde_json::Value {
        serde_json::json!(self.destination)
    }

    pub fn ca_cert(&self) -> Option<&str> {
        match &self.destination {
            RouteDestination::Mail(mail) => mail.ca_cert.as_deref(),
            RouteDestination::Webhook(webhook) => webhook.ca_cert.as_deref(),
            RouteDestination::Chat(_) => None,
        }
    }

    pub const fn format(&self) -> Option<WebhookFormat> {
        if let RouteDestination::Webhook(webhook) = &self.destination { Some(webhook.format) } else { None }
    }

    pub fn summarizes(&self) -> bool {
        self.summarize.unwrap_or(self.is_read_by_people())
    }

    pub const fn is_read_by_people(&self) -> bool {
        !matches!(self.format(), Some(WebhookFormat::Json | WebhookFormat::Pagerduty))
    }
}

/// Returns `true` if a `ca_cert` is the certificate itself, and not the path of a file on the nodes.
pub fn is_inline_certificate(ca_cert: &str) -> bool {
    ca_cert.trim_start().starts_with("-----BEGIN")
}

named_enum! {
    /// An event that a route can report.
    pub enum RouteEvent {
        Failed = "failed",
        Recovered = "recovered",
        Late = "late",
        Approval = "approval",
        Redundancy = "redundancy",
        Node = "node",
    }
}

#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MailRoute {
    pub url: String,
    pub username: Option<String>,
    pub password: Option<String>,
    pub from: String,
    pub to: Vec<String>,
    pub ca_cert: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WebhookRoute {
    pub url: String,
    #[serde(default)]
    pub format: WebhookFormat,
    pub routing_key: Option<String>,
    /// Replaces the format: a mapping that is sent as JSON, or a text. Its strings are templates that can read `message`.
    pub body: Option<serde_json::Value>,
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    pub ca_cert: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChatRoute {
    pub channel: String,
}
