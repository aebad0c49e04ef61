//! `POST /purge`: deletes old history before its retention time is over, or a document that can't be read. This path
//! is Squall's own.

use api::purge::{HistoryKind, OldHistory, Purge, PurgeOutcome};
use model::{Execution, GarbageClock, Resource, RuleEnforcement, Timestamp, Token, TriggerInstance};
use store::{Condition, Query, StoreExt};

use super::unreadable;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![Purge]
}

impl Handler for Purge {
    const SPEC: Spec = Spec::new("Delete old history.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<PurgeOutcome>> {
        let body = ctx.parsed_body()?;
        // An untagged enum would not say what is wrong with the body.
        if body.get("collection").is_some() {
            return unreadable::delete(&ctx, serde_json::from_value(body).map_err(ApiError::bad_request)?).await;
        }
        let body = serde_json::from_value(body);
        let OldHistory { kind, before, dry_run } = body.map_err(ApiError::bad_request)?;
        let (collection, time) = match kind {
            HistoryKind::Executions => (Execution::COLLECTION, "start_timestamp"),
            HistoryKind::TriggerInstances => (TriggerInstance::COLLECTION, "occurrence_time"),
            HistoryKind::RuleEnforcements => (RuleEnforcement::COLLECTION, "enforced_at"),
            HistoryKind::Tokens => (Token::COLLECTION, "expiry"),
        };
        let older = Query::filter(Condition::Lt(time, before.into()));
        let found = ctx.services().store.count(collection, &older).await?;
        if !dry_run {
            request(&ctx, kind, before).await?;
            tracing::info!(?kind, %before, user = ctx.identity.user, "purge of old history requested");
        }
        Response::json(&PurgeOutcome { found })
    }
}

/// Leaves the request for the garbage collector, which may run on another node.
async fn request(ctx: &RequestContext, kind: HistoryKind, before: Timestamp) -> Result<()> {
    let store = &ctx.services().store;
    store.insert_or_ignore(&GarbageClock::new(ctx.services().now())).await?;
    let Some(mut clock) = store.read::<GarbageClock>(GarbageClock::singleton_id()).await? else {
        return Err(ApiError::unavailable("the garbage collector's record can't be read"));
    };
    let field = match kind {
        HistoryKind::Executions => &mut clock.doc.purge.executions,
        HistoryKind::TriggerInstances => &mut clock.doc.purge.trigger_instances,
        HistoryKind::RuleEnforcements => &mut clock.doc.purge.rule_enforcements,
        HistoryKind::Tokens => &mut clock.doc.purge.tokens,
    };
    *field = Some(before);
    store.update(clock).await?;
    Ok(())
}
