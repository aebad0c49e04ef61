//! Options of the chat service: the section `[chatops]` of the node's configuration.

use std::collections::BTreeMap;
use std::path::PathBuf;

use model::Secret;
use serde::{Deserialize, Serialize};

/// A chat service that has an adapter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ServiceKind {
    Slack,
    Mattermost,
    Teams,
    Webhook,
}

/// The section `[chatops]`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChatOptions {
    /// Without a service, there is no chat.
    pub service: Option<ServiceKind>,
    /// Address of the Mattermost server, or of a proxy for Slack.
    pub url: Option<String>,
    /// Slack's bot token, Mattermost's access token, the security token of a Teams webhook, or the key of other
    /// webhooks.
    pub token: Option<Secret>,
    pub token_file: Option<PathBuf>,
    /// Security tokens of further Teams webhooks, by any name: each team has a webhook of its own.
    #[serde(default)]
    pub team_tokens: BTreeMap<String, Secret>,
    #[serde(default)]
    pub team_token_files: BTreeMap<String, PathBuf>,
    /// Slack's token for socket mode.
    pub app_token: Option<Secret>,
    pub app_token_file: Option<PathBuf>,
    /// Beginning of commands in channels.
    pub prefix: String,
    /// Routes of announcements that go to the chat too. Chat bots listen to `chatops`.
    pub routes: Vec<String>,
    /// User of people who are no user's nickname at the service. Without it, they can't run commands.
    pub default_user: Option<String>,
    /// Addresses that take the messages to channels, for Teams and webhooks; `*` for all other channels.
    pub channels: BTreeMap<String, Secret>,
    #[serde(default)]
    pub channel_files: BTreeMap<String, PathBuf>,
}
