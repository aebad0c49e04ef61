//! Services for the tests.

pub mod bed;

use std::sync::Arc;

use domain::{Services, Settings};
use test_services::single_node;

pub async fn services() -> Arc<Services> {
    single_node(Arc::new(store::SqliteStore::temporary().await.unwrap()), Settings::default())
}
