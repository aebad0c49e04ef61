//! `Idempotency-Key` on POSTs: a client that got no response can repeat its request, and nothing is done twice.
//!
//! The store keeps the response under the user and the key for a day, and any node returns it again. While the first
//! request is worked on, a second one gets 409 with `Retry-After`. If the first one fails, the next is treated as if it
//! were the first. Ids of created resources derive from the key, so a resource that was stored without the client's
//! knowledge isn't created again. Requests for executions don't even wait: two at a time create one.

use std::ops::ControlFlow;
use std::time::Duration;

use api::Endpoint;
use api::apikeys::CreateApiKey;
use api::executions::CreateExecution;
use axum::body::Body;
use domain::Services;
use domain::storage::lease::{Lease, LeaseTerms};
use http::header::{HeaderName, HeaderValue};
use http::{HeaderMap, Method, StatusCode, Uri};
use model::execution::idempotency::{IdempotencyRecord, RecordedResponse};
use model::{Id, Timestamp};
use sha2::{Digest, Sha256};
use store::{Batch, StoreError, StoreExt};

use super::{ApiError, Reply, Result};

const KEY: HeaderName = HeaderName::from_static("idempotency-key");
pub const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");
const MAX_KEY_BYTES: usize = 255;
/// Time for which responses are kept.
const RECORD_RETENTION: Duration = Duration::from_secs(24 * 60 * 60);
/// A request whose record hasn't been renewed for this long was lost with its node.
const LEASE: LeaseTerms<IdempotencyRecord> =
    LeaseTerms { ttl: Duration::from_secs(60), mark: |record, until| record.leased_until = until };
/// `leased_until` of a record that no node works on.
const RELEASED: Timestamp = Timestamp::from_micros(0);
/// Maximum size in bytes of a response that is kept.
const MAX_RECORDED_BYTES: usize = 1024 * 1024;
/// Maximum number of attempts to take a key for which other requests compete.
const MAX_CONFLICT_RETRIES: usize = 5;
/// Route whose responses contain a secret, which isn't kept.
const SECRET: &str = CreateApiKey::PATH;
/// Route on which concurrent requests with the same key create only one resource.
const DERIVED: &str = CreateExecution::PATH;
/// Parameters that identify the caller: after a new login a client still repeats the same request.
const CREDENTIALS: [&str; 2] = ["x-auth-token", "st2-api-key"];

/// Returns the key of a request; 400 if it is invalid.
pub fn key(headers: &HeaderMap, method: &Method) -> Result<Option<String>> {
    let Some(value) = headers.get(KEY).filter(|_| method == Method::POST) else { return Ok(None) };
    match value.to_str() {
        Ok(text) if !text.is_empty() && text.len() <= MAX_KEY_BYTES => Ok(Some(text.to_owned())),
        _ => Err(ApiError::bad_request(format!(
            "\"Idempotency-Key\" must be 1 to {MAX_KEY_BYTES} printable characters."
        ))),
    }
}

/// Request with a key that this node works on.
#[derive(Debug)]
pub struct IdempotentRequest<'a> {
    lease: Lease<'a, IdempotencyRecord>,
    pattern: &'static str,
    /// Id for the resource that the request creates.
    pub id: Id,
}

/// Looks the key up, and records it if it is new. A key that was used for another request is 422; one whose first
/// request is still worked on is 409. Breaks with the response if it was stored.
pub async fn begin<'a>(
    services: &'a Services,
    user: &str,
    key: &str,
    pattern: &'static str,
    uri: &Uri,
    body: &[u8],
) -> Result<ControlFlow<Reply, Box<IdempotentRequest<'a>>>> {
    let fingerprint = fingerprint(uri, body);
    for _ in 0..MAX_CONFLICT_RETRIES {
        let now = services.now();
        let mut record = IdempotencyRecord {
            id: IdempotencyRecord::derive_id(user, key),
            fingerprint: fingerprint.clone(),
            created_at: now,
            leased_until: RELEASED,
            expires_at: now.saturating_add(RECORD_RETENTION),
            answer: None,
        };
        let stored = services.store.read::<IdempotencyRecord>(record.id).await?;
        if let Some(known) = stored.as_ref().filter(|known| known.expires_at > now) {
            if known.fingerprint != fingerprint {
                let fault = "\"Idempotency-Key\" was used for another request.";
                return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, fault));
            }
            if let Some(answer) = known.answer.clone() {
                return Ok(ControlFlow::Break(again(answer)));
            }
            if known.leased_until != RELEASED && pattern != DERIVED && !services.leases.has_expired(known, LEASE.ttl) {
                let fault = "The first request with this \"Idempotency-Key\" is still in progress.";
                return Err(ApiError { retry_after: Some(1), ..ApiError::new(StatusCode::CONFLICT, fault) });
            }
            record = known.doc.clone();
        }
        let id = Id::derive("named-request", record.created_at, &[user, key]);
        // Otherwise, another request with this key came first.
        if let Some(lease) = Lease::acquire(services, LEASE, stored.as_ref(), record).await? {
            return Ok(ControlFlow::Continue(Box::new(IdempotentRequest { lease, pattern, id })));
        }
    }
    Err(ApiError { retry_after: Some(1), ..ApiError::new(StatusCode::CONFLICT, "Too many requests with one key.") })
}

fn fingerprint(uri: &Uri, body: &[u8]) -> String {
    let mut hash = Sha256::new();
    let query = uri.query().unwrap_or_default();
    let is_credential = |part: &&str| CREDENTIALS.contains(&part.split('=').next().unwrap_or_default());
    let query: Vec<&str> = query.split('&').filter(|part| !is_credential(part)).collect();
    for part in ["POST", uri.path(), &query.join("&")] {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part);
    }
    hash.update(body);
    hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}

fn again(answer: RecordedResponse) -> Reply {
    let status = StatusCode::from_u16(answer.status).unwrap_or(StatusCode::OK);
    let header = |(name, value): (String, String)| Some((name.parse().ok()?, HeaderValue::from_str(&value).ok()?));
    let headers = answer.headers.into_iter().filter_map(header).collect();
    Reply { status, headers, body: Body::from(answer.body) }.header(REPLAYED, "true")
}

impl IdempotentRequest<'_> {
    /// Works on the request for as long as no other node may begin it.
    pub async fn work(&self, work: impl Future<Output = Result<Reply>>) -> Result<Reply> {
        let work = Box::pin(work);
        if self.pattern == DERIVED { work.await } else { self.lease.hold(work).await? }
    }

    /// Stores the response. After an error the key can be used again.
    pub async fn finish(self, outcome: Result<Reply>) -> Result<Reply> {
        let mut reply = match outcome {
            Ok(reply) => reply,
            Err(error) => {
                if error.status.is_server_error() {
                    // The request may have been stored in part: the next one has to derive the same ids.
                    self.store(None).await;
                } else {
                    self.forget().await;
                }
                return Err(error);
            }
        };
        let bytes = axum::body::to_bytes(std::mem::take(&mut reply.body), usize::MAX).await;
        let bytes = bytes.map_err(|error| ApiError::internal(format!("response body: {error}")))?;
        let answer = self.answer(&reply, &bytes);
        self.store(answer).await;
        reply.body = Body::from(bytes);
        Ok(reply)
    }

    fn answer(&self, reply: &Reply, body: &[u8]) -> Option<RecordedResponse> {
        if self.pattern == SECRET && reply.status.is_success() {
            let done = "The request with this \"Idempotency-Key\" has completed; its response contained a secret and \
                        was not stored.";
            let error = ApiError::new(StatusCode::CONFLICT, done);
            let headers = vec![("content-type".to_owned(), "application/json".to_owned())];
            return Some(RecordedResponse { status: error.status.as_u16(), headers, body: error.body() });
        }
        if body.len() > MAX_RECORDED_BYTES {
            return None;
        }
        let text =
            |(name, value): &(HeaderName, HeaderValue)| Some((name.to_string(), value.to_str().ok()?.to_owned()));
        Some(RecordedResponse {
            status: reply.status.as_u16(),
            headers: reply.headers.iter().filter_map(text).collect(),
            body: String::from_utf8(body.to_vec()).ok()?,
        })
    }

    /// Deletes the record: the client may have to send another request under the same key.
    async fn forget(self) {
        match self.lease.delete().await {
            Ok(()) | Err(StoreError::Stale { .. }) => {}
            Err(error) => tracing::warn!(%error, "an idempotency key remains reserved until its request expires"),
        }
    }

    /// Stores the record. Without a response, or if that fails, a repetition of the request is worked on again.
    async fn store(self, answer: Option<RecordedResponse>) {
        let stored =
            self.lease.commit(Batch::new(), |record| (record.answer, record.leased_until) = (answer, RELEASED));
        // Unless another request with the key took it over.
        if let Some(error) = stored.await.err().filter(|error| !error.is_stale()) {
            tracing::warn!(%error, "can't store the response to a request with an idempotency key");
        }
    }
}
