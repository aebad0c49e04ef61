//! Messages of chat services that send HTTP requests. Each service has its own formats.

use model::Object;
use serde_json::Value;

use crate::endpoint::endpoints;

endpoints! {
    ReceiveChatMessage: Api POST "/chat", body: Object => Value;
}
