//! Permissions of identities: those that RBAC grants, or all if RBAC is disabled.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use auth::rbac::{roles_of, stored_teams};
use auth::{Grants, Permission, Target, TtlCache};
use domain::access::rights::UserRights;
use domain::{DomainError, Rbac};
use model::{Principal, Teams};
use store::{Store, StoreError};

/// TTL of cached grants: the delay before this node sees a change of roles of which it wasn't told, such as by
/// `squall rbac apply` on another host.
const GRANT_CACHE_TTL: Duration = Duration::from_secs(5);
const MAX_CACHED_USERS: usize = 10_000;
const CACHED_TEAM_GENERATIONS: usize = 8;

/// State of RBAC: disabled, or enabled with a directory of roles.
#[derive(Debug, Clone)]
pub struct Access {
    directory: Option<Arc<Directory>>,
    /// Users see only their own executions, rules and API keys (`rbac.permission_isolation`).
    pub isolation: bool,
}

/// The store that has the roles, and what they grant to each user.
#[derive(Debug)]
struct Directory {
    store: Arc<dyn Store>,
    grants: TtlCache<String, Arc<Grants>>,
    teams: TtlCache<(), Arc<Teams>>,
}

impl Access {
    /// Disables RBAC: every check passes and everybody is an administrator.
    pub fn off() -> Self {
        Self { directory: None, isolation: false }
    }

    pub fn rbac(store: Arc<dyn Store>, isolation: bool) -> Self {
        let directory = Directory {
            store,
            grants: TtlCache::new(MAX_CACHED_USERS, GRANT_CACHE_TTL),
            teams: TtlCache::new(CACHED_TEAM_GENERATIONS, GRANT_CACHE_TTL),
        };
        Self { directory: Some(Arc::new(directory)), isolation }
    }

    pub fn enabled(&self) -> bool {
        self.directory.is_some()
    }

    /// Returns what a user's roles grant. If the store can't be read, that is an error, never a grant.
    pub async fn grants(&self, user: &str) -> Result<Arc<Grants>, StoreError> {
        let Some(directory) = &self.directory else { return Ok(Arc::new(Grants::everything())) };
        let read = async {
            let roles = roles_of(directory.store.as_ref(), user).await;
            roles.map(|roles| Arc::new(Grants::from_roles(&roles)))
        };
        directory.grants.get_or_load(user.to_owned(), read).await
    }

    /// Returns the permission checks for work without a request, such as templates and the tasks of workflows.
    pub fn for_domain(&self) -> Rbac {
        if self.enabled() { Rbac::On(Arc::new(self.clone())) } else { Rbac::Off }
    }

    async fn grants_of(&self, principal: Principal<'_>) -> Result<Arc<Grants>, StoreError> {
        self.grants(&principal.to_string()).await
    }

    async fn can_on_execution(
        &self,
        services: &domain::Services,
        principal: Principal<'_>,
        permission: Permission,
        execution: &model::Execution,
    ) -> Result<bool, DomainError> {
        let grants = self.grants_of(principal).await?;
        let target = super::authorization::find_target(services, execution).await;
        let target = target.map_err(|error| StoreError::Unavailable(error.fault))?;
        let is_hidden = self.isolation && !grants.is_admin() && execution.context.requester() != Some(principal);
        Ok(!is_hidden && grants.can_on(permission, &target))
    }

    /// Drops cached grants. Called after roles, assignments or teams changed.
    pub fn forget(&self) {
        if let Some(directory) = &self.directory {
            directory.teams.invalidate();
            directory.grants.invalidate();
        }
    }
}

#[async_trait]
impl UserRights for Access {
    fn refresh(&self) {
        self.forget();
    }

    async fn is_admin(&self, principal: Principal<'_>) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.is_admin())
    }

    async fn can_execute(&self, principal: Principal<'_>, action: &str) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.can_on(Permission::ActionExecute, &Target::action(action)))
    }

    async fn can_modify(&self, principal: Principal<'_>, action: &str) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.can_on(Permission::ActionModify, &Target::action(action)))
    }

    async fn can_override_window(&self, principal: Principal<'_>, action: &str) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.can_on(Permission::ActionOverrideWindow, &Target::action(action)))
    }

    async fn can_view_execution(
        &self,
        services: &domain::Services,
        principal: Principal<'_>,
        execution: &model::Execution,
    ) -> Result<bool, DomainError> {
        self.can_on_execution(services, principal, Permission::ExecutionView, execution).await
    }

    async fn can_stop_execution(
        &self,
        services: &domain::Services,
        principal: Principal<'_>,
        execution: &model::Execution,
    ) -> Result<bool, DomainError> {
        self.can_on_execution(services, principal, Permission::ExecutionStop, execution).await
    }

    async fn can_view_pack(&self, principal: Principal<'_>, pack: &str) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.can_on(Permission::PackView, &Target::pack(pack)))
    }

    async fn can_use_pool(&self, principal: Principal<'_>, pool: &model::PoolName) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.can_on(Permission::PoolUse, &Target::plain(pool.uid())))
    }

    async fn has_only_as_harmless(&self, principal: Principal<'_>, action: &str) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.has_only_as_harmless(action))
    }

    async fn has_only_as_shared(&self, principal: Principal<'_>, action: &str) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.has_only_as_shared(action))
    }

    async fn teams(&self) -> Result<Arc<Teams>, DomainError> {
        let Some(directory) = &self.directory else { return Ok(Arc::default()) };
        let read = async { stored_teams(directory.store.as_ref()).await.map(Arc::new) };
        Ok(directory.teams.get_or_load((), read).await?)
    }

    async fn can_view_key(&self, principal: Principal<'_>, uid: &str) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.can_on(Permission::KeyValuePairView, &Target::plain(uid)))
    }
}
