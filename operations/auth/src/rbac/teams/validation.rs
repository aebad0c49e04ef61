//! Checks of teams: each by itself, and that nothing belongs to two of them.

use model::access::team::{ALL_TEAMS, GROUP_PREFIX};
use model::host::selector::Selector;
use model::{NamePattern, PoolName, Principal, Team, Teams};

use crate::rbac::DefinitionError;

const MAX_TEAMS: usize = 1_000;
/// Maximum number of a team's packs, keys, webhooks, pools, hosts, used actions and offers, each.
const MAX_ENTRIES: usize = 100;
/// Packs on which all teams depend, or whose actions administer the installation.
const SHARED_PACKS: [&str; 4] = ["chatops", "core", "default", "packs"];
/// The webhook that dispatches any trigger.
const GENERIC_WEBHOOK: &str = "st2";

type Check = Result<(), DefinitionError>;

/// Returns the first mistake in the teams of an installation.
pub fn check_teams(teams: &Teams) -> Check {
    if teams.iter().count() > MAX_TEAMS {
        return Err(DefinitionError(format!("There can be at most {MAX_TEAMS} teams")));
    }
    for (position, team) in teams.iter().enumerate() {
        check_names(team)?;
        check_patterns(team)?;
        check_members(team)?;
        teams.iter().take(position).try_for_each(|earlier| check_separate(team, earlier))?;
        check_sharing(team, teams)?;
    }
    Ok(())
}

fn fail(team: &Team, key: &str, reason: &str) -> Check {
    Err(DefinitionError(format!("Team \"{}\": {key}: {reason}", team.name)))
}

fn is_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'))
}

fn check_names(team: &Team) -> Check {
    if team.name.parse::<PoolName>().is_err() {
        let rule = "use 1 to 63 lower-case letters, digits, hyphens and underscores, starting with a letter or digit";
        return fail(team, "name", rule);
    }
    let sizes = [
        ("packs", team.packs.len()),
        ("keys", team.keys.len()),
        ("webhooks", team.webhooks.len()),
        ("pools", team.pools.len()),
        ("hosts", team.hosts.len()),
        ("uses", team.uses.len()),
        ("offers", team.offers.len()),
    ];
    if let Some((key, _)) = sizes.into_iter().find(|(_, size)| *size > MAX_ENTRIES) {
        return fail(team, key, &format!("there can be at most {MAX_ENTRIES} entries"));
    }
    if let Some(pack) = team.packs.iter().find(|pack| !is_word(pack) || *pack == model::pack::overrides::GLOBAL) {
        return fail(team, "packs", &format!("\"{pack}\" is not a valid pack ref; name each pack, without wildcards"));
    }
    if let Some(pack) = team.packs.iter().find(|pack| SHARED_PACKS.contains(&pack.as_str())) {
        return fail(team, "packs", &format!("\"{pack}\" can't belong to a team; list its actions under `uses`"));
    }
    if let Some(text) = team.hosts.iter().find(|text| Selector::parse(text).is_none()) {
        return fail(team, "hosts", &format!("\"{text}\" must be host:NAME or group:NAME"));
    }
    match team.os_user.as_deref() {
        Some("root") => fail(team, "os_user", "root can read the data of all teams"),
        Some(user) if user.starts_with('-') || !user.split('.').all(is_word) => {
            fail(team, "os_user", &format!("\"{user}\" is not a valid user name"))
        }
        _ => Ok(()),
    }
}

fn check_patterns(team: &Team) -> Check {
    for (key, patterns) in [("keys", &team.keys), ("webhooks", &team.webhooks), ("uses", &team.uses)] {
        for pattern in patterns {
            let start = pattern.prefix().unwrap_or(pattern.as_str());
            if start.is_empty() || start.contains('*') {
                return fail(team, key, &format!("\"{pattern}\" must be a name, or the start of names followed by *"));
            }
        }
    }
    if let Some(url) = team.webhooks.iter().find(|url| url.as_str().trim_matches('/') != url.as_str()) {
        return fail(team, "webhooks", &format!("\"{url}\" must not start or end with a slash"));
    }
    if team.has_webhook(GENERIC_WEBHOOK) {
        return fail(team, "webhooks", &format!("\"{GENERIC_WEBHOOK}\" dispatches the triggers of all teams"));
    }
    Ok(())
}

fn check_members(team: &Team) -> Check {
    let is_invalid = |member: &&String| {
        Principal::parse(member).is_team()
            // Several names in one text. A distinguished name has commas too.
            || (member.contains(',') && !member.contains('=') && !member.starts_with(GROUP_PREFIX))
            || matches!(member.strip_prefix(GROUP_PREFIX).unwrap_or(member).trim(), "" | "*")
    };
    for (key, members) in
        [("maintainers", &team.maintainers), ("operators", &team.operators), ("viewers", &team.viewers)]
    {
        if let Some(member) = members.iter().find(is_invalid) {
            return fail(team, key, &format!("\"{member}\" is neither a user name nor {GROUP_PREFIX}NAME"));
        }
    }
    Ok(())
}

fn check_separate(team: &Team, other: &Team) -> Check {
    let name = &other.name;
    if team.name == *name {
        return Err(DefinitionError(format!("Team \"{name}\" is defined twice")));
    }
    if let Some(pack) = team.packs.iter().find(|pack| other.has_pack(pack)) {
        return fail(
            team,
            "packs",
            &format!("\"{pack}\" also belongs to team \"{name}\"; a pack can have only one team"),
        );
    }
    for (key, own, others) in [("keys", &team.keys, &other.keys), ("webhooks", &team.webhooks, &other.webhooks)] {
        for pattern in own {
            if let Some(taken) = others.iter().find(|taken| taken.overlaps(pattern)) {
                return fail(team, key, &format!("\"{pattern}\" overlaps \"{taken}\" of team \"{name}\""));
            }
        }
    }
    match team.os_user.as_ref().filter(|_| team.os_user == other.os_user) {
        Some(user) => fail(team, "os_user", &format!("\"{user}\" also runs the code of team \"{name}\"")),
        None => Ok(()),
    }
}

fn check_sharing(team: &Team, teams: &Teams) -> Check {
    for action in team.uses.iter().map(NamePattern::as_str) {
        let Some((pack, _)) = action.split_once('.').filter(|(pack, name)| is_word(pack) && !name.is_empty()) else {
            return fail(team, "uses", &format!("\"{action}\" must be PACK.ACTION or PACK.*"));
        };
        if pack == "packs" {
            return fail(team, "uses", &format!("\"{action}\" administers the packs of all teams"));
        }
        if let Some(Team { name, .. }) = teams.of_pack(pack).filter(|owner| owner.name != team.name) {
            return fail(
                team,
                "uses",
                &format!("\"{action}\" belongs to team \"{name}\"; list it under that team's `offers`"),
            );
        }
    }
    for (action, recipients) in &team.offers {
        if action.contains('*') || !action.split_once('.').is_some_and(|(pack, _)| team.has_pack(pack)) {
            return fail(team, "offers", &format!("\"{action}\" must be the ref of an action in the team's packs"));
        }
        if let Some(name) = recipients.iter().find(|name| *name != ALL_TEAMS && teams.get(name).is_none()) {
            return fail(team, "offers", &format!("\"{action}\" is offered to \"{name}\", which is not a team"));
        }
    }
    Ok(())
}
