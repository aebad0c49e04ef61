//! Plans the datastore keys of a manifest.

use api::apply::Manifest;
use domain::{DomainError, Result, Services};
use model::pack::apply::{ManagedKind, Setting};
use model::{Id, KeyValue, Scope};
use store::{Condition, Query, StoreExt};

use super::ledger::Ledger;

pub async fn plan(services: &Services, manifest: &Manifest, ledger: &mut Ledger) -> Result<()> {
    for (name, value) in &manifest.keys {
        let stored = find(services, name).await?;
        if stored.as_ref().is_some_and(|stored| stored.secret) {
            let text = format!("keys.{name}: a secret of this name exists, which a manifest can't overwrite");
            return Err(DomainError::Invalid(text));
        }
        let desired = KeyValue {
            id: stored.as_ref().map_or_else(|| Id::fresh(services.now()), |stored| stored.id),
            uid: KeyValue::uid_of(Scope::System, name),
            name: name.clone(),
            description: stored.as_ref().and_then(|stored| stored.description.clone()),
            value: value.to_string(),
            secret: false,
            scope: Scope::System,
            expire_timestamp: None,
        };
        ledger.set(stored.map(Setting::Key), Setting::Key(desired));
    }
    for resource in ledger.take_unlisted(ManagedKind::Key) {
        let stored = find(services, &resource.name).await?;
        // A key that has become a secret is no longer the one that the manifest created.
        if let Some(stored) = stored.filter(|stored| Some(stored.id) == resource.document && !stored.secret)
            && ledger.decide_removal(resource, None)
        {
            ledger.write(Some(Setting::Key(stored)), None);
        }
    }
    Ok(())
}

/// Returns a key of the system scope, even if it has expired.
pub async fn find(services: &Services, name: &str) -> Result<Option<KeyValue>> {
    let query = Query::eq("scope", Scope::System.as_str()).and(Condition::Eq("name", name.into()));
    Ok(services.store.find_first::<KeyValue>(&query).await?.map(|found| found.doc))
}
