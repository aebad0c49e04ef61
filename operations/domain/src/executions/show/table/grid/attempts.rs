//! Chooses among the executions that a step has had for one item.

use std::collections::HashMap;

use api::executions::CellState;

use super::super::host::Host;
use super::super::work::Work;
use super::{Grid, Mark};

/// Returns `true` if two branches of one run have reached a task, so that neither execution replaces the other.
fn are_parallel(one: &Work, other: &Work) -> bool {
    let places = one.task.as_ref().zip(other.task.as_ref());
    places.is_some_and(|(one, other)| one.parent == other.parent && one.route != other.route)
}

/// Returns the attempts that no later one has replaced. One that was canceled before its start replaces none.
pub(super) fn current<'a>(attempts: &[&'a Work]) -> Vec<&'a Work> {
    let mut found = Vec::<&Work>::new();
    for &work in attempts.iter().rev().filter(|work| work.outcome.state != CellState::NotStarted) {
        if found.iter().all(|later| are_parallel(later, work)) {
            found.push(work);
        }
    }
    if found.is_empty() {
        found.extend(attempts.last());
    }
    found
}

/// Returns the number of attempts that have started before one of them.
pub(super) fn retries(attempts: &[&Work], work: &Work) -> u32 {
    let earlier = attempts.iter().take_while(|other| other.id != work.id);
    let count = earlier.filter(|other| other.started.is_some() && !are_parallel(other, work)).count();
    u32::try_from(count).unwrap_or(u32::MAX)
}

impl<'a> Grid<'a> {
    /// Returns the mark of each host of an action. A host that a later attempt has left out keeps its outcome.
    pub(super) fn by_host(&self, attempts: &[&'a Work]) -> Vec<(&'a Host, Mark)> {
        let mut found = Vec::<(&Host, Mark, &Work)>::new();
        let mut places = HashMap::new();
        for &work in attempts.iter().filter(|work| !work.is_workflow) {
            for (host, outcome) in &work.hosts {
                let at = *places.entry(host.key()).or_insert(found.len());
                let Some((_, known, by)) = found.get_mut(at) else {
                    found.push((host, self.mark(work, outcome, 0), work));
                    continue;
                };
                let is_kept = work.continues.is_some() && known.cell.state == CellState::Succeeded;
                let is_beside = by.id == work.id || are_parallel(by, work);
                let replaces = match outcome.state {
                    CellState::NotStarted => false,
                    CellState::Waiting if is_kept => false,
                    state => !is_beside || state < known.cell.state,
                };
                let is_unreached = known.is_unreached && outcome.is_unreached;
                if replaces {
                    *known = self.mark(work, outcome, known.cell.retries + u32::from(known.is_touched && !is_beside));
                    *by = work;
                }
                known.is_unreached = is_unreached;
            }
        }
        found.into_iter().map(|(host, mark, _)| (host, mark)).collect()
    }
}
