//! Pages of an execution's output: the end first, also merged with the output of all executions below it, and search.

use api::executions::{GetExecutionOutputLines, OutputLines};
use auth::Permission;

use super::find;
use super::output_search::search;
use super::output_sources::OutputSources;
use super::stored_output::{Cursor, Direction, StoredOutput};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

const DEFAULT_LIMIT: i64 = 500;
const MAX_LIMIT: i64 = 100_000;

impl Handler for GetExecutionOutputLines {
    const SPEC: Spec =
        Spec::requires("Get lines of an execution's output, starting from the end.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<OutputLines>> {
        let query = Self::query(&ctx)?;
        let limit = query.limit.unwrap_or(DEFAULT_LIMIT);
        let lines = usize::try_from(limit).ok().filter(|_| (1..=MAX_LIMIT).contains(&limit));
        let lines =
            lines.ok_or_else(|| ApiError::bad_request(format!("\"limit\" must be between 1 and {MAX_LIMIT}.")))?;
        let (before, after) = (cursor(query.before.as_deref(), "before")?, cursor(query.after.as_deref(), "after")?);
        let text = query.q.as_deref();
        if after.is_some() && (before.is_some() || text.is_some()) {
            return Err(ApiError::bad_request("\"after\" can't be combined with \"before\" or \"q\"."));
        }
        let root = find(&ctx, &self.id, Permission::ExecutionView).await?.id;
        let services = ctx.services();
        let output = StoredOutput::select(services, root, &query.output).await?;
        let page = match (text, after) {
            (Some(text), _) => search(services, &output, text, before, lines).await?,
            (None, Some(after)) => output.read(services, Direction::Forward, Some(after), lines).await?,
            (None, None) => output.read(services, Direction::Backward, before, lines).await?,
        };
        let mut sources = OutputSources::default();
        sources.load(services, &page.chunks).await?;
        // Only the page with which a reader begins has it.
        let notice = output.notice().filter(|_| before.is_none() && after.is_none());
        let before = page.next.filter(|_| after.is_none());
        let after = output.end(&page, after).filter(|_| text.is_none());
        Response::json(&OutputLines {
            chunks: page.chunks.into_iter().chain(notice).map(|chunk| sources.show(chunk)).collect(),
            before: before.map(|cursor| cursor.to_string()),
            after: after.map(|cursor| cursor.to_string()),
        })
    }
}

fn cursor(text: Option<&str>, name: &str) -> Result<Option<Cursor>> {
    let invalid = || ApiError::bad_request(format!("\"{name}\" must come from another page."));
    text.map(|text| Cursor::parse(text).ok_or_else(invalid)).transpose()
}
