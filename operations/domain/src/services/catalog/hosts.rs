//! The little that work without selectors has to know about registered hosts, and the directory for lists.

use std::sync::Arc;

use model::{Host, Resource as _};
use store::{Query, StoreError, StoreExt};

use super::Catalog;
use crate::hosts::directory::HostDirectory;

#[derive(Debug, Default)]
pub struct HostSummary {
    pub has_hosts: bool,
    /// The maintenance of some may be over.
    pub maintained: Vec<Host>,
}

impl Catalog {
    pub async fn hosts(&self) -> Result<Arc<HostSummary>, StoreError> {
        let load = || async {
            let has_hosts = self.store.count_up_to(Host::COLLECTION, &Query::all(), 1).await? > 0;
            let maintained = if has_hosts {
                self.store.find_all::<Host>(&Query::eq("maintenance", true)).await?
            } else {
                Vec::new()
            };
            Ok(Some(Arc::new(HostSummary {
                has_hosts,
                maintained: maintained.into_iter().map(|host| host.doc).collect(),
            })))
        };
        let summary = if self.may_be_stale() { load().await? } else { self.caches.hosts.get("", load()).await? };
        Ok(summary.unwrap_or_default())
    }

    /// Like [`Self::host_directory`], but reads the store while changes by other nodes may have been missed.
    pub async fn current_host_directory(&self) -> Result<Arc<HostDirectory>, StoreError> {
        if self.may_be_stale() {
            return Ok(Arc::new(HostDirectory::read(&*self.store).await?));
        }
        self.host_directory().await
    }

    /// Returns all hosts. Their trusted keys may be out of date.
    pub async fn host_directory(&self) -> Result<Arc<HostDirectory>, StoreError> {
        let load = async { Ok(Some(Arc::new(HostDirectory::read(&*self.store).await?))) };
        Ok(self.caches.host_directory.get("", load).await?.unwrap_or_default())
    }
}
