//! Observation of executions and trigger instances, for metrics and traces.

use model::{Execution, Status, Timestamp, TriggerInstance};

/// Observer of stored status changes of executions and trigger instances. The node that stored a change calls it.
///
/// It is called after the write, at most once per change. A crash in between loses the call. Implementations must be
/// fast and can't fail.
pub trait ExecutionObserver: Send + Sync + std::fmt::Debug {
    /// A new execution was stored; it may have failed already.
    fn on_requested(&self, execution: &Execution);

    /// An execution's status changed; `was` is the previous one.
    fn on_status_change(&self, execution: &Execution, was: Status);

    /// All rules of a trigger instance were processed, successfully or not.
    fn on_processed(&self, instance: &TriggerInstance, now: Timestamp);
}
