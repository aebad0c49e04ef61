//! HTTP requests to chat services, and signatures of requests in both directions.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use outbox::http::{failed, retry_after};
use reqwest::{RequestBuilder, StatusCode};
use serde_json::Value;
use sha2::Sha256;

use crate::service::SendError;

const MAX_RESPONSE_BYTES: usize = 4 * 1024 * 1024;
/// Longest part of a response in an error message.
const MAX_SHOWN_CHARS: usize = 200;
/// Scheme of the header `Authorization`.
const SCHEME: &str = "HMAC ";

/// Sends a request; returns the JSON of the response, or null if it has none.
pub async fn call(request: RequestBuilder) -> Result<Value, SendError> {
    let mut response = request.send().await.map_err(failed)?;
    let status = response.status();
    if let Some(pause) = retry_after(status, response.headers()) {
        return Err(SendError::RateLimited(pause));
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_RESPONSE_BYTES {
            return Err(SendError::Permanent(format!("the response has more than {MAX_RESPONSE_BYTES} bytes")));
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
    Err(if is_permanent { SendError::Permanent(text) } else { SendError::Transient(text) })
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
    use std::time::Duration;

    use reqwest::header::{HeaderMap, RETRY_AFTER};

    use super::*;

    #[test]
    fn services_pause_for_a_bounded_time() {
        for (header, seconds) in
            [("7", 7), ("soon", 1), ("18446744073709551615", 3600), ("Thu, 01 Jan 2099 00:00:00 GMT", 3600)]
        {
            let headers = HeaderMap::from_iter([(RETRY_AFTER, header.parse().unwrap())]);
            assert_eq!(
                retry_after(StatusCode::TOO_MANY_REQUESTS, &headers),
                Some(Duration::from_secs(seconds)),
                "{header}"
            );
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
