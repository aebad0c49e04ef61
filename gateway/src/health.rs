//! Health checks, on every port, without authentication.
//!
//! * `/healthz/live`: the process answers.
//! * `/healthz/serving`: the API of this node can serve. Cheap, for load balancers.
//! * `/healthz/ready`: the state of everything that the node depends on. For operators.

use std::sync::Arc;

use api::cluster::NodeReadiness;
use axum::Router;
use axum::extract::State;
use axum::routing::any;
use http::header::{ACCEPT, CACHE_CONTROL, HeaderMap, RETRY_AFTER};
use http::{HeaderValue, StatusCode, Uri};

use crate::http::error::RETRY_AFTER_SECONDS;
use crate::http::{ApiError, Reply, Response, Result};
use crate::options::Readiness;

/// Returns the checks that a node answers from its start.
pub fn router(readiness: Arc<dyn Readiness>) -> Router {
    Router::new()
        .route("/healthz/live", any(|| async { Reply::text("ok\n") }))
        .route("/healthz/ready", any(ready))
        .route("/healthz", any(ready))
        .with_state(readiness)
}

/// `GET /healthz/serving`: fails if clients should use another node. Without Redis, for example, executions with
/// concurrency policies wait and everything else continues, which is no reason for that.
pub async fn serving(State(readiness): State<Arc<dyn Readiness>>) -> Result<Reply> {
    if readiness.is_stopping() {
        return Err(ApiError::unavailable("The node is stopping, try again."));
    }
    match readiness.refusal() {
        Some(away) => Err(ApiError::unavailable(format!("The {away} is unavailable. Try again later."))),
        None if readiness.is_cut_off() => {
            Err(ApiError::unavailable("The node is cut off from the cluster. Try again later."))
        }
        None if readiness.is_losing_store() => {
            Err(ApiError::unavailable("The store is slow to answer this node. Try again later."))
        }
        None => Ok(Reply::text("ok\n")),
    }
}

/// `GET /healthz/ready`: one line per dependency, or JSON for clients that accept it; 503 if one isn't ready. Those in
/// `?exclude=bus,workflow` don't affect the status.
async fn ready(State(readiness): State<Arc<dyn Readiness>>, uri: Uri, headers: HeaderMap) -> Result<Reply> {
    let dependencies = readiness.check().await;
    let query = url::form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
    let lists: Vec<_> = query.filter(|(key, _)| key == "exclude").map(|(_, names)| names).collect();
    let is_excluded = |name: &str| lists.iter().flat_map(|names| names.split(',')).any(|other| other == name);
    let all = dependencies.iter().all(|dependency| dependency.ready || is_excluded(&dependency.name));
    let wants_json = headers.get(ACCEPT).and_then(|v| v.to_str().ok()).is_some_and(|v| v.contains("json"));
    let mut reply = if wants_json {
        Response::json(&NodeReadiness { ready: all, dependencies })?.into()
    } else {
        let lines = dependencies
            .iter()
            .map(|d| format!("{} {}: {}\n", if d.ready { "ok  " } else { "FAIL" }, d.name, d.detail));
        Reply::text(lines.collect::<String>())
    };
    if !all {
        reply.status = StatusCode::SERVICE_UNAVAILABLE;
        reply.headers.push((RETRY_AFTER, HeaderValue::from(RETRY_AFTER_SECONDS)));
    }
    Ok(reply.header(CACHE_CONTROL, "no-store"))
}
