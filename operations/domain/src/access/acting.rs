//! The identity of a team's content. Its maintainers write it, so it has the team's rights, whoever starts it.

use model::{ExecutionContext, Rule, Team};
use serde_json::Value;

use crate::{DomainError, Result, Services};

/// Returns the user name of the team that has a pack.
pub async fn principal_of_pack(services: &Services, pack: &str) -> Result<Option<String>> {
    Ok(services.rbac.teams().await?.of_pack(pack).map(Team::principal))
}

/// Returns the operating-system user of the team that has a pack.
pub async fn os_user_of_pack(services: &Services, pack: &str) -> Result<Option<String>> {
    Ok(services.rbac.teams().await?.of_pack(pack).and_then(|team| team.os_user.clone()))
}

/// Returns the operating-system user of the team that an execution acts as. Fails if that team has been removed.
pub async fn os_user_of_execution(services: &Services, context: &ExecutionContext) -> Result<Option<String>> {
    let Some(name) = context.server.acting_team.as_deref().filter(|_| services.rbac.is_on()) else { return Ok(None) };
    match services.rbac.teams().await?.get(name) {
        Some(team) => Ok(team.os_user.clone()),
        None => Err(DomainError::Invalid(format!("The execution acts as team \"{name}\", which no longer exists."))),
    }
}

/// Returns the user who saved a rule through the API. Rules of packs name none, or the system user.
pub fn owner(services: &Services, rule: &Rule) -> Option<String> {
    let user = rule.context.get("user").and_then(Value::as_str);
    user.filter(|user| *user != services.settings.system_user).map(str::to_owned)
}
