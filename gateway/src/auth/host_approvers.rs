//! The people whom a policy on hosts names. They may list, read and decide its questions without any permission, because
//! only an administrator can name them. That gives them no right on the run.

use std::collections::BTreeSet;

use domain::Services;
use domain::executions::admit::hosts::protection::asking_policy;
use model::{Execution, Policy, texts};

use super::Identity;
use crate::http::Result;

/// The refs of the enabled policies on hosts that name a caller.
pub struct Mandate(BTreeSet<String>);

impl Mandate {
    pub async fn of(services: &Services, identity: &Identity) -> Result<Self> {
        let policies = services.catalog.host_policies().await?;
        let naming = policies.iter().filter(|policy| policy.is_approval() && names(policy, identity));
        Ok(Self(naming.map(|policy| policy.reference.clone()).collect()))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `true` if one of the policies asks in this execution.
    pub async fn covers(&self, services: &Services, question: &Execution) -> Result<bool> {
        if self.is_empty() {
            return Ok(false);
        }
        Ok(Box::pin(asking_policy(services, question)).await?.is_some_and(|policy| self.0.contains(&policy)))
    }
}

/// Returns `true` if a policy on hosts that names the caller asks in this execution.
pub async fn is_named(services: &Services, identity: &Identity, question: &Execution) -> Result<bool> {
    Mandate::of(services, identity).await?.covers(services, question).await
}

/// A policy without `users` and `roles` names nobody. If it has both, a person must match both.
fn names(policy: &Policy, identity: &Identity) -> bool {
    let users = texts(policy.parameters.get("users"));
    let roles = texts(policy.parameters.get("roles"));
    !(users.is_empty() && roles.is_empty())
        && (users.is_empty() || users.contains(&identity.user))
        && (roles.is_empty() || roles.iter().any(|role| identity.grants.has_role(role)))
}
