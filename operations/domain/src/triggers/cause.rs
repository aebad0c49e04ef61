//! The execution that causes an event.

use model::Id;

tokio::task_local! {
    static CAUSE: Option<Id>;
}

/// Runs `work` on behalf of an execution, which counts as the cause of all events that `work` dispatches.
pub fn on_behalf_of<F: Future>(execution: Option<Id>, work: F) -> impl Future<Output = F::Output> {
    CAUSE.scope(execution, work)
}

pub(crate) fn current_cause() -> Option<Id> {
    CAUSE.try_with(|cause| *cause).ok().flatten()
}
