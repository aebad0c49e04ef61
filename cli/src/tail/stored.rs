//! Reads the stored output of an execution and its tasks. It has what a stream has missed.

use std::time::Duration;

use api::executions::{GetExecutionOutputLines, OutputLines, OutputLinesQuery, OutputQuery};
use api_client::IntoRequest;
use tokio::time::Instant;

use super::follower::Follower;
use crate::context::Context;
use crate::error::Result;
use crate::terminal::print_now;

const PAGE_LINES: i64 = 5_000;
/// Time after which reading stops for now, because a running execution may write without a pause.
const CATCH_UP_TIME: Duration = Duration::from_secs(5);

pub struct StoredOutput<'a> {
    context: &'a Context,
    id: &'a str,
    /// Cursor of the place from which output is followed; `None` for the beginning.
    start: Option<String>,
    /// Cursor behind the last page that was read.
    position: Option<String>,
}

impl<'a> StoredOutput<'a> {
    pub const fn from_beginning(context: &'a Context, id: &'a str) -> Self {
        Self { context, id, start: None, position: None }
    }

    /// Leaves out what has been written so far. Fails on StackStorm, which has no pages of output.
    pub async fn from_now(context: &'a Context, id: &'a str) -> Result<Self> {
        let mut output = Self::from_beginning(context, id);
        output.start = output.page(OutputLinesQuery { limit: Some(1), ..OutputLinesQuery::default() }).await?.after;
        output.position.clone_from(&output.start);
        Ok(output)
    }

    /// Prints what was stored since the last call.
    pub async fn print_new(&mut self, follower: &mut Follower) -> Result<()> {
        let deadline = Instant::now() + CATCH_UP_TIME;
        while self.print_page(follower).await? && Instant::now() < deadline {}
        Ok(())
    }

    /// Prints what is still missing of a completed execution. Pages are in the order of time, and a node may store its
    /// output late, so all of them are read again.
    pub async fn print_rest(&mut self, follower: &mut Follower) -> Result<()> {
        self.position.clone_from(&self.start);
        while self.print_page(follower).await? {}
        Ok(())
    }

    /// Prints the next page. Returns `false` if there is none.
    async fn print_page(&mut self, follower: &mut Follower) -> Result<bool> {
        let page = match self.position.clone() {
            None => self.first_page().await?,
            after => self.page(OutputLinesQuery { after, ..OutputLinesQuery::default() }).await?,
        };
        print_now(&String::from_iter(page.chunks.iter().map(|chunk| follower.stored(chunk))));
        let has_advanced = page.after != self.position;
        self.position = page.after;
        Ok(has_advanced)
    }

    /// Pages begin with the end of the output, so this goes back through all of them.
    async fn first_page(&self) -> Result<OutputLines> {
        let mut page = self.page(OutputLinesQuery::default()).await?;
        while let Some(before) = page.before.take() {
            let earlier = self.page(OutputLinesQuery { before: Some(before), ..OutputLinesQuery::default() }).await?;
            if !earlier.chunks.is_empty() {
                page = earlier;
            }
        }
        Ok(page)
    }

    async fn page(&self, mut query: OutputLinesQuery) -> Result<OutputLines> {
        query.limit.get_or_insert(PAGE_LINES);
        query.output = OutputQuery { output_type: None, below: true };
        self.context.client.call(GetExecutionOutputLines { id: self.id.to_owned() }.query(&query)).await
    }
}
