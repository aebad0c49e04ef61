//! The number of keys of each rule. It is an estimate: counting for each event would cost more with each key.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use domain::Services;
use model::{Id, RuleKey};
use store::{Query, StoreExt};
use tokio::sync::Mutex;

use crate::Result;

/// Time for which a node only adds its own new keys to a count.
const COUNT_TTL: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(in crate::rules) struct KeyCounts(Mutex<HashMap<Id, (Instant, u64)>>);

impl KeyCounts {
    /// Counts a new key. Returns `false` instead if the rule has reached the limit.
    pub(super) async fn try_add(&self, services: &Services, rule: Id, limit: u64) -> Result<bool> {
        let mut counts = self.0.lock().await;
        let (at, count) = match counts.get(&rule).filter(|(at, _)| at.elapsed() < COUNT_TTL) {
            Some(known) => *known,
            None => {
                counts.retain(|_, (at, _)| at.elapsed() < COUNT_TTL);
                (Instant::now(), services.store.count_all::<RuleKey>(&Query::eq("rule", rule)).await?)
            }
        };
        counts.insert(rule, (at, limit.min(count + 1)));
        Ok(count < limit)
    }
}
