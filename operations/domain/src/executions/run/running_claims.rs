//! The claims of running executions, for checks that are repeated all the time.

use std::collections::BTreeMap;

use model::{Claim, Execution, Id, Resource, Status};
use store::{Condition, PARSED_PAGE_BYTES, Query, Store, StoreError};

use crate::{Feature, Services};

/// Number of executions whose revisions are read at once.
const MAX_REVISIONS: u64 = 10_000;
/// Number of executions that are read at once.
const MAX_DOCUMENTS: usize = 500;

/// The claims of all executions with the status `running`. Executions rarely change while they run, so each refresh reads
/// only the few that have.
#[derive(Debug, Default)]
pub struct RunningClaims {
    known: BTreeMap<Id, KnownClaim>,
    /// Set once every claim is known or has the key `claimed`, which earlier releases don't write. From then on, the
    /// workflows that run without a claim cost nothing.
    uses_index: bool,
}

#[derive(Debug, Clone)]
struct KnownClaim {
    /// Revision of the execution that had the claim.
    rev: u64,
    claim: Option<Claim>,
}

impl RunningClaims {
    pub async fn refresh(&mut self, services: &Services) -> Result<(), StoreError> {
        let (store, has_index) = (&*services.store, services.supports(Feature::CLAIM_INDEX));
        let (mut current, mut changed) = (BTreeMap::new(), Vec::new());
        for (id, rev) in self.revisions(store).await? {
            match self.known.get(&id).filter(|known| known.rev == rev) {
                Some(known) => drop(current.insert(id, known.clone())),
                None => changed.push(id),
            }
        }
        // Both the ids and the documents are in ascending order.
        let mut unread = &changed[..];
        while !unread.is_empty() {
            let ids = &unread[..unread.len().min(MAX_DOCUMENTS)];
            let query = Query::filter(Condition::IdIn(ids.to_vec())).max_bytes(PARSED_PAGE_BYTES);
            let found = store.find(Execution::COLLECTION, &query).await?;
            let last = found.last().filter(|_| query.is_cut(&found));
            unread = &unread[last.map_or(ids.len(), |last| ids.partition_point(|id| *id <= last.id))..];
            for document in found {
                let (id, rev) = (document.id, document.rev);
                let claim = match document.into_resource::<Execution>() {
                    Ok(found) if found.status == Status::Running => found.doc.claim,
                    Ok(_) => continue,
                    // It must not keep the callers from all others.
                    Err(error) => {
                        tracing::error!(%error, "can't determine which runner has an execution");
                        None
                    }
                };
                current.insert(id, KnownClaim { rev, claim });
            }
        }
        current.retain(|_, known| !has_index || known.claim.is_some());
        *self = Self { known: current, uses_index: has_index };
        Ok(())
    }

    /// Returns the revisions of the running executions that may have a claim.
    async fn revisions(&self, store: &dyn Store) -> Result<BTreeMap<Id, u64>, StoreError> {
        let running = Query::eq("status", Status::Running);
        let all = if self.uses_index { Query::eq("claimed", 1) } else { running.clone() };
        let mut found: BTreeMap<Id, u64> = BTreeMap::new();
        loop {
            let mut query = all.clone().limit(MAX_REVISIONS);
            query.conds.extend(found.last_key_value().map(|(last, _)| Condition::IdAfter(*last)));
            let page = store.revisions(Execution::COLLECTION, &query).await?;
            if page.is_empty() {
                break;
            }
            found.extend(page);
        }
        let unlisted: Vec<Id> =
            self.known.keys().copied().filter(|id| self.uses_index && !found.contains_key(id)).collect();
        for ids in unlisted.chunks(MAX_DOCUMENTS) {
            let query = running.clone().and(Condition::IdIn(ids.to_vec()));
            found.extend(store.revisions(Execution::COLLECTION, &query).await?);
        }
        Ok(found)
    }

    /// Returns the executions that were claimed, and whose claim satisfies the condition.
    pub fn select(&self, condition: impl Fn(Id, &Claim) -> bool) -> Vec<Id> {
        let claimed = self.known.iter().filter_map(|(id, known)| Some((*id, known.claim.as_ref()?)));
        claimed.filter(|(id, claim)| condition(*id, claim)).map(|(id, _)| id).collect()
    }
}
