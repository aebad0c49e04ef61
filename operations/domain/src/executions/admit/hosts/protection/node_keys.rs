//! Keeps people from being asked about a login that is sure to be refused.

use model::Execution;
use model::host::selector::Selector;
use model::runner::Place;

use crate::executions::basis::protection::Obstacle;
use crate::executions::basis::written_hosts::WrittenHosts;
use crate::executions::record::secrets;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services, hosts};

/// The parameters with which an action logs in without the node's keys.
const CREDENTIALS: [&str; 3] = ["password", "private_key", "keyfile"];

/// Fails if an action has a plain address, but neither the node's keys nor credentials of its own.
pub(super) async fn require_usable_login(services: &Services, execution: &Execution, lacking: &Obstacle) -> Result<()> {
    let Some(team) = services.settings.team_without_node_keys(execution) else { return Ok(()) };
    let plan = match Plan::of_execution(services, execution).await {
        Ok(plan) if plan.action.capabilities().place == Place::Ssh => plan,
        Ok(_) | Err(DomainError::Invalid(_)) => return Ok(()),
        Err(error) => return Err(error),
    };
    let given = secrets::parameters(services, execution)?;
    let is_set = |name: &str| {
        let default = plan.parameters.get(name).and_then(|schema| schema.get("default"));
        given.get(name).into_iter().chain(default).any(|value| !value.is_null())
    };
    let plain = WrittenHosts::read(services, &plan, execution, None).await?.plain();
    if plain.is_empty() || CREDENTIALS.into_iter().any(is_set) {
        return Ok(());
    }
    let protected = hosts::named(services, lacking.hosts.iter().map(String::as_str).collect()).await?;
    let meant = protected.values().find(|host| plain.iter().any(|item| item.is(host)));
    let hint = meant.map(|host| format!(" Did you mean {}?", Selector::Host(&host.name))).unwrap_or_default();
    Err(DomainError::Invalid(format!(
        "Team \"{team}\" can't use the node's SSH keys, and a plain address never gets the key of a registered host. Pass a \
         private key or a password, or ask an administrator to add the team to ssh.teams.{hint}"
    )))
}
