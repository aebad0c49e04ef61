//! The router: the rows of the route table, and the pages that need no login.
//!
//! A port serves one of StackStorm's services, or all of them below `/auth`, `/api` and `/stream`. The router knows only
//! the paths of the common port; [`rewrite`] gives them to the requests of all ports.

use std::borrow::Cow;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{OriginalUri, Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, any};
use axum::{Extension, Router};
use http::{Method, Uri};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, percent_encode};

use crate::api::callbacks;
use crate::api::webhooks::handshake;
use crate::http::context::Caller;
use crate::http::query::PathParams;
use crate::http::{ApiError, Reply, Result};
use crate::request::HandledBy;
use crate::routes::{ROUTES, is_webhook};
use crate::shared::Shared;
use crate::{health, metrics, openapi, request, web};

/// Paths that a port serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mount {
    /// The auth service, StackStorm's port 9100.
    Auth,
    /// The API, port 9101.
    Api,
    /// The event stream, port 9102.
    Stream,
    /// All of them on one port, under `/auth`, `/api` and `/stream`, as StackStorm's nginx maps them.
    Combined,
    /// Like `Combined`, over TLS.
    Tls,
    /// Redirects all requests to the TLS port of this number.
    Redirect(u16),
    /// Only health checks and metrics: a node without the API role.
    Health,
}

/// Returns the router of all ports.
pub(crate) fn router(shared: &Arc<Shared>) -> MethodRouter {
    any(unknown)
        .options_service(options(shared))
        .get_service(rows(shared, Method::GET).merge(pages(shared)))
        .post_service(rows(shared, Method::POST))
        .put_service(rows(shared, Method::PUT))
        .delete_service(rows(shared, Method::DELETE))
        .with_state(shared.clone())
}

/// Returns the router for the rows of one method. Rows of different methods overlap, such as `GET /packs/{ref}` and
/// `POST /packs/install`, so one router for all would answer that there is no `GET /packs/install`.
fn rows(shared: &Arc<Shared>, method: Method) -> Router {
    let rows = ROUTES.iter().filter(|route| route.method == method);
    let router = rows.fold(Router::new(), |router, route| {
        let path = format!("/{}{}", route.service.name(), route.pattern.trim_end_matches('/'));
        // The table has `{path...}` for the rest of a path.
        let path = match path.strip_suffix("...}").and_then(|path| path.rsplit_once('{')) {
            Some((start, name)) => format!("{start}{{*{name}}}"),
            None => path,
        };
        let handler = move |State(shared): State<Arc<Shared>>, params: PathParams, request: Request| {
            request::handle(shared, route, params, request)
        };
        router.route(&path, any(handler))
    });
    router.fallback(unknown).with_state(shared.clone())
}

/// Returns the router for OPTIONS: the preflight requests of browsers, and the handshake of webhooks.
fn options(shared: &Arc<Shared>) -> Router {
    let preflight = || Reply::raw("text/html; charset=UTF-8", Body::empty());
    let webhook = move |State(shared): State<Arc<Shared>>, params: PathParams, request: Request| async move {
        let route = ROUTES.iter().find(|route| is_webhook(route));
        let route = route.filter(|_| handshake::asks_for_consent(request.method(), request.headers()));
        match route {
            Some(route) => request::handle(shared, route, params, request).await,
            None => preflight().into_response(),
        }
    };
    let router = Router::new().route("/api/webhooks/{*hook}", any(webhook));
    router.fallback(move || async move { preflight() }).with_state(shared.clone())
}

/// Returns the pages that need no login and are answered while others are rejected.
fn pages(shared: &Arc<Shared>) -> Router {
    let readiness = shared.options.readiness.clone();
    let pages: Router = Router::new().route("/healthz/serving", any(health::serving)).with_state(readiness.clone());
    let pages = pages.merge(health::router(readiness)).route("/docs", any(|| async { openapi::page() }));
    match &shared.options.metrics {
        Some(metrics) => pages.merge(metrics::router(metrics.clone())),
        None => pages,
    }
}

/// Answers a request for which there is no route: with the web UI if a browser asks for a page.
async fn unknown(
    State(shared): State<Arc<Shared>>,
    Extension(mount): Extension<Mount>,
    OriginalUri(uri): OriginalUri,
    request: Request,
) -> Result<Response> {
    let has_pages = shared.options.web_ui && matches!(mount, Mount::Combined | Mount::Tls);
    if has_pages
        && matches!(*request.method(), Method::GET | Method::HEAD)
        && let Some(page) = web::answer(uri.path(), request.headers())
    {
        return Ok((Extension(HandledBy { route: web::ROUTE, user: None }), page).into_response());
    }
    let error = shared.check_readiness().err().unwrap_or_else(ApiError::no_route);
    let client = request.extensions().get::<Caller>().and_then(|caller| caller.client);
    let now = shared.options.services.now();
    shared.rejections.record_method(request.method(), request.uri().path(), error.status, client, now);
    let refusal = callbacks::refuse_method(request.uri().path());
    shared.discard(request.into_body()).await;
    refusal.map(IntoResponse::into_response).ok_or(error)
}

/// Gives a request the path that the router knows. Returns this path.
pub(crate) fn rewrite(mount: Mount, request: &mut Request) -> String {
    let uri = std::mem::take(request.uri_mut());
    let path = common_path(mount, uri.path());
    let target = match uri.query() {
        Some(query) => format!("{path}?{query}"),
        None => path.clone(),
    };
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = target.parse().ok();
    // Only a CONNECT has no path, and there is no route for that.
    *request.uri_mut() = Uri::from_parts(parts).unwrap_or_default();
    request.extensions_mut().insert(OriginalUri(uri));
    request.extensions_mut().insert(mount);
    path
}

/// Characters that are encoded in the parameters of paths. Routes have only the others.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Returns the path on the common port, without version. Repeated slashes count once, as for StackStorm's web server.
fn common_path(mount: Mount, path: &str) -> String {
    let parts: Vec<Cow<str>> = path.split('/').filter(|part| !part.is_empty()).map(normalize).collect();
    let mut parts: Vec<&str> = parts.iter().map(|part| &**part).collect();
    let is_common = matches!(mount, Mount::Combined | Mount::Tls);
    match (mount, parts.as_slice()) {
        (_, ["healthz", ..] | ["metrics"]) => {}
        (Mount::Api | Mount::Combined | Mount::Tls, ["docs"] | ["api", "docs"]) => parts = vec!["docs"],
        (Mount::Auth, _) => parts.insert(0, "auth"),
        (Mount::Api, _) => parts.insert(0, "api"),
        (Mount::Stream, _) => parts.insert(0, "stream"),
        (Mount::Combined | Mount::Tls, _) => {}
        // No route begins like this.
        (Mount::Health | Mount::Redirect(_), _) => parts.insert(0, "none"),
    }
    if matches!(parts.as_slice(), ["auth" | "api" | "stream", "v1", ..]) {
        parts.remove(1);
    }
    if is_common && parts.starts_with(&["api", "stream"]) {
        parts[0] = "stream";
    }
    if let Some(name) = parts.get_mut(1).filter(|name| **name == "actionexecutions") {
        *name = "executions";
    }
    format!("/{}", parts.join("/"))
}

/// Encodes a segment of a path like the routes, as the router compares them without decoding: `%61ctions` is `actions`.
fn normalize(segment: &str) -> Cow<'_, str> {
    if !segment.contains('%') {
        return segment.into();
    }
    let decoded: Vec<u8> = percent_decode_str(segment).collect();
    percent_encode(&decoded, ENCODED).to_string().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_port_leads_to_the_common_paths() {
        for (mount, path, common) in [
            (Mount::Api, "/actions", "/api/actions"),
            (Mount::Api, "//v1/actions/", "/api/actions"),
            (Mount::Api, "/v1", "/api"),
            (Mount::Api, "/v1/actionexecutions/x", "/api/executions/x"),
            (Mount::Api, "/api/v1/actions", "/api/api/v1/actions"),
            (Mount::Api, "/v1/stream", "/api/stream"),
            (Mount::Api, "/%761/%61ctions/a%2Fb.%C3%B6", "/api/actions/a%2Fb.%C3%B6"),
            (Mount::Api, "/keys/%zz%", "/api/keys/%25zz%25"),
            (Mount::Api, "/docs", "/docs"),
            (Mount::Combined, "/api/v1/actions", "/api/actions"),
            (Mount::Combined, "/api/stream", "/stream/stream"),
            (Mount::Combined, "/stream/v1/stream", "/stream/stream"),
            (Mount::Combined, "/auth/tokens", "/auth/tokens"),
            (Mount::Combined, "/actions", "/actions"),
            (Mount::Health, "/api/actions", "/none/api/actions"),
            (Mount::Health, "/healthz/live", "/healthz/live"),
        ] {
            assert_eq!(common_path(mount, path), common, "{mount:?} {path}");
        }
    }
}
