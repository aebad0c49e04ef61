//! Checks what separates the code of each team from that of the others.

use api::teams::{ListTeams, Team};
use runners::process::SystemUser;

use super::Finding;
use crate::api_client::ApiClient;

const TOPIC: &str = "teams";

/// Returns a finding for each team. `shared_users` run the code of packs without a team.
pub(super) async fn check(api: &ApiClient, shared_users: &[String]) -> Vec<Finding> {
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
    findings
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
