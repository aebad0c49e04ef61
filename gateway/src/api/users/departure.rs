//! The work that a disabled or removed user leaves behind: requests, rules, approvals and API keys.

use domain::Services;
use domain::executions::admit::approval_policy;
use domain::executions::start::blocked_users;
use domain::executions::wait::inquiry;
use domain::rendering::authorship::SavedContent;
use model::{ApiKey, AuditEntry, Execution, OwnedPrincipal, Policy, Resource, Rule, Status};
use store::{Condition, Query as Find};

use crate::api::definition_warnings::with_lines;
use crate::api::inquiries::pending;
use crate::auth::passwords::find_user;
use crate::http::pages::summaries;
use crate::http::{DocumentPages, Response, Result};

/// Maximum number of pending inquiries, and of the user's unfinished executions, that are examined.
const MAX_EXECUTIONS: u64 = 500;

/// Ends the waiting requests of a user who was just blocked, and adds warnings of all that needs attention.
pub(super) async fn settle<T>(response: Response<T>, services: &Services, name: &str) -> Result<Response<T>> {
    let ended = Box::pin(blocked_users::end_requests(services, name)).await?;
    let mut lines = key_warnings(services, name).await?;
    lines.extend(approval_warnings(services, name).await?);
    services.rbac.refresh();
    lines.extend(Box::pin(content::lint::author_warnings(services, name, Find::all())).await?);
    lines.extend(rule_warnings(services, name).await?);
    let unfinished = Status::ALL.into_iter().filter(|status| !status.is_completed());
    let unfinished = Condition::In("status", unfinished.map(|status| status.as_str().into()).collect());
    let own = Find::eq("user", name).and(unfinished).and(Condition::Absent("parent")).limit(MAX_EXECUTIONS);
    let continuing = services.store.ids(Execution::COLLECTION, &own).await?;
    lines.extend(continuing.iter().map(|id| format!("Execution {id} of {name} continues unless you cancel it.")));
    let ended = ended.iter().filter(|id| !continuing.contains(id));
    lines.extend(ended.map(|id| format!("Execution {id} of {name} was waiting, and won't start.")));
    Ok(with_lines(response, lines, |more| format!("Further warnings: {more}.")))
}

/// Names the enabled keys that the user made for others.
async fn key_warnings(services: &Services, name: &str) -> Result<Vec<String>> {
    let entries = Find::eq("user", name).and(Condition::Eq("resource_type", "api_key".into()));
    let created = |entry: AuditEntry| entry.request.resource.filter(|_| entry.request.method == "POST");
    let audited = summaries(services, entries, created).await?;
    let describe = |key: ApiKey| {
        let ApiKey { id, user, created_by, enabled, .. } = key;
        let is_maker = created_by.map_or_else(|| audited.contains(&id.to_string()), |maker| maker == name);
        (is_maker && enabled && user != name).then(|| {
            format!(
                "The API key {id}, which {name} made for {user}, still works. To end it, run: st2 apikey delete {id}"
            )
        })
    };
    Ok(summaries(services, Find::all(), describe).await?)
}

async fn rule_warnings(services: &Services, name: &str) -> Result<Vec<String>> {
    let summarize = |rule: Rule| {
        let file = SavedContent::from_rule_file(&rule.pack, &rule.metadata_file);
        Some((rule.user() == name, file, rule.reference))
    };
    let mut lines = Vec::new();
    for (is_owner, file, rule) in summaries(services, Find::eq("enabled", true), summarize).await? {
        if is_owner {
            lines.push(format!("The rule {rule} of {name} keeps running until you disable it. Only the keys and pools that it uses depend on that user's roles."));
        } else if file.author(services).await? == Some(OwnedPrincipal::parse(name)) {
            lines.push(format!("The rule {rule}, which {name} saved in its pack, keeps running until you disable it."));
        }
    }
    Ok(lines)
}

async fn approval_warnings(services: &Services, name: &str) -> Result<Vec<String>> {
    let approvers = |policy: Policy| {
        let users: Vec<String> = serde_json::from_value(policy.parameters.get("users")?.clone()).ok()?;
        (policy.enabled && policy.policy_type == approval_policy::POLICY).then_some((
            policy.reference,
            policy.resource_ref,
            users,
        ))
    };
    let mut lines = Vec::new();
    for (policy, action, users) in summaries(services, Find::all(), approvers).await? {
        if was_last(services, name, &users).await? {
            lines.push(format!(
                "Nobody can approve runs of {action} now. Name another approver in the policy {policy}."
            ));
        }
    }
    let mut pages = DocumentPages::read::<Execution>(services, pending().limit(MAX_EXECUTIONS)).await?;
    while let Some(asking) = pages.next_row::<Execution>().await? {
        let users = inquiry::read(services, &asking).await?.users;
        if was_last(services, name, &users).await? {
            lines
                .push(format!("Nobody can respond to inquiry {} now. Cancel its run, and start a new one.", asking.id));
        }
    }
    Ok(lines)
}

/// Returns `true` if `users` includes the blocked user, and all others are locked out too.
async fn was_last(services: &Services, name: &str, users: &[String]) -> Result<bool> {
    if !users.iter().any(|user| user == name) {
        return Ok(false);
    }
    for other in users {
        if other != name && find_user(services, other).await?.is_none_or(|user| !user.is_locked_out()) {
            return Ok(false);
        }
    }
    Ok(true)
}
