//! The workflows above an execution.

use model::execution::PauseOrigin;
use model::{Execution, Id, Resource, Status};
use serde::Deserialize;

use crate::{Result, Services};

/// The fields of a workflow's execution that decide whether its tasks may go on. Each task reads them, and the others
/// may be large.
#[derive(Debug, Clone, Copy, Deserialize)]
pub(super) struct Ancestor {
    pub id: Id,
    pub status: Status,
    parent: Option<Id>,
    pause: Option<PauseOrigin>,
}

impl Ancestor {
    pub fn is_stopped(&self) -> bool {
        self.status == Status::Canceling || self.status.is_completed()
    }

    pub fn is_paused_by_user(&self) -> bool {
        self.pause == Some(PauseOrigin::User)
    }
}

/// Returns the execution `parent` and the workflows above it, up to the root.
pub(super) async fn ancestors(services: &Services, mut parent: Option<Id>) -> Result<Vec<Ancestor>> {
    let mut found: Vec<Ancestor> = Vec::new();
    // Imported executions may name any parent, so the links could form a cycle.
    while let Some(id) = parent.filter(|id| found.iter().all(|known| known.id != *id)) {
        let Some(document) = services.store.get(Execution::COLLECTION, id).await? else { break };
        let ancestor = match serde_json::from_str(&document.body) {
            Ok(ancestor) => ancestor,
            // The store repairs or reports the document.
            Err(_) => {
                let Execution { status, parent, pause, .. } = document.into_resource::<Execution>()?.doc;
                Ancestor { id, status, parent, pause }
            }
        };
        parent = ancestor.parent;
        found.push(ancestor);
    }
    Ok(found)
}
