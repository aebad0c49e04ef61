//! Documents of a list, read page by page: a long list is never in memory as a whole.
//!
//! A list can continue behind an entry. Unlike an offset, this neither repeats nor omits entries when others are added.

use std::collections::HashMap;
use std::sync::Arc;

use domain::Services;
use model::{Collection, Id, Resource, Versioned};
use store::{Condition, Document, Order, Query as Find, Store, StoreError, StoreExt};

use super::{ApiError, List, RequestContext, Result, too_long};
use crate::lookup;

/// Number of documents that `X-Total-Count` counts beyond a page: counting a year's history would take seconds, for
/// each list.
pub const MAX_COUNTED: u64 = 100_000;

/// Maximum number of documents that are read at a time.
pub(super) const MAX_PAGE_SIZE: usize = 200;
/// Number of documents on the first of several pages.
const FIRST_PAGE_SIZE: usize = 50;
/// Desired size of a page in bytes: large documents are read a few at a time.
const PAGE_BYTES: usize = 2 << 20;
/// Size from which a page is dropped, and read again in smaller parts.
pub(super) const MAX_PAGE_BYTES: usize = 8 << 20;

/// Documents of a list at one moment, in its order. If there is more than one page, only the ids are read at that
/// moment: each page has its documents as they are when it is read, without those that no longer match.
#[derive(Debug)]
pub struct DocumentPages {
    store: Arc<dyn Store>,
    collection: &'static Collection,
    conds: Vec<Condition>,
    /// Documents that were read, until they are taken.
    read: std::vec::IntoIter<Document>,
    /// Ids of the documents on later pages.
    ids: std::vec::IntoIter<Id>,
    page_size: usize,
    pub count: u64,
}

impl DocumentPages {
    /// Finds documents; 400 if they are more than `api.max_rows`.
    pub async fn find<T: Resource>(ctx: &RequestContext, find: &Find) -> Result<Self> {
        let max = ctx.gateway.options.limits.max_rows;
        // One more than may be returned, to notice when there are more.
        let most = max.saturating_add(1);
        let limit = find.limit.unwrap_or(most).min(most);
        let find = find.clone().limit(limit);
        let pages = match limit <= MAX_PAGE_SIZE as u64 {
            true => Self::read::<T>(ctx.services(), find).await?,
            false => Self::read_ids::<T>(ctx.services(), find).await?,
        };
        if pages.count > max { Err(too_long(max)) } else { Ok(pages) }
    }

    /// Finds documents of any number. If they fit on one page, that takes a single query.
    pub async fn read<T: Resource>(services: &Services, find: Find) -> Result<Self, StoreError> {
        let first = find.clone().max_bytes(MAX_PAGE_BYTES);
        let Some(read) = Some(services.store.find(T::COLLECTION, &first).await?).filter(|read| !first.is_cut(read))
        else {
            return Self::read_ids::<T>(services, find).await;
        };
        Ok(Self::from_documents::<T>(services, read))
    }

    pub(super) fn from_documents<T: Resource>(services: &Services, read: Vec<Document>) -> Self {
        Self { count: read.len() as u64, read: read.into_iter(), ..Self::from_ids::<T>(services, Vec::new()) }
    }

    async fn read_ids<T: Resource>(services: &Services, find: Find) -> Result<Self, StoreError> {
        let ids = services.store.ids(T::COLLECTION, &find).await?;
        Ok(Self::from_ids::<T>(services, ids).matching(find.conds))
    }

    /// Leaves out the documents that no longer meet these conditions when their page is read.
    pub(super) fn matching(self, conds: Vec<Condition>) -> Self {
        Self { conds, ..self }
    }

    /// Returns the documents with these ids, in this order.
    pub fn from_ids<T: Resource>(services: &Services, ids: Vec<Id>) -> Self {
        Self {
            store: services.store.clone(),
            collection: T::COLLECTION,
            conds: Vec::new(),
            read: Vec::new().into_iter(),
            count: ids.len() as u64,
            ids: ids.into_iter(),
            page_size: FIRST_PAGE_SIZE,
        }
    }

    pub fn is_finished(&self) -> bool {
        self.read.len() == 0 && self.ids.len() == 0
    }

    /// Returns the next page; empty ones may come before the last.
    pub async fn next(&mut self) -> Result<Option<Vec<Document>>, StoreError> {
        if self.read.len() > 0 {
            return Ok(Some(self.read.by_ref().collect()));
        }
        let ids: Vec<Id> = self.ids.as_slice().iter().take(self.page_size).copied().collect();
        if ids.is_empty() {
            return Ok(None);
        }
        let mut find = Find::filter(Condition::IdIn(ids.clone())).max_bytes(MAX_PAGE_BYTES);
        find.conds.extend(self.conds.iter().cloned());
        let found = self.store.find(self.collection, &find).await?;
        if ids.len() > 1 && find.is_cut(&found) {
            self.page_size = (found.len() / 4).max(1);
            return Ok(Some(Vec::new()));
        }
        self.ids.nth(ids.len() - 1);
        let bytes: usize = found.iter().map(|document| document.body.len()).sum();
        self.page_size = (PAGE_BYTES * ids.len() / bytes.max(1)).clamp(1, MAX_PAGE_SIZE);
        let mut found: HashMap<Id, Document> = found.into_iter().map(|document| (document.id, document)).collect();
        Ok(Some(ids.iter().filter_map(|id| found.remove(id)).collect()))
    }

    /// Returns the next document that can be read.
    pub async fn next_row<T: Resource>(&mut self) -> Result<Option<Versioned<T>>, StoreError> {
        loop {
            for document in self.read.by_ref() {
                if let Ok(row) = lookup::parse(document).await {
                    return Ok(Some(row));
                }
            }
            let Some(page) = self.next().await? else { return Ok(None) };
            self.read = page.into_iter();
        }
    }
}

impl List {
    /// Returns the number of matches on all pages, of which this one has `len`.
    pub async fn total<T: Resource>(&self, ctx: &RequestContext, len: u64) -> Result<u64> {
        let is_complete = self.page.limit.is_none_or(|limit| len < limit) && (len > 0 || self.page.offset == 0);
        let seen = self.page.offset + len;
        if is_complete {
            return Ok(seen);
        }
        let most = seen.saturating_add(MAX_COUNTED);
        Ok(ctx.services().store.count_up_to(T::COLLECTION, &self.find, most).await?)
    }
}

/// Returns all matches, for lists without pages; 400 if they are more than `api.max_rows`.
pub async fn find_all<T: Resource>(ctx: &RequestContext, find: Find) -> Result<Vec<Versioned<T>>> {
    let max = ctx.gateway.options.limits.max_rows;
    let found = ctx.services().store.find_all::<T>(&find.limit(max.saturating_add(1))).await?;
    if found.len() as u64 > max { Err(too_long(max)) } else { Ok(found) }
}

/// Returns what `summarize` keeps of each match that can be read. Only one of them is in memory as a whole.
pub async fn summaries<T: Resource, S>(
    services: &Services,
    find: Find,
    mut summarize: impl FnMut(T) -> Option<S>,
) -> Result<Vec<S>, StoreError> {
    let (mut pages, mut kept) = (DocumentPages::read::<T>(services, find).await?, Vec::new());
    while let Some(row) = pages.next_row::<T>().await? {
        kept.extend(summarize(row.doc));
    }
    Ok(kept)
}

/// Continues the list behind the entry that `after` names, if the request has one. `kind` is what error texts call it.
pub async fn continue_after<T: Resource>(
    ctx: &RequestContext,
    list: &mut List,
    after: Option<&str>,
    kind: &str,
    is_visible: impl Fn(&T) -> bool + Send,
) -> Result<()> {
    let Some(text) = after else { return Ok(()) };
    let id: Id = text.parse().map_err(ApiError::bad_request)?;
    let store = &ctx.services().store;
    let last = store.read::<T>(id).await?.filter(|last| is_visible(&last.doc));
    let last = last.ok_or_else(|| ApiError::bad_request(format!("There is no {kind} \"{id}\" to continue after.")))?;
    // Entries with equal values are in the order of their ids.
    list.find.order.truncate(1);
    let (field, is_ascending) = match list.find.order.first() {
        Some(Order::Asc(field)) => (*field, true),
        Some(Order::Desc(field)) => (*field, false),
        None => return Ok(()),
    };
    let key = last.doc.keys().into_iter().find(|(name, _)| *name == field).map(|(_, key)| key);
    let key = key.ok_or_else(|| ApiError::bad_request(format!("The {kind} \"{id}\" has no value to sort by.")))?;
    let equal = list.find.clone().and(Condition::Eq(field, key.clone()));
    let behind = equal.clone().and(Condition::IdAfter(id));
    let seen = store.count_all::<T>(&equal).await?.saturating_sub(store.count_all::<T>(&behind).await?);
    list.find.conds.push(if is_ascending { Condition::Ge(field, key) } else { Condition::Le(field, key) });
    (list.find.offset, list.page.offset) = (seen, seen);
    Ok(())
}
