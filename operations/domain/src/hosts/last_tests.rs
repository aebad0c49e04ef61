//! The latest test of each host's login.

use std::collections::{HashMap, HashSet};

use model::host::login_test::{LoginTest, LoginTestRecord};
use model::{Host, Id, Resource};
use store::{Batch, Condition, Query, StoreExt};

use super::NAMES_PER_QUERY;
use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Result, Services};

#[derive(Debug, Default)]
pub struct LastTests(HashMap<Id, LoginTestRecord>);

impl LastTests {
    /// Reads the tests of these hosts.
    pub async fn read(services: &Services, hosts: &[Host]) -> Result<Self> {
        let mut tests = Self::default();
        for hosts in hosts.chunks(NAMES_PER_QUERY) {
            tests.add(services, Query::filter(Condition::IdIn(hosts.iter().map(|host| host.id).collect()))).await?;
        }
        Ok(tests)
    }

    /// Reads the failed tests of all hosts.
    pub async fn read_failed(services: &Services) -> Result<Self> {
        let mut tests = Self::default();
        tests.add(services, Query::eq("failed", true)).await?;
        Ok(tests)
    }

    async fn add(&mut self, services: &Services, query: Query) -> Result<()> {
        let found = services.store.find_all::<LoginTestRecord>(&query).await?;
        self.0.extend(found.into_iter().map(|test| (test.id, test.doc)));
        Ok(())
    }

    /// Returns the test of a host's present login.
    pub fn get(&self, host: &Host) -> Option<&LoginTestRecord> {
        self.0.get(&host.id).filter(|test| test.applies_to(host))
    }
}

/// Stores the outcome of a test. `host` has the settings that were tested.
pub async fn record(services: &Services, host: &Host, test: &LoginTest) -> Result<()> {
    let record = LoginTestRecord::new(host, test, services.now());
    let mut conflicts = ConflictRetries::default();
    loop {
        let mut batch = Batch::new();
        batch.put(services.store.read::<LoginTestRecord>(host.id).await?.as_ref(), &record);
        if conflicts.commit(&*services.store, batch, is_overtaken).await? {
            return Ok(());
        }
    }
}

/// Deletes the tests of deleted hosts, and returns their number.
pub async fn delete_orphans(services: &Services) -> store::Result<u64> {
    let mut deleted = 0;
    for ids in services.store.ids(LoginTestRecord::COLLECTION, &Query::all()).await?.chunks(NAMES_PER_QUERY) {
        let hosts = services.store.ids(Host::COLLECTION, &Query::filter(Condition::IdIn(ids.to_vec()))).await?;
        let hosts = HashSet::<Id>::from_iter(hosts);
        for id in ids.iter().filter(|id| !hosts.contains(id)) {
            deleted += u64::from(services.store.remove::<LoginTestRecord>(*id).await?);
        }
    }
    Ok(deleted)
}
