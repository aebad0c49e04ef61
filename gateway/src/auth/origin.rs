//! Protection from requests that pages of other sites make (cross-site request forgery, CSRF).
//!
//! Browsers add the session's cookie to requests of any page, whoever wrote it, and a node without login asks for no
//! credential at all. `SameSite` prevents only the first, and only where it is set. So this check doesn't depend on the
//! credential. Reading is left to [`Cors`]: browsers show a response only to pages that it names.

use http::header::{HOST, ORIGIN};
use http::request::Parts;
use http::{HeaderMap, Method, Uri};

use crate::http::cors::Cors;
use crate::http::{ApiError, Result};

/// Returns 403 if a page of an origin that isn't allowed requests anything but a GET.
pub fn check(method: &Method, parts: &Parts, cors: &Cors) -> Result<()> {
    if *method == Method::GET || !is_foreign(parts, cors) {
        return Ok(());
    }
    Err(ApiError::forbidden("Pages of this origin may not change anything here: it is not in api.allow_origin."))
}

/// Returns `true` if `Origin` is a bare host name, as from senders of CloudEvents. Browsers send a URL or `null`.
pub fn names_sender(headers: &HeaderMap) -> bool {
    let is_host = |origin: &[u8]| !matches!(origin, b"" | b"null") && !origin.contains(&b':');
    fetch_site(headers).is_none() && headers.get(ORIGIN).is_some_and(|origin| is_host(origin.as_bytes()))
}

/// Returns the relation between the page that made the request and this node, as the browser sees it. Scripts can't set
/// this header, and browsers send it only if they reached the node over TLS or a loopback address.
pub(super) fn fetch_site(headers: &HeaderMap) -> Option<&str> {
    headers.get("sec-fetch-site").and_then(|site| site.to_str().ok())
}

/// Returns the host and port that the client asked for. In HTTP/2 they are part of the URI.
pub(super) fn authority(parts: &Parts) -> Option<&str> {
    let host = parts.headers.get(HOST).and_then(|host| host.to_str().ok());
    host.or_else(|| parts.uri.authority().map(http::uri::Authority::as_str))
}

fn is_foreign(parts: &Parts, cors: &Cors) -> bool {
    let site = fetch_site(&parts.headers);
    if matches!(site, Some("same-origin" | "none")) {
        return false;
    }
    let Some(origin) = parts.headers.get(ORIGIN) else {
        // Not a browser, or one that sends no `Origin`.
        return site.is_some();
    };
    if cors.allows(origin) {
        return false;
    }
    let page = origin.to_str().ok().and_then(|origin| origin.parse::<Uri>().ok());
    let page = page.as_ref().and_then(Uri::authority).map(http::uri::Authority::as_str);
    page.is_none() || page != authority(parts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_of_others_are_foreign() {
        let cors = Cors::new(&["https://ui.example".to_owned()]);
        for (headers, foreign) in [
            (vec![("host", "squall.example")], false),
            (vec![("host", "squall.example"), ("origin", "https://squall.example")], false),
            (vec![("host", "squall.example"), ("origin", "https://ui.example")], false),
            (vec![("host", "squall.example"), ("origin", "https://evil.example")], true),
            (vec![("host", "squall.example"), ("origin", "null")], true),
            // Another port is another origin, whatever usually listens there.
            (vec![("host", "127.0.0.1:9101"), ("origin", "http://127.0.0.1:3000")], true),
            // Behind a proxy that changes the host.
            (vec![("origin", "https://squall.example"), ("sec-fetch-site", "same-origin")], false),
            (vec![("sec-fetch-site", "cross-site")], true),
            (vec![("sec-fetch-site", "same-site")], true),
            (vec![("origin", "https://ui.example"), ("sec-fetch-site", "cross-site")], false),
        ] {
            let request =
                headers.iter().fold(http::Request::builder(), |request, (name, value)| request.header(*name, *value));
            let (parts, ()) = request.body(()).unwrap().into_parts();
            assert_eq!(is_foreign(&parts, &cors), foreign, "{headers:?}");
            assert_eq!(check(&Method::POST, &parts, &cors).is_err(), foreign, "{headers:?}");
            assert!(check(&Method::GET, &parts, &cors).is_ok(), "{headers:?}");
        }
    }
}
