//! The approval policies that depend on a user.

use domain::executions::admit::approval_policy::POLICY;
use model::Policy;
use store::{Query, StoreExt};

use crate::http::{RequestContext, Result};

/// Returns a warning for each enabled policy that names a user as an approver.
pub(super) async fn warnings(ctx: &RequestContext, name: &str) -> Result<Vec<String>> {
    let policies = ctx.services().store.find_all::<Policy>(&Query::all()).await?;
    let approvals = policies.iter().filter(|policy| policy.enabled && policy.policy_type == POLICY);
    let warnings = approvals.filter_map(|policy| {
        let users = policy.parameters.get("users")?.as_array()?;
        let part = if users.len() == 1 { "the only approver" } else { "an approver" };
        let Policy { resource_ref, reference, .. } = &policy.doc;
        let is_named = users.iter().any(|user| user.as_str() == Some(name));
        is_named.then(|| format!("{name} is {part} of {resource_ref}. Name someone else in the policy {reference}."))
    });
    Ok(warnings.collect())
}
