//! Handling of a request to a row of the route table: authentication, permissions, limits, the body, the handler.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use axum::body::HttpBody;
use axum::extract::{OriginalUri, Request};
use axum::response::{IntoResponse, Response};
use budget::{Budget, LimitExceeded};
use bytes::Bytes;
use domain::storage::conflict_retries::ConflictRetries;
use domain::triggers::cause::on_behalf_of;
use http::header::{CACHE_CONTROL, ETAG, IF_NONE_MATCH, SET_COOKIE};
use http::request::Parts;
use http::{HeaderMap, Method, StatusCode, Uri};
use hyper::body::SizeHint;
use model::WebhookSettings;
use tracing::Instrument;

use crate::api::webhooks::handshake;
use crate::audit::AuditedCall;
use crate::auth::rate::QuotaGuard;
use crate::auth::trusted_proxies::network;
use crate::auth::{Authentication, Identity, authorization, origin, signatures};
use crate::http::body::MAX_PUBLIC_BODY_BYTES;
use crate::http::context::Caller;
use crate::http::query::{Params, PathParams};
use crate::http::route::{Callers, Route, RouteAccess, Service};
use crate::http::streamed_body::StreamedBody;
use crate::http::{ApiError, Query, Reply, RequestContext, Result, body, etag, idempotency, unsupported};
use crate::routes;
use crate::shared::Shared;

/// The route that a response comes from and the user who called it, for the log.
#[derive(Debug, Clone)]
pub(crate) struct HandledBy {
    pub route: &'static str,
    pub user: Option<String>,
}

/// A request that has passed the checks that don't need its body.
struct AdmittedRequest {
    ctx: RequestContext,
    /// Session cookie to set.
    cookie: Option<String>,
    /// Slot among the requests whose bodies are being received.
    upload: Option<QuotaGuard>,
    /// Settings with which the body's signature must be verified before the handler runs.
    unverified: Option<Arc<WebhookSettings>>,
    /// Slot among the large bodies whose signature isn't verified yet.
    large_upload: Option<QuotaGuard>,
}

pub async fn handle(shared: Arc<Shared>, route: &'static Route, params: PathParams, request: Request) -> Response {
    let mut handled = HandledBy { route: route.pattern, user: None };
    let hook = params.as_ref().ok().filter(|_| routes::is_webhook(route));
    let hook = hook.and_then(|params| params.iter().next()).map(|(_, hook)| hook.to_owned());
    let client = request.extensions().get::<Caller>().and_then(|caller| caller.client);
    let read = (route.method == Method::GET).then(|| request.uri().clone());
    let mut outcome = serve(shared.clone(), route, params, request, &mut handled.user).await;
    // Senders such as Alertmanager repeat a request after 503, but drop it after 429.
    if let Err(error) = &mut outcome
        && error.status == StatusCode::TOO_MANY_REQUESTS
        && routes::is_webhook(route)
    {
        error.status = StatusCode::SERVICE_UNAVAILABLE;
    }
    if let (Some(hook), Err(error)) = (hook, &outcome) {
        shared.rejections.record(&hook, error, client, shared.options.services.now());
    }
    if let (Some(uri), Err(ApiError { status: status @ (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN), .. })) =
        (read, &outcome)
    {
        shared.rejections.record_method(&route.method, uri.path(), *status, client, shared.options.services.now());
    }
    let mut response = outcome.into_response();
    response.extensions_mut().insert(handled);
    response
}

async fn serve(
    shared: Arc<Shared>,
    route: &'static Route,
    params: PathParams,
    request: Request,
    user: &mut Option<String>,
) -> Result<Reply> {
    let (parts, body) = request.into_parts();
    let uri = parts.extensions.get::<OriginalUri>().map_or(&parts.uri, |original| &original.0).clone();
    let caller = parts.extensions.get::<Caller>().cloned().unwrap_or_default();
    // Callers without login are counted by address.
    let address = caller.client.map(|client| network(client).to_string()).unwrap_or_default();
    let audited = Arc::new(AuditedCall::new(route, caller, &params));
    let asks_for_consent = handshake::asks_for_consent(&parts.method, &parts.headers);
    let admitted = admit(&shared, route, params, parts, body.size_hint(), &address, &audited).await;
    *user = audited.user();
    let AdmittedRequest { mut ctx, cookie, upload, unverified, large_upload } = match admitted {
        Ok(admitted) => admitted,
        Err(error) => {
            if matches!(error.status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
                shared.audit.record(&audited, error.status).await;
            }
            shared.discard(body).await;
            return Err(error);
        }
    };
    let (is_read, is_public) = (route.method == Method::GET, route.spec.access == RouteAccess::Public);
    let mut budget = Budget::default();
    if route.body.media == api::Media::Raw {
        ctx.streamed_body = Some(StreamedBody::new(body));
    } else if !is_read {
        let (limit, setting) = ctx.body_limit();
        ctx.body = budget.run(body::read(body, limit, setting, shared.options.limits.body_timeout)).await?;
    }
    let streamed_body = ctx.streamed_body.clone();
    let upload = upload.filter(|_| streamed_body.is_some());
    let is_stream = route.service == Service::Stream;
    let anonymous = (is_public || unverified.is_some()).then_some(&*address);
    let slots = (!is_stream).then(|| shared.admission.process(anonymous)).transpose()?;
    if let Some(settings) = unverified {
        if let Err(error) = signatures::verify(&mut ctx, &settings).await {
            shared.audit.record(&audited, error.status).await;
            return Err(error);
        }
        *user = audited.user();
    }
    drop(large_upload);
    if asks_for_consent {
        return handshake::consent(&ctx).await;
    }
    let gateway = shared.clone();
    let work = async move {
        let reply = match (
            budget.run(domain::cluster::jobs::beside_other_tasks(Box::pin(call(ctx, &uri)))).await,
            budget.exceeded(),
        ) {
            // Whatever the handler made of it, the same request may succeed later.
            (Err(error), Some(limit @ LimitExceeded::Node)) if error.status.is_client_error() => Err(body::over(limit)),
            (reply, _) => reply,
        };
        drop(budget);
        let status = reply.as_ref().map_or_else(|error| error.status, |reply| reply.status);
        gateway.audit.record(&audited, status).await;
        drop((slots, upload));
        if let Some(refused) = streamed_body.filter(|_| reply.is_err()) {
            gateway.changes.spawn(refused.linger());
        }
        reply.map(|reply| match cookie {
            Some(cookie) => reply.header(SET_COOKIE, &cookie),
            None => reply,
        })
    };
    if is_read {
        return work.await;
    }
    // After its commit a change is published to caches and other nodes, which a client must not prevent by
    // disconnecting. The slots among the requests in progress go along, so there are never more than `max_in_flight`.
    let change = shared.changes.spawn(work.in_current_span());
    change.await.map_err(ApiError::internal)?
}

/// Checks everything that doesn't need the body, of which `size` has the announced length.
async fn admit(
    shared: &Arc<Shared>,
    route: &'static Route,
    params: PathParams,
    mut parts: Parts,
    size: SizeHint,
    address: &str,
    audited: &Arc<AuditedCall>,
) -> Result<AdmittedRequest> {
    shared.check_readiness()?;
    // A parameter isn't UTF-8.
    let params = Params(Arc::new(params.map_err(|_| ApiError::no_route())?));
    if is_conditional_change(&route.method, &parts.headers) && !route.spec.is_versioned {
        return Err(etag::precondition_failed());
    }
    let query = Query::parse(parts.uri.query());
    let admission = &shared.admission;
    let authentication = authenticate(shared, route, &params, &mut parts.headers, &query).await;
    if let Ok(Authentication::Login { identity, .. }) = &authentication {
        audited.set_user(&identity.user);
        audited.note_secrets(&query, identity.is_admin());
        admission.charge(&identity.user, Instant::now())?;
    } else {
        // Tokens and keys are too long to be guessed, unlike passwords, which have a throttle of their own.
        admission.charge(address, Instant::now())?;
    }
    let (access, identity, cookie, unverified) = match authentication? {
        Authentication::Login { identity, cookie } => (route.spec.access, identity, cookie, None),
        Authentication::Anonymous => (RouteAccess::Public, Identity::default(), None, None),
        Authentication::Signature(settings) => (RouteAccess::Public, Identity::default(), None, Some(settings)),
    };
    shared.hosts.check(&parts, shared.options.auth.enabled, &shared.cors)?;
    let takes_events = routes::is_webhook(route) || routes::is_callback(route);
    if !(takes_events && origin::names_sender(&parts.headers)) {
        origin::check(&route.method, &parts, &shared.cors)?;
    }
    let can_use_route =
        identity.webhooks.is_empty() || routes::is_webhook(route) && identity.can_send_to(params.get("hook"));
    if !can_use_route {
        return Err(ApiError::forbidden("This API key can only be used to send to its webhooks."));
    }
    require_access(shared, access, &identity, &params).await?;
    if route.spec.callers == Callers::Insiders {
        Box::pin(authorization::require_insider(&shared.options.services, &identity)).await?;
    }
    if identity.is_action && route.spec.callers == Callers::People {
        return Err(ApiError::forbidden("An action's token can't be used for this request."));
    }
    if identity.is_action && audited.is_sensitive() {
        Box::pin(crate::auth::blocked_tokens::require_active_user(&shared.options.services, &identity, access)).await?;
    }
    let upload = match access {
        _ if route.method == Method::GET => None,
        RouteAccess::Public => Some(admission.receive_anonymous(address)?),
        // The node's own actions and sensors connect without an address, all as one user.
        _ if audited.caller.peer.is_none() => None,
        _ => Some(admission.receive(&identity.user, address)?),
    };
    let is_large = size.upper().is_none_or(|bytes| bytes > MAX_PUBLIC_BODY_BYTES as u64);
    let large_upload = (unverified.is_some() && is_large).then(|| admission.receive_unverified(address)).transpose()?;
    let ctx = RequestContext {
        gateway: shared.clone(),
        route,
        params,
        query,
        headers: parts.headers,
        body: Bytes::new(),
        streamed_body: None,
        identity,
        signed: None,
        derived_id: None,
        audit: audited.clone(),
        is_permitted: Arc::default(),
    };
    Ok(AdmittedRequest { ctx, cookie, upload, unverified, large_upload })
}

async fn authenticate(
    shared: &Shared,
    route: &Route,
    params: &Params,
    headers: &mut HeaderMap,
    query: &Query,
) -> Result<Authentication> {
    if route.spec.access == RouteAccess::Public {
        return Ok(Authentication::Anonymous);
    }
    if routes::is_webhook(route) {
        return Box::pin(signatures::authenticate(shared, params.get("hook"), headers, query)).await;
    }
    let (identity, cookie) = shared.authenticator.identify(headers, query).await?;
    Ok(Authentication::Login { identity, cookie })
}

/// Returns 403 unless the caller has the access that the route requires.
async fn require_access(shared: &Shared, access: RouteAccess, identity: &Identity, params: &Params) -> Result<()> {
    match access {
        RouteAccess::Public | RouteAccess::Login => Ok(()),
        RouteAccess::Admin | RouteAccess::Maintainer if identity.permissions.is_some() => Err(ApiError::forbidden(
            "The token of this action is limited to some permissions, and this request needs an administrator",
        )),
        RouteAccess::Admin | RouteAccess::Maintainer if identity.is_admin() => Ok(()),
        RouteAccess::Maintainer if identity.grants.maintained_teams().next().is_some() => Ok(()),
        RouteAccess::Admin | RouteAccess::Maintainer => Err(ApiError::forbidden("Administrator access required")),
        RouteAccess::CheckedByHandler(permission)
            if permission.is_per_pack() && !identity.grants.can_on_some(permission) =>
        {
            authorization::require_global(identity, permission)
        }
        // The answer depends on the key's name.
        RouteAccess::CheckedByHandler(permission)
            if permission.kind() == ::auth::ResourceKind::KeyValuePair && identity.keys_of.is_some() =>
        {
            Ok(())
        }
        RouteAccess::CheckedByHandler(permission) => authorization::require_usable(identity, permission),
        RouteAccess::Permission(permission) => {
            authorization::check(&shared.options.services, identity, permission, params).await
        }
    }
}

/// Calls the handler, unless a response is stored under the request's idempotency key. `uri` is what the client sent.
async fn call(mut ctx: RequestContext, uri: &Uri) -> Result<Reply> {
    let (shared, route) = (ctx.gateway.clone(), ctx.route);
    let services = &shared.options.services;
    let known = ctx.headers.get(IF_NONE_MATCH).filter(|_| route.method == Method::GET).cloned();
    let has_user = route.spec.access != RouteAccess::Public && ctx.signed.is_none();
    let key = idempotency::key(&ctx.headers, &route.method)?.filter(|_| has_user && !route.spec.is_confidential);
    let has_secrets = ["show_secrets", "decrypt"].iter().any(|name| ctx.query.flag(name).unwrap_or(false));
    let reply = match key {
        None => run(ctx).await?,
        Some(key) => {
            match idempotency::begin(services, &ctx.identity.user, &key, route.pattern, uri, &ctx.body).await? {
                ControlFlow::Break(reply) => return Ok(reply),
                ControlFlow::Continue(held) => {
                    ctx.derived_id = Some(held.id);
                    let outcome = held.work(run(ctx)).await;
                    held.finish(outcome).await?
                }
            }
        }
    };
    let reply = if has_secrets { reply.header(CACHE_CONTROL, "no-store") } else { reply };
    let tag = reply.headers.iter().find(|(name, _)| name == ETAG).and_then(|(_, tag)| tag.to_str().ok());
    let tag = tag.map(|tag| tag.trim_matches('"'));
    let known = known.as_ref().and_then(|known| known.to_str().ok());
    let is_known = known.zip(tag).is_some_and(|(known, tag)| etag::names(known, tag));
    Ok(if is_known { reply.not_modified() } else { reply })
}

/// Runs the handler. The last of several unconditional changes wins: one that loses a race begins again with what is
/// stored now. A conditional change gets 412 then, as if the other request had come long before.
async fn run(ctx: RequestContext) -> Result<Reply> {
    let method = &ctx.route.method;
    if *method == Method::GET {
        return run_handler(ctx).await;
    }
    // The query of a webhook belongs to its sender.
    if !routes::is_webhook(ctx.route) {
        unsupported::check_request(&ctx)?;
    }
    if is_conditional_change(method, &ctx.headers) {
        return run_handler(ctx).await.map_err(|error| {
            let was_late = error.status == StatusCode::CONFLICT && error.conflict.is_none();
            if was_late { etag::precondition_failed() } else { error }
        });
    }
    let mut conflicts = ConflictRetries::default();
    loop {
        match run_handler(ctx.clone()).await {
            Err(error) if error.overtaken => conflicts.on_conflict(error)?,
            outcome => return outcome,
        }
    }
}

/// Calls the handler once. If it had to check a permission and hasn't, its answer is withheld.
async fn run_handler(ctx: RequestContext) -> Result<Reply> {
    let (route, is_permitted) = (ctx.route, ctx.is_permitted.clone());
    let reply = on_behalf_of(ctx.identity.execution, (route.handler)(ctx)).await?;
    require_check(route.spec.access, is_permitted.load(Ordering::Relaxed)).map(|()| reply)
}

fn require_check(access: RouteAccess, is_permitted: bool) -> Result<()> {
    match access {
        RouteAccess::CheckedByHandler(permission) if !is_permitted => {
            Err(ApiError::internal(format!("the handler hasn't checked the permission {permission}")))
        }
        _ => Ok(()),
    }
}

fn is_conditional_change(method: &Method, headers: &HeaderMap) -> bool {
    matches!(*method, Method::PUT | Method::DELETE) && etag::is_conditional(headers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answer_without_the_handlers_check_is_withheld() {
        let access = RouteAccess::CheckedByHandler(auth::Permission::ActionExecute);
        assert_eq!(require_check(access, false).unwrap_err().status, StatusCode::INTERNAL_SERVER_ERROR);
        assert!(require_check(access, true).is_ok());
        assert!(require_check(RouteAccess::Login, false).is_ok());
    }
}
