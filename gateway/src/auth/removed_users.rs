//! Locks out users who were removed from the password file, the directory service or the identity provider.
//!
//! The backend is asked at intervals about all users who have a valid token or an API key. A user whom it once knew, and
//! whom no node has found there for a while, loses all tokens, and every node rejects the user's API keys. Users whom it
//! never knew, such as service accounts that only have API keys, are left alone. [`provider_check`] decides about users
//! who signed on at a provider that can be asked.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use auth::AuthBackend;
use axum::BoxError;
use model::{ApiKey, Key, Presence, Resource, Timestamp, Token, User, Versioned};
use store::{Condition, Query as Find, StoreError, StoreExt};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::sign_out::revoke_tokens;
use super::{AuthMode, passwords, provider_check};
use crate::shared::Shared;

const CHECK_TIMEOUT: Duration = Duration::from_secs(60);
/// Number of intervals for which a user must be missing. Meanwhile, a new password file can reach all nodes.
const MISSING_INTERVALS: u32 = 3;
/// Maximum number of users that are checked.
const MAX_USERS: u64 = 100_000;
/// Number of users that the backend is asked about at a time.
const MAX_BATCH_USERS: usize = 500;

/// Checks the users until `cancel`.
pub async fn run(gateway: &Arc<Shared>, cancel: &CancellationToken) {
    let auth = &gateway.options.auth;
    let backend = match &auth.mode {
        AuthMode::Standalone(backend) => Some(backend.as_ref()),
        AuthMode::Proxy => None,
    };
    if !auth.enabled || (backend.is_none() && auth.sso.is_none()) {
        return;
    }
    let interval = gateway.options.limits.user_check_interval;
    let mut pause = interval;
    while cancel.run_until_cancelled(sleep(pause)).await.is_some() {
        let started = Instant::now();
        match cancel.run_until_cancelled(timeout(CHECK_TIMEOUT, check(gateway, backend))).await {
            Some(Ok(Err(error))) => tracing::warn!(%error, "can't check for removed users"),
            Some(Err(_)) => tracing::warn!("can't check for removed users: timed out"),
            Some(Ok(Ok(()))) | None => {}
        }
        // A directory with many users gets time for others.
        pause = interval.max(started.elapsed() * 4);
    }
}

/// Checks all users with credentials. What the backend says doesn't depend on whether the provider answers.
async fn check(gateway: &Arc<Shared>, backend: Option<&dyn AuthBackend>) -> Result<(), BoxError> {
    let users = users_with_credentials(gateway).await?;
    follow_file(gateway, &users).await?;
    let (signed_on, mut others): (Vec<_>, Vec<_>) = users.into_iter().partition(|user| user.provider_access.is_some());
    others.retain(|user| !user.account.is_managed);
    let (signed_on, others) = tokio::join!(provider_check::check(gateway, signed_on), ask(gateway, backend, &others));
    signed_on.and(others)
}

/// Drops the stored passwords of users whose lines in the password file have changed.
async fn follow_file(gateway: &Shared, users: &[Versioned<User>]) -> Result<(), StoreError> {
    let replaced: Vec<_> = users.iter().filter(|user| !user.account.file_stamps.is_empty()).cloned().collect();
    // `ask` reports a file that can't be read.
    if !replaced.is_empty()
        && let Ok(Some(file)) = passwords::file_users(gateway).await
    {
        for user in replaced {
            if let Err(error) = passwords::follow_file(gateway, user, &file).await
                && !error.is_stale()
            {
                return Err(error);
            }
        }
    }
    Ok(())
}

/// Returns the users in another order each time, so that a check that takes too long doesn't always miss the same ones.
async fn users_with_credentials(gateway: &Shared) -> Result<Vec<Versioned<User>>, StoreError> {
    let services = &gateway.options.services;
    let valid = Find::filter(Condition::Gt("expiry", services.now().into()));
    let tokens = services.store.distinct(Token::COLLECTION, "user", &valid, MAX_USERS).await?;
    let keys = services.store.distinct(ApiKey::COLLECTION, "user", &Find::all(), MAX_USERS).await?;
    let names: HashSet<Key> = tokens.into_iter().chain(keys).collect();
    let names: Vec<Key> = names.into_iter().collect();
    let mut users = Vec::new();
    for names in names.chunks(MAX_BATCH_USERS) {
        users.extend(services.store.find_all::<User>(&Find::filter(Condition::In("name", names.to_vec()))).await?);
    }
    Ok(users)
}

/// Asks the password backend about users, if it can tell them.
async fn ask(gateway: &Shared, backend: Option<&dyn AuthBackend>, users: &[Versioned<User>]) -> Result<(), BoxError> {
    let Some(backend) = backend else { return Ok(()) };
    let patience = gateway.options.limits.user_check_interval * MISSING_INTERVALS;
    for users in users.chunks(MAX_BATCH_USERS) {
        let names: Vec<String> = users.iter().map(|user| user.name.clone()).collect();
        let Some(known) = backend.find_users(&names).await? else { return Ok(()) };
        for user in users {
            let now = gateway.options.services.now();
            let presence = next_presence(user.presence, known.contains(&user.name), now, patience);
            if presence == Some(Presence::Removed) && !user.is_locked_out() {
                lock_out(gateway, user.clone()).await?;
            } else if presence != user.presence {
                set_presence(gateway, user.clone(), presence).await?;
            }
        }
    }
    Ok(())
}

/// Decides about a user whom this node's backend knows or doesn't know.
fn next_presence(before: Option<Presence>, is_known: bool, now: Timestamp, patience: Duration) -> Option<Presence> {
    match before {
        _ if is_known => Some(Presence::Known),
        Some(Presence::Known) => Some(Presence::MissingSince(now)),
        Some(Presence::MissingSince(since)) if since.saturating_add(patience) <= now => Some(Presence::Removed),
        unchanged => unchanged,
    }
}

/// Makes all credentials of a user invalid, unless the user was changed meanwhile.
pub async fn lock_out(gateway: &Shared, user: Versioned<User>) -> Result<(), StoreError> {
    let name = user.name.clone();
    if set_presence(gateway, user, Some(Presence::Removed)).await? {
        tracing::warn!(user = name, "the user was removed and is locked out");
        revoke_tokens(gateway, &name).await?;
    }
    Ok(())
}

/// Notes that the backend knows a user who has just logged in, and lets a user who was locked out use API keys again.
pub async fn admit(gateway: &Shared, name: &str) -> Result<(), StoreError> {
    match gateway.options.services.store.find_first::<User>(&Find::eq("name", name)).await? {
        Some(user) if user.presence != Some(Presence::Known) => {
            set_presence(gateway, user, Some(Presence::Known)).await.map(drop)
        }
        _ => Ok(()),
    }
}

/// Stores whether a user is there, and tells all nodes. Returns `false` if the user was changed meanwhile: then the next
/// check decides.
async fn set_presence(gateway: &Shared, mut user: Versioned<User>, to: Option<Presence>) -> Result<bool, StoreError> {
    user.doc.presence = to;
    let Some(user) = gateway.options.services.store.try_update(user).await? else { return Ok(false) };
    gateway.publish_change::<User>(user.id);
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_users_whom_no_node_knows_are_removed() {
        const PATIENCE: Duration = Duration::from_secs(60);
        let at = |seconds: i64| Timestamp::from_micros(seconds * 1_000_000);
        // A new user is in the password file of one node first, and asked for by two.
        let mut presence = None;
        for (seconds, is_known) in [(0, false), (1, true), (2, false), (21, true), (22, false), (81, false)] {
            presence = next_presence(presence, is_known, at(seconds), PATIENCE);
            assert_ne!(presence, Some(Presence::Removed), "{seconds}");
        }
        presence = next_presence(presence, false, at(82), PATIENCE);
        assert_eq!(presence, Some(Presence::Removed));
        assert_eq!(next_presence(presence, false, at(200), PATIENCE), presence);
        assert_eq!(next_presence(presence, true, at(200), PATIENCE), Some(Presence::Known));
        assert_eq!(next_presence(None, false, at(200), PATIENCE), None);
    }
}
