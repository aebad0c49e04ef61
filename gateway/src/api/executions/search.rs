//! Order of lists of executions, and search by text and duration.

use std::time::Duration;

use api::executions::{ExecutionEntry, ExecutionListQuery};
use domain::executions::show::stored_text::StoredTextReader;
use domain::executions::show::view::{self, ViewOptions};
use model::{Execution, Status, Versioned};
use store::{Condition, Document, Order};

use super::row;
use crate::http::{ApiError, List, RequestContext, Result, RowSearch, SearchText};

#[derive(Debug)]
pub struct Search {
    /// Text in the parameters or the error.
    contains: Option<SearchText>,
    min_elapsed: Duration,
    reader: StoredTextReader,
}

impl Search {
    /// Returns `None` if the request has no such conditions.
    pub fn parse(query: &ExecutionListQuery) -> Result<Option<Self>> {
        let contains = query.contains.as_deref().map(SearchText::new);
        let seconds = query.min_seconds;
        if contains.is_none() && seconds.is_none() {
            return Ok(None);
        }
        let seconds = u64::try_from(seconds.unwrap_or(0))
            .map_err(|_| ApiError::bad_request("\"min_seconds\" must not be negative."))?;
        Ok(Some(Self { contains, min_elapsed: Duration::from_secs(seconds), reader: StoredTextReader::default() }))
    }

    /// Excludes what has completed in less time. Others have no duration yet.
    pub fn narrow(&self, list: &mut List) {
        if !self.min_elapsed.is_zero() {
            let micros = i64::try_from(self.min_elapsed.as_micros()).unwrap_or(i64::MAX);
            list.find.conds.push(Condition::NotLt("elapsed", micros.into()));
        }
    }
}

impl RowSearch<Execution> for Search {
    type Row = ExecutionEntry;

    async fn skips(&self, ctx: &RequestContext, document: &Document) -> bool {
        let Some(wanted) = &self.contains else { return false };
        let stored = self.reader.read(ctx.services(), document).await;
        // The error of a failed execution can have words that its result lacks, such as "Exit code".
        stored.is_some_and(|stored| !stored.status.is_failed() && !wanted.is_in_json(stored.parameters))
    }

    async fn row(&self, ctx: &RequestContext, execution: &Versioned<Execution>) -> Result<Option<ExecutionEntry>> {
        let end = execution.end_timestamp.unwrap_or_else(|| ctx.services().now());
        if end.saturating_duration_since(execution.start_timestamp) < self.min_elapsed {
            return Ok(None);
        }
        let row = row::read(ctx.services(), execution).await?;
        let Some(wanted) = &self.contains else { return Ok(Some(row.into())) };
        // Secrets are masked here, so nobody can guess them by searching.
        let wants = |name: &str| name == "parameters";
        let shown = view::execution_parts(ctx.services(), execution, ViewOptions::default(), &wants).await?;
        let parameters = shown.parameters.map(|parameters| parameters.to_json().to_text()).unwrap_or_default();
        let error = row.error.as_deref().unwrap_or_default();
        let fits = wanted.is_in_json(&parameters) || wanted.is_in(error);
        Ok(fits.then(|| row.into()))
    }
}

pub fn apply_order(query: &ExecutionListQuery, list: &mut List) {
    let only_after = query.conditions.timestamp_gt.is_some() && query.conditions.timestamp_lt.is_none();
    if query.sort_asc.is_some() {
        list.find.order = vec![Order::Asc("start_timestamp")];
    } else if query.sort_desc.is_some() {
        list.find.order = vec![Order::Desc("start_timestamp")];
    } else if only_after && query.list.sort.is_empty() {
        list.find.order = vec![Order::Asc("start_timestamp")];
    }
    let is_longest_first = match list.find.order.first() {
        Some(Order::Asc("elapsed")) => false,
        Some(Order::Desc("elapsed")) => true,
        _ => return,
    };
    // Executions that haven't completed have no duration yet, but that which began first has taken longest.
    if query.conditions.status.as_deref().is_some_and(are_all_uncompleted) {
        let field = "start_timestamp";
        list.find.order = vec![if is_longest_first { Order::Asc(field) } else { Order::Desc(field) }];
    } else {
        list.find.conds.push(Condition::Present("elapsed"));
    }
}

fn are_all_uncompleted(statuses: &str) -> bool {
    let mut statuses = statuses.split(',').filter(|text| !text.is_empty()).peekable();
    let is_uncompleted = |text: &str| Status::parse(text).is_some_and(|status| !status.is_completed());
    statuses.peek().is_some() && statuses.all(is_uncompleted)
}
