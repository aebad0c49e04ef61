//! Services of a single node on a real SQLite store.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

pub mod intercept;

use std::path::Path;
use std::sync::Arc;

use domain::executions::{Change, Control, ControlOutcome, control};
use domain::{Parts, Rbac, Services, Settings};
use model::{Execution, Id, Resource, Versioned};
use store::{SqliteOptions, SqliteStore, Store, StoreExt};

/// Opens the store in a directory. It isn't synced to disk.
pub async fn open_store(dir: &Path) -> SqliteStore {
    let mut options = SqliteOptions::new(dir.join("store.db"));
    options.durable = false;
    SqliteStore::open(options).await.unwrap()
}

/// Returns services without RBAC, with a bus and a coordinator of their own.
pub fn single_node(store: Arc<dyn Store>, settings: Settings) -> Arc<Services> {
    Services::new(Parts::single_node(store, settings, Rbac::Off))
}

/// Stores a resource, and lets the catalog see it.
pub async fn insert<T: Resource>(services: &Services, resource: &T) {
    services.store.insert_fixture(resource).await.unwrap();
    services.catalog.forget::<T>();
}

/// Reads an execution, which must exist.
pub async fn read_execution(services: &Services, id: Id) -> Versioned<Execution> {
    services.store.read::<Execution>(id).await.unwrap().unwrap()
}

/// Cancels an execution in a user's name, whatever that user's roles.
pub async fn cancel(services: &Services, id: Id, user: &str) -> domain::Result<ControlOutcome> {
    control(services, Control::by_system(user, id, Change::Cancel)).await
}
