//! The trigger instances and executions of rule enforcements, read within a bound on memory.

use std::collections::HashMap;

use domain::Services;
use domain::cluster::jobs::{memory_for, parse};
use model::{Execution, Id, Resource, RuleEnforcement, TriggerInstance, Versioned};
use store::{Condition, Document, Query, StoreError};

/// Maximum size in bytes of the documents that are shown together, unless they belong to a single enforcement.
const MAX_BYTES: usize = 256 << 10;

type Rows = Vec<Versioned<RuleEnforcement>>;

/// Documents by id. Those that were purged or can't be parsed count as absent.
pub struct Related {
    instances: HashMap<Id, Document>,
    executions: HashMap<Id, Document>,
}

impl Related {
    /// Truncates `rows` to those that can be shown together, at least one, and charges their memory to the budget.
    pub async fn read(services: &Services, rows: &mut Rows) -> Result<Self, StoreError> {
        let related = Self {
            instances: find::<TriggerInstance>(services, rows, |row| Some(row.trigger_instance_id)).await?,
            executions: find::<Execution>(services, rows, |row| row.execution_id).await?,
        };
        // Enforcements of the same event each show a copy of it.
        let mut bytes = 0;
        let excess = rows.iter().position(|row| {
            bytes += related.documents(row).map(|document| document.body.len()).sum::<usize>();
            bytes > MAX_BYTES
        });
        rows.truncate(excess.unwrap_or(usize::MAX).max(1));
        let memory = rows.iter().flat_map(|row| related.documents(row)).map(memory_for).sum();
        budget::wait::charge(memory).await;
        Ok(related)
    }

    pub fn instance(&self, row: &RuleEnforcement) -> Option<TriggerInstance> {
        Some(parse::<TriggerInstance>(self.instances.get(&row.trigger_instance_id)?).ok()?.doc)
    }

    pub fn execution(&self, row: &RuleEnforcement) -> Option<Execution> {
        Some(parse::<Execution>(self.executions.get(&row.execution_id?)?).ok()?.doc)
    }

    fn documents(&self, row: &RuleEnforcement) -> impl Iterator<Item = &Document> {
        let execution = row.execution_id.and_then(|id| self.executions.get(&id));
        self.instances.get(&row.trigger_instance_id).into_iter().chain(execution)
    }
}

/// Reads the documents to which `rows` refer. Truncates `rows` until these fit into [`MAX_BYTES`] or one is left.
async fn find<T: Resource>(
    services: &Services,
    rows: &mut Rows,
    id_of: fn(&RuleEnforcement) -> Option<Id>,
) -> Result<HashMap<Id, Document>, StoreError> {
    loop {
        let ids = rows.iter().filter_map(|row| id_of(row)).collect();
        let query = Query::filter(Condition::IdIn(ids)).max_bytes(MAX_BYTES);
        let found = services.store.find(T::COLLECTION, &query).await?;
        if rows.len() <= 1 || !query.is_cut(&found) {
            return Ok(found.into_iter().map(|document| (document.id, document)).collect());
        }
        rows.truncate((found.len() / 2).max(1));
    }
}
