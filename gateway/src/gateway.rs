//! The gateway of one node, and what all its responses have in common.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::response::IntoResponse;
use axum::routing::MethodRouter;
use futures::future::BoxFuture;
use http::header::{CONNECTION, CONTENT_LENGTH, HeaderName, HeaderValue, ORIGIN};
use http::{HeaderMap, Method, Request, Response, StatusCode, Version};
use tokio::net::UnixListener;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;
use tracing::Instrument;

use crate::access_log::AnsweredRequest;
use crate::auth::{removed_users, signatures};
use crate::connections::{ConnectionLimits, KnownPeer};
use crate::http::context::Caller;
use crate::http::{ApiError, browser_headers, compression};
use crate::options::GatewayOptions;
use crate::request::HandledBy;
use crate::router::{self, Mount};
use crate::server::{Server, Socket};
use crate::shared::Shared;
use crate::{bulk_worker, metrics, stream, web};

const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
/// Time that requests in progress get when the gateway stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

/// The gateway of one node.
#[derive(Debug, Clone)]
pub struct Gateway {
    shared: Arc<Shared>,
    router: MethodRouter,
}

impl Gateway {
    pub fn build(options: GatewayOptions) -> Self {
        let shared = Arc::new(Shared::new(options));
        Self { router: router::router(&shared), shared }
    }

    /// Serves until `cancel`, then lets requests in progress finish, for at most `DRAIN_TIMEOUT`.
    pub fn serve(&self, listeners: Vec<(Socket, Mount)>, cancel: CancellationToken) -> BoxFuture<'_, ()> {
        // Boxed, so that its code is compiled in this crate only.
        Box::pin(async move {
            let Shared { hub, authenticator, rejections, options, .. } = &*self.shared;
            let serving = async {
                tokio::join!(
                    hub.run(authenticator, &cancel),
                    Box::pin(removed_users::run(&self.shared, &cancel)),
                    Box::pin(bulk_worker::run(&self.shared, &cancel)),
                    Box::pin(cancel.run_until_cancelled(rejections.run(&options.services))),
                    Box::pin(cancel.run_until_cancelled(signatures::secrets::prefetch(&options.services))),
                    self.server().serve(listeners, &cancel)
                );
            };
            self.finish(serving).await;
        })
    }

    /// Serves the API on a Unix socket until `cancel`, beside [`Gateway::serve`].
    pub async fn serve_local(&self, listener: UnixListener, cancel: CancellationToken) {
        let serving = async {
            self.server().serve(vec![(Socket::Local(listener), Mount::Api)], &cancel).await;
        };
        self.finish(serving).await;
    }

    /// Waits until nothing is served any more, and at most `DRAIN_TIMEOUT` for the changes in progress; writes the audit
    /// log until then.
    async fn finish(&self, serving: impl Future<Output = ()>) {
        let is_finished = CancellationToken::new();
        let finishing = async {
            serving.await;
            let changes = &self.shared.changes;
            changes.close();
            if timeout(DRAIN_TIMEOUT, changes.wait()).await.is_err() {
                tracing::warn!(count = changes.len(), "shutdown interrupted requests that were making changes");
            }
            is_finished.cancel();
        };
        tokio::join!(finishing, Box::pin(self.shared.audit.run(&is_finished)));
    }

    fn server(&self) -> Server {
        let (gateway, options) = (Arc::new(self.clone()), &self.shared.options);
        Server {
            answer: Arc::new(move |mount, peer, request| {
                let gateway = Arc::clone(&gateway);
                Box::pin(async move { gateway.answer(mount, peer, request).await })
            }),
            limits: ConnectionLimits {
                total: options.limits.max_connections,
                per_address: options.limits.max_connections_per_address,
                proxies: options.auth.front_ends.addresses.clone(),
            },
            idle_timeout: options.limits.silence,
            drain: DRAIN_TIMEOUT,
            tls: options.tls.clone(),
            keeps_ports: false,
        }
    }

    /// Answers one request, as if it had arrived from `peer` on a listener with this mount.
    pub async fn answer(&self, mount: Mount, peer: Option<SocketAddr>, mut request: Request<Body>) -> Response<Body> {
        let (started, options) = (Instant::now(), &self.shared.options);
        let (method, headers) = (request.method().clone(), request.headers());
        let (id, origin) = (request_id(headers), headers.get(ORIGIN).cloned());
        let client = options.auth.front_ends.client_ip(peer, headers);
        let is_proxy = options.auth.front_ends.is_trusted(peer, headers);
        let reconnects = stream::reconnects(&method, headers);
        let (accepts_gzip, is_http_1) = (compression::accepts_gzip(headers), request.version() < Version::HTTP_2);
        let (service, page) = service_of(&method, &router::rewrite(mount, &mut request));
        request.extensions_mut().insert(Caller { peer, client, request_id: Some(id.clone()) });
        let span = tracing::info_span!("request", id = id.to_str().unwrap_or_default());
        let answered = self.router.clone().oneshot(request).instrument(span.clone()).await;
        let mut response = answered.unwrap_or_else(|never| match never {});
        let handled = response.extensions_mut().remove::<HandledBy>().unwrap_or(HandledBy { route: page, user: None });
        let error = response.extensions_mut().remove::<ApiError>();
        if response.status() == StatusCode::SERVICE_UNAVAILABLE && reconnects && service == "stream" {
            response = stream::come_back().into_response();
        }
        if accepts_gzip {
            response = compression::compress(response).await;
        }

        let status = response.status();
        if is_proxy {
            response.extensions_mut().insert(KnownPeer::TrustedProxy);
        } else if handled.user.is_some() && status != StatusCode::UNAUTHORIZED {
            response.extensions_mut().insert(KnownPeer::User);
        }
        let headers = response.headers_mut();
        if matches!(status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED) {
            // The router sets it to 0, which for a 304 would be the length of what the client has cached.
            headers.remove(CONTENT_LENGTH);
        }
        self.shared.cors.apply(origin.as_ref(), headers);
        browser_headers::apply(headers);
        headers.insert(REQUEST_ID, id);
        if is_http_1 && options.readiness.is_stopping() {
            headers.insert(CONNECTION, HeaderValue::from_static("close"));
        }

        let HandledBy { route, user } = handled;
        let service = if route == web::ROUTE { "web" } else { service };
        let elapsed = started.elapsed();
        metrics::answered(service, &method, status, elapsed);
        let answered = AnsweredRequest { method, service, client, route, user, status, error, elapsed };
        span.in_scope(|| answered.log(options.access_log));
        response
    }
}

/// Returns the id that the client sent if it is valid, otherwise a new one.
fn request_id(headers: &HeaderMap) -> HeaderValue {
    const MAX_BYTES: usize = 128;
    let given = headers.get(REQUEST_ID).filter(|id| !id.is_empty() && id.len() <= MAX_BYTES && id.to_str().is_ok());
    given.cloned().unwrap_or_else(|| {
        let id = uuid::Uuid::new_v4().to_string();
        HeaderValue::try_from(id).unwrap_or(HeaderValue::from_static("-"))
    })
}

/// Returns the names of a path's service and page for logs and metrics. Routes have names of their own.
fn service_of(method: &Method, path: &str) -> (&'static str, &'static str) {
    match path.split('/').nth(1) {
        // Browsers send these before requests; the services don't see them.
        _ if *method == Method::OPTIONS => ("none", ""),
        Some("auth") => ("auth", ""),
        Some("api") => ("api", ""),
        Some("stream") => ("stream", ""),
        Some("healthz") => ("health", "/healthz"),
        Some("metrics") => ("health", "/metrics"),
        Some("docs") => ("none", "/docs"),
        _ => ("none", ""),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_count_for_no_service() {
        for (method, path, expected) in [
            (Method::GET, "/api/actions", ("api", "")),
            (Method::GET, "/healthz/live", ("health", "/healthz")),
            (Method::OPTIONS, "/api/actions", ("none", "")),
        ] {
            assert_eq!(service_of(&method, path), expected, "{method} {path}");
        }
    }
}
