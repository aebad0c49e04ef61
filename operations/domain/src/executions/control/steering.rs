//! Limits on steering the run of a team's action. Callers from outside the team may start it, cancel it and re-run it as
//! a whole. Anything else could get around the approvals and pauses with which the team guards it.

use std::collections::BTreeMap;

use model::Execution;
use store::StoreExt;

use crate::{Denial, Rbac, Result, Services};

/// Fails unless the user may pause or resume the execution, set its status, or re-run it from tasks.
pub async fn require_steer(services: &Services, user: &str, execution: &Execution) -> Result<()> {
    require_insider(services, user, Some(&execution.action), execution).await
}

/// Fails unless the user may cancel the execution, which steers the workflows above it.
pub async fn require_cancel(services: &Services, user: &str, execution: &Execution) -> Result<()> {
    require_insider(services, user, None, execution).await
}

/// Checks `action` and the workflows above the execution. The outermost action of each team decides, because permission
/// on a workflow covers its tasks.
async fn require_insider(services: &Services, user: &str, action: Option<&str>, execution: &Execution) -> Result<()> {
    let Rbac::On(rights) = &services.rbac else { return Ok(()) };
    let teams = rights.teams().await?;
    if teams.is_empty() {
        return Ok(());
    }
    let (mut actions, mut parent) = (Vec::from_iter(action.map(str::to_owned)), execution.parent);
    for _ in 0..services.settings.max_workflow_depth {
        let Some(id) = parent else { break };
        let Some(above) = services.store.read::<Execution>(id).await? else { break };
        parent = above.parent;
        actions.push(above.doc.action);
    }
    let mut outermost = BTreeMap::new();
    for action in actions {
        if let Some(team) = teams.of_ref(&action) {
            outermost.insert(team.name.clone(), action);
        }
    }
    for (team, action) in outermost {
        // An offer may have been withdrawn since the execution began.
        if !rights.can_execute(user, &action).await? || rights.has_only_as_shared(user, &action).await? {
            return Err(Denial::TeamSteering { team, action }.into());
        }
    }
    Ok(())
}
