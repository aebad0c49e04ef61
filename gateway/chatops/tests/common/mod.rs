//! Services for the tests.

pub mod bed;

use std::sync::Arc;

use domain::{Services, Settings};
use model::SystemClock;

pub async fn services() -> Arc<Services> {
    Services::new(
        Arc::new(store::SqliteStore::temporary().await.unwrap()),
        Arc::new(bus::LocalBus::default()),
        Arc::new(coordinator::LocalCoordinator::new()),
        Arc::new(SystemClock),
        Settings::default(),
        None,
    )
}
