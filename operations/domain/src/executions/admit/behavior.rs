//! The behavior of an execution, which is fixed at its admission, like the revision of its pack.

use model::PackBehavior;

use super::{ExecutionRequest, Origin};
use crate::services::catalog::Plan;
use crate::{Result, Services};

/// Returns the behavior of the action's pack, with what the caller's pack asks of the actions that it runs.
pub(super) async fn choose(services: &Services, plan: &Plan, request: &ExecutionRequest) -> Result<PackBehavior> {
    let caller = request.caller_behavior.unwrap_or_default();
    let keeps_definitions = match request.origin {
        // A workflow runs the actions of its own pack as its revision defines them.
        Origin::Task { .. } | Origin::ChainNode { .. } => {
            request.context.parent.get().and_then(|parent| parent.pack.as_deref()) == Some(plan.action.pack.as_str())
        }
        Origin::Rerun { .. } | Origin::Retry => request.continuation.is_some(),
        Origin::Api | Origin::Rule => false,
    };
    let mut behavior = if keeps_definitions { caller } else { services.catalog.behavior(&plan.action.pack).await? };
    // A workflow would pass this on to its own tasks, whose pack hasn't asked for it.
    if !plan.is_workflow() {
        behavior.masks_http_credentials |= caller.masks_http_credentials;
        // Only the workflow knows whether one task changes the account that the next logs in to.
        behavior.reuses_connections = caller.reuses_connections;
    }
    Ok(behavior)
}
