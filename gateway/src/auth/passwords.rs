//! Checks of passwords. One source decides about each name: the store if it has the user's password, otherwise the
//! configured backend.

use std::time::Duration;

use auth::backend::FileUsers;
use auth::backend::stored::{PasswordHasher, check_password};
use auth::{AuthBackend, AuthenticatedUser, BackendError, TtlCache};
use domain::Services;
use model::{Account, User, Versioned};
use store::{Query as Find, StoreError, StoreExt};

use super::AuthMode;
use super::sign_out::revoke_outdated_tokens;
use crate::http::{ApiError, Result};
use crate::shared::Shared;

pub(super) const UNCHECKED: &str = "Passwords can't be checked at the moment.";
const IN_USE_TTL: Duration = Duration::from_secs(60);

impl From<BackendError> for ApiError {
    fn from(error: BackendError) -> Self {
        Self::unavailable(UNCHECKED).detail(error)
    }
}

#[derive(Debug)]
pub struct StoredPasswords {
    hasher: PasswordHasher,
    /// `true` if the store decides about any user's password.
    is_in_use: TtlCache<(), bool>,
}

impl Default for StoredPasswords {
    fn default() -> Self {
        Self { hasher: PasswordHasher::default(), is_in_use: TtlCache::new(8, IN_USE_TTL) }
    }
}

impl StoredPasswords {
    /// Returns the hash of a user's new password; 400 if it breaks a rule.
    pub async fn hash_new(&self, user: &str, password: &str) -> Result<String> {
        check_password(user, password).map_err(|error| ApiError::bad_request(error).field("password"))?;
        Ok(self.hasher.hash(password).await?)
    }

    /// Takes as long as a wrong stored password does, so that response times don't reveal who has one.
    async fn imitate_check(&self, services: &Services) -> Result<()> {
        let read = async {
            let users = services.store.find_all::<User>(&Find::all()).await;
            users.map(|users| users.iter().any(|user| user.account.is_managed || user.account.password_hash.is_some()))
        };
        if self.is_in_use.get_or_load((), read).await? {
            self.hasher.verify(None, "").await?;
        }
        Ok(())
    }
}

/// A user who has given the right password.
#[derive(Debug)]
pub struct Verified {
    pub user: AuthenticatedUser,
    /// The account when the check began.
    account: Account,
}

impl Verified {
    /// Returns `true` if the check still proves that the caller is this user, who was read afterwards.
    pub fn holds_for(&self, user: &User) -> bool {
        let (then, now) = (&self.account, &user.account);
        (then.is_managed, then.session_generation) == (now.is_managed, now.session_generation)
    }
}

/// Returns `None` if the password is wrong, or the user can't log in with any.
pub(super) async fn check(
    gateway: &Shared,
    backend: &dyn AuthBackend,
    name: &str,
    password: &str,
) -> Result<Option<Verified>> {
    let (services, passwords) = (&gateway.options.services, &gateway.passwords);
    let user = find_user(services, name).await?;
    let mut account = user.as_ref().map(|user| user.account.clone()).unwrap_or_default();
    let (mut is_stored, mut is_present) = (account.is_managed, true);
    if let Some(user) = user.filter(|user| !user.account.file_stamps.is_empty())
        && let Some(file) = backend.file_users().await?
    {
        account = follow_file(gateway, user, &file).await?.doc.account;
        (is_stored, is_present) = (account.password_hash.is_some(), file.contains_key(name));
    }
    if is_stored {
        let hash = account.password_hash.as_deref().filter(|_| is_present && account.block.is_none());
        if passwords.hasher.verify(hash, password).await? {
            return Ok(Some(Verified { user: AuthenticatedUser::without_groups(name), account }));
        }
        // Other names take this time too. No other server gets to see the password.
        if matches!(backend.file_users().await, Ok(Some(_))) {
            drop(backend.authenticate(name, password).await);
        }
        return Ok(None);
    }
    if let Some(user) = backend.authenticate(name, password).await?
        && !is_managed_name(services, &user.name).await?
    {
        if user.name != name {
            account = find_user(services, &user.name).await?.map(|user| user.doc.account).unwrap_or_default();
        }
        if !account.is_managed && account.block.is_none() {
            return Ok(Some(Verified { user, account }));
        }
    }
    passwords.imitate_check(services).await.map(|()| None)
}

pub async fn find_user(services: &Services, name: &str) -> Result<Option<Versioned<User>>, StoreError> {
    services.store.find_first::<User>(&Find::eq("name", name)).await
}

/// Returns `true`, and logs it, if a name from a backend, proxy or provider is that of an added user, in any case.
pub(super) async fn is_managed_name(services: &Services, name: &str) -> Result<bool, StoreError> {
    let is_managed = find_user(services, &name.to_lowercase()).await?.is_some_and(|user| user.account.is_managed);
    if is_managed {
        tracing::warn!(user = name, "rejected an external login: the name belongs to a user who was added in Squall");
    }
    Ok(is_managed)
}

/// Returns the users of this node's password file; `None` if it uses none.
pub async fn file_users(gateway: &Shared) -> Result<Option<FileUsers>, BackendError> {
    match &gateway.options.auth.mode {
        AuthMode::Standalone(backend) => backend.file_users().await,
        AuthMode::Proxy => Ok(None),
    }
}

/// Lets an account [take note](Account::observe_file) of the user's line in this node's password file.
pub fn observe_file(services: &Services, user: &mut User, file: &FileUsers) {
    if let Some(stamp) = file.get(&user.name) {
        user.account.observe_file(services.nodes.as_ref().map_or("", |nodes| nodes.name()), *stamp);
    }
}

/// Like [`observe_file`], but stores what has changed.
pub async fn follow_file(
    gateway: &Shared,
    mut user: Versioned<User>,
    file: &FileUsers,
) -> Result<Versioned<User>, StoreError> {
    let (services, before) = (&gateway.options.services, user.account.clone());
    observe_file(services, &mut user.doc, file);
    if user.account == before {
        return Ok(user);
    }
    let user = services.store.update(user).await?;
    gateway.publish_change::<User>(user.id);
    if user.account.session_generation != before.session_generation {
        tracing::info!(user = user.name, "the user's line in the password file has changed, and applies again");
        revoke_outdated_tokens(gateway, &user).await;
    }
    Ok(user)
}
