//! Server on a node's ports until the gateway can start: answers health checks and scrapes, serves the web UI, whose
//! pages wait for the node, and answers 503 to everything else.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::IntoResponse;
use axum::routing::{MethodRouter, any};
use http::header::{CONNECTION, ORIGIN};
use http::{HeaderValue, Request, Response, Version};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use crate::connections::ConnectionLimits;
use crate::http::cors::Cors;
use crate::http::{ApiError, Reply, browser_headers};
use crate::metrics::Metrics;
use crate::options::Readiness;
use crate::router::{self, Mount};
use crate::server::{Server, Socket};
use crate::tls::Tls;
use crate::{health, stream, web};

/// Serves while dependencies of the node are missing.
#[derive(Debug, Clone)]
pub struct StartupServer {
    router: MethodRouter,
    tls: Option<Arc<Tls>>,
    cors: Cors,
}

impl StartupServer {
    /// Creates the server, with `metrics`, `allow_origin` and `web_ui` as in [`crate::GatewayOptions`].
    pub fn new(
        readiness: Arc<dyn Readiness>,
        metrics: Option<Arc<dyn Metrics>>,
        tls: Option<Arc<Tls>>,
        allow_origin: &[String],
        web_ui: bool,
    ) -> Self {
        let others = move |request: Request<Body>| async move { page(web_ui, &request).ok_or_else(starting) };
        let pages = health::router(readiness).merge(metrics.map(crate::metrics::router).unwrap_or_default());
        let router = any(|| async { starting() }).get_service(pages.fallback(others));
        Self { router, tls, cors: Cors::new(allow_origin) }
    }

    /// Serves until `cancel`. Returns the ports, which stay open, so that no client is rejected in between.
    pub async fn serve(self, ports: Vec<(Socket, Mount)>, cancel: CancellationToken) -> Vec<(Socket, Mount)> {
        let tls = self.tls.clone();
        let server = Server {
            answer: Arc::new(move |mount, _, request| Box::pin(self.clone().answer(mount, request))),
            limits: ConnectionLimits { total: 1024, per_address: usize::MAX, proxies: Vec::new() },
            idle_timeout: Duration::from_secs(10),
            drain: Duration::from_secs(2),
            tls,
            keeps_ports: true,
        };
        server.serve(ports, &cancel).await
    }

    async fn answer(self, mount: Mount, mut request: Request<Body>) -> Response<Body> {
        let reconnects = stream::reconnects(request.method(), request.headers());
        let is_http_1 = request.version() < Version::HTTP_2;
        let origin = request.headers().get(ORIGIN).cloned();
        let is_stream = router::rewrite(mount, &mut request).starts_with("/stream/");
        let mut response = if reconnects && is_stream {
            stream::come_back().into_response()
        } else {
            self.router.oneshot(request).await.unwrap_or_else(|never| match never {})
        };
        self.cors.apply(origin.as_ref(), response.headers_mut());
        browser_headers::apply(response.headers_mut());
        if is_http_1 {
            // The gateway that takes over the ports gets new connections only.
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        response
    }
}

fn starting() -> ApiError {
    ApiError::unavailable("The node is starting, try again.")
}

/// Returns the web UI's response to a GET; `None` if the request isn't for the UI.
fn page(web_ui: bool, request: &Request<Body>) -> Option<Reply> {
    let has_pages = web_ui && matches!(request.extensions().get::<Mount>(), Some(Mount::Combined | Mount::Tls));
    if has_pages { web::answer(request.uri().path(), request.headers()) } else { None }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use async_trait::async_trait;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::options::Dependency;

    #[derive(Debug)]
    struct Waits;

    #[async_trait]
    impl Readiness for Waits {
        async fn check(&self) -> Vec<Dependency> {
            vec![Dependency { name: "store".to_owned(), ready: false, detail: "no server".to_owned(), warning: None }]
        }
    }

    async fn get(address: SocketAddr, path: &str) -> String {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let head = format!("GET {path} HTTP/1.1\r\nhost: x\r\naccept: text/event-stream\r\norigin: http://ui\r\n\r\n");
        stream.write_all(head.as_bytes()).await.unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).await.unwrap();
        text.to_ascii_lowercase()
    }

    #[test]
    fn browsers_get_the_page_where_the_gateway_will_serve_it() {
        for (web_ui, mount, expected) in
            [(true, Mount::Combined, true), (false, Mount::Combined, false), (true, Mount::Health, false)]
        {
            let mut request = Request::get("/executions").header("accept", "text/html").body(Body::empty()).unwrap();
            request.extensions_mut().insert(mount);
            assert_eq!(page(web_ui, &request).is_some(), expected, "{web_ui} {mount:?}");
        }
    }

    #[tokio::test]
    async fn health_is_answered_and_everything_else_is_asked_to_come_back() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let cancel = CancellationToken::new();
        let serving = tokio::spawn(
            StartupServer::new(Arc::new(Waits), None, None, &["http://ui".to_owned()], true)
                .serve(vec![(Socket::Tcp(listener), Mount::Combined)], cancel.clone()),
        );
        assert!(get(address, "/healthz/live").await.starts_with("http/1.1 200"));
        let ready = get(address, "/healthz/ready").await;
        assert!(ready.starts_with("http/1.1 503") && ready.contains("fail store: no server"), "{ready}");
        let api = get(address, "/api/v1/actions").await;
        assert!(api.starts_with("http/1.1 503") && api.contains("retry-after: 2"), "{api}");
        assert!(api.contains("connection: close") && api.contains("faultstring"), "{api}");
        assert!(api.contains("access-control-allow-origin: http://ui\r\n"), "{api}");
        // Browsers don't reconnect after an error.
        for path in ["/stream/v1/stream", "/api/stream"] {
            let stream = get(address, path).await;
            assert!(stream.starts_with("http/1.1 200") && stream.ends_with("retry: 1000\n\n"), "{stream}");
        }
        cancel.cancel();
        let listeners = serving.await.unwrap();
        let Some((Socket::Tcp(kept), _)) = listeners.first() else { panic!("the port is given back") };
        assert_eq!(kept.local_addr().unwrap(), address);
        // The port is still open: a connection waits until it is accepted.
        assert!(TcpStream::connect(address).await.is_ok());
    }
}
