//! The datastore of key-value pairs.

pub(crate) mod quota;

use std::time::Duration;

use api::keys::KeyValuePair;
use expr::{KeyLookup, KeyRequest};
use model::resource::to_object;
use model::{Id, KeyValue, Object, Principal, Scope, Versioned};
use serde_json::Value;
use store::{Batch, Condition, Order, Query, StoreExt, WriteOutcome};

use crate::secrets::crypto::Crypto;
use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::triggers::{self, NewTriggerInstance};
use crate::{DomainError, Result, Services};

/// The user on whose behalf a key is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DatastoreCaller<'a> {
    /// The user whose keys `st2kv.user` reads.
    pub user: Principal<'a>,
    /// Set if an administrator wrote the template, as in a pack's configuration: then no role limits it.
    pub trusted: bool,
}

/// Looks a key up for a template or expression. A missing key is reported as absent to every user, because templates
/// refer to optional keys. Only the names of a team are refused either way, so that others can't tell which exist.
pub async fn lookup(services: &Services, reader: DatastoreCaller<'_>, request: &KeyRequest) -> Result<KeyLookup> {
    let pair = get(services, request.scope, &reader.user.to_string(), &request.name).await?;
    if let Some(rights) = services.rbac.rights()
        && request.scope == Scope::System
        && !reader.trusted
        && (pair.is_some() || rights.teams().await?.of_key(&request.name).is_some())
    {
        let uid = KeyValue::uid_of(Scope::System, &request.name);
        if !rights.can_view_key(reader.user, &uid).await? {
            return Ok(KeyLookup::Refused(format!(
                "User \"{}\" doesn't have required permission \"key_value_pair_view\" on resource \"{uid}\"",
                reader.user
            )));
        }
    }
    Ok(pair.map_or(KeyLookup::Absent, |pair| KeyLookup::Value { secret: pair.doc.secret, value: pair.doc.value }))
}

#[derive(Debug, Clone, Default)]
pub struct KeyValueInput {
    pub value: String,
    pub description: Option<String>,
    /// Encrypt the value.
    pub secret: bool,
    /// `value` is already encrypted; its signature is verified.
    pub encrypted: bool,
    pub ttl: Option<Duration>,
    /// Condition on the stored pair. If it doesn't hold, the result is [`DomainError::Superseded`].
    pub expected: Precondition,
}

/// Condition that the stored pair must meet for a change.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Precondition {
    #[default]
    Anything,
    Revision(u64),
    Nothing,
}

impl Precondition {
    fn check(self, found: Option<&Versioned<KeyValue>>) -> Result<()> {
        let holds = match self {
            Self::Anything => true,
            Self::Revision(rev) => found.is_some_and(|found| found.rev == rev),
            Self::Nothing => found.is_none(),
        };
        let lost = || DomainError::Superseded("The key was changed by another request at the same time.".to_owned());
        holds.then_some(()).ok_or_else(lost)
    }
}

fn by_name(scope: Scope, stored_name: &str) -> Query {
    Query::eq("scope", scope.as_str()).and(Condition::Eq("name", stored_name.into()))
}

/// Returns the pair, unless it is absent or expired.
pub async fn get(services: &Services, scope: Scope, user: &str, name: &str) -> Result<Option<Versioned<KeyValue>>> {
    let found =
        services.store.find_first::<KeyValue>(&by_name(scope, &KeyValue::stored_name(scope, user, name))).await?;
    Ok(found.filter(|pair| !pair.is_expired(services.now())))
}

/// Creates or replaces a pair, and dispatches the key-value triggers. Fails if a user's pairs would take more than they
/// may.
pub async fn set(
    services: &Services,
    scope: Scope,
    user: &str,
    name: &str,
    input: KeyValueInput,
) -> Result<Versioned<KeyValue>> {
    if name.is_empty() || (scope == Scope::User && user.is_empty()) {
        return Err(DomainError::Invalid("A valid user must be specified for user key ref.".to_owned()));
    }
    let stored_name = KeyValue::stored_name(scope, user, name);
    let value = stored_value(services, name, &input)?;
    let mut races = ConflictRetries::default();
    loop {
        let now = services.now();
        let old = services.store.find_first::<KeyValue>(&by_name(scope, &stored_name)).await?;
        input.expected.check(old.as_ref().filter(|old| !old.is_expired(now)))?;
        let pair = KeyValue {
            id: old.as_ref().map_or_else(|| Id::fresh(now), |old| old.id),
            uid: KeyValue::uid_of(scope, &stored_name),
            name: stored_name.clone(),
            description: input.description.clone(),
            value: value.clone(),
            secret: input.secret || input.encrypted,
            scope,
            expire_timestamp: input.ttl.filter(|ttl| !ttl.is_zero()).map(|ttl| now.saturating_add(ttl)),
        };
        let replaced = old.as_deref().filter(|old| !old.is_expired(now));
        let reservation = quota::reserve(services, user, replaced, &pair).await?;
        let mut batch = Batch::new();
        batch.put(old.as_ref(), &pair);
        // If another request changed the pair first, the next attempt fails if the caller expects a revision.
        if races.commit(&*services.store, batch, is_overtaken).await? {
            drop(reservation);
            let rev = old.as_ref().map_or(1, |old| old.rev + 1);
            // An expired pair counts as deleted, so the new one is reported as created.
            let old = old.filter(|old| !old.is_expired(now)).map(|old| old.doc);
            on_written(services, old.as_ref(), &pair).await;
            return Ok(Versioned { rev, doc: pair });
        }
    }
}

fn stored_value(services: &Services, name: &str, input: &KeyValueInput) -> Result<String> {
    if !input.secret && !input.encrypted {
        return Ok(input.value.clone());
    }
    let crypto = crypto(services, name)?;
    if input.encrypted {
        crypto.decrypt(&input.value).map_err(|_| {
            DomainError::Invalid(format!(
                "Failed to verify the integrity of the provided value for key \"{name}\". Ensure that the value is \
                 encrypted with the correct key and not corrupted."
            ))
        })?;
        return Ok(input.value.clone());
    }
    crypto.encrypt(&input.value).map_err(|error| DomainError::Invalid(error.to_string()))
}

/// Deletes a pair. Returns `false` if there was none.
pub async fn delete(services: &Services, scope: Scope, user: &str, name: &str, expected: Precondition) -> Result<bool> {
    let pair = get(services, scope, user, name).await?;
    expected.check(pair.as_ref())?;
    let Some(pair) = pair else { return Ok(false) };
    let mut batch = Batch::new();
    batch.delete::<KeyValue>(pair.id, (expected != Precondition::Anything).then_some(pair.rev));
    if services.store.commit(batch).await?.first() != Some(&WriteOutcome::Deleted) {
        return Ok(false);
    }
    on_deleted(services, &pair).await;
    Ok(true)
}

/// Selects the pairs of a scope that are listed, sorted by name.
#[derive(Debug, Clone, Default)]
pub struct KeyFilter<'a> {
    /// Owner of the pairs, in the user scope.
    pub user: &'a str,
    pub prefix: Option<&'a str>,
    pub name: Option<&'a str>,
    pub ids: Option<&'a [Id]>,
    /// Further conditions on the stored pairs.
    pub conditions: &'a [Condition],
    pub descending: bool,
    /// Maximum number of pairs; all if absent.
    pub limit: Option<u64>,
    pub offset: u64,
}

/// Returns a page of a scope's pairs. Skips expired pairs, which the garbage collector hasn't deleted yet.
pub async fn list(services: &Services, scope: Scope, listing: &KeyFilter<'_>) -> Result<Vec<KeyValue>> {
    let stored = |name: &str| KeyValue::stored_name(scope, listing.user, name);
    let mut query =
        Query::eq("scope", scope.as_str()).and(Condition::Prefix("name", stored(listing.prefix.unwrap_or_default())));
    if let Some(name) = listing.name {
        query = query.and(Condition::Eq("name", stored(name).into()));
    }
    if let Some(ids) = listing.ids {
        query = query.and(Condition::IdIn(ids.to_vec()));
    }
    query.conds.extend_from_slice(listing.conditions);
    let order = if listing.descending { Order::Desc("name") } else { Order::Asc("name") };
    let live = Condition::NotLt("expire_timestamp", (services.now().as_micros() + 1).into());
    let page = Query { limit: listing.limit, ..query.and(live).order(order).offset(listing.offset) };
    Ok(services.store.find_all::<KeyValue>(&page).await?.into_iter().map(|pair| pair.doc).collect())
}

pub fn decrypt_value(services: &Services, pair: &KeyValue) -> Result<String> {
    if !pair.secret {
        return Ok(pair.value.clone());
    }
    crypto(services, &pair.name)?.decrypt(&pair.value).map_err(|error| {
        let name = &pair.name;
        DomainError::Invalid(format!("The secret \"{name}\" was encrypted with another key, or is damaged: {error}"))
    })
}

fn crypto<'a>(services: &'a Services, name: &str) -> Result<&'a Crypto> {
    services.crypto.as_ref().ok_or_else(|| {
        DomainError::Invalid(format!(
            "Crypto key not found in the configured path. Unable to encrypt / decrypt value for key {name}."
        ))
    })
}

/// Publishes the committed deletion of a pair, and dispatches its trigger.
pub async fn on_deleted(services: &Services, pair: &KeyValue) {
    services.publish_change::<KeyValue>(pair.id);
    dispatch(services, "core.st2.key_value_pair.delete", &[("object", pair)]).await;
}

/// Publishes the committed write of a pair, and dispatches its triggers.
pub async fn on_written(services: &Services, old: Option<&KeyValue>, pair: &KeyValue) {
    services.publish_change::<KeyValue>(pair.id);
    let Some(old) = old else {
        return dispatch(services, "core.st2.key_value_pair.create", &[("object", pair)]).await;
    };
    dispatch(services, "core.st2.key_value_pair.update", &[("object", pair)]).await;
    if old.value != pair.value {
        let objects = [("old_object", old), ("new_object", pair)];
        dispatch(services, "core.st2.key_value_pair.value_change", &objects).await;
    }
}

/// Dispatches a key-value trigger. Errors are only logged, because the write has succeeded. Without a rule for the
/// trigger nothing is dispatched, so that frequent writes don't store trigger instances in vain.
async fn dispatch(services: &Services, trigger: &str, objects: &[(&str, &KeyValue)]) {
    if services.catalog.rules_of(trigger).await.is_ok_and(|rules| rules.is_empty()) {
        return;
    }
    let show = |pair: &KeyValue| Value::Object(to_object(&KeyValuePair::from(pair.clone())));
    let payload: Object = objects.iter().map(|(name, pair)| ((*name).to_owned(), show(pair))).collect();
    let event = NewTriggerInstance {
        trigger: trigger.to_owned(),
        payload: Value::Object(payload).into(),
        occurrence_time: services.now(),
        ..NewTriggerInstance::default()
    };
    if let Err(error) = triggers::dispatch(services, event).await {
        tracing::warn!(trigger, %error, "key-value trigger not dispatched");
    }
}
