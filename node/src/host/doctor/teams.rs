//! Checks what separates the code of each team from that of the others.

use api::teams::{ListTeams, Team};
use runners::process::SystemUser;
use runners::remote::options::SshOptions;

use super::Finding;
use crate::api_client::ApiClient;

const TOPIC: &str = "teams";

/// Returns a finding for each team. `shared_users` run the code of packs without a team.
pub(super) async fn check(api: &ApiClient, shared_users: &[String], ssh: Option<&SshOptions>) -> Vec<Finding> {
    let teams = match api.call(ListTeams).await {
        Ok(teams) => teams,
        Err(error) => {
            return vec![Finding::note(TOPIC, format!("not checked: {error:#}"), "Try again when the node is ready.")];
        }
    };
    let mut findings = Vec::new();
    for team in teams.iter().filter(|team| !team.packs.is_empty()) {
        findings.push(match SystemUser::of_team(team.os_user.clone(), false).await {
            Ok(_) => separation(team, &teams, shared_users),
            Err(error) => Finding::warning(
                TOPIC,
                format!("the code of {} can't run on this host: {error}", team.name),
                "Each node that runs or installs its packs needs root, and that user: useradd --system --create-home NAME.",
            ),
        });
    }
    findings.extend(teams.iter().filter_map(|team| node_keys(team, ssh?)));
    findings
}

/// Warns of the two ways in which a team outside `ssh.teams` can still use the node's keys.
fn node_keys(team: &Team, ssh: &SshOptions) -> Option<Finding> {
    let name = &team.name;
    if ssh.lends_credentials_to(Some(name)) {
        return None;
    }
    let remote = team.uses.iter().find(|used| {
        used.matches("core.remote") || used.matches("core.remote_sudo") || used.as_str().starts_with("linux.")
    });
    let has_keys = ssh.key_file.is_some() || ssh.config_file.is_some();
    match remote.filter(|_| has_keys) {
        Some(used) => Some(Finding::warning(
            TOPIC,
            format!(
                "{name} isn't in ssh.teams, but its members can log in with the node's keys by running {used} themselves"
            ),
            "Remove it from the team's uses, or give the hosts stored keys and remove the node's key from them.",
        )),
        None => ssh.config_file.as_ref().map(|file| {
            Finding::note(
                TOPIC,
                format!(
                    "{name} isn't in ssh.teams, but can tunnel through jump hosts that have an IdentityFile in {}",
                    file.display()
                ),
                "Limit those tunnels with PermitOpen on the jump hosts.",
            )
        }),
    }
}

fn separation(team: &Team, teams: &[Team], shared_users: &[String]) -> Finding {
    let name = &team.name;
    let others = || teams.iter().filter(|other| other.name != *name);
    let is_own = |user: &&String| !shared_users.contains(user) && others().all(|other| other.os_user != team.os_user);
    if let Some(user) = team.os_user.as_ref().filter(is_own) {
        return Finding::ok(TOPIC, format!("the code of {name} runs as {user}"));
    }
    let reach = "it can read that user's files and SSH keys, use its sudo rights, and stop its other actions; if that is \
                 the node's own user, it can read every team's secrets";
    let advice = "Give the team an os_user that nobody else has.";
    match team.pools.iter().find(|pool| !pool.is_default() && others().all(|other| !other.pools.contains(pool))) {
        Some(pool) => Finding::note(
            TOPIC,
            format!("{name} has the pool {pool}, but its builds and its code outside that pool share a user: {reach}"),
            advice,
        ),
        None => {
            Finding::warning(TOPIC, format!("the code of {name} shares its user with other packs: {reach}"), advice)
        }
    }
}
