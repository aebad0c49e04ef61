//! Checks whether PostgreSQL can lose commits.

use workflow_state::postgres::Durability;

use super::Finding;
use crate::config::Config;
use crate::servers::postgres_options;

const TOPIC: &str = "commits";

pub(super) async fn check(config: &Config) -> Finding {
    let asked = async { anyhow::Ok(Durability::of(&postgres_options(config)?).await?) };
    match Box::pin(asked).await {
        Ok(Durability::Synchronous) => Finding::ok(TOPIC, "a standby of PostgreSQL has every commit"),
        Ok(Durability::SingleServer) => Finding::note(
            TOPIC,
            "PostgreSQL has no standby, so the workflows in progress are lost with its disk",
            "Unless its storage is replicated, add synchronous standbys and name all hosts in workflow.url.",
        ),
        Ok(Durability::Asynchronous) => Finding::warning(
            TOPIC,
            "PostgreSQL doesn't wait for a standby, so a failover can lose commits",
            "Set synchronous_standby_names. With Patroni, set synchronous_mode and synchronous_mode_strict.",
        ),
        Ok(Durability::Unsynced) => {
            Finding::warning(TOPIC, "a power failure can lose commits", "Set fsync = on in PostgreSQL.")
        }
        Ok(Durability::Blocked) => Finding::failure(
            TOPIC,
            "PostgreSQL waits for a standby, and none is connected",
            "Start a standby. No workflow moves until then.",
        ),
        Err(error) => Finding::warning(TOPIC, format!("not checked: {error:#}"), "Check PostgreSQL and [workflow]."),
    }
}
