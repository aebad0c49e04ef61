//! Asks the identity provider about users who signed on there, if it gave a token for that (scope `offline_access`).

use std::sync::Arc;

use axum::BoxError;
use domain::storage::conflict_retries::ConflictRetries;
use model::{ProviderAccess, Secret, User, Versioned};
use store::{Query as Find, StoreError, StoreExt};

use super::removed_users::lock_out;
use crate::shared::Shared;

/// Asks about the users about whom no node has asked lately, and locks out those whom the provider no longer knows. Ends
/// at the first question that the provider doesn't answer.
pub async fn check(gateway: &Arc<Shared>, mut users: Vec<Versioned<User>>) -> Result<(), BoxError> {
    let (services, limits) = (&gateway.options.services, &gateway.options.limits);
    users.sort_by_key(|user| user.provider_access.as_ref().map(|access| access.asked_at));
    for mut user in users {
        let now = services.now();
        let access = user.doc.provider_access.take();
        let due = access.filter(|access| access.asked_at.saturating_add(limits.provider_check_interval) <= now);
        let Some(access) = due else { continue };
        // Only the node that writes this asks, because a provider may accept a token only once.
        user.doc.provider_access = Some(ProviderAccess { asked_at: now, ..access });
        let Some(user) = services.store.try_update(user).await? else { continue };
        // Neither a stop of the node nor a timeout must interrupt this: the next token would be lost.
        let asking = gateway.clone();
        gateway.changes.spawn(async move { ask(&asking, user).await }).await??;
    }
    Ok(())
}

async fn ask(gateway: &Shared, mut user: Versioned<User>) -> Result<(), BoxError> {
    let services = &gateway.options.services;
    let (Some(provider), Some(crypto), Some(access)) =
        (&gateway.options.auth.sso, &services.crypto, user.doc.provider_access.take())
    else {
        return Ok(());
    };
    let Ok(token) = crypto.decrypt(&access.refresh_token) else {
        tracing::warn!(user = user.name, "can't check the user with the provider: the datastore's key has changed");
        return Ok(());
    };
    match provider.refresh(&Secret::new(token)).await {
        Ok(next) => {
            let Ok(refresh_token) = crypto.encrypt(next.reveal()) else { return Ok(()) };
            user.doc.provider_access = Some(ProviderAccess { refresh_token, ..access });
            // Unless the user has signed on again, which gave a newer token.
            services.store.try_update(user).await?;
            Ok(())
        }
        Err(auth::SsoError::Refused(_)) => Ok(lock_out(gateway, user).await?),
        Err(error) => Err(format!("identity provider: {error}").into()),
    }
}

/// Admits a user who has just signed on, also after having been locked out, and keeps the token for [`check`].
pub async fn admit(gateway: &Shared, name: &str, refresh_token: Option<&Secret>) -> Result<(), StoreError> {
    let services = &gateway.options.services;
    let sealed = refresh_token.zip(services.crypto.as_ref());
    let sealed = sealed.and_then(|(token, crypto)| crypto.encrypt(token.reveal()).ok());
    let access = sealed.map(|refresh_token| ProviderAccess { refresh_token, asked_at: services.now() });
    let mut conflicts = ConflictRetries::default();
    while let Some(mut user) = services.store.find_first::<User>(&Find::eq("name", name)).await? {
        if !user.is_locked_out() && access.is_none() && user.provider_access.is_none() {
            break;
        }
        if user.is_locked_out() {
            user.doc.presence = None;
        }
        user.doc.provider_access.clone_from(&access);
        match services.store.update(user).await {
            Ok(user) => {
                gateway.publish_change::<User>(user.id);
                break;
            }
            Err(error) if error.is_stale() => conflicts.on_conflict(error)?,
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
