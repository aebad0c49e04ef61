//! Finds content that has more rights than it is likely to need.

use anyhow::Result;
use api::aliases::{AliasListQuery, ListAliases};
use api::packs::{ListPacks, PackListQuery};
use api::rbac::{ListRoleAssignments, RoleAssignmentListQuery};
use api::rbac_switch::{GetRbacStatus, RbacStatusQuery};
use api::teams::{ListTeams, Team};
use api_client::IntoRequest;
use auth::rbac::{ADMIN, SYSTEM_ADMIN};
use domain::access::token_permissions;
use model::Pack;

use super::Finding;
use crate::api_client::ApiClient;
use crate::config::Config;

const TOPIC: &str = "rights";
/// The actions with which a team's operators run commands of their own over SSH.
const SSH_ACTIONS: [&str; 3] = ["core.remote", "core.remote_sudo", "core.playbook"];

pub(super) async fn check(api: &ApiClient, config: Option<&Config>) -> Vec<Finding> {
    find(api, config).await.unwrap_or_else(|error| {
        vec![Finding::note(TOPIC, format!("not checked: {error:#}"), "Try again when the node is ready.")]
    })
}

async fn find(api: &ApiClient, config: Option<&Config>) -> Result<Vec<Finding>> {
    let has_roles = api.call(GetRbacStatus.query(&RbacStatusQuery::default())).await?.enabled;
    let teams = if has_roles { api.call(ListTeams).await? } else { Vec::new() };
    let user = config.map_or_else(|| domain::Settings::default().system_user, |config| config.system.user.clone());
    let query = RoleAssignmentListQuery { user: Some(user), ..RoleAssignmentListQuery::default() };
    let roles = api.call(ListRoleAssignments.query(&query)).await?;
    let starter = match roles.iter().any(|row| [ADMIN, SYSTEM_ADMIN].contains(&row.role.as_str())) {
        _ if !has_roles => "anyone",
        true => "a rule, a schedule or an administrator",
        false => "an administrator",
    };
    let mut query = PackListQuery::default();
    query.list.page.limit = Some(-1);
    let mut findings = Vec::from_iter(unlimited_packs(&api.call(ListPacks.query(&query)).await?, &teams, starter));
    findings.extend(sample_alias(api).await?);
    findings.extend(lent_keys(&teams, config).await);
    Ok(findings)
}

fn unlimited_packs(packs: &[Pack], teams: &[Team], starter: &str) -> Option<Finding> {
    let is_unlimited = |pack: &&Pack| {
        token_permissions::listed(&pack.rest).is_none()
            && !crate::system_packs::action_metadata().any(|(bundled, _)| bundled == pack.reference)
            && pack.reference != "default"
            && !teams.iter().any(|team| team.packs.contains(&pack.reference))
    };
    let names = Vec::from_iter(packs.iter().filter(is_unlimited).map(|pack| pack.reference.as_str()));
    (!names.is_empty()).then(|| {
        Finding::warning(
            TOPIC,
            format!("the actions of these packs act as an administrator when {starter} starts them: {}", names.join(", ")),
            "Add \"permissions: [own_keys]\" and \"permissions_cover_commands: true\" to each pack.yaml. If an action needs \
             more, its error names the permission.",
        )
    })
}

async fn sample_alias(api: &ApiClient) -> Result<Option<Finding>> {
    let query = AliasListQuery { pack: Some("examples".to_owned()), ..AliasListQuery::default() };
    let aliases = api.call(ListAliases.query(&query)).await?;
    Ok(aliases.iter().find(|alias| alias.enabled && alias.action_ref == "core.remote").map(|alias| {
        Finding::warning(
            TOPIC,
            format!("the samples are registered, and their chat command {} runs anything on any host", alias.reference),
            "Unless you use them, run: st2 run packs.unload packs=examples",
        )
    }))
}

/// Reports the ways in which a team that isn't in `ssh.teams` can use the node's keys.
async fn lent_keys(teams: &[Team], config: Option<&Config>) -> Vec<Finding> {
    let is_listed = |team: &Team| config.is_some_and(|config| config.ssh.lends_credentials_to(Some(&team.name)));
    let unlisted = Vec::from_iter(teams.iter().filter(|team| !is_listed(team)));
    let mut findings = Vec::from_iter(unlisted.iter().filter_map(|team| {
        let action = SSH_ACTIONS.iter().find(|action| team.uses.iter().any(|pattern| pattern.matches(action)))?;
        Some(Finding::warning(
            TOPIC,
            format!(
                "the operators of {} can run {action} with the node's SSH keys, whatever ssh.teams says",
                team.name
            ),
            "Remove it from the team's \"uses\", and give the team's pack remote actions of its own.",
        ))
    }));
    if let Some(file) = config.and_then(|config| config.ssh.config_file.as_ref()).filter(|_| !unlisted.is_empty())
        && tokio::fs::read_to_string(file).await.is_ok_and(|text| may_lend_jump_key(&text))
    {
        findings.push(Finding::warning(
            TOPIC,
            format!("a jump host's IdentityFile in {} opens tunnels for every team, whatever ssh.teams says", file.display()),
            "To keep teams out, remove that IdentityFile, and authorize the keys of the permitted teams on the jump host.",
        ));
    }
    findings
}

fn may_lend_jump_key(ssh_config: &str) -> bool {
    let has =
        |keyword: &str| ssh_config.lines().any(|line| line.trim_start().to_ascii_lowercase().starts_with(keyword));
    has("include") || (has("proxyjump") && has("identityfile"))
}
