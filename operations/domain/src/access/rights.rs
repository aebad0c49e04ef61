//! Rights of users for work that outlasts their requests, such as the tasks of a workflow that they wrote.

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use model::access::rbac::GrantOrigin;
use model::{OwnedPrincipal, PoolName, Principal, Teams};

use crate::{Denial, Result, Services};

/// Decides what a user or a team may do. Implemented by the node's RBAC.
#[async_trait]
pub trait UserRights: std::fmt::Debug + Send + Sync {
    /// Returns `false` until this node knows that RBAC was turned on. It never changes back.
    fn is_enforced(&self) -> bool {
        true
    }

    /// Finds out whether RBAC was turned on, unless the store has said so within the last few seconds.
    async fn read_switch(&self) -> Result<()> {
        Ok(())
    }

    async fn is_admin(&self, principal: Principal<'_>) -> Result<bool>;

    /// Returns `true` if the principal may run the action with this ref.
    async fn can_execute(&self, principal: Principal<'_>, action: &str) -> Result<bool>;

    /// Returns `true` if the principal may change the action with this ref.
    async fn can_modify(&self, principal: Principal<'_>, _action: &str) -> Result<bool> {
        self.is_admin(principal).await
    }

    /// Returns `true` if the principal may start the action with this ref outside its window.
    async fn can_override_window(&self, principal: Principal<'_>, _action: &str) -> Result<bool> {
        self.is_admin(principal).await
    }

    /// Returns `true` if the principal may view the execution, and so read its files.
    async fn can_view_execution(
        &self,
        _: &Services,
        principal: Principal<'_>,
        _execution: &model::Execution,
    ) -> Result<bool> {
        self.is_admin(principal).await
    }

    /// Returns `true` if the principal may cancel, pause and resume the execution, as far as teams allow.
    async fn can_stop_execution(
        &self,
        _: &Services,
        principal: Principal<'_>,
        _execution: &model::Execution,
    ) -> Result<bool> {
        self.is_admin(principal).await
    }

    /// Returns `true` if the principal may view the pack with this ref, and so its configuration.
    async fn can_view_pack(&self, principal: Principal<'_>, _pack: &str) -> Result<bool> {
        self.is_admin(principal).await
    }

    /// Returns `true` if the principal may run executions in the pool.
    async fn can_use_pool(&self, principal: Principal<'_>, _pool: &PoolName) -> Result<bool> {
        self.is_admin(principal).await
    }

    /// Returns `true` if the principal may run actions on the registered host.
    async fn can_use_host(&self, principal: Principal<'_>, _host: &model::Host) -> Result<bool> {
        self.is_admin(principal).await
    }

    /// Returns `true` if the principal may take the registered host out of service.
    async fn can_maintain_host(&self, principal: Principal<'_>, _host: &model::Host) -> Result<bool> {
        self.is_admin(principal).await
    }

    /// Returns `true` if the principal may view the key of the system scope with this uid.
    async fn can_view_key(&self, principal: Principal<'_>, uid: &str) -> Result<bool>;

    /// Returns the reason why the principal may run the action; `None` if they may not.
    async fn origin(&self, principal: Principal<'_>, action: &str) -> Result<Option<GrantOrigin>> {
        Ok(self.can_execute(principal, action).await?.then_some(GrantOrigin::Role))
    }

    /// Returns the users who have one of the roles; `None` if there may be others, such as the members of a directory's group.
    async fn role_holders(&self, _roles: &[String]) -> Result<Option<BTreeSet<String>>> {
        Ok(None)
    }

    /// Drops what it has cached.
    fn refresh(&self) {}

    async fn teams(&self) -> Result<Arc<Teams>> {
        Ok(Arc::default())
    }
}

/// State of role-based access control. It has no default, so that nobody switches it off by omission.
#[derive(Debug, Clone)]
pub enum Rbac {
    /// Every user may do everything.
    Off,
    /// Roles decide, now or once they are turned on. [`Rbac::rights`] tells which.
    On(Arc<dyn UserRights>),
}

impl Rbac {
    pub fn is_on(&self) -> bool {
        self.rights().is_some()
    }

    /// Returns the rights of users; `None` while every user may do everything.
    pub fn rights(&self) -> Option<&dyn UserRights> {
        match self {
            Self::On(rights) if rights.is_enforced() => Some(&**rights),
            Self::On(_) | Self::Off => None,
        }
    }

    /// Like [`rights`](Self::rights), but fails rather than rely on an old reading of the switch. Called where work enters
    /// a node without a request.
    pub async fn current_rights(&self) -> Result<Option<&dyn UserRights>> {
        if let Self::On(rights) = self
            && !rights.is_enforced()
        {
            rights.read_switch().await?;
        }
        Ok(self.rights())
    }

    /// Makes the next decisions read the store.
    pub fn refresh(&self) {
        if let Self::On(rights) = self {
            rights.refresh();
        }
    }

    /// Returns the teams that are in effect: none if RBAC is off.
    pub async fn teams(&self) -> Result<Arc<Teams>> {
        match self {
            Self::On(rights) => rights.teams().await,
            Self::Off => Ok(Arc::default()),
        }
    }
}

/// Returns `true` if roles limit a user: RBAC is enabled, and the user isn't an administrator.
pub async fn is_limited(services: &Services, user: Principal<'_>) -> Result<bool> {
    match services.rbac.rights() {
        Some(rights) => Ok(!rights.is_admin(user).await?),
        None => Ok(false),
    }
}

/// Returns the users and teams whom roles limit.
pub async fn limited(services: &Services, users: &[OwnedPrincipal]) -> Result<Vec<OwnedPrincipal>> {
    let mut limited = Vec::new();
    for user in users {
        if is_limited(services, user.as_principal()).await? {
            limited.push(user.clone());
        }
    }
    Ok(limited)
}

/// Fails unless the user may run the action.
pub(crate) async fn require_execute(services: &Services, user: Principal<'_>, action: &str) -> Result<()> {
    let Some(rights) = services.rbac.rights() else { return Ok(()) };
    if rights.can_execute(user, action).await? {
        return Ok(());
    }
    Err(Denial::Execute { user: user.to_string(), action: action.to_owned() }.into())
}

/// Returns `true` if the user may start the action outside its window.
pub(crate) async fn can_override_window(services: &Services, user: &str, action: &str) -> Result<bool> {
    match services.rbac.rights() {
        Some(rights) => rights.can_override_window(Principal::parse(user), action).await,
        None => Ok(true),
    }
}

/// Fails unless each author of a workflow may run the action of its task.
pub(crate) async fn require_authors(services: &Services, authors: &[OwnedPrincipal], action: &str) -> Result<()> {
    let Some(rights) = services.rbac.rights() else { return Ok(()) };
    for author in authors {
        if !rights.can_execute(author.as_principal(), action).await? {
            let action = action.to_owned();
            let denial = match author.clone() {
                OwnedPrincipal::User(author) => Denial::Author { author, action },
                OwnedPrincipal::Team(team) => Denial::TeamTask { team, action },
            };
            return Err(denial.into());
        }
    }
    Ok(())
}

/// Fails unless the user could have written a task: may change its workflow, and run its action if that is known.
pub(crate) async fn require_editor(
    services: &Services,
    user: Option<&str>,
    workflow: &str,
    action: Option<&str>,
) -> Result<()> {
    let (Some(rights), Some(user)) = (services.rbac.rights(), user.map(Principal::parse)) else { return Ok(()) };
    let (permission, action) = match action {
        _ if !rights.can_modify(user, workflow).await? => ("action_modify", workflow),
        Some(action) if !rights.can_execute(user, action).await? => ("action_execute", action),
        _ => return Ok(()),
    };
    Err(Denial::Edit { user: user.to_string(), permission, action: action.to_owned() }.into())
}

/// The party whose rights permit a call, a re-run, or the control of an execution.
#[derive(Debug, Clone)]
pub enum Requester {
    /// The user needs `action_execute`.
    User(String),
    /// An administrator, who may act in the name of another user, or a command on a node's host.
    Administrator,
    /// A route has decided by its own permissions: `pack_install` runs `packs.install`, and a bulk change selects only
    /// executions that its user may re-run.
    Route,
}

impl Requester {
    /// Returns `true` for a request with the token of `squall env`.
    ///
    /// That token has administrator rights, although its user has no role that grants them. The user name alone proves
    /// nothing, because a person may have the same name.
    pub(crate) async fn is_from_node_host(&self, services: &Services, user: Option<&str>) -> Result<bool> {
        let name = super::action_token::OPERATOR;
        Ok(matches!(self, Self::Administrator)
            && user == Some(name)
            && is_limited(services, Principal::User(name)).await?)
    }

    /// Returns the user, if roles limit the request.
    pub(crate) fn user(&self) -> Option<&str> {
        match self {
            Self::User(user) => Some(user),
            Self::Administrator | Self::Route => None,
        }
    }
}
