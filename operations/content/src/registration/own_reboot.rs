//! Users could create an action `linux.reboot` through the API before Squall had one. The bundled action doesn't replace theirs.

use domain::{Result, Services};
use model::Action;
use model::execution::remote_work::REBOOT_RUNNER;
use store::{Query, StoreExt};

use crate::kind::Kind;
use crate::read::PackFiles;

const REFERENCE: &str = "linux.reboot";
const FILE: &str = "actions/reboot.yaml";

/// Keeps a user's own `linux.reboot`, by leaving the bundled action's file out of the registration.
pub(super) async fn keep(services: &Services, pack: &mut PackFiles) -> Result<()> {
    let is_shipped = services.settings.shipped_packs.as_ref().is_some_and(|shipped| pack.dir.path.starts_with(shipped));
    if !is_shipped || pack.dir.name != "linux" {
        return Ok(());
    }
    let stored = services.store.find_first::<Action>(&Query::eq("ref", REFERENCE)).await?;
    if stored.is_some_and(|action| action.runner_type != REBOOT_RUNNER)
        && let Some(files) = pack.resources.get_mut(&Kind::Action)
    {
        tracing::warn!("the bundled action {REFERENCE} isn't registered, because you have an action with that name");
        files.retain(|file| file.path != FILE);
    }
    Ok(())
}
