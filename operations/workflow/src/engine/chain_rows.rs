//! Rows of action chains.
//!
//! | row | content |
//! |---|---|
//! | document `chain` | definition, parameters, contexts |
//! | head | status, current node, last reported status |
//! | cells `entry` | nodes that have run, by number |
//! | cell `state`/`vars` | variables, published variables, error |

use serde::{Deserialize, Serialize};
use workflow_state::{WorkflowChanges, WorkflowRow};

use super::Result;
use super::storage::{Loader, WriteRows as _, to_json};
use crate::chain::{Chain, CurrentNode};
use crate::orquesta::Status;

#[derive(Debug, Serialize, Deserialize)]
struct HeadBody {
    current: Option<CurrentNode>,
    launches: u64,
    reported: Status,
    entries: usize,
}

/// Adds the rows that have changed in the step that leads to revision `rev`. Returns the body of the head.
pub fn write(chain: &mut Chain, rows: &mut WorkflowChanges, rev: u64) -> Result<String> {
    rows.list("entry", &chain.entries, chain.written)?;
    rows.cell("state", "vars", &chain.variables)?;
    if rev == 1 {
        rows.json_document("chain", &chain.begin)?;
    }
    chain.written = chain.entries.len();
    to_json(&HeadBody {
        current: chain.current.clone(),
        launches: chain.effects.launches,
        reported: chain.effects.reported,
        entries: chain.entries.len(),
    })
}

pub async fn load(loader: &Loader<'_>, head: &WorkflowRow) -> Result<Chain> {
    let body: HeadBody = loader.parse(&head.body)?;
    loader.prefetch("chain").await?;
    let mut chain = Chain::new(loader.required_document("chain").await?, head.created);
    chain.status =
        Status::parse(&head.status).ok_or_else(|| loader.corrupt(format!("the status '{}'", head.status)))?;
    chain.variables = loader.list("state").await?.pop().unwrap_or_default();
    chain.entries = loader.list("entry").await?;
    if chain.entries.len() != body.entries {
        return Err(loader.corrupt(format!("{} of {} entries", chain.entries.len(), body.entries)));
    }
    chain.written = body.entries;
    chain.current = body.current;
    chain.effects.launches = body.launches;
    chain.effects.reported = body.reported;
    Ok(chain)
}
