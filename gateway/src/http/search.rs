//! Rows by conditions that no index answers: documents are read in the order of the list, and each response says where
//! the next one goes on.

use std::time::{Duration, Instant};

use http::header::HeaderName;
use model::{Id, Resource, Versioned};
use serde::Serialize;
use store::Document;

use super::{List, RequestContext, Response, Result, Scan};
use crate::lookup;

/// Maximum number of documents that are parsed for a response.
const MAX_PARSED: u64 = 2000;
/// Maximum number of documents that a response skips by their stored text.
const MAX_SKIPPED: u64 = 48_000;
/// Time after which a response has what was found so far.
const MAX_TIME: Duration = Duration::from_secs(1);
/// The last document that was read, for `after`, if there may be more.
const NEXT: HeaderName = HeaderName::from_static("x-next");

/// The text of `contains`, which matches in any case.
#[derive(Debug)]
pub struct SearchText {
    typed: String,
    /// Its spelling inside a JSON string, if that differs.
    escaped: Option<String>,
}

impl SearchText {
    pub fn new(text: &str) -> Self {
        let typed = text.to_lowercase();
        let quoted = serde_json::Value::from(typed.as_str()).to_string();
        let escaped = quoted.get(1..quoted.len() - 1).filter(|escaped| *escaped != typed).map(str::to_owned);
        Self { typed, escaped }
    }

    pub fn is_in(&self, text: &str) -> bool {
        text.to_lowercase().contains(&self.typed)
    }

    /// Returns `true` if it is in the JSON text, or in one of its strings.
    pub fn is_in_json(&self, json: &str) -> bool {
        let json = json.to_lowercase();
        json.contains(&self.typed) || self.escaped.as_ref().is_some_and(|escaped| json.contains(escaped))
    }
}

pub trait RowSearch<T>: Send + Sync {
    type Row: Serialize + Send;

    /// Returns `true` if the stored text shows that a document doesn't fit. That must not depend on a secret in it.
    fn skips(&self, _ctx: &RequestContext, _document: &Document) -> impl Future<Output = bool> + Send {
        std::future::ready(false)
    }

    /// Returns the row of a document if it fits.
    fn row(
        &self,
        ctx: &RequestContext,
        document: &Versioned<T>,
    ) -> impl Future<Output = Result<Option<Self::Row>>> + Send;
}

/// Answers a list request with the rows that fit.
pub async fn list_found<T: Resource, S: RowSearch<T>>(
    ctx: RequestContext,
    mut list: List,
    search: &S,
) -> Result<Response<Vec<S::Row>>> {
    let begun = Instant::now();
    let limit = list.page.limit.unwrap_or(MAX_PARSED).min(ctx.gateway.options.limits.max_rows);
    // `after` knows only the first field of an order.
    list.find.order.truncate(1);
    let mut scan = Scan::<T>::new(ctx.services(), list.find.clone(), MAX_SKIPPED + MAX_PARSED);
    let (mut rows, mut skipped, mut parsed) = (Vec::new(), 0, 0);
    let mut last: Option<Id> = None;
    while (rows.len() as u64) < limit && parsed < MAX_PARSED {
        let Some(document) = scan.next().await? else { break };
        // A response ends with a document that can be parsed, as `after` needs it, however long the query took.
        let is_last = skipped == MAX_SKIPPED || begun.elapsed() > MAX_TIME;
        if !is_last && search.skips(&ctx, &document).await {
            (last, skipped) = (Some(document.id), skipped + 1);
            continue;
        }
        let Ok(document) = lookup::parse::<T>(document).await else { continue };
        (last, parsed) = (Some(document.doc.id()), parsed + 1);
        match search.row(&ctx, &document).await {
            Err(error) if error.is_unreadable => {}
            row => rows.extend(row?),
        }
        if is_last {
            break;
        }
    }
    let reply = list.entries(&rows)?;
    Ok(match last.filter(|_| scan.has_more()) {
        Some(last) => reply.header(NEXT, &last.to_string()),
        None => reply,
    })
}
