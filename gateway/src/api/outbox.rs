//! Messages that haven't reached their receivers.

use api::Empty;
use api::outbox::{DismissMessage, ListOutbox, RetryMessage, UnsentMessage, UnsentStatus};
use auth::{Permission, Target};
use domain::outbox;
use model::{OutboxMessage, Versioned};
use store::Condition;

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListOutbox, RetryMessage, DismissMessage]
}

const SENDERS: RouteAccess = RouteAccess::CheckedByHandler(Permission::ActionExecute);

impl Handler for ListOutbox {
    const SPEC: Spec = Spec::requires("List the messages that have failed or are overdue.", Permission::PackList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<UnsentMessage>>> {
        let scope = ctx.scope().map(|scope| Condition::among("pack", &scope.packs));
        let messages = outbox::unsent(ctx.services(), scope).await?;
        Response::json(&Vec::from_iter(messages.into_iter().filter_map(|message| view(&ctx, message))))
    }
}

impl Handler for RetryMessage {
    const SPEC: Spec = Spec::new("Send an undelivered message again.", SENDERS);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        outbox::retry(ctx.services(), find_own(&ctx).await?).await?;
        Ok(Response::no_content())
    }
}

impl Handler for DismissMessage {
    const SPEC: Spec = Spec::new("Stop sending and reporting a message.", SENDERS);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        outbox::dismiss(ctx.services(), find_own(&ctx).await?).await?;
        Ok(Response::no_content())
    }
}

/// Returns the message that the path names; 403 unless the caller may send through its route.
async fn find_own(ctx: &RequestContext) -> Result<Versioned<OutboxMessage>> {
    let message = ctx.by_id::<OutboxMessage>().await?;
    match &message.route {
        Some(route) => ctx.require(Permission::ActionExecute, Target::action(&route.reference))?,
        None if ctx.identity.is_admin() => {}
        None => return Err(ApiError::forbidden("Only administrators can manage the messages of the chat.")),
    }
    Ok(message)
}

/// Returns `None` if the caller may not see the message.
fn view(ctx: &RequestContext, message: OutboxMessage) -> Option<UnsentMessage> {
    let can = |permission, target| ctx.identity.grants.can_on(permission, &target);
    if !message.pack().map_or(ctx.identity.is_admin(), |pack| can(Permission::PackView, Target::pack(pack))) {
        return None;
    }
    let route = message.route.as_ref().map(|route| route.reference.clone());
    let own = message.route.filter(|route| can(Permission::ActionExecute, Target::action(&route.reference)));
    Some(UnsentMessage {
        id: message.id,
        created_at: message.created_at,
        status: if message.is_done { UnsentStatus::Undelivered } else { UnsentStatus::Waiting },
        receiver: route.clone().unwrap_or_else(|| format!("chat {}", message.channel)),
        route,
        subject: own.map(|route| route.notification.subject),
        error: message.failure.map(|failure| failure.reason),
    })
}
