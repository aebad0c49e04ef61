//! The rendered settings of a route. They contain secrets, and are never stored.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::resource::names::named_enum;
use crate::secrets::secret::Secret;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Destination {
    Mail(MailDestination),
    Webhook(WebhookDestination),
    Chat { channel: String },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MailDestination {
    /// See [`MailServer`](super::MailServer).
    pub url: String,
    pub username: Option<String>,
    pub password: Option<Secret>,
    pub from: String,
    /// Each entry may have several addresses, separated by commas or line breaks.
    pub to: Vec<String>,
    /// Private certificate authorities: PEM text, or the absolute path of a file.
    pub ca_cert: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WebhookDestination {
    pub url: Secret,
    pub format: WebhookFormat,
    pub body: Option<serde_json::Value>,
    /// The integration key of a PagerDuty service.
    pub routing_key: Option<Secret>,
    pub headers: BTreeMap<String, Secret>,
    /// Like [`MailDestination::ca_cert`].
    pub ca_cert: Option<String>,
}

named_enum! {
    /// The body that a webhook expects.
    #[derive(Default)]
    pub enum WebhookFormat {
        #[default]
        Json = "json",
        Slack = "slack",
        Teams = "teams",
        Pagerduty = "pagerduty",
    }
}

/// Returns `true` if traffic to the host of a URL doesn't leave the machine.
pub fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}
