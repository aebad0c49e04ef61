//! The hosts that an action's author lends to callers who have no right to them.
//!
//! * Whoever may run an action on its default hosts may run it on some of them.
//! * A team reaches the hosts that the author of an action from its `uses` has chosen, as its operators do.
//!
//! Lending applies only to a list that its caller's own rights don't permit, so it refuses nothing.

use std::collections::BTreeSet;

use model::origin::{Chooser, Marks};
use model::{Execution, OwnedPrincipal};

use super::resolver::{Choosers, ResolvedList, Resolver};
use crate::executions::basis::written_hosts::WrittenList;
use crate::rendering::authorship::author_of_action;
use crate::services::catalog::Plan;
use crate::{Denial, DomainError, Feature, Result, Services};

/// A list of hosts that was refused, because its writers or its team lack the right to a host.
pub(super) struct RefusedList<'a> {
    pub parameter: &'a str,
    pub list: &'a WrittenList,
    /// The users and teams who wrote the request's parameters.
    pub writers: &'a [OwnedPrincipal],
    /// The principals who would need the right to all hosts of the list if the execution didn't run as a team.
    pub users: &'a BTreeSet<OwnedPrincipal>,
    pub choosers: &'a Choosers,
}

pub(super) struct Loan {
    pub resolved: ResolvedList,
    /// Those who need the right to the hosts.
    pub users: BTreeSet<OwnedPrincipal>,
    /// Set if the list selects only hosts of the parameter's default. Like a value of an `enum`, it then counts as the
    /// author's choice.
    pub is_within_default: bool,
}

/// Returns `true` if lending may overcome the error. The error must be a missing right to a host, and all nodes must
/// support lending.
pub(super) fn may_lift(services: &Services, error: &DomainError) -> bool {
    let is_denied = matches!(
        error,
        DomainError::Forbidden(Denial::Host { .. } | Denial::ComputedHost { .. } | Denial::TeamHost { .. })
    );
    is_denied && services.supports(Feature::MARKS)
}

/// Returns `true` for a workflow that a team runs through its `uses`, and for that workflow's tasks. The marks of these
/// executions identify every value that the team has chosen.
pub(super) fn is_in_used_workflow(execution: &Execution) -> bool {
    let is_team = |by: &Chooser| matches!(by, Chooser::Limited(chooser) if chooser.as_principal().is_team());
    execution.context.acting_team().is_some()
        && execution.marks.as_ref().is_some_and(|marks| marks.datastore.choosers().any(|(by, _)| is_team(by)))
}

impl RefusedList<'_> {
    /// Resolves the list with the rights of the authors. Returns `None` if they lend nothing to this request.
    pub async fn borrow(
        &self,
        services: &Services,
        plan: &Plan,
        execution: &Execution,
        resolver: &mut Resolver<'_>,
    ) -> Result<Option<Loan>> {
        let text = &self.list.text;
        let team = execution.context.acting_team();
        let is_by_team = self.writers.iter().any(|writer| Some(writer.as_principal()) == team);
        // A workflow's caller may have no right to run a task's action directly, so that action's default isn't lent to
        // them.
        let may_run_default = execution.parent.is_none() || (is_by_team && self.choosers.keys().all(is_team));
        if may_run_default
            && let Some(default) = plan.default_hosts(self.parameter)
            && resolver.is_within(text, &default).await?
        {
            let users = BTreeSet::from_iter(author_of_action(services, &plan.action).await?);
            let resolved = resolver.resolve_lent(text, &users, &Choosers::new()).await?;
            return Ok(Some(Loan { resolved, users, is_within_default: true }));
        }
        if !is_by_team && !is_in_used_workflow(execution) {
            return Ok(None);
        }
        let resolved = resolver.resolve_lent(text, self.users, self.choosers).await?;
        Ok(Some(Loan { resolved, users: self.users.clone(), is_within_default: false }))
    }
}

fn is_team(principal: &OwnedPrincipal) -> bool {
    principal.as_principal().is_team()
}

/// Marks the hosts in a parameter as the author's choice, for the tasks below this execution. The value stays
/// untrusted, so it still can't become code.
pub(super) fn attribute_to_author(execution: &mut Execution, parameter: &str) {
    let Some(marks) = execution.marks.as_mut() else { return };
    let kept = marks.parameters.remove(parameter).unwrap_or_default();
    Marks::filter(kept, |by, _| !matches!(by, Chooser::Limited(_))).add_to(&mut marks.parameters, parameter);
}
