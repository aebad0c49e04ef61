//! `/purge`: deletes old history before its retention time is over, or a document that can't be read. This path
//! is Squall's own.

use api::purge::{GetPurgeProgress, HistoryKind, OldHistory, PendingPurge, Purge, PurgeOutcome, PurgeProgress};
use domain::storage::conflict_retries::{ConflictRetries, is_overtaken};
use model::{Execution, GarbageClock, Resource, RuleEnforcement, Timestamp, Token, TriggerInstance};
use store::{Batch, Condition, Query, StoreExt};

use super::unreadable;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![Purge, GetPurgeProgress]
}

impl Handler for Purge {
    const SPEC: Spec = Spec::new("Delete old history.", RouteAccess::Admin).only_for_people().strict();

    async fn handle(self, ctx: RequestContext) -> Result<Response<PurgeOutcome>> {
        let body = ctx.parsed_body()?;
        // An untagged enum would not say what is wrong with the body.
        if body.get("collection").is_some() {
            return unreadable::delete(&ctx, serde_json::from_value(body).map_err(ApiError::bad_request)?).await;
        }
        let body = serde_json::from_value(body);
        let OldHistory { kind, before, dry_run } = body.map_err(ApiError::bad_request)?;
        let found = count_older(&ctx, kind, before).await?;
        if !dry_run {
            request(&ctx, kind, before).await?;
            tracing::info!(?kind, %before, user = ctx.identity.user, "purge of old history requested");
        }
        Response::json(&PurgeOutcome { found })
    }
}

impl Handler for GetPurgeProgress {
    const SPEC: Spec = Spec::new("Show the progress of deletions of old history.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PurgeProgress>> {
        let clock = ctx.services().store.read::<GarbageClock>(GarbageClock::singleton_id()).await?;
        let (mut request, mut pending) = (clock.map(|clock| clock.purge).unwrap_or_default(), Vec::new());
        for kind in HistoryKind::ALL {
            if let Some(before) = *kind.part_of(&mut request) {
                pending.push(PendingPurge { kind, before, remaining: count_older(&ctx, kind, before).await? });
            }
        }
        Response::json(&PurgeProgress { pending })
    }
}

async fn count_older(ctx: &RequestContext, kind: HistoryKind, before: Timestamp) -> Result<u64> {
    let (collection, time) = match kind {
        HistoryKind::Executions => (Execution::COLLECTION, "start_timestamp"),
        HistoryKind::TriggerInstances => (TriggerInstance::COLLECTION, "occurrence_time"),
        HistoryKind::RuleEnforcements => (RuleEnforcement::COLLECTION, "enforced_at"),
        HistoryKind::Tokens => (Token::COLLECTION, "expiry"),
    };
    let older = Query::filter(Condition::Lt(time, before.into()));
    Ok(ctx.services().store.count(collection, &older).await?)
}

/// Leaves the request for the garbage collector, which may run on another node.
async fn request(ctx: &RequestContext, kind: HistoryKind, before: Timestamp) -> Result<()> {
    let (store, mut conflicts) = (&ctx.services().store, ConflictRetries::default());
    loop {
        let stored = store.read::<GarbageClock>(GarbageClock::singleton_id()).await?;
        let mut clock = stored.as_ref().map_or_else(|| GarbageClock::new(ctx.services().now()), |stored| stored.doc);
        *kind.part_of(&mut clock.purge) = Some(before);
        let mut batch = Batch::new();
        batch.put(stored.as_ref(), &clock);
        if conflicts.commit(&**store, batch, is_overtaken).await? {
            return Ok(());
        }
    }
}
