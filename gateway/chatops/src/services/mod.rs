//! The adapters, one for each service.

mod addressing;
mod mattermost;
mod slack;
mod teams;
mod webhook;

use std::collections::BTreeMap;
use std::sync::Arc;

use model::Secret;
use reqwest::{Client, Url};
use serde_json::Value;

use crate::http;
use crate::options::{ChatOptions, ServiceKind};
use crate::service::{ChatService, OutgoingMessage, SendError};
use crate::setup_error::SetupError;

/// Entry of `chatops.channels` for all channels that have none.
const ANY_CHANNEL: &str = "*";

pub fn open(kind: ServiceKind, options: &ChatOptions) -> Result<Arc<dyn ChatService>, SetupError> {
    let client = outbox::http::client(tls::Tls::new(tls::Trust::Machine(None))?).build()?;
    let secret = |name: &'static str, secret: &Option<Secret>| secret.clone().ok_or(SetupError::MissingOption(name));
    let token = || secret("chatops.token", &options.token);
    let prefix = options.prefix.clone();
    let service: Arc<dyn ChatService> = match kind {
        ServiceKind::Slack => {
            let url = options.url.as_deref().unwrap_or("https://slack.com").trim_end_matches('/').to_owned();
            let app_token = secret("chatops.app_token", &options.app_token);
            Arc::new(slack::Slack::new(client, url, token()?, app_token?, prefix))
        }
        ServiceKind::Mattermost => {
            let url = options.url.as_deref().and_then(|url| Url::parse(url).ok()).filter(Url::has_host);
            let url = url.ok_or(SetupError::InvalidUrl)?;
            Arc::new(mattermost::Mattermost::new(client, url, token()?, prefix))
        }
        ServiceKind::Teams => Arc::new(teams::Teams::new(Channels::new(client, options), options)?),
        ServiceKind::Webhook => Arc::new(webhook::Webhook::new(Channels::new(client, options), token()?)),
    };
    Ok(service)
}

/// Addresses at which a service takes the messages to its channels.
#[derive(Debug)]
struct Channels {
    client: Client,
    urls: BTreeMap<String, Secret>,
}

impl Channels {
    fn new(client: Client, options: &ChatOptions) -> Self {
        Self { client, urls: options.channels.clone() }
    }

    /// Posts a JSON text to the address of the message's channel.
    async fn post(
        &self,
        message: &OutgoingMessage,
        headers: &[(&str, &str)],
        body: String,
    ) -> Result<Value, SendError> {
        let url = self.urls.get(&message.channel).or_else(|| self.urls.get(ANY_CHANNEL)).ok_or_else(|| {
            SendError::Permanent(format!("`chatops.channels` has no address for \"{}\"", message.channel))
        })?;
        let request = self.client.post(url.reveal()).header("content-type", "application/json").body(body);
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        http::call(request).await
    }
}
