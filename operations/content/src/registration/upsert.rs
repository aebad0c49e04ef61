//! Inserts or replaces a resource and keeps its id. If nothing differs, nothing is written or published.

use domain::secrets::former_secrets;
use domain::storage::conflict_retries::{ConflictRetries, is_overtaken};
use domain::{Result, Services};
use model::{Pack, Resource};
use store::{Batch, Query, StoreExt};

/// Resource that is defined by files.
pub trait Upsert: Resource + PartialEq {
    /// Copies the id, and what registration must keep, from the resource that is replaced.
    fn adopt(&mut self, old: &Self);
}

macro_rules! upsert {
    ($($type:ident { $($kept:ident)? })*) => {$(
        impl Upsert for model::$type {
            fn adopt(&mut self, old: &Self) {
                self.id = old.id;
                $(self.$kept = old.$kept;)?
            }
        }
    )*};
}
upsert! { Pack {} Action {} ActionAlias {} Policy {} Config {} ConfigSchema {} PackDeployment {} PackNodeStatus {} }
upsert! { WebhookSettings {} Route {} DroppedAction {} ResourceOrigin {} }
// A runner type that an operator has disabled stays disabled, and a sensor isn't restarted once more.
upsert! { RunnerType { enabled } SensorType { restarted_at } }

/// Publishes that a pack's files have changed, so that nodes check the code of its running sensors.
pub async fn announce(services: &Services, pack: &str) -> Result<()> {
    if let Some(pack) = services.store.find_first::<Pack>(&Query::eq("ref", pack)).await? {
        services.publish_change::<Pack>(pack.id);
    }
    Ok(())
}

/// Replaces the document that `query` finds by `doc`, or inserts it.
pub async fn upsert<T: Upsert>(services: &Services, query: &Query, mut doc: T) -> Result<()> {
    let mut races = ConflictRetries::default();
    loop {
        let old = services.store.find_first::<T>(query).await?;
        if let Some(old) = &old {
            doc.adopt(&old.doc);
            if old.doc == doc {
                return Ok(());
            }
            former_secrets::keep::<T>(services, doc.id()).await?;
        }
        let mut batch = Batch::new();
        batch.put(old.as_ref(), &doc);
        // A conflict means that another registration came first.
        if races.commit(&*services.store, batch, is_overtaken).await? {
            services.publish_change::<T>(doc.id());
            return Ok(());
        }
    }
}
