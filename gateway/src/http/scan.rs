//! Reads the documents of a long list in order, for a search that may end at any of them.

use std::collections::HashSet;
use std::marker::PhantomData;

use domain::Services;
use model::{Id, Resource};
use store::{Document, Query, StoreError};

use super::DocumentPages;

/// Number of ids that are read at first. Most searches end among them.
const FIRST_IDS: u64 = 2000;
/// Factor by which each further query of ids is longer.
const GROWTH: u64 = 25;

#[derive(Debug)]
pub struct Scan<'a, T> {
    services: &'a Services,
    find: Query,
    max_documents: u64,
    /// The limit of the last query of ids, and its result.
    limit: u64,
    ids: Vec<Id>,
    pages: DocumentPages,
    page: std::vec::IntoIter<Document>,
    resource: PhantomData<fn() -> T>,
}

impl<'a, T: Resource> Scan<'a, T> {
    pub fn new(services: &'a Services, find: Query, max_documents: u64) -> Self {
        let (pages, page) = (DocumentPages::from_ids::<T>(services, Vec::new()), Vec::new().into_iter());
        Self { services, find, max_documents, limit: 0, ids: Vec::new(), pages, page, resource: PhantomData }
    }

    /// Returns `true` if the list may go on after the last document that was returned.
    pub fn has_more(&self) -> bool {
        self.page.len() > 0 || !self.pages.is_finished() || self.ids.len() as u64 == self.limit
    }

    pub async fn next(&mut self) -> Result<Option<Document>, StoreError> {
        loop {
            if let Some(document) = self.page.next() {
                return Ok(Some(document));
            }
            match self.pages.next().await? {
                Some(page) => self.page = page.into_iter(),
                None if self.has_more() && self.limit < self.max_documents => self.read_more_ids().await?,
                None => return Ok(None),
            }
        }
    }

    /// Reads the ids from the start again, because an offset would repeat or omit documents if the list has changed.
    async fn read_more_ids(&mut self) -> Result<(), StoreError> {
        self.limit = self.limit.saturating_mul(GROWTH).max(FIRST_IDS).min(self.max_documents);
        let ids = self.services.store.ids(T::COLLECTION, &self.find.clone().limit(self.limit)).await?;
        let unread = ids[resume_at(&self.ids, &ids)..].to_vec();
        self.pages = DocumentPages::from_ids::<T>(self.services, unread).matching(self.find.conds.clone());
        self.ids = ids;
        Ok(())
    }
}

/// Returns the position in `ids` that follows those that were read.
fn resume_at(read: &[Id], ids: &[Id]) -> usize {
    let Some(last) = read.last() else { return 0 };
    let position = ids.iter().position(|id| id == last).or_else(|| {
        let read: HashSet<&Id> = read.iter().collect();
        ids.iter().rposition(|id| read.contains(id))
    });
    position.map_or(0, |position| position + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_list_resumes_after_the_ids_that_were_read() {
        let ids = |names: &str| Vec::from_iter(names.bytes().map(|name| Id::of_content(&[name])));
        for (list, position) in [("bcde", 2), ("abcde", 3), ("cde", 1), ("abde", 2), ("de", 0)] {
            assert_eq!(resume_at(&ids("bc"), &ids(list)), position, "{list}");
        }
    }
}
