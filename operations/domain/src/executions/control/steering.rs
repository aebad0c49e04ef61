//! Limits on steering the run of a team's action, on its own or inside any workflow. Callers from outside the team may
//! start it, cancel it and re-run it as a whole. Anything else could get around the approvals, pauses and cleanup with
//! which the team guards it.

use model::access::rbac::GrantOrigin;
use model::{Execution, Principal};

use crate::executions::record::ancestors::ancestors;
use crate::{Denial, DomainError, Result, Services};

/// A run of a team's action, with the team's further actions below it. Permission on a workflow covers its tasks.
struct TeamRun {
    team: String,
    action: String,
    /// Set if the run begins with the execution in question, and not above it.
    is_whole: bool,
}

/// Fails unless the user may pause, resume or force-cancel the execution, or re-run it from tasks.
pub async fn require_steer(services: &Services, user: &str, execution: &Execution) -> Result<()> {
    require_insider(services, user, team_runs(services, execution).await?.first()).await
}

/// Fails unless the user may cancel the execution: as its owner, or as the caller of a whole run.
pub(super) async fn require_cancel(services: &Services, user: &str, execution: &Execution) -> Result<()> {
    let runs = team_runs(services, execution).await?;
    match require_insider(services, user, runs.first()).await {
        Err(DomainError::Forbidden(_)) if runs[0].is_whole => require_insider(services, user, runs.get(1)).await,
        checked => checked,
    }
}

/// Fails unless the user may set the execution's outcome, on which all workflows above it rely.
pub(super) async fn require_decide(services: &Services, user: &str, execution: &Execution) -> Result<()> {
    for run in team_runs(services, execution).await? {
        require_insider(services, user, Some(&run)).await?;
    }
    Ok(())
}

/// Turns a denial into `false`.
pub(crate) fn is_granted(checked: Result<()>) -> Result<bool> {
    match checked {
        Err(DomainError::Forbidden(_)) => Ok(false),
        checked => checked.map(|()| true),
    }
}

/// Returns the runs that an execution belongs to, the innermost first.
async fn team_runs(services: &Services, execution: &Execution) -> Result<Vec<TeamRun>> {
    let (teams, mut runs) = (services.rbac.teams().await?, Vec::<TeamRun>::new());
    if teams.is_empty() {
        return Ok(runs);
    }
    let above = ancestors(services, execution.parent).await?.into_iter().map(|workflow| workflow.action);
    for (level, action) in std::iter::once(execution.action.clone()).chain(above).enumerate() {
        let Some(team) = teams.of_ref(&action) else { continue };
        runs.pop_if(|inner| inner.team == team.name);
        runs.push(TeamRun { team: team.name.clone(), action, is_whole: level == 0 });
    }
    Ok(runs)
}

async fn require_insider(services: &Services, user: &str, run: Option<&TeamRun>) -> Result<()> {
    let (Some(rights), Some(TeamRun { team, action, .. })) = (services.rbac.rights(), run) else { return Ok(()) };
    let user = Principal::parse(user);
    // An offer may have been withdrawn since the execution began.
    if rights.origin(user, action).await? != Some(GrantOrigin::Role) {
        return Err(Denial::TeamSteering { team: team.clone(), action: action.clone() }.into());
    }
    Ok(())
}
