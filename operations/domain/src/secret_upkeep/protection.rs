//! Brings stored secrets to their current form, page by page: tokens are hashed, secret parameters encrypted, and
//! everything that a former key encrypted is encrypted with the current one.

pub use api::keys::SecretsCursor as Position;
use api::keys::SecretsKind as Kind;
use futures::future::try_join_all;
use model::{Config, Execution, Id, KeyValue, ProviderAccess, Resource, Token, User, Versioned};
use store::{Batch, Fence, Query, StoreError, StoreExt};

use crate::executions::record::secrets;
use crate::secrets::masking::SecretTexts;
use crate::secrets::{encrypted_settings, workflow_keys};
use crate::{Feature, Services};

/// Maximum number of documents in a page. Large ones are read a few at a time.
const PAGE_SIZE: u64 = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Page {
    /// `None` after the last page.
    pub next: Option<Position>,
    pub read: u64,
    /// Number of documents that weren't in their current form.
    pub changed: u64,
}

/// Reads a page and replaces the documents that aren't in their current form, under the fence if there is one.
/// Documents that can't be read or decrypted stay as they are.
pub async fn protect_page(services: &Services, from: Position, fence: Option<&Fence>) -> Result<Page, StoreError> {
    match from.kind {
        Kind::Tokens => {
            let found = page::<Token>(services, from.after).await?;
            let changed = found.iter().filter_map(|token| protected_token(services, token)).collect();
            replace(services, from, Some(Kind::Keys), &found, changed, fence).await
        }
        Kind::Keys => {
            let found = page::<KeyValue>(services, from.after).await?;
            let changed = found.iter().filter_map(|pair| protected_pair(services, pair)).collect();
            let page = replace(services, from, Some(Kind::Users), &found, changed, fence).await?;
            let others = if from.after.is_none() {
                protect_configs(services, fence).await?
                    + protect_ssh_keys(services, fence).await?
                    + workflow_keys::keep(services, fence).await?
            } else {
                0
            };
            Ok(Page { changed: page.changed + others, ..page })
        }
        Kind::Users => {
            let found = page::<User>(services, from.after).await?;
            let changed = found.iter().filter_map(|user| protected_user(services, user)).collect();
            replace(services, from, Some(Kind::Executions), &found, changed, fence).await
        }
        Kind::Executions => {
            let found = page::<Execution>(services, from.after).await?;
            let mut changed = Vec::new();
            for execution in &found {
                changed.extend(protected_execution(services, execution).await?);
            }
            replace(services, from, None, &found, changed, fence).await
        }
    }
}

/// Returns nothing only after the last document.
async fn page<T: Resource>(services: &Services, mut after: Option<Id>) -> Result<Vec<Versioned<T>>, StoreError> {
    Ok(services.store.next_page(Query::all().limit(PAGE_SIZE), &mut after).await?.unwrap_or_default())
}

/// Writes the changed documents of a page. `following` is the next kind of documents.
async fn replace<T: Resource>(
    services: &Services,
    from: Position,
    following: Option<Kind>,
    found: &[Versioned<T>],
    changed: Vec<Versioned<T>>,
    fence: Option<&Fence>,
) -> Result<Page, StoreError> {
    try_join_all(changed.iter().map(|document| write(services, document, fence))).await?;
    let next = match found.last() {
        Some(last) => Some(Position { after: Some(last.doc.id()), ..from }),
        None => following.map(|kind| Position { kind, after: None }),
    };
    Ok(Page { next, read: found.len() as u64, changed: changed.len() as u64 })
}

async fn write<T: Resource>(
    services: &Services,
    document: &Versioned<T>,
    fence: Option<&Fence>,
) -> Result<(), StoreError> {
    let mut batch = fence.cloned().map_or_else(Batch::new, Batch::with_fence);
    batch.update(document);
    match services.store.commit(batch).await {
        // Somebody else changed it meanwhile, perhaps from an older copy: the next walk will see.
        Err(error) if error.is_stale() => Ok(()),
        written => written.map(drop),
    }
}

/// Returns the number of changed configurations. There is one for each pack, so they need no pages of their own.
async fn protect_configs(services: &Services, fence: Option<&Fence>) -> Result<u64, StoreError> {
    let Some(crypto) = &services.crypto else { return Ok(0) };
    let mut changed = 0;
    for former in services.store.find_all::<Config>(&Query::all()).await? {
        let mut config = former.clone();
        if let Err(error) =
            config.doc.values.values_mut().try_for_each(|value| encrypted_settings::renew(crypto, value))
        {
            tracing::warn!(pack = config.pack, %error, "can't encrypt the pack's settings");
        } else if config.values != former.values {
            write(services, &config, fence).await?;
            services.publish_change::<Config>(config.id);
            changed += 1;
        }
    }
    Ok(changed)
}

/// Returns the number of changed keys.
async fn protect_ssh_keys(services: &Services, fence: Option<&Fence>) -> Result<u64, StoreError> {
    let Some(crypto) = &services.crypto else { return Ok(0) };
    let mut changed = 0;
    for mut key in services.store.find_all::<model::SshKey>(&Query::all()).await? {
        if crypto.is_current(&key.encrypted) {
            continue;
        }
        match crypto.decrypt(&key.encrypted).and_then(|text| crypto.encrypt(&text)) {
            Ok(encrypted) => {
                key.doc.encrypted = encrypted;
                write(services, &key, fence).await?;
                changed += 1;
            }
            Err(error) => {
                tracing::warn!(key = key.name, %error, "an SSH key can't be decrypted, and is left unchanged")
            }
        }
    }
    Ok(changed)
}

fn protected_token(services: &Services, token: &Versioned<Token>) -> Option<Versioned<Token>> {
    let hashed = token.hashed();
    (services.supports(Feature::PROTECTED_SECRETS) && hashed != token.doc)
        .then_some(Versioned { rev: token.rev, doc: hashed })
}

fn protected_pair(services: &Services, pair: &Versioned<KeyValue>) -> Option<Versioned<KeyValue>> {
    let crypto = services.crypto.as_ref().filter(|crypto| pair.secret && !crypto.is_current(&pair.value))?;
    match crypto.decrypt(&pair.value).and_then(|text| crypto.encrypt(&text)) {
        Ok(value) => Some(Versioned { rev: pair.rev, doc: KeyValue { value, ..pair.doc.clone() } }),
        Err(error) => {
            tracing::warn!(key = pair.uid, %error, "a secret can't be decrypted, and is left unchanged");
            None
        }
    }
}

/// Without a refresh token that can be read, the identity provider isn't asked about the user until the next sign-on.
fn protected_user(services: &Services, user: &Versioned<User>) -> Option<Versioned<User>> {
    let crypto = services.crypto.as_ref()?;
    let access = user.provider_access.clone().filter(|access| !crypto.is_current(&access.refresh_token))?;
    let refresh_token = crypto.decrypt(&access.refresh_token).and_then(|text| crypto.encrypt(&text)).ok()?;
    let provider_access = Some(ProviderAccess { refresh_token, ..access });
    Some(Versioned { rev: user.rev, doc: User { provider_access, ..user.doc.clone() } })
}

async fn protected_execution(
    services: &Services,
    execution: &Versioned<Execution>,
) -> Result<Option<Versioned<Execution>>, StoreError> {
    if execution.parameters.has_no_members() && execution.secrets.is_none() {
        return Ok(None);
    }
    // What is encrypted already gets the current key without the schemas too.
    let snapshot = async |id| match services.catalog.snapshot(id).await {
        Err(StoreError::Corrupt { .. }) => Ok(None),
        found => found,
    };
    let (action, runner) = (snapshot(execution.action_snapshot).await?, snapshot(execution.runner_snapshot).await?);
    let schemas = [
        action.as_ref().and_then(|action| action.body.get("parameters")?.as_object()),
        runner.as_ref().and_then(|runner| runner.body.get("runner_parameters")?.as_object()),
    ];
    let mut changed = execution.clone();
    let protected = secrets::reseal(services, &mut changed.doc)
        .and_then(|_| secrets::protect(services, &mut changed.doc, schemas, &SecretTexts::default()));
    if let Err(error) = protected {
        tracing::warn!(execution = %execution.id, %error, "can't encrypt the execution's secrets");
        return Ok(None);
    }
    Ok((changed.doc.secrets != execution.secrets).then_some(changed))
}
