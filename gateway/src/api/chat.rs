//! `POST /chat`: messages of chat services that send HTTP requests. The services sign them instead of logging in.

use api::chat::ReceiveChatMessage;
use model::AuditEvent;
use serde_json::Value;

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ReceiveChatMessage]
}

impl Handler for ReceiveChatMessage {
    const SPEC: Spec =
        Spec::new("Receive a signed message from the chat service.", RouteAccess::Public).audited_as(AuditEvent::Read);

    /// Passes the request to the chat service's adapter. Without one, the path doesn't exist.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Value>> {
        let chat = ctx.gateway.options.chat.as_ref().ok_or_else(ApiError::no_route)?;
        let signature = ctx.header("authorization").unwrap_or_default();
        match chat.clone().receive(signature, &ctx.body).await {
            Some(response) => Response::json(&response),
            None => Err(ApiError::unauthorized("Invalid or missing signature.")),
        }
    }
}
