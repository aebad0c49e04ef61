//! Output of an execution as text, and its result as a file. In the output of all executions below it, each line has its
//! time and its task.

use std::collections::HashMap;
use std::fmt::Write as _;

use api::executions::{GetExecutionOutput, GetExecutionResult, ResultQuery};
use api::{Raw, Text};
use auth::Permission;
use axum::body::Body;
use domain::Services;
use domain::executions::show::view;
use futures::{StreamExt, stream};
use http::header::{CONTENT_DISPOSITION, CONTENT_ENCODING};
use model::{Id, OutputChunk, OutputType, Timestamp};
use store::StoreError;

use super::find;
use super::output_sources::OutputSources;
use super::stored_output::{Cursor, Direction, StoredOutput};
use crate::http::compression::gzip;
use crate::http::{ApiError, Handler, Reply, RequestContext, Response, Result, Spec};

/// Number of lines that are merged at a time: with their times and tasks, short ones grow several times over.
const MERGED_LINES: usize = 5000;

impl Handler for GetExecutionOutput {
    const SPEC: Spec = Spec::requires("Get an execution's output so far.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Text>> {
        let query = Self::query(&ctx)?;
        let root = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let output = StoredOutput::select(ctx.services(), root.id, &query).await?;
        let mut text = OutputText { output, sources: OutputSources::default(), open: HashMap::new() };
        // The first page is read before the response begins: if the store fails, the answer is 503, not an empty text.
        let (first, next) = text.page(ctx.services(), None).await?;
        let others = stream::try_unfold((ctx, text, next), |(ctx, mut text, next)| async move {
            if next.is_none() {
                return Ok(None);
            }
            let (part, next) = text.page(ctx.services(), next).await?;
            Ok::<_, ApiError>(Some((part, (ctx, text, next))))
        });
        let pages = stream::iter([Ok(first)]).chain(others);
        Ok(Response::rendered(Reply::raw("text/plain; charset=UTF-8", Body::from_stream(pages))))
    }
}

struct OutputText {
    output: StoredOutput,
    sources: OutputSources,
    /// Lines without an end, by source, with the time of their last part.
    open: HashMap<(Id, OutputType), (Timestamp, String)>,
}

impl OutputText {
    /// Returns the text of the next page, and where the page after it begins.
    async fn page(
        &mut self,
        services: &Services,
        from: Option<Cursor>,
    ) -> Result<(String, Option<Cursor>), StoreError> {
        let lines = if self.output.below { MERGED_LINES } else { usize::MAX };
        let page = self.output.read(services, Direction::Forward, from, lines).await?;
        if !self.output.below {
            return Ok((page.chunks.iter().map(|chunk| chunk.data.as_str()).collect(), page.next));
        }
        self.sources.load(services, &page.chunks).await?;
        let mut text = String::new();
        let notice = self.output.notice().filter(|_| from.is_none());
        for chunk in notice.iter().chain(&page.chunks) {
            self.add(chunk, &mut text);
        }
        if page.next.is_none() {
            let mut open: Vec<_> = self.open.drain().collect();
            open.sort_by_key(|(_, (at, _))| *at);
            for ((execution, _), (at, line)) in open {
                write_line(&mut text, at, self.sources.task(execution), &line);
            }
        }
        Ok((text, page.next))
    }

    /// Adds the lines that end in this chunk to the text.
    fn add(&mut self, chunk: &OutputChunk, text: &mut String) {
        let source = (chunk.execution_id, chunk.output_type);
        let mut rest = &*chunk.data;
        while let Some((end, others)) = rest.split_once('\n') {
            let (_, begin) = self.open.remove(&source).unwrap_or_default();
            write_line(text, chunk.timestamp, self.sources.task(chunk.execution_id), &format!("{begin}{end}"));
            rest = others;
        }
        if !rest.is_empty() {
            let (at, line) = self.open.entry(source).or_default();
            *at = chunk.timestamp;
            line.push_str(rest);
        }
    }
}

fn write_line(text: &mut String, at: Timestamp, task: Option<&str>, line: &str) {
    // Writing to a `String` can't fail.
    let _ = writeln!(text, "{at} {}  {line}", task.unwrap_or("-"));
}

impl Handler for GetExecutionResult {
    const SPEC: Spec = Spec::requires("Get an execution's result.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Raw>> {
        let ResultQuery { download, compress, pretty_format, secrets } = Self::query(&ctx)?;
        let execution = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let value = view::shown_result(ctx.services(), &execution, ctx.shows_secrets(secrets)).await?;
        let text = if pretty_format { value.to_pretty_text() } else { value.to_text() }.into_bytes();
        let mut name = format!("execution_{}_result.json", execution.id);
        let mut reply = if compress {
            name.push_str(".gz");
            Response::raw("application/x-gzip", gzip(text).await?).header(CONTENT_ENCODING, "gzip")
        } else {
            Response::raw("text/json", text)
        };
        if download {
            reply = reply.header(CONTENT_DISPOSITION, &format!("attachment; filename={name}"));
        }
        Ok(reply)
    }
}
