//! Handlers by resource. Each module implements [`Handler`](crate::http::Handler) for its endpoints.

pub mod actions;
pub mod aliases;
pub mod apikeys;
pub mod apply;
pub mod audit;
pub mod callbacks;
pub mod chat;
pub mod cluster;
pub mod configs;
mod definition_warnings;
pub mod executions;
pub mod file_schemas;
pub mod files;
pub mod hosts;
pub mod inquiries;
pub mod keys;
pub mod outbox;
pub mod pack_setup;
pub mod packs;
pub mod policies;
pub mod pools;
pub mod purge;
pub mod rbac;
mod rbac_assignments;
mod rbac_switch;
pub mod root;
pub mod routes;
pub mod rule_enforcements;
pub mod rule_trials;
pub mod rules;
pub mod runner_types;
pub mod secret_references;
pub mod sensor_types;
pub mod service_registry;
mod shares;
pub mod ssh_keys;
pub mod teams;
pub mod traces;
pub mod trigger_instances;
pub mod triggers;
mod unreadable;
pub mod upgrade_review;
pub mod users;
pub mod webhooks;
pub mod workflow_tests;
pub mod workflows;

use model::{Id, Key, Resource};
use store::{Query, StoreError, StoreExt};

use crate::http::{ApiError, RequestContext, Result};

fn texts(keys: Vec<Key>) -> impl Iterator<Item = String> {
    keys.into_iter().filter_map(|key| match key {
        Key::Text(text) => Some(text),
        Key::Int(_) | Key::List(_) => None,
    })
}

/// Returns 400 for resources of the system pack, which can't be changed through the API.
fn refuse_system_pack(pack: &str) -> Result<()> {
    if pack == "core" {
        return Err(ApiError::bad_request("Resources belonging to system level packs can't be manipulated"));
    }
    Ok(())
}

/// Returns 409 if another document than `id` has this ref. Between concurrent requests the unique index decides.
async fn refuse_duplicate<T: Resource>(ctx: &RequestContext, id: Id, reference: &str, uid: &str) -> Result<()> {
    match ctx.services().store.find_first::<T>(&Query::eq("ref", reference)).await? {
        Some(existing) if existing.id() != id => {
            let (collection, fields) = (T::COLLECTION.name, format!("uid {uid}"));
            Err(StoreError::Duplicate { collection, fields, existing: Some(existing.id()) }.into())
        }
        _ => Ok(()),
    }
}
