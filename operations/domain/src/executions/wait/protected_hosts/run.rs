//! The run to which an execution belongs: its consents, and what exempts it.

use std::collections::BTreeSet;

use model::host::protection::ProtectedHosts;
use model::{Execution, Policy};
use store::{Condition, Query};

use crate::executions::StoredExecution;
use crate::executions::record::{draft, large};
use crate::executions::wait::exempt_schedules::is_exempt_tick;
use crate::{DomainError, Result, Services};

/// The workflows above an execution. The methods take that execution, which may not be stored yet.
pub(in crate::executions) struct Run {
    /// The innermost first.
    pub above: Vec<StoredExecution>,
}

impl Run {
    pub async fn of(services: &Services, execution: &Execution) -> Result<Self> {
        let mut above = Vec::<StoredExecution>::new();
        let mut next = execution.parent;
        while let Some(id) = next.filter(|id| above.iter().all(|known| known.id != *id)) {
            let gone = || DomainError::Invalid(format!("Its workflow {id} has been deleted."));
            let workflow = large::read(services, id).await?.ok_or_else(gone)?;
            next = workflow.parent;
            above.push(workflow);
        }
        Ok(Self { above })
    }

    /// Returns the outermost execution, which holds the run's consents for protected hosts.
    pub fn root<'a>(&'a self, execution: &'a Execution) -> &'a Execution {
        self.above.last().map_or(execution, |root| &root.doc)
    }

    /// Returns the hosts for which the execution has a consent under a policy.
    pub fn approved(&self, execution: &Execution, policy: &Policy) -> BTreeSet<String> {
        let is_held =
            |given: &&ProtectedHosts| execution.consents().iter().any(|consent| consent.approval == given.approval);
        given(self.root(execution), policy).filter(is_held).flat_map(|given| given.hosts.iter().cloned()).collect()
    }

    /// Returns `true` for an exempt action and all work below it, and for the run of an exempt schedule.
    pub async fn is_exempt(&self, services: &Services, execution: &Execution, policy: &Policy) -> Result<bool> {
        for level in std::iter::once(execution).chain(self.above.iter().map(|workflow| &workflow.doc)) {
            if policy.exempts(&level.action) && runs_as_saved(services, level).await? {
                return Ok(true);
            }
        }
        is_exempt_tick(services, policy, self.root(execution)).await
    }
}

/// Returns the approvals that a policy has got in the run of this outermost execution.
pub(in crate::executions) fn given<'a>(
    root: &'a Execution,
    policy: &Policy,
) -> impl Iterator<Item = &'a ProtectedHosts> {
    root.coverage.iter().flat_map(|coverage| &coverage.protected).filter(|given| given.policy == policy.reference)
}

/// Returns a query for the tasks below an outermost execution. It also matches the tasks of later runs of the same
/// action in the same trace.
pub(in crate::executions) fn tasks_since(root: &Execution) -> Query {
    Query::eq("trace", root.trace_id())
        .and(Condition::Eq("root_action", root.action.as_str().into()))
        .and(Condition::Ge("start_timestamp", root.start_timestamp.into()))
}

/// Returns `false` for work that only has the name of a saved action: a draft, a re-run with edited input, or a step.
/// A step is exempt only through its workflow.
async fn runs_as_saved(services: &Services, execution: &Execution) -> Result<bool> {
    let is_edited = !execution.task_input.is_empty()
        || execution.continuation.as_ref().is_some_and(|rerun| !rerun.edits.is_empty());
    if is_edited || execution.registered_action() != execution.action {
        return Ok(false);
    }
    // Before it starts, a draft is recognized by its authors, because its snapshot may not be stored yet.
    let is_new_draft = execution.attempt == 0 && !execution.authors.is_empty();
    Ok(!is_new_draft && draft::definition(services, execution).await?.is_none())
}
