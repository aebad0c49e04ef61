//! The claims of running executions, for checks that are repeated all the time.

use std::collections::BTreeMap;

use model::{Claim, Execution, Id, Resource, Status};
use store::{Condition, PARSED_PAGE_BYTES, Query, Store, StoreError};

/// Number of executions whose revisions are read at once.
const MAX_REVISIONS: u64 = 10_000;
/// Number of executions that are read at once.
const MAX_DOCUMENTS: usize = 500;

/// The claims of all executions with the status `running`. Executions rarely change while they run, so each refresh reads
/// only the few that have.
#[derive(Debug, Default)]
pub struct RunningClaims(BTreeMap<Id, KnownClaim>);

#[derive(Debug)]
struct KnownClaim {
    /// Revision of the execution that had the claim.
    rev: u64,
    claim: Option<Claim>,
}

impl RunningClaims {
    pub async fn refresh(&mut self, store: &dyn Store) -> Result<(), StoreError> {
        let (mut current, mut changed) = (BTreeMap::new(), Vec::new());
        let mut after = None;
        loop {
            let mut query = Query::eq("status", Status::Running).limit(MAX_REVISIONS);
            query.conds.extend(after.map(Condition::IdAfter));
            let page = store.revisions(Execution::COLLECTION, &query).await?;
            let Some((last, _)) = page.last() else { break };
            after = Some(*last);
            for (id, rev) in page {
                match self.0.remove(&id).filter(|known| known.rev == rev) {
                    Some(known) => drop(current.insert(id, known)),
                    None => changed.push(id),
                }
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
        self.0 = current;
        Ok(())
    }

    /// Returns the executions that were claimed, and whose claim satisfies the condition.
    pub fn select(&self, condition: impl Fn(Id, &Claim) -> bool) -> Vec<Id> {
        let claimed = self.0.iter().filter_map(|(id, known)| Some((*id, known.claim.as_ref()?)));
        claimed.filter(|(id, claim)| condition(*id, claim)).map(|(id, _)| id).collect()
    }
}
