//! Webhooks: triggers of a type that has the URL as a parameter.

use serde_json::Value;

use crate::endpoint::endpoints;
use crate::triggers::Trigger;

endpoints! {
    ListWebhooks: Api GET "/webhooks" => Vec<Trigger>;
    GetWebhook { url }: Api GET "/webhooks/{url}" => Trigger;
    /// The body is an object or an array, and the response repeats it. The webhook `st2` takes `{trigger, payload}`.
    SendWebhook { hook }: Api POST "/webhooks/{hook...}", body: Value => Value, status: ACCEPTED;
}
