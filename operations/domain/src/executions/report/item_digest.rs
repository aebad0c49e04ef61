//! The state of a run's hosts or other items, for the messages about it.

use api::executions::ItemDigest;
use futures::future::BoxFuture;
use model::Execution;

use crate::Services;
use crate::executions::show::table;

/// Returns `None` if the run's table can't be read, which must not hold back the message.
pub(crate) fn read<'a>(services: &'a Services, run: &'a Execution) -> BoxFuture<'a, Option<ItemDigest>> {
    Box::pin(async move {
        match table::read(services, run, &ItemDigest::query()).await {
            Ok(table) => Some(ItemDigest::new(&table)),
            Err(error) => {
                tracing::warn!(execution = %run.id, %error, "a message goes out without the run's items");
                None
            }
        }
    })
}
