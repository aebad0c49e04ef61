//! Locks that make this node's decisions about a key take turns. They only save conflicts: the store decides.

use std::collections::BTreeSet;

use model::Id;
use tokio::sync::{Mutex, MutexGuard};

const STRIPES: usize = 1024;

#[derive(Debug)]
pub(in crate::rules) struct KeyLocks(Vec<Mutex<()>>);

impl Default for KeyLocks {
    fn default() -> Self {
        Self(std::iter::repeat_with(Mutex::default).take(STRIPES).collect())
    }
}

impl KeyLocks {
    /// Locks keys by their digests, and the breaker of a rule. All callers lock in the same order.
    pub(super) async fn lock(&self, digests: &[Id], breaker: Option<Id>) -> Vec<MutexGuard<'_, ()>> {
        let stripes: BTreeSet<usize> = digests.iter().chain(&breaker).map(stripe_of).collect();
        let mut guards = Vec::with_capacity(stripes.len());
        for stripe in stripes {
            guards.push(self.0[stripe].lock().await);
        }
        guards
    }
}

fn stripe_of(id: &Id) -> usize {
    let [.., high, low] = *id.as_bytes();
    usize::from(u16::from_be_bytes([high, low])) % STRIPES
}
