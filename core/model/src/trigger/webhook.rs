//! Settings of webhooks, and records of their deliveries.

use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::{index, resource, unique, yes};
use crate::time::Timestamp;

/// URL of the webhook whose requests name the trigger that they dispatch.
pub const GENERIC_URL: &str = "st2";

/// Settings of a webhook's URL: the signature that replaces the login, and the response.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WebhookSettings {
    pub id: Id,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    /// Disabled settings have no effect.
    #[serde(default = "yes")]
    pub enabled: bool,
    /// The `url` of the rules' triggers, without slashes at its ends.
    pub url: String,
    pub sender: WebhookSender,
    /// Names of system-scoped datastore keys, or references to external secrets: one, or two during a rotation.
    #[serde(default)]
    pub secret_keys: Vec<String>,
    pub signature: Option<SignatureOptions>,
    /// `echo` by default.
    pub response: Option<WebhookResponse>,
    #[serde(default)]
    pub metadata_file: String,
}

resource!(WebhookSettings: "webhook_settings", |settings| {
    "ref": Text = settings.reference.as_str(),
    pack name url: Text,
}, [unique(&["ref"]), unique(&["url"]), index(&["pack", "name"])]);

named_enum! {
    /// The system that signs a webhook's requests. With `any`, requests need a login instead.
    pub enum WebhookSender {
        GitHub = "github",
        GitLab = "gitlab",
        Slack = "slack",
        Stripe = "stripe",
        Grafana = "grafana",
        Standard = "standard",
        Hmac = "hmac",
        Any = "any",
    }
}

named_enum! {
    /// Body of the response to an accepted delivery: that of the event, or none.
    pub enum WebhookResponse {
        Echo = "echo",
        Empty = "empty",
    }
}

/// Format of the signatures of the senders `hmac` and `grafana`.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SignatureOptions {
    /// Header with the signature.
    pub header: Option<String>,
    /// `sha256` by default.
    pub algorithm: Option<SignatureAlgorithm>,
    /// `hex` by default.
    pub encoding: Option<SignatureEncoding>,
    /// Encoding of the key in the secret. By default, the text itself is the key.
    pub key_encoding: Option<SignatureEncoding>,
    /// Text in front of the signature, such as `sha256=`.
    pub prefix: Option<String>,
    /// Header with the time of signing: ISO 8601, or seconds or milliseconds since 1970.
    pub timestamp_header: Option<String>,
    /// Text that is signed. It ends with `{body}`, and has `{timestamp}` if there is a `timestamp_header`.
    pub signed_text: Option<String>,
    /// Header with an id that stays the same when a delivery is repeated.
    pub id_header: Option<String>,
}

impl SignatureOptions {
    /// Placeholder for the body in `signed_text`.
    pub const BODY: &str = "{body}";
    /// Placeholder for the timestamp in `signed_text`.
    pub const TIMESTAMP: &str = "{timestamp}";
}

named_enum! {
    /// Hash function of an HMAC.
    pub enum SignatureAlgorithm {
        Sha1 = "sha1",
        Sha256 = "sha256",
        Sha512 = "sha512",
    }
}

named_enum! {
    /// Encoding of a signature or key.
    pub enum SignatureEncoding {
        Hex = "hex",
        Base64 = "base64",
    }
}

/// Record that a webhook has accepted a delivery or a CloudEvent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebhookDelivery {
    /// Derived from the URL and the sender's id.
    pub id: Id,
    /// The record is kept at least until then.
    pub expires_at: Timestamp,
}

impl WebhookDelivery {
    /// Returns the id of the record for what `parts` identify at this URL.
    pub fn derive_id(url: &str, parts: &[&str]) -> Id {
        Id::of_content(serde_json::json!([url, parts]).to_string().as_bytes())
    }
}

resource!(WebhookDelivery: "webhook_deliveries", |delivery| { expires_at: Int }, [index(&["expires_at"])]);

/// Deliveries that a webhook rejected for the same reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RejectedDelivery {
    /// HTTP status of the responses.
    pub status: u16,
    pub reason: String,
    pub count: u64,
    pub first_at: Timestamp,
    pub last_at: Timestamp,
    /// Address of the last sender.
    pub client: Option<IpAddr>,
}

/// The latest rejected deliveries of a URL.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebhookRejections {
    /// Derived from the URL.
    pub id: Id,
    /// Newest first.
    pub latest: Vec<RejectedDelivery>,
    pub expires_at: Timestamp,
}

resource!(WebhookRejections: "webhook_rejections", |rejections| { expires_at: Int }, [index(&["expires_at"])]);
