//! Look-up of resources by what paths and bodies call them.

use std::sync::Arc;

use budget::Budget;
use domain::Services;
use domain::cluster::jobs::memory_for;
use domain::executions::record::large;
use model::{ApiKey, Execution, Id, Resource, Versioned};
use store::{Document, Order, Query, StoreError, StoreExt};

type Found<T> = Result<Option<Versioned<T>>, StoreError>;

/// Memory up to which a document is parsed without waiting for other work.
const MAX_UNCHARGED_BYTES: usize = 8 << 20;

/// Parses a document, a large one when the node has room for it. The memory doesn't stay charged, because requests that
/// read several documents would wait for each other.
pub async fn parse<T: Resource>(document: Document) -> Result<Versioned<T>, StoreError> {
    let bytes = memory_for(&document);
    if bytes <= MAX_UNCHARGED_BYTES {
        return document.into_resource();
    }
    let parsing = async {
        budget::wait::charge(bytes).await;
        domain::cluster::jobs::parse(&document)
    };
    Budget::unit(parsing).await
}

/// Finds a resource by id; a text that is no id names none.
pub async fn by_id<T: Resource>(services: &Services, text: &str) -> Found<T> {
    let Ok(id) = text.parse::<Id>() else { return Ok(None) };
    let Some(document) = services.store.get(T::COLLECTION, id).await? else { return Ok(None) };
    parse(document).await.map(Some)
}

/// Finds a resource of a pack: a text with a dot is a ref, any other an id.
pub async fn by_ref<T: Resource>(services: &Services, text: &str) -> Found<T> {
    if text.contains('.') {
        return services.store.find_first::<T>(&Query::eq("ref", text)).await;
    }
    by_id(services, text).await
}

/// Finds a resource by a unique field, or else by id.
pub async fn by_field<T: Resource>(services: &Services, field: &'static str, text: &str) -> Found<T> {
    match services.store.find_first::<T>(&Query::eq(field, text)).await? {
        Some(found) => Ok(Some(found)),
        None => by_id(services, text).await,
    }
}

/// Finds an API key by id, or else by the key itself, which no response repeats.
pub async fn api_key(services: &Services, text: &str) -> Found<ApiKey> {
    match by_id::<ApiKey>(services, text).await? {
        Some(found) => Ok(Some(found)),
        None => services.store.find_first::<ApiKey>(&Query::eq("key_hash", ApiKey::hash_of(text))).await,
    }
}

/// Finds an execution by id. `last` is the newest one, or the newest of `only_user`.
pub async fn execution(services: &Services, text: &str, only_user: Option<&str>) -> Found<Execution> {
    if text != "last" {
        let Ok(id) = text.parse() else { return Ok(None) };
        return execution_by_id(services, id).await;
    }
    let visible = only_user.map_or_else(Query::all, |user| Query::eq("user", user));
    services.store.find_first::<Execution>(&visible.order(Order::Desc("start_timestamp"))).await
}

async fn execution_by_id(services: &Services, id: Id) -> Found<Execution> {
    if let Some(cached) = large::cached(services, id).await? {
        return Ok(Some(Arc::unwrap_or_clone(cached)));
    }
    let Some(document) = services.store.get(Execution::COLLECTION, id).await? else { return Ok(None) };
    let bytes = document.body.len();
    let execution = parse::<Execution>(document).await?;
    large::remember(services, &execution, bytes);
    Ok(Some(execution))
}

/// Returns [`Execution::governing_action`], from the workflows above a task that doesn't record it. Returns `None` if one
/// of these was deleted.
pub async fn governing_action(services: &Services, execution: &Execution) -> Result<Option<String>, StoreError> {
    let (mut action, mut parent) = (execution.governing_action().map(str::to_owned), execution.parent);
    for _ in 0..services.settings.max_workflow_depth {
        let (None, Some(id)) = (&action, parent) else { break };
        let Some(above) = services.store.read::<Execution>(id).await? else { break };
        (action, parent) = (above.governing_action().map(str::to_owned), above.parent);
    }
    Ok(action)
}
