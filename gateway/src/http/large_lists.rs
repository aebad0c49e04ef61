//! Short lists that contain large documents. They ask the store for revisions first, and then read only the documents
//! whose entries aren't cached. Other lists are cheaper with a single query.

use std::collections::HashMap;
use std::sync::Arc;

use axum::body::Bytes;
use model::{Collection, Id};
use quick_cache::sync::Cache;
use store::{Condition, Document, Query};

use super::pages::{MAX_PAGE_BYTES, MAX_PAGE_SIZE};
use super::{RequestContext, Result};

const MAX_VIEWS: usize = 1_024;

/// The names of the views that have shown a large document.
#[derive(Debug)]
pub struct LargeLists(Cache<Arc<str>, ()>);

impl Default for LargeLists {
    fn default() -> Self {
        Self(Cache::new(MAX_VIEWS))
    }
}

/// A whole list at one moment.
pub(super) struct PartlyRead {
    /// In the list's order. Those with an entry in `rendered` have no body.
    pub documents: Vec<Document>,
    pub rendered: HashMap<Id, Bytes>,
}

impl LargeLists {
    pub(super) fn add(&self, view: &Arc<str>) {
        self.0.insert(view.clone(), ());
    }

    /// Returns `None` if the list has to be read in the usual way: it is long, nothing of it is cached, or a document has
    /// changed between the queries.
    pub(super) async fn read(
        &self,
        ctx: &RequestContext,
        collection: &'static Collection,
        view: &Arc<str>,
        find: &Query,
    ) -> Result<Option<PartlyRead>> {
        let most = ctx.gateway.options.limits.max_rows.min(MAX_PAGE_SIZE as u64);
        if find.limit.is_none_or(|limit| limit > most) || self.0.get(view).is_none() {
            return Ok(None);
        }
        let store = &ctx.services().store;
        let revisions = store.revisions(collection, find).await?;
        let (mut rendered, mut missing) = (HashMap::new(), Vec::new());
        for &(id, rev) in &revisions {
            match ctx.gateway.rows.get(&(view.clone(), id, rev)) {
                Some(entry) => drop(rendered.insert(id, entry)),
                None => missing.push(id),
            }
        }
        let is_unknown = rendered.is_empty() && !missing.is_empty();
        if is_unknown || rendered.values().map(Bytes::len).sum::<usize>() > MAX_PAGE_BYTES {
            return Ok(None);
        }
        let mut read = HashMap::new();
        if !missing.is_empty() {
            let found =
                store.find(collection, &Query::filter(Condition::IdIn(missing)).max_bytes(MAX_PAGE_BYTES)).await?;
            read.extend(found.into_iter().map(|document| ((document.id, document.rev), document)));
        }
        let document = |(id, rev): (Id, u64)| match rendered.contains_key(&id) {
            true => Some(Document { id, rev, body: String::new() }),
            false => read.remove(&(id, rev)),
        };
        let documents: Option<Vec<Document>> = revisions.into_iter().map(document).collect();
        Ok(documents.map(|documents| PartlyRead { documents, rendered }))
    }
}
