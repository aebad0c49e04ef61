//! Policies that protect hosts: who may change them, and how they are described.

use api::executions::ProtectionKind;
use api::hosts::HostPolicy;
use domain::{Denial, DomainError};
use model::host::protection::protecting;
use model::time::window::Window;
use model::{ExecutionContext, Host, Policy, Timestamp};

use crate::http::{RequestContext, Result};

/// Returns `true` if the caller may change such policies. With RBAC, an action's token never may: the actions that rules
/// start have the token of the system user, who is usually an administrator.
pub(crate) fn can_change(ctx: &RequestContext) -> bool {
    ctx.identity.is_admin() && !(ctx.identity.is_action && ctx.services().rbac.is_on())
}

/// Returns 403 if the policy protects hosts, and the caller may not change it.
pub(super) fn require_right(ctx: &RequestContext, policy: &Policy) -> Result<()> {
    if policy.host_target().is_some() && !can_change(ctx) {
        return Err(DomainError::from(Denial::host_policy(policy)).into());
    }
    Ok(())
}

/// Records in the context of a `packs.*` action that its caller may change policies on hosts. The action may then
/// install or remove packs that have such policies.
pub(crate) fn pass_on_right(ctx: &RequestContext, action: &str, context: &mut ExecutionContext) {
    if action.starts_with("packs.") && ctx.services().rbac.is_on() && can_change(ctx) {
        context.server.by_administrator.set(true);
    }
}

/// Returns the policies that protect a host, for those who may view the host.
pub(crate) fn of_host<'a>(
    policies: impl IntoIterator<Item = &'a Policy>,
    host: &Host,
    now: Timestamp,
) -> Vec<HostPolicy> {
    let show = |policy: &Policy| HostPolicy {
        policy: policy.reference.clone(),
        kind: if policy.is_window() { ProtectionKind::Window } else { ProtectionKind::Approval },
        through: policy.resource_ref.clone(),
        description: describe(policy, now),
    };
    protecting(policies, host).map(show).collect()
}

fn describe(policy: &Policy, now: Timestamp) -> String {
    let effect = if !policy.is_window() {
        format!("Runs need approval by {}.", approvers(policy))
    } else if let Ok(window) = Window::parse(&policy.parameters)
        && let Some(opening) = window.closed_until(now)
    {
        format!("Runs start only in a window, which opens on {}.", window.local_time(opening))
    } else {
        "Runs start only in a window, which is open now.".to_owned()
    };
    match model::texts(policy.parameters.get(Policy::EXEMPT)).join(", ") {
        exempt if exempt.is_empty() => effect,
        exempt => format!("{effect} Exempt: {exempt}."),
    }
}

/// Names those who may decide the approvals of a policy, such as `ana or zoe, except the requester`.
pub(crate) fn approvers(policy: &Policy) -> String {
    let any_of = |name| model::texts(policy.parameters.get(name)).join(" or ");
    let users = any_of("users");
    let roles = any_of("roles");
    let deciders = match (users.as_str(), roles.as_str()) {
        ("", "") => "anyone who may run the action".to_owned(),
        (_, "") => users,
        ("", _) => format!("someone with the role {roles}"),
        _ => format!("{users}, with the role {roles}"),
    };
    match policy.parameters.get("allow_requester").and_then(serde_json::Value::as_bool) {
        Some(false) => format!("{deciders}, except the requester"),
        _ => deciders,
    }
}
