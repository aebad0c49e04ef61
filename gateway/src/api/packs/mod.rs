//! Packs: the registered ones, their files, and registration.

mod authors;
pub mod changes;
pub mod dependents;
pub mod files;
pub mod index;
pub mod install;
pub mod nodes;
pub mod revisions;
pub mod update;

use model::{Pack, Versioned};

use crate::http::{Reply, RequestContext, Result};
use crate::lookup;

/// Finds a pack by ref or id.
async fn find(ctx: &RequestContext, text: &str) -> Result<Option<Versioned<Pack>>> {
    Ok(lookup::by_field(ctx.services(), "ref", text).await?)
}

pub async fn get(ctx: RequestContext) -> Result<Reply> {
    Reply::json(&ctx.by_field::<Pack>("ref").await?.to_api())
}
