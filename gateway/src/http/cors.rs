//! CORS headers, on every response of every service.
//!
//! StackStorm sends all of them with every response, and its first origin to callers without a known one. The layer of
//! tower-http sends each header only where browsers need it, so responses would differ. Without an allowed origin, there
//! is none to send: pages of the node itself need no permission.

use http::HeaderMap;
use http::header::{
    ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS,
    ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue, VARY,
};

/// Origins whose pages may use the API.
#[derive(Debug, Clone)]
pub struct Cors(Vec<HeaderValue>);

/// StackStorm's headers, followed by Squall's own.
const ALLOWED_HEADERS: &str = "Content-Type,Authorization,X-Auth-Token,St2-Api-Key,X-Request-ID,\
                               Idempotency-Key,If-Match,If-None-Match,Last-Event-ID,Prefer";
const EXPOSED_HEADERS: &str = "Content-Type,X-Limit,X-Total-Count,X-Request-ID,\
                               ETag,Retry-After,X-Squall-Warnings,Idempotent-Replayed";

impl Cors {
    pub fn new(allowed: &[String]) -> Self {
        Self(allowed.iter().filter_map(|name| HeaderValue::from_str(name).ok()).collect())
    }

    /// Returns `true` if the origin is allowed by name, not by `*`.
    pub fn names(&self, origin: &str) -> bool {
        self.0.iter().any(|allowed| allowed == origin)
    }

    pub fn allows(&self, origin: &HeaderValue) -> bool {
        self.names("*") || self.0.contains(origin)
    }

    pub fn apply(&self, request_origin: Option<&HeaderValue>, headers: &mut HeaderMap) {
        if let Some(origin) = request_origin.filter(|origin| self.allows(origin)).or(self.0.first()) {
            headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
            // A cache must not serve the response for one origin to another.
            headers.append(VARY, HeaderValue::from_static("Origin"));
        }
        for (name, value) in [
            (ACCESS_CONTROL_ALLOW_METHODS, "GET,POST,PUT,DELETE,OPTIONS"),
            (ACCESS_CONTROL_ALLOW_HEADERS, ALLOWED_HEADERS),
            (ACCESS_CONTROL_ALLOW_CREDENTIALS, "true"),
            (ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED_HEADERS),
        ] {
            headers.insert(name, HeaderValue::from_static(value));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_origins_get_the_first_configured_one() {
        let origin = |configured: &str, origin: Option<&'static str>| {
            let mut headers = HeaderMap::new();
            let origin = origin.map(HeaderValue::from_static);
            Cors::new(&[configured.to_owned()]).apply(origin.as_ref(), &mut headers);
            headers[ACCESS_CONTROL_ALLOW_ORIGIN].to_str().unwrap().to_owned()
        };
        assert_eq!(origin("http://a", Some("http://evil")), "http://a");
        assert_eq!(origin("http://a", None), "http://a");
        assert_eq!(origin("http://a", Some("http://localhost:8080")), "http://a");
        assert_eq!(origin("*", Some("http://evil")), "http://evil");
        assert_eq!(origin("*", None), "*");
    }

    #[test]
    fn pages_may_use_what_the_api_offers() {
        let mut headers = HeaderMap::from_iter([(VARY, HeaderValue::from_static("Accept-Encoding"))]);
        Cors::new(&["http://a".to_owned()]).apply(None, &mut headers);
        let all = |name| -> Vec<&str> {
            let values = headers.get_all(name).iter();
            values.flat_map(|value| value.to_str().unwrap().split(',')).collect()
        };
        let allowed = all(ACCESS_CONTROL_ALLOW_HEADERS);
        for name in ["Idempotency-Key", "If-Match", "If-None-Match", "Last-Event-ID", "X-Auth-Token"] {
            assert!(allowed.contains(&name), "{name}");
        }
        let exposed = all(ACCESS_CONTROL_EXPOSE_HEADERS);
        assert!(["ETag", "Retry-After", "X-Total-Count"].iter().all(|name| exposed.contains(name)));
        assert_eq!(all(VARY), ["Accept-Encoding", "Origin"]);
    }
}
