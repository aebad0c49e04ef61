//! The manual at `/manual/`, built from the folder `docs/` of the repository.

use std::ffi::OsStr;
use std::path::Path;

use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, LOCATION};
use http::{HeaderMap, StatusCode};

use super::built;
use crate::http::Reply;

const FOLDER: &str = "manual/";
const START_PAGE: &str = "index.html";

/// Tables and diagrams have inline styles. Scripts come only from files, and can't call the API.
const SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; \
    img-src 'self' data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// Returns the response to a GET of a path whose first segment is `manual`.
pub(super) fn answer(path: &str, headers: &HeaderMap) -> Reply {
    let Some(name) = path.trim_start_matches('/').strip_prefix(FOLDER) else {
        // Like all links of the manual, this one is relative, so that it works below a proxy's path prefix.
        return Reply { status: StatusCode::TEMPORARY_REDIRECT, ..Reply::text("") }.header(LOCATION, FOLDER);
    };
    let name = if name.is_empty() { START_PAGE } else { name };
    let Some(content) = built::find(FOLDER, name) else { return not_found() };
    let guessed = mime_guess::from_path(name).first_or_octet_stream();
    let (content_type, caching) = match Path::new(name).extension().and_then(OsStr::to_str) {
        Some("js" | "css") => (guessed.as_ref(), built::IMMUTABLE),
        Some("html") => ("text/html; charset=UTF-8", "no-cache"),
        _ if guessed.type_() == "image" => (guessed.as_ref(), "no-cache"),
        // Browsers would download examples, such as YAML files, instead of showing them.
        _ => ("text/plain; charset=UTF-8", "no-cache"),
    };
    built::reply(content_type, content, headers)
        .header(CACHE_CONTROL, caching)
        .header(CONTENT_SECURITY_POLICY, SECURITY_POLICY)
}

fn not_found() -> Reply {
    let message = if built::find(FOLDER, START_PAGE).is_some() {
        "The manual has no such page. Its table of contents is at /manual/."
    } else {
        "This program was built without the manual. To get it, install a package of Squall or run `make build`."
    };
    Reply { status: StatusCode::NOT_FOUND, ..Reply::text(message) }
}
