//! Settings of webhooks, and records of their deliveries.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::{index, resource, unique, yes};
use crate::time::Timestamp;

/// URL of the webhook whose requests name the trigger that they dispatch.
pub const GENERIC_URL: &str = "st2";

/// Settings of a webhook's URL, with which a sender's signature replaces the login.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WebhookSettings {
    pub id: Id,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    /// Disabled settings accept no signatures.
    #[serde(default = "yes")]
    pub enabled: bool,
    /// The `url` of the rules' triggers, without slashes at its ends.
    pub url: String,
    pub sender: WebhookSender,
    /// Names of system-scoped datastore keys, or references to external secrets: one, or two during a rotation.
    pub secret_keys: Vec<String>,
    pub signature: Option<SignatureOptions>,
    #[serde(default)]
    pub metadata_file: String,
}

resource!(WebhookSettings: "webhook_settings", |settings| {
    "ref": Text = settings.reference.as_str(),
    pack name url: Text,
}, [unique(&["ref"]), unique(&["url"]), index(&["pack", "name"])]);

named_enum! {
    /// The system that signs a webhook's requests.
    pub enum WebhookSender {
        GitHub = "github",
        GitLab = "gitlab",
        Slack = "slack",
        Stripe = "stripe",
        Grafana = "grafana",
        Standard = "standard",
        Hmac = "hmac",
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
    /// Text in front of the signature, such as `sha256=`.
    pub prefix: Option<String>,
    /// Header with the time of signing, in seconds since 1970.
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
    /// Encoding of a signature in its header.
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
