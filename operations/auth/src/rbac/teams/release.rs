//! Packs that leave their team. Rules, sensors and routes without a team act as the system user, so an administrator has to
//! enable them after the change.

use std::collections::BTreeSet;

use model::{Id, ResourceOrigin, Route, Rule, SensorType, Teams};
use store::{Query, Store, StoreExt};

use crate::rbac::apply::ApplyError;
use crate::rbac::{DefinitionError, stored_teams};

/// Maximum number of resources that the error names.
const MAX_NAMED: usize = 10;

/// Fails if replacing the stored teams with `after` would leave such resources without their team that are enabled,
/// or that the next registration would enable.
pub async fn check_released_packs(store: &dyn Store, after: &Teams) -> Result<(), ApplyError> {
    let before = stored_teams(store).await?;
    for team in before.iter() {
        for pack in &team.packs {
            if after.of_pack(pack).is_some() {
                continue;
            }
            let in_pack = Query::eq("pack", pack.as_str());
            let rules = store.find_all::<Rule>(&in_pack).await?;
            let sensors = store.find_all::<SensorType>(&in_pack).await?;
            let routes = store.find_all::<Route>(&in_pack).await?;
            let origins = store.find_all::<ResourceOrigin>(&in_pack).await?;
            let by_files: BTreeSet<Id> = origins.iter().filter(|one| one.enabled).map(|one| one.id).collect();
            let rules = rules
                .iter()
                .filter(|rule| rule.enabled || by_files.contains(&rule.id))
                .map(|rule| format!("rule {}", rule.reference));
            let sensors = sensors
                .iter()
                .filter(|one| one.enabled || by_files.contains(&one.id))
                .map(|one| format!("sensor {}", one.reference));
            let routes = routes.iter().filter(|one| one.enabled).map(|one| format!("route {}", one.reference));
            let enabled: Vec<String> = rules.chain(sensors).chain(routes).take(MAX_NAMED).collect();
            if !enabled.is_empty() {
                return Err(ApplyError::Definitions(DefinitionError(format!(
                    "Pack \"{pack}\" can't leave team \"{}\": its rules, sensors and routes would act as the system user. First \
                     remove the pack, or disable them, in their files or with overrides if they have files: {}",
                    team.name,
                    enabled.join(", ")
                ))));
            }
        }
    }
    Ok(())
}
