//! Permissions of identities: those that RBAC grants, or all if RBAC is disabled.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use auth::rbac::{roles_with_teams, stored_teams};
use auth::{Grants, Permission, Target, TtlCache};
use domain::access::rights::UserRights;
use domain::{DomainError, Rbac};
use model::access::rbac::GrantOrigin;
use model::{Principal, RbacSwitch, Resource, Team, Teams};
use store::{Store, StoreError, StoreExt};

/// TTL of cached grants: the delay before this node sees a change of roles of which it wasn't told, such as by
/// `squall rbac apply` on another host. The same holds for the switch.
const GRANT_CACHE_TTL: Duration = Duration::from_secs(5);
const MAX_CACHED_USERS: usize = 10_000;
const CACHED_GENERATIONS: usize = 8;

/// State of RBAC: disabled, enabled, or following the stored switch.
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
    /// By the [`Store::change_count`] from before they were read.
    teams_by_change: TtlCache<u64, Arc<Teams>>,
    /// `None` if the configuration has turned RBAC on.
    switch: Option<KnownSwitch>,
}

impl Directory {
    /// Returns the teams as they are stored now. Grants made from older ones would outlast a change by more than their TTL.
    async fn current_teams(&self) -> Result<Arc<Teams>, StoreError> {
        let read = async { stored_teams(self.store.as_ref()).await.map(Arc::new) };
        match self.store.change_count(Team::COLLECTION) {
            Some(count) => self.teams_by_change.get_or_load(count, read).await,
            None => read.await,
        }
    }
}

/// This node's knowledge of the stored switch. That it is on stays true, but that it is off expires.
#[derive(Debug)]
struct KnownSwitch {
    on: OnceLock<RbacSwitch>,
    recent_read: TtlCache<(), ()>,
}

impl Access {
    /// Disables RBAC: every check passes and everybody is an administrator.
    pub fn off() -> Self {
        Self { directory: None, isolation: false }
    }

    pub fn rbac(store: Arc<dyn Store>, isolation: bool) -> Self {
        Self::new(store, isolation, None)
    }

    /// Enables RBAC as soon as the store has the switch.
    pub fn switched(store: Arc<dyn Store>, isolation: bool) -> Self {
        let recent_read = TtlCache::new(CACHED_GENERATIONS, GRANT_CACHE_TTL);
        Self::new(store, isolation, Some(KnownSwitch { on: OnceLock::new(), recent_read }))
    }

    fn new(store: Arc<dyn Store>, isolation: bool, switch: Option<KnownSwitch>) -> Self {
        let directory = Directory {
            store,
            grants: TtlCache::new(MAX_CACHED_USERS, GRANT_CACHE_TTL),
            teams: TtlCache::new(CACHED_GENERATIONS, GRANT_CACHE_TTL),
            teams_by_change: TtlCache::new(CACHED_GENERATIONS, GRANT_CACHE_TTL),
            switch,
        };
        Self { directory: Some(Arc::new(directory)), isolation }
    }

    /// Returns `true` if RBAC is on, as of the last reading of the switch. Authenticating a request renews that.
    pub fn enabled(&self) -> bool {
        let is_on = |directory: &Directory| directory.switch.as_ref().is_none_or(|switch| switch.on.get().is_some());
        self.directory.as_deref().is_some_and(is_on)
    }

    /// Returns the state that the configuration prescribes; `None` if the switch decides.
    pub fn configured(&self) -> Option<bool> {
        self.directory.as_ref().map_or(Some(false), |directory| directory.switch.is_none().then_some(true))
    }

    /// Returns the switch, if this node follows it and it is on. Fails if it was last seen off too long ago, and the store
    /// can't be read.
    pub async fn switch(&self) -> Result<Option<&RbacSwitch>, StoreError> {
        let Some(Directory { store, switch: Some(known), .. }) = self.directory.as_deref() else { return Ok(None) };
        if known.on.get().is_none() {
            let read = async {
                if let Some(stored) = store.read::<RbacSwitch>(RbacSwitch::only_id()).await? {
                    known.on.get_or_init(|| stored.doc);
                }
                Ok::<_, StoreError>(())
            };
            known.recent_read.get_or_load((), read).await?;
        }
        Ok(known.on.get())
    }

    /// Returns the directory if RBAC is on.
    async fn enforced(&self) -> Result<Option<&Directory>, StoreError> {
        self.switch().await?;
        Ok(self.directory.as_deref().filter(|_| self.enabled()))
    }

    /// Returns what a user's roles grant. If the store can't be read, that is an error, never a grant.
    pub async fn grants(&self, user: &str) -> Result<Arc<Grants>, StoreError> {
        let Some(directory) = self.enforced().await? else { return Ok(Arc::new(Grants::everything())) };
        let read = async {
            let teams = Box::pin(directory.current_teams()).await?;
            let roles = roles_with_teams(directory.store.as_ref(), user, &teams).await;
            roles.map(|roles| Arc::new(Grants::from_roles(&roles)))
        };
        directory.grants.get_or_load(user.to_owned(), read).await
    }

    /// Returns the permission checks for work without a request, such as templates and the tasks of workflows.
    pub fn for_domain(&self) -> Rbac {
        if self.directory.is_some() { Rbac::On(Arc::new(self.clone())) } else { Rbac::Off }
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
        let is_own = execution.context.requester() == Some(principal);
        if permission == Permission::ExecutionStop && !is_own && stops_only_by_share(&grants, execution) {
            return Ok(false);
        }
        let is_hidden = self.isolation && !grants.is_admin() && !is_own;
        Ok(!is_hidden && grants.can_on(permission, &target))
    }

    /// Drops cached grants. Called after roles, assignments, teams or the switch changed.
    pub fn forget(&self) {
        if let Some(directory) = &self.directory {
            directory.teams.invalidate();
            directory.grants.invalidate();
            if let Some(switch) = &directory.switch {
                switch.recent_read.invalidate();
            }
        }
    }
}

/// Returns `true` if nothing but shares would permit stopping the execution. These cover only the user's own.
fn stops_only_by_share(grants: &Grants, execution: &model::Execution) -> bool {
    let (shared, others): (Vec<&str>, Vec<&str>) =
        execution.governing_actions().partition(|action| grants.origin(action) == Some(GrantOrigin::Share));
    !shared.is_empty() && !grants.can_on(Permission::ExecutionStop, &Target::any_action(others))
}

#[async_trait]
impl UserRights for Access {
    fn is_enforced(&self) -> bool {
        self.enabled()
    }

    async fn read_switch(&self) -> Result<(), DomainError> {
        self.switch().await?;
        Ok(())
    }

    async fn origin(&self, principal: Principal<'_>, action: &str) -> Result<Option<GrantOrigin>, DomainError> {
        Ok(self.grants_of(principal).await?.origin(action))
    }

    async fn role_holders(&self, roles: &[String]) -> Result<Option<BTreeSet<String>>, DomainError> {
        let Some(directory) = self.enforced().await? else { return Ok(None) };
        Ok(auth::rbac::stored::role_holders(directory.store.as_ref(), roles).await?)
    }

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

    async fn can_use_host(&self, principal: Principal<'_>, host: &model::Host) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.can_on(Permission::HostUse, &Target::host(host)))
    }

    async fn can_maintain_host(&self, principal: Principal<'_>, host: &model::Host) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.can_on(Permission::HostMaintain, &Target::host(host)))
    }

    async fn teams(&self) -> Result<Arc<Teams>, DomainError> {
        let Some(directory) = self.enforced().await? else { return Ok(Arc::default()) };
        let read = async { stored_teams(directory.store.as_ref()).await.map(Arc::new) };
        Ok(directory.teams.get_or_load((), read).await?)
    }

    async fn can_view_key(&self, principal: Principal<'_>, uid: &str) -> Result<bool, DomainError> {
        Ok(self.grants_of(principal).await?.can_on(Permission::KeyValuePairView, &Target::plain(uid)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn teams_are_read_once_for_all_users_and_again_after_a_change() {
        let store = Arc::new(store::SqliteStore::temporary().await.unwrap());
        let access = Access::rbac(store.clone(), false);
        let directory = access.directory.as_deref().unwrap();
        let first = directory.current_teams().await.unwrap();
        assert!(Arc::ptr_eq(&first, &directory.current_teams().await.unwrap()));

        let team = serde_json::json!({"id": Team::derive_id("db"), "name": "db", "packs": ["db"], "viewers": ["ana"]});
        store.insert(&serde_json::from_value::<Team>(team).unwrap()).await.unwrap();
        assert!(access.grants("ana").await.unwrap().can_on(Permission::PackView, &Target::pack("db")));
    }
}
