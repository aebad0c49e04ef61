//! Services for the tests.

pub mod bed;

use std::sync::Arc;

use domain::{Parts, Rbac, Services, Settings};

pub async fn services() -> Arc<Services> {
    Services::new(Parts::single_node(
        Arc::new(store::SqliteStore::temporary().await.unwrap()),
        Settings::default(),
        Rbac::Off,
    ))
}
