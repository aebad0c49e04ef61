//! HTTP requests to receivers.

use std::error::Error;
use std::time::{Duration, SystemTime};

use reqwest::header::{HeaderMap, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{ClientBuilder, StatusCode};

use crate::SendError;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// Delay after a 429 that names none, and the longest one that is respected.
const DEFAULT_RETRY_AFTER: Duration = Duration::from_secs(1);
pub(crate) const MAX_RETRY_AFTER: Duration = Duration::from_secs(3600);

pub fn client(tls: tls::Tls) -> ClientBuilder {
    // A redirected POST would arrive without its message.
    tls.http_client().timeout(REQUEST_TIMEOUT).redirect(Policy::none())
}

/// Returns the error of a request without the address, which may contain a secret, and with its cause.
pub fn failed(error: reqwest::Error) -> SendError {
    let error = error.without_url();
    let cause = error.source().map(tls::describe);
    SendError::Transient(cause.map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}")))
}

/// Returns the time for which the receiver wants no requests, if a response asks for a pause.
pub fn retry_after(status: StatusCode, headers: &HeaderMap) -> Option<Duration> {
    let parse = |text: &str| match text.parse() {
        Ok(seconds) => Some(Duration::from_secs(seconds)),
        Err(_) => httpdate::parse_http_date(text).ok()?.duration_since(SystemTime::now()).ok(),
    };
    let wanted = headers.get(RETRY_AFTER).and_then(|value| parse(value.to_str().ok()?));
    let wanted = match status {
        StatusCode::TOO_MANY_REQUESTS => wanted.unwrap_or(DEFAULT_RETRY_AFTER),
        _ => wanted.filter(|_| status.is_server_error())?,
    };
    Some(wanted.min(MAX_RETRY_AFTER))
}
