//! Drafts: executions of a workflow with a definition that isn't saved. The definition is part of the execution's
//! snapshot of the action, so it lasts as long as the execution.

use std::sync::Arc;

use api::executions::{ActionSnapshot, Verbatim};
use model::runner::StepOptions;
use model::{Execution, OwnedPrincipal, ResourceSnapshot};
use serde_json::Value;

use crate::{Result, Services};

/// Field of the snapshot.
const DEFINITION: &str = "definition";
/// Field with the script or nested list of a step, which takes the same permission.
const STEP_SOURCE: &str = "step_source";

/// Returns the snapshot of an action with a definition. It has no entry point: nodes of earlier releases don't know
/// drafts, and reject the execution instead of running what is saved.
pub(crate) fn snapshot(action: &ResourceSnapshot, definition: &str) -> ResourceSnapshot {
    let mut body = action.body.clone();
    if let Some(fields) = body.as_object_mut() {
        fields.insert("entry_point".to_owned(), "".into());
        fields.insert(DEFINITION.to_owned(), definition.into());
    }
    ResourceSnapshot::new(body)
}

/// Returns an action's snapshot as executions show it: with `draft` instead of the definition, which takes a permission
/// on the action.
pub fn shown(action: &Arc<ResourceSnapshot>) -> Verbatim<ActionSnapshot> {
    let Some(fields) =
        action.body.as_object().filter(|fields| fields.contains_key(DEFINITION) || fields.contains_key(STEP_SOURCE))
    else {
        return action.clone().into();
    };
    let others = fields
        .iter()
        .filter(|(name, _)| ![DEFINITION, STEP_SOURCE, StepOptions::FIELD].contains(&name.as_str()))
        .map(|(name, value)| (name.as_str(), value.clone()));
    others.chain(fields.contains_key(DEFINITION).then(|| ("draft", true.into()))).collect::<Value>().into()
}

/// Returns the users whose rights limit another execution of the same draft.
pub(crate) fn authors(execution: &Execution) -> Vec<OwnedPrincipal> {
    match execution.authors.is_empty() {
        // An earlier release recorded none.
        true => execution.context.requester().map(OwnedPrincipal::from).into_iter().collect(),
        false => execution.authors.clone(),
    }
}

/// Returns the definition that an execution runs instead of the saved one; `None` if it runs the saved one.
pub async fn definition(services: &Services, execution: &Execution) -> Result<Option<String>> {
    if !execution.action_is_workflow {
        return Ok(None);
    }
    let snapshot = services.catalog.snapshot(execution.action_snapshot).await?;
    Ok(snapshot.and_then(|snapshot| in_snapshot(&snapshot).map(str::to_owned)))
}

/// Returns the definition in the snapshot of a draft's action.
pub(crate) fn in_snapshot(action: &ResourceSnapshot) -> Option<&str> {
    action.body.get(DEFINITION)?.as_str()
}
