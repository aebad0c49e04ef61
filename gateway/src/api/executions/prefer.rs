//! `Prefer: wait=N` (RFC 7240): the response to a request for an execution waits for its completion.

use std::time::Duration;

use api::list::SecretsQuery;
use http::HeaderName;
use model::Execution;
use store::StoreExt;

use super::show;
use crate::http::{RequestContext, Response, Result};

const MAX_WAIT_SECONDS: u64 = 300;

/// Returns how long the client is willing to wait. Other preferences, and malformed ones, are ignored.
pub(super) fn wait_limit(ctx: &RequestContext) -> Option<Duration> {
    let lines = ctx.headers.get_all("prefer").into_iter().filter_map(|line| line.to_str().ok());
    let mut preferences =
        lines.flat_map(|line| line.split(',')).filter_map(|one| one.split(';').next()?.split_once('='));
    let (_, seconds) = preferences.find(|(name, _)| name.trim().eq_ignore_ascii_case("wait"))?;
    let seconds: u64 = seconds.trim().trim_matches('"').parse().ok()?;
    Some(Duration::from_secs(seconds.min(MAX_WAIT_SECONDS)))
}

/// Answers with a new execution, after waiting for up to `limit` if the caller may see its result and there is room.
pub(super) async fn respond(
    ctx: &RequestContext,
    created: &Execution,
    limit: Option<Duration>,
    secrets: SecretsQuery,
) -> Result<Response<api::executions::Execution>> {
    let at_once = Response::created(&show(ctx, created, secrets, true).await?);
    if let Some(limit) = limit.filter(|_| ctx.can_view(created))
        && let Some(_slot) = ctx.gateway.admission.wait(&ctx.identity.user)
    {
        ctx.gateway.hub.wait_for_completion(ctx.services(), created.id, limit).await;
        // The execution exists, so no error may lead the client to request it again.
        if let Ok(Some(latest)) = ctx.services().store.read::<Execution>(created.id).await
            && let Ok(shown) = show(ctx, &latest, secrets, false).await
        {
            let applied = format!("wait={}", limit.as_secs());
            return Ok(Response::created(&shown)?.header(HeaderName::from_static("preference-applied"), &applied));
        }
    }
    at_once
}
