//! Deletes files that belong to no execution: unused uploads, and those whose executions are gone.

use domain::executions::record::files::{DELETION_DELAY, content};
use model::{FileLink, Id, Resource, StoredFile};
use store::{Batch, Condition, Order, Query, StoreExt};
use tokio::time::Instant;

use super::{Collector, Result};

const PAGE_SIZE: u64 = 200;

impl Collector {
    /// Deletes the links of these executions, and schedules a check of their files in the same commit.
    pub(super) async fn unlink_files(&self, executions: &[Id]) -> Result<()> {
        let store = &self.services.store;
        let of_these = Condition::In("execution", executions.iter().map(|id| (*id).into()).collect());
        let query = Query::filter(of_these).order(Order::Asc("execution")).limit(PAGE_SIZE);
        loop {
            let (began, links) = (Instant::now(), store.find_all::<FileLink>(&query).await?);
            if links.is_empty() {
                return Ok(());
            }
            let mut batch = Batch::with_fence(self.fence.clone());
            for link in &links {
                batch.delete::<FileLink>(link.id, None);
            }
            let files = Query::filter(Condition::IdIn(links.iter().map(|link| link.file.id).collect()));
            for mut file in store.find_all::<StoredFile>(&files).await? {
                // Its uploader may use it until its first check.
                let earliest = file.check_at.filter(|_| file.uploader.is_some());
                file.doc.check_at = earliest.max(Some(self.services.now().saturating_add(DELETION_DELAY)));
                batch.update(&file);
            }
            match store.commit(batch).await {
                Ok(_) | Err(store::StoreError::Stale { .. }) => self.rest_after(began).await?,
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Checks the files that are due, and deletes those without links.
    pub(super) async fn unlinked_files(&self) -> Result<u64> {
        let (store, mut deleted) = (&self.services.store, 0);
        let due = Query::filter(Condition::Lt("check_at", self.services.now().into())).order(Order::Asc("check_at"));
        while let Some(mut file) = store.find_first::<StoredFile>(&due).await? {
            let began = Instant::now();
            let link = Query::eq("file", file.id).order(Order::Asc("execution")).limit(1);
            let is_linked = !store.ids(FileLink::COLLECTION, &link).await?.is_empty();
            if is_linked {
                (file.doc.is_used, file.doc.check_at) = (true, None);
            }
            // The update fails if the last link went a moment ago, which has postponed the check.
            if let Some(file) = store.try_update(file).await?.filter(|_| !is_linked) {
                content::delete(&self.services, &file.to_ref()).await?;
                deleted += 1;
            }
            self.rest_after(began).await?;
        }
        Ok(deleted)
    }
}
