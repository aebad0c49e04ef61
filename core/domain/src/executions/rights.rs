//! Rights of users for work that outlasts their requests, such as the tasks of a workflow that they wrote.

use std::sync::Arc;

use async_trait::async_trait;
use model::PoolName;

use crate::{Result, Services};

/// Decides what a user may do. Implemented by the node's RBAC.
#[async_trait]
pub trait UserRights: std::fmt::Debug + Send + Sync {
    async fn is_admin(&self, user: &str) -> Result<bool>;

    /// Returns `true` if the user may run the action with this ref.
    async fn can_execute(&self, user: &str, action: &str) -> Result<bool>;

    /// Returns `true` if the user may run executions in the pool.
    async fn can_use_pool(&self, user: &str, _pool: &PoolName) -> Result<bool> {
        self.is_admin(user).await
    }

    /// Returns `true` if the user may view the key of the system scope with this uid.
    async fn can_view_key(&self, user: &str, uid: &str) -> Result<bool>;
}

/// State of role-based access control. It has no default, so that nobody switches it off by omission.
#[derive(Debug, Clone)]
pub enum Rbac {
    /// Every user may do everything.
    Off,
    On(Arc<dyn UserRights>),
}

impl Rbac {
    pub fn is_on(&self) -> bool {
        matches!(self, Self::On(_))
    }
}

/// Returns `true` if roles limit a user: RBAC is enabled, and the user isn't an administrator.
pub async fn is_limited(services: &Services, user: &str) -> Result<bool> {
    match &services.rbac {
        Rbac::On(rights) => Ok(!rights.is_admin(user).await?),
        Rbac::Off => Ok(false),
    }
}

/// Returns the users whom roles limit.
pub async fn limited(services: &Services, users: &[String]) -> Result<Vec<String>> {
    let mut limited = Vec::new();
    for user in users {
        if is_limited(services, user).await? {
            limited.push(user.clone());
        }
    }
    Ok(limited)
}

/// Returns the reason why a workflow of these authors may not run an action; `None` if it may.
pub async fn task_rejection(services: &Services, authors: &[String], action: &str) -> Result<Option<String>> {
    let Rbac::On(rights) = &services.rbac else { return Ok(None) };
    for author in authors {
        if !rights.can_execute(author, action).await? {
            return Ok(Some(format!(
                "User \"{author}\", who wrote or changed the workflow, doesn't have required permission \
                 \"action_execute\" on action \"{action}\"."
            )));
        }
    }
    Ok(None)
}
