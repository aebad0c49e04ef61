//! The latest rejected deliveries of each webhook, in one document that all nodes add to.

use std::cmp::Reverse;
use std::time::Duration;

use model::trigger::webhook::RejectedDelivery;
use model::{Id, Timestamp, WebhookRejections};
use store::{Batch, StoreExt};

use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Result, Services};

const MAX_REASONS: usize = 20;
const RETENTION: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// Returns the rejections of a URL, newest first.
pub async fn list(services: &Services, url: &str) -> Result<Vec<RejectedDelivery>> {
    let stored = services.store.read::<WebhookRejections>(id_of(url)).await?;
    Ok(unexpired(stored.as_deref(), services.now()))
}

/// Adds rejections to those of a URL.
pub async fn add(services: &Services, url: &str, added: &[RejectedDelivery]) -> Result<()> {
    let (id, now, mut conflicts) = (id_of(url), services.now(), ConflictRetries::default());
    loop {
        let stored = services.store.read::<WebhookRejections>(id).await?;
        let mut latest = unexpired(stored.as_deref(), now);
        for rejection in added {
            merge(&mut latest, rejection.clone());
        }
        let mut batch = Batch::new();
        batch.put(stored.as_ref(), &WebhookRejections { id, latest, expires_at: now.saturating_add(RETENTION) });
        if conflicts.commit(&*services.store, batch, is_overtaken).await? {
            return Ok(());
        }
    }
}

fn merge(latest: &mut Vec<RejectedDelivery>, mut new: RejectedDelivery) {
    if let Some(at) = latest.iter().position(|old| old.status == new.status && old.reason == new.reason) {
        let old = latest.remove(at);
        new.count += old.count;
        new.first_at = new.first_at.min(old.first_at);
        new.last_at = new.last_at.max(old.last_at);
    }
    latest.insert(0, new);
    latest.sort_by_key(|rejection| Reverse(rejection.last_at));
    latest.truncate(MAX_REASONS);
}

fn unexpired(stored: Option<&WebhookRejections>, now: Timestamp) -> Vec<RejectedDelivery> {
    let all = stored.into_iter().flat_map(|stored| &stored.latest);
    all.filter(|rejection| now < rejection.last_at.saturating_add(RETENTION)).cloned().collect()
}

fn id_of(url: &str) -> Id {
    Id::of_content(url.as_bytes())
}
