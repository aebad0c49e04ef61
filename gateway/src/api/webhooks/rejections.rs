//! Recording of rejected deliveries. Anyone can cause them, so requests never wait for it, and writes are batched.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use domain::Services;
use domain::triggers::webhook_rejections;
use http::{Method, StatusCode};
use model::Timestamp;
use model::trigger::webhook::{GENERIC_URL, RejectedDelivery};
use parking_lot::Mutex;
use percent_encoding::percent_decode_str;
use tokio::sync::Notify;

use super::content::NOT_STRUCTURED;
use crate::http::ApiError;

/// Response to a sender that can't be verified. Only the list of rejections has the cause.
pub const NO_SECRET: &str = "There is no usable secret for this webhook: see the node's log.";
/// Maximum number of rejections between two writes. Further ones aren't recorded.
const MAX_PENDING: usize = 4096;
const MAX_URL_BYTES: usize = 1024;
const MAX_REASON_CHARS: usize = 300;
const WRITE_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub struct RejectionLog {
    pending: Mutex<Vec<(String, RejectedDelivery)>>,
    recorded: Notify,
}

impl RejectionLog {
    pub fn record(&self, hook: &str, error: &ApiError, client: Option<IpAddr>, now: Timestamp) {
        let (url, mut pending) = (hook.trim_matches('/'), self.pending.lock());
        // The errors of the generic webhook quote its payloads.
        if url != GENERIC_URL && url.len() <= MAX_URL_BYTES && pending.len() < MAX_PENDING {
            let (status, reason) = (error.status.as_u16(), reason(error));
            pending.push((
                url.to_owned(),
                RejectedDelivery { status, reason, count: 1, first_at: now, last_at: now, client },
            ));
            self.recorded.notify_one();
        }
    }

    /// Records a failed request with another method than POST, if `path` is that of a webhook on the common port.
    pub fn record_method(
        &self,
        method: &Method,
        path: &str,
        status: StatusCode,
        client: Option<IpAddr>,
        now: Timestamp,
    ) {
        if let Some(hook) = path.strip_prefix("/api/webhooks/") {
            let error = ApiError::new(status, format!("A {method} request delivers nothing. Use POST."));
            self.record(&percent_decode_str(hook).decode_utf8_lossy(), &error, client, now);
        }
    }

    /// Logs and stores the rejections. Never returns.
    pub async fn run(&self, services: &Services) {
        loop {
            self.recorded.notified().await;
            let mut by_url: HashMap<String, Vec<RejectedDelivery>> = HashMap::new();
            let pending = std::mem::take(&mut *self.pending.lock());
            for (url, rejection) in pending {
                by_url.entry(url).or_default().push(rejection);
            }
            for (url, rejections) in by_url {
                if let Err(error) = write(services, &url, &rejections).await {
                    tracing::warn!(%error, "can't store the rejected deliveries of webhooks");
                    break;
                }
            }
            tokio::time::sleep(WRITE_INTERVAL).await;
        }
    }
}

/// Ignores URLs without a rule or enabled settings: there is no bound on them, and they may contain a key.
async fn write(services: &Services, url: &str, rejections: &[RejectedDelivery]) -> domain::Result<()> {
    if services.catalog.webhook(url).await?.is_none() && services.catalog.webhook_settings(url).await?.is_none() {
        return Ok(());
    }
    if let Some(RejectedDelivery { status, reason, .. }) = rejections.last() {
        tracing::info!(webhook = url, count = rejections.len(), status, reason, "deliveries were rejected");
    }
    webhook_rejections::add(services, url, rejections).await
}

/// Returns the text of an error without what StackStorm's wording quotes: the body, or the hash of a key.
fn reason(error: &ApiError) -> String {
    let fault = &error.fault;
    if let Some(cause) = error.detail.as_ref().filter(|_| fault == NO_SECRET) {
        return format!("There is no usable secret: {cause}").chars().take(MAX_REASON_CHARS).collect();
    }
    if fault.ends_with(NOT_STRUCTURED) {
        return "The JSON body must be an object or an array.".to_owned();
    }
    match fault.split_once("ApiKey with key_hash=") {
        Some((start, _)) => format!("{start}Unknown API key."),
        None => fault.chars().take(MAX_REASON_CHARS).collect(),
    }
}
