//! The parts of an installed pack that its files don't contain.

use domain::{Result, Services};
use model::Config;
use store::{Query, StoreExt};

use crate::pack_dir::PackDir;
use crate::registration::pack_registration::PackRegistration;
use crate::registration::registration_plan::RegistrationPlan;

/// Returns a sentence for each part.
pub async fn list(services: &Services, dir: PackDir) -> Result<Vec<String>> {
    let mut run = PackRegistration::read(services, dir, None).await?;
    run.load_overrides(None).await;
    let mut lines = RegistrationPlan::read(&run).await?.omissions();
    let config = services.store.find_first::<Config>(&Query::eq("pack", run.name())).await?;
    let settings = Vec::from_iter(config.iter().flat_map(|config| config.values.keys().map(String::as_str))).join(", ");
    if !settings.is_empty() {
        lines.push(format!("Settings aren't exported. Enter these after an installation elsewhere: {settings}."));
    }
    Ok(lines)
}
