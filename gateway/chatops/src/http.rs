//! HTTP requests to chat services, and signatures of requests in both directions.

use std::error::Error;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, Mac};
use reqwest::header::{HeaderMap, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Client, RequestBuilder, StatusCode};
use serde_json::Value;
use sha2::Sha256;

use crate::service::ChatError;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
const MAX_RESPONSE_BYTES: usize = 4 * 1024 * 1024;
/// Delay after a 429 that names none, and the longest one that is respected.
const DEFAULT_RETRY_AFTER: Duration = Duration::from_secs(1);
const MAX_RETRY_AFTER: Duration = Duration::from_secs(600);
/// Longest part of a response in an error message.
const MAX_SHOWN_CHARS: usize = 200;
/// Scheme of the header `Authorization`.
const SCHEME: &str = "HMAC ";

pub fn client() -> reqwest::Result<Client> {
    // A redirected POST would arrive without its message.
    Client::builder().timeout(REQUEST_TIMEOUT).redirect(Policy::none()).build()
}

/// Returns the error of a request without the address, which may contain a secret, and with its cause.
pub fn failed(error: reqwest::Error) -> ChatError {
    let error = error.without_url();
    let cause = std::iter::successors(error.source(), |&cause| cause.source()).last();
    ChatError::Transient(cause.map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}")))
}

/// Sends a request; returns the JSON of the response, or null if it has none.
pub async fn call(request: RequestBuilder) -> Result<Value, ChatError> {
    let mut response = request.send().await.map_err(failed)?;
    let status = response.status();
    if status == StatusCode::TOO_MANY_REQUESTS {
        return Err(ChatError::RateLimited(retry_after(response.headers())));
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_RESPONSE_BYTES {
            return Err(ChatError::Permanent(format!("the response has more than {MAX_RESPONSE_BYTES} bytes")));
        }
    }
    if status.is_success() {
        return Ok(serde_json::from_slice(&body).unwrap_or_default());
    }
    let shown: String = String::from_utf8_lossy(&body).chars().take(MAX_SHOWN_CHARS).collect();
    let text = format!("{status}: {shown}");
    // Credentials can be repaired, and the messages are still wanted then.
    let is_permanent = status.is_client_error()
        && !matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN | StatusCode::REQUEST_TIMEOUT);
    Err(if is_permanent { ChatError::Permanent(text) } else { ChatError::Transient(text) })
}

/// Returns the time for which the service wants no requests.
fn retry_after(headers: &HeaderMap) -> Duration {
    let seconds = headers.get(RETRY_AFTER).and_then(|seconds| seconds.to_str().ok()?.parse().ok());
    seconds.map_or(DEFAULT_RETRY_AFTER, Duration::from_secs).min(MAX_RETRY_AFTER)
}

fn mac(key: &[u8], body: &[u8]) -> Hmac<Sha256> {
    #[expect(clippy::expect_used, reason = "HMAC takes keys of any size")]
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("any key size");
    mac.update(body);
    mac
}

/// Returns the header `Authorization` of a request with this body.
pub fn sign(key: &[u8], body: &[u8]) -> String {
    format!("{SCHEME}{}", STANDARD.encode(mac(key, body).finalize().into_bytes()))
}

/// Returns `true` if the header was made with the key for this body.
pub fn is_signed(key: &[u8], authorization: &str, body: &[u8]) -> bool {
    let signature = authorization.strip_prefix(SCHEME).and_then(|text| STANDARD.decode(text).ok());
    // The comparison takes constant time.
    signature.is_some_and(|signature| mac(key, body).verify_slice(&signature).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_pause_for_a_bounded_time() {
        for (header, seconds) in [("7", 7), ("soon", 1), ("18446744073709551615", 600)] {
            let headers = HeaderMap::from_iter([(RETRY_AFTER, header.parse().unwrap())]);
            assert_eq!(retry_after(&headers), Duration::from_secs(seconds), "{header}");
        }
    }

    #[test]
    fn signature_for_other_body_or_key_is_rejected() {
        let header = sign(b"key", b"body");
        assert_eq!(header, "HMAC UVquEztDXUAAlWcx9orlz164XU8NxqVG0r/NNZXsGuE=");
        assert!(is_signed(b"key", &header, b"body"));
        assert!(!is_signed(b"key", &header, b"bodY") && !is_signed(b"kez", &header, b"body"));
        for other in ["", "HMAC ", "HMAC !", "Bearer x", header.trim_start_matches("HMAC ")] {
            assert!(!is_signed(b"key", other, b"body"), "{other}");
        }
    }
}
