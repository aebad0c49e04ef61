//! Failure of workflows whose stored state can't be read, so that their executions don't run forever.

use std::time::Duration;

use model::{Id, Timestamp};
use workflow_state::{InboxMessage, WorkflowChanges, WorkflowRowUpdate, WorkflowTransaction};

use super::storage::WriteRows as _;
use super::{ControlOperation, Effect, EngineError, MessageBody, Result};
use crate::orquesta::{ErrorEntry, Identity, Status};

/// Time that remains for a node with a newer version, which may be able to read the state.
const UNREADABLE_STATE_GRACE_PERIOD: Duration = Duration::from_secs(600);

/// Returns `true` if the workflow is to fail now: a message has waited for the grace period, a cancellation is
/// requested, or the workflow has finished already.
pub fn is_grace_period_over(transaction: &dyn WorkflowTransaction, now: Timestamp) -> bool {
    transaction.state().finished.is_some()
        || transaction.messages().iter().any(|InboxMessage { message, .. }| {
            now.saturating_duration_since(message.at) >= UNREADABLE_STATE_GRACE_PERIOD
                || matches!(
                    MessageBody::of(message),
                    Some(MessageBody::Control { operation: ControlOperation::Cancel, .. })
                )
        })
}

/// Fails the executions that wait for the workflow. Except for the head, the stored state stays unchanged.
pub fn fail_waiting_executions(
    transaction: &dyn WorkflowTransaction,
    error: &EngineError,
    now: Timestamp,
) -> Result<WorkflowChanges> {
    let head = transaction.state();
    tracing::error!(workflow = %head.id, %error, "failing a workflow whose state can't be read");
    let result = ErrorEntry::new(format!("The workflow can't continue: {error}.")).as_result();
    let report = |execution: Id, first| Effect::report(execution, Status::Failed, Some(result.clone()), now, first);
    let mut effects = Vec::new();
    let mut update = WorkflowRowUpdate::from(head);
    if head.finished.is_none() {
        effects.push(report(head.execution, false));
        update.status = Status::Failed.to_string();
        update.finished = Some(now);
    }
    for received in transaction.messages() {
        if let Some(MessageBody::Rerun { execution, .. }) = MessageBody::of(&received.message) {
            effects.push(report(execution, true));
        }
    }
    let mut rows = WorkflowChanges::new(update, now);
    rows.used = transaction.messages().iter().map(|received| received.seq).collect();
    rows.effects(effects, Identity { id: head.id, created: head.created }, head.rev + 1)?;
    Ok(rows)
}
