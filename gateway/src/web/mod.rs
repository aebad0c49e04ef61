//! Web UI: one page and its files, built from the folder `web/` of the repository and embedded in the program.

mod built;
mod manual;

use http::header::{ACCEPT, CACHE_CONTROL, CONTENT_SECURITY_POLICY};
use http::{HeaderMap, StatusCode};

use crate::http::Reply;

/// Route of all of the UI in logs.
pub(crate) const ROUTE: &str = "/{page}";

/// Page that says how to get the UI.
const MISSING_PAGE: &str = include_str!("missing.html");

/// First segments of paths that belong to services. `v1` is that of a service's own port: some programs accept
/// `text/html` by default, and one that was given the wrong port has to get a 404.
const SERVICE_SEGMENTS: [&str; 7] = ["api", "auth", "stream", "v1", "docs", "healthz", "metrics"];

/// Content security policy, which the UI's tests use too. The UI loads nothing from other hosts, and no page can contain
/// it.
const SECURITY_POLICY: &str = include_str!("security-policy.txt");

/// Returns the response to a GET of the UI's page, one of its files or the manual; `None` for other paths.
pub(crate) fn answer(path: &str, headers: &HeaderMap) -> Option<Reply> {
    let name = path.trim_matches('/');
    match name.split('/').next().unwrap_or_default() {
        // Uptime checks and `curl` request the root without asking for HTML.
        "" => Some(page(headers)),
        "assets" => file(name, headers),
        "manual" => Some(manual::answer(path, headers)),
        first if SERVICE_SEGMENTS.contains(&first) => None,
        // Programs that request an unknown path get the API's 404. The page itself shows what its address names.
        _ => accepts_html(headers).then(|| page(headers)),
    }
}

fn accepts_html(headers: &HeaderMap) -> bool {
    headers.get(ACCEPT).and_then(|accept| accept.to_str().ok()).is_some_and(|accept| accept.contains("text/html"))
}

/// Returns a built file, which is compressed.
fn find(path: &str) -> Option<&'static [u8]> {
    built::find("ui/", path)
}

/// Returns a built file as the client accepts it.
fn reply(content_type: &str, compressed: &'static [u8], headers: &HeaderMap) -> Reply {
    built::reply(content_type, compressed, headers).header(CONTENT_SECURITY_POLICY, SECURITY_POLICY.trim_end())
}

/// Returns a file, which browsers may keep for a year: its name changes with its content, except that of the licenses.
fn file(path: &str, headers: &HeaderMap) -> Option<Reply> {
    let content_type = mime_guess::from_path(path).first_or_octet_stream();
    let caching = if path.ends_with(".md") { "no-cache" } else { built::IMMUTABLE };
    Some(reply(content_type.as_ref(), find(path)?, headers).header(CACHE_CONTROL, caching))
}

fn page(headers: &HeaderMap) -> Reply {
    const TYPE: &str = "text/html; charset=UTF-8";
    let reply = match find("index.html") {
        Some(content) => reply(TYPE, content, headers),
        None => Reply { status: StatusCode::NOT_FOUND, ..Reply::raw(TYPE, MISSING_PAGE) }
            .header(CONTENT_SECURITY_POLICY, SECURITY_POLICY.trim_end()),
    };
    reply.header(CACHE_CONTROL, "no-cache")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(path: &str, accept: &'static str) -> Option<StatusCode> {
        let headers = HeaderMap::from_iter([(ACCEPT, http::HeaderValue::from_static(accept))]);
        answer(path, &headers).map(|reply| reply.status)
    }

    #[test]
    fn browsers_get_the_page_for_paths_that_no_service_has() {
        let expected = if find("index.html").is_some() { StatusCode::OK } else { StatusCode::NOT_FOUND };
        for path in ["/", "/executions", "/executions/6553f1000000000000000000"] {
            assert_eq!(status(path, "text/html,application/xhtml+xml,*/*;q=0.8"), Some(expected), "{path}");
            assert_eq!(status(path, "*/*"), (path == "/").then_some(expected), "{path}");
        }
        for path in ["/api/v1/nothing", "/v1/actions", "/auth/v1/nothing", "/metrics", "/assets/nothing.js"] {
            assert_eq!(status(path, "text/html"), None, "{path}");
        }
    }

    #[test]
    fn files_carry_the_security_policy_and_stay_cached() {
        let Some(script) =
            built::FILES.iter().find(|file| file.path.starts_with("ui/") && file.path.ends_with(".js.gz"))
        else {
            return;
        };
        let path = script.path.trim_start_matches("ui/").trim_end_matches(".gz");
        let reply = file(path, &HeaderMap::new()).unwrap();
        let value = |name: http::HeaderName| reply.headers.iter().find(|(other, _)| *other == name).unwrap().1.clone();
        assert_eq!(value(CONTENT_SECURITY_POLICY), SECURITY_POLICY.trim_end());
        assert!(value(CACHE_CONTROL).to_str().unwrap().ends_with("immutable"));
        assert_eq!(value(http::header::CONTENT_TYPE), "text/javascript");
    }

    #[tokio::test]
    async fn clients_get_what_they_can_read() {
        let Some(compressed) = find("index.html") else { return };
        let body = |encodings: &'static str| async move {
            let headers =
                HeaderMap::from_iter([(http::header::ACCEPT_ENCODING, http::HeaderValue::from_static(encodings))]);
            axum::body::to_bytes(page(&headers).body, usize::MAX).await.unwrap()
        };
        assert_eq!(body("gzip, deflate").await, compressed);
        assert!(body("identity").await.starts_with(b"<!doctype html>"));
    }
}
