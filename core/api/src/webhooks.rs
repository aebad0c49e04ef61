//! Webhooks: triggers of a type that has the URL as a parameter.

pub use model::WebhookSettings;
pub use model::trigger::webhook::RejectedDelivery;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Empty;
use crate::definitions::WebhookSettingsDefinition;
use crate::endpoint::endpoints;
use crate::list::ListQuery;
use crate::triggers::Trigger;

endpoints! {
    ListWebhooks: Api GET "/webhooks" => Vec<Trigger>;
    GetWebhook { url }: Api GET "/webhooks/{url}" => Trigger;
    /// The body is JSON, a form or text, and the response repeats it. The webhook `st2` takes `{trigger, payload}`.
    SendWebhook { hook }: Api POST "/webhooks/{hook...}", body: Value => Value, status: ACCEPTED;
    /// Newest first. Deliveries that were rejected for the same reason are one entry.
    ListWebhookRejections { url }: Api GET "/webhookrejections/{url...}" => Vec<RejectedDelivery>;
    ListWebhookSettings: Api GET "/webhooksettings", query: WebhookSettingsListQuery => Vec<WebhookSettings>;
    CreateWebhookSettings: Api POST "/webhooksettings", body: WebhookSettingsDefinition => WebhookSettings,
        status: CREATED;
    GetWebhookSettings { reference }: Api GET "/webhooksettings/{ref}" => WebhookSettings;
    UpdateWebhookSettings { reference }: Api PUT "/webhooksettings/{ref}", body: WebhookSettingsDefinition
        => WebhookSettings;
    DeleteWebhookSettings { reference }: Api DELETE "/webhooksettings/{ref}" => Empty, status: NO_CONTENT;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct WebhookSettingsListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    pub pack: Option<String>,
    pub url: Option<String>,
}
