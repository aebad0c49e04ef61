//! The people who decide the questions of a policy on hosts.

use std::collections::BTreeSet;

use model::{Execution, Policy, Presence, Principal, User, texts};
use store::{Query, StoreExt};

use crate::executions::admit::consents;
use crate::executions::record::kinds;
use crate::executions::wait::{approval, inquiry};
use crate::{Result, Services};

/// Returns the ref of the policy on hosts that asks in this approval, even if it is asking again after a change.
pub async fn asking_policy(services: &Services, question: &Execution) -> Result<Option<String>> {
    if let Some(asked) = kinds::protected_hosts(question) {
        return Ok(Some(asked.policy.clone()));
    }
    let is_renewal = question.coverage.as_ref().is_some_and(|coverage| !coverage.renews.is_empty());
    let Some(id) = question.parent.filter(|_| is_renewal && kinds::is_guard(question)) else { return Ok(None) };
    let Some(run) = services.store.read::<Execution>(id).await? else { return Ok(None) };
    let deciders = consents::deciders(question, &inquiry::read(services, question).await?, &run);
    let mut given = run.coverage.iter().flat_map(|coverage| &coverage.protected);
    let renewed =
        given.find(|given| run.consents().iter().any(|one| one.approval == given.approval && one.deciders == deciders));
    Ok(renewed.map(|given| given.policy.clone()))
}

/// Says why none of the people whom the policy names can decide its question. Returns `None` if somebody can, or if a
/// directory may have further members of a role.
pub(super) async fn why_nobody(services: &Services, policy: &Policy, question: &Execution) -> Result<Option<String>> {
    let users = texts(policy.parameters.get("users"));
    let roles = texts(policy.parameters.get("roles"));
    let holders = match services.rbac.rights() {
        _ if roles.is_empty() => None,
        Some(rights) => rights.role_holders(&roles).await?,
        None => return Ok(Some("it names roles, but RBAC is off".to_owned())),
    };
    let lacks_role = |user: &String| holders.as_ref().is_some_and(|holders| !holders.contains(user));
    let named = match &holders {
        _ if !users.is_empty() => users,
        Some(holders) => people_among(services, holders).await?,
        None => return Ok(None),
    };
    if named.is_empty() {
        return Ok(Some(format!("nobody has the role {}", roles.join(" or "))));
    }
    let bars_requester = policy.parameters.get("allow_requester").is_some_and(|allowed| allowed == false);
    let mut reasons = Vec::new();
    for user in &named {
        let stored = stored_user(services, user).await?;
        reasons.push(if bars_requester && approval::is_requester(question, user) {
            format!("{user} is the requester")
        } else if lacks_role(user) {
            format!("{user} doesn't have the role {}", roles.join(" or "))
        } else if stored.is_some_and(|stored| stored.is_locked_out()) {
            format!("{user} can't sign in")
        } else {
            return Ok(None);
        });
    }
    Ok(Some(reasons.join(", and ")))
}

/// Returns the users who are people. The service users of rules and sensors are left out, unless a person can sign in
/// with the same name.
async fn people_among(services: &Services, users: &BTreeSet<String>) -> Result<Vec<String>> {
    let mut people = Vec::new();
    for user in users {
        let is_service = *user == services.settings.system_user || user == Principal::SENSOR_USER;
        if !is_service || stored_user(services, user).await?.is_some_and(|it| it.presence == Some(Presence::Known)) {
            people.push(user.clone());
        }
    }
    Ok(people)
}

async fn stored_user(services: &Services, name: &str) -> Result<Option<User>> {
    Ok(services.store.find_first::<User>(&Query::eq("name", name)).await?.map(|found| found.doc))
}
