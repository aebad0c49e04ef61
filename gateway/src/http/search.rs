//! Rows by conditions that no index answers: documents are read in the order of the list, and each response says where
//! the next one goes on.

use std::time::{Duration, Instant};

use http::header::HeaderName;
use model::{Id, Resource, Versioned};
use serde::Serialize;

use super::{DocumentPages, List, RequestContext, Response, Result};

/// Maximum number of documents that are read for a response.
const MAX_READ: u64 = 2000;
/// Time after which a response has what was found so far.
const MAX_TIME: Duration = Duration::from_secs(1);
/// The last document that was read, for `after`, if there may be more.
const NEXT: HeaderName = HeaderName::from_static("x-next");

pub trait RowSearch<T>: Send + Sync {
    type Row: Serialize + Send;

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
    let limit = list.page.limit.unwrap_or(MAX_READ);
    // `after` knows only the first field of an order.
    list.find.order.truncate(1);
    list.find.limit = Some(MAX_READ);
    let mut pages = DocumentPages::find::<T>(&ctx, &list.find).await?;
    let mut has_more = pages.count == MAX_READ;
    let mut rows = Vec::new();
    let mut last: Option<Id> = None;
    while let Some(document) = pages.next_row::<T>().await? {
        // Each response gets further, however long the query took.
        if rows.len() as u64 == limit || last.is_some() && begun.elapsed() > MAX_TIME {
            has_more = true;
            break;
        }
        last = Some(document.doc.id());
        match search.row(&ctx, &document).await {
            Err(error) if error.is_unreadable => {}
            row => rows.extend(row?),
        }
    }
    let reply = list.entries(&rows)?;
    Ok(match last.filter(|_| has_more) {
        Some(last) => reply.header(NEXT, &last.to_string()),
        None => reply,
    })
}
