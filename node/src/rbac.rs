//! `squall rbac …`: checks and applies definition files.
//!
//! They are applied through a node's API, with an administrator's token or, on the node's host, with one signed by a
//! secret in its data directory. Or they are written to the store directly: that of a cluster, or of a single box that
//! isn't running.

use std::io::Write;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use api::Endpoint;
use api::rbac::{Applied, ApplyRbacDefinitions};
use api_client::IntoRequest;
use auth::rbac::{Definitions, apply, stored_teams};
use domain::executions::start::affected::team_warnings;
use model::{AuditEntry, AuditEvent, AuditOutcome, AuditedRequest, Clock, Id, SystemClock};
use store::{Store, StoreError, StoreExt};

use crate::api_client::ApiClient;
use crate::args::RbacCommand;
use crate::command::print;
use crate::data_dir::DataDir;
use crate::host::LocalAccess;
use crate::host::stackstorm_dir::{Directory, ignored_changes};
use crate::startup::StartupStatus;
use crate::{config, rbac_warnings, servers};

/// Lifetime of the token signed with the data directory's secret.
const TOKEN_TTL: Duration = Duration::from_secs(60);

/// Runs a command and prints its result to standard output.
pub async fn run(command: RbacCommand) -> Result<()> {
    let (dir, target) = match command {
        RbacCommand::Apply { dir, target } => (dir, target),
        RbacCommand::Check { dir } => {
            let Definitions { roles, assignments, mappings, teams, .. } = read_definitions(&dir)?;
            let (roles, assignments, mappings) = (roles.len(), assignments.len(), mappings.len());
            let teams = teams.map(|teams| format!(", {} teams", teams.len())).unwrap_or_default();
            return print(&format!("{roles} roles, {assignments} assignments, {mappings} mappings{teams}: no errors"));
        }
    };
    if let Some(api) = target.api_client()? {
        let dir = dir.context("specify the definitions directory with --dir")?;
        return send(&api, &read_definitions(&dir)?).await;
    }
    let config = config::load_local(target.data_dir.as_deref(), target.config.as_deref())?
        .context("no target for the roles: specify --config, --data-dir or --url")?;
    if dir.is_none() {
        warn(&ignored_changes(&config, &[Directory::Rbac]));
    }
    let dir = dir.unwrap_or_else(|| config.rbac_dir());
    let definitions = read_definitions(&dir)?;
    if config.store.is_embedded()
        && let Some(node) = LocalAccess::find(&config.node.data_dir, TOKEN_TTL)?
    {
        return send(&node.client()?, &definitions).await;
    }
    let data = DataDir::open(&config.node.data_dir)?;
    let store = servers::store(&config, &data, &StartupStatus::new(&["store"])).await?;
    let applied = apply_to_store(store.port.as_ref(), &definitions).await;
    let recorded = if applied.is_ok() { record(store.port.as_ref()).await } else { Ok(()) };
    store.close.await;
    report(&applied?)?;
    recorded.context("the audit log has no entry of this change")
}

async fn apply_to_store(store: &dyn Store, definitions: &Definitions) -> Result<Applied> {
    let before = stored_teams(store).await?;
    let applied = apply(store, definitions).await?;
    warn(&team_warnings(store, &before, &stored_teams(store).await?).await?);
    warn(&auth::rbac::direct::kept_warnings(store, definitions).await?);
    Ok(applied)
}

fn warn(warnings: &[String]) {
    for warning in warnings {
        let _ = writeln!(std::io::stderr(), "warning: {warning}");
    }
}

fn read_definitions(dir: &Path) -> Result<Definitions> {
    let definitions = auth::rbac::definitions::read(dir)?;
    warn(&rbac_warnings::find(dir, &definitions));
    Ok(definitions)
}

/// Writes the entry of the audit log that the API would write.
pub async fn record(store: &dyn Store) -> Result<(), StoreError> {
    let now = SystemClock.now();
    let request = AuditedRequest {
        event: AuditEvent::Change,
        outcome: AuditOutcome::Succeeded,
        user: Some("operator".to_owned()),
        address: None,
        method: ApplyRbacDefinitions::METHOD.to_string(),
        route: ApplyRbacDefinitions::PATH.to_owned(),
        version: None,
        resource_type: "rbac".to_owned(),
        resource: None,
        override_reason: None,
        via: None,
        status: 200,
    };
    store.insert(&AuditEntry { id: Id::fresh(now), timestamp: now, count: 1, request_id: None, request }).await
}

async fn send(api: &ApiClient, definitions: &Definitions) -> Result<()> {
    let response = api.send(ApplyRbacDefinitions.body(definitions)).await?;
    warn(&response.warnings());
    report(&response.decode()?)
}

fn report(applied: &Applied) -> Result<()> {
    if let Some(count) = applied.managed_by_manifests {
        let advice = "`st2 apply` restores them. Manage roles with only one of the two commands";
        let _ =
            writeln!(std::io::stderr(), "warning: resources of a manifest were changed or removed ({count}); {advice}");
    }
    let teams = match (applied.teams_changed.unwrap_or(0), applied.teams_removed.unwrap_or(0)) {
        (0, 0) => String::new(),
        (changed, removed) => format!("\nteams: {changed} changed, {removed} removed"),
    };
    print(&format!(
        "roles: {} changed, {} removed\nassignments: {} added, {} removed\nmappings: {} changed, {} removed\nusers: {} \
         changed{teams}",
        applied.roles_changed,
        applied.roles_removed,
        applied.assignments_added,
        applied.assignments_removed,
        applied.mappings_changed,
        applied.mappings_removed,
        applied.users_changed
    ))
}
