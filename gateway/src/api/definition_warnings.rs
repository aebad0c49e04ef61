//! Findings of validation in the responses to stored definitions. They are in a header, because clients send the body back.

use api::definitions::WARNINGS_HEADER;
use api::file_schemas::FileKind;
use http::header::HeaderName;
use pycompat::json::dumps;
use serde_json::Value;

use crate::http::{RequestContext, Response};

/// By default, nginx rejects a response whose headers exceed 4 KiB.
const MAX_HEADER_BYTES: usize = 2_000;

/// Validates the request's body like a file of the pack, and adds the findings to the response.
pub(super) async fn with_warnings<T>(
    response: Response<T>,
    ctx: &RequestContext,
    kind: FileKind,
    pack: &str,
) -> Response<T> {
    with_findings(response, findings(ctx, kind, pack).await)
}

pub(super) async fn findings(ctx: &RequestContext, kind: FileKind, pack: &str) -> Vec<String> {
    let Ok(Value::Object(definition)) = ctx.parsed_body() else { return Vec::new() };
    content::lint::definition_warnings(ctx.services(), pack, kind, definition).await
}

/// Adds as many findings to the response as fit.
pub(super) fn with_findings<T>(response: Response<T>, lines: Vec<String>) -> Response<T> {
    with_lines(response, lines, |more| format!("Run squall pack validate to see {more} more."))
}

/// Adds as many warnings to the response as fit. `summarize` gets the number of the others.
pub(super) fn with_lines<T>(
    response: Response<T>,
    mut lines: Vec<String>,
    summarize: fn(usize) -> String,
) -> Response<T> {
    if lines.is_empty() {
        return response;
    }
    let mut bytes = 0;
    let first_excess = lines.iter().position(|line| {
        bytes += dumps(&line.as_str().into()).len();
        bytes > MAX_HEADER_BYTES
    });
    if let Some(at) = first_excess {
        let more = lines.split_off(at).len();
        lines.push(summarize(more));
    }
    // Unlike serde's JSON, Python's has only ASCII.
    response.header(HeaderName::from_static(WARNINGS_HEADER), &dumps(&lines.into()))
}

/// Names the saved actions that the caller's rights keep from running.
pub(super) async fn of_author(ctx: &RequestContext, actions: store::Query) -> Vec<String> {
    // The request has taken effect, and must not fail for a warning.
    Box::pin(content::lint::author_warnings(ctx.services(), &ctx.identity.user, actions)).await.unwrap_or_default()
}
