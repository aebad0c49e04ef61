//! Contract test suite for adapters of [`WorkflowState`].
//!
//! An adapter implements [`Factory`] and calls `workflow_contract!`, which creates a test for each function of
//! [`basics`], [`boxes`], [`documents`], [`deletion`], [`transfer`], [`chaos`] and [`growth`]. The last two use
//! [`test_engine`], a small engine for one with-items task with retries.

pub mod basics;
pub mod boxes;
pub mod chaos;
pub mod deletion;
pub mod documents;
pub mod growth;
pub mod test_engine;
pub mod transfer;

use std::time::Duration;

use model::Id;
pub use test_support::workflows::{Factory, HOLD, at, begin, changes, deliver_all, head, id, message};
use workflow_state::changes::WorkflowChanges;
use workflow_state::port::{Stats, WorkflowState, WorkflowTransaction};
use workflow_state::rows::{OutboxEntry, WorkflowRowUpdate};

/// Returns the work of an adapter since an earlier snapshot.
pub fn work_since(earlier: Stats, state: &dyn WorkflowState) -> Stats {
    let now = state.stats();
    Stats {
        calls: now.calls - earlier.calls,
        bytes_written: now.bytes_written - earlier.bytes_written,
        rows_read: now.rows_read - earlier.rows_read,
        bytes_read: now.bytes_read - earlier.bytes_read,
    }
}

pub fn launch(n: u64) -> OutboxEntry {
    OutboxEntry { id: id(n), kind: "action".to_owned(), body: format!("{{\"launch\":{n}}}") }
}

pub async fn claim_one(state: &dyn WorkflowState, workflow: Id) -> Option<Box<dyn WorkflowTransaction>> {
    state.claim(Some(workflow), 100).await.unwrap()
}

/// Claims a workflow that has messages: the given one, or else the next. Waits if it is locked.
pub async fn drain_of(state: &dyn WorkflowState, workflow: Option<Id>) -> Box<dyn WorkflowTransaction> {
    drain_messages_of(state, workflow, 100).await
}

/// Like [`drain_of`], with at most `max_messages` messages.
pub async fn drain_messages_of(
    state: &dyn WorkflowState,
    workflow: Option<Id>,
    max_messages: u32,
) -> Box<dyn WorkflowTransaction> {
    let deadline = std::time::Instant::now() + Duration::from_secs(20);
    loop {
        if let Some(drain) = state.claim(workflow, max_messages).await.unwrap() {
            return drain;
        }
        assert!(std::time::Instant::now() < deadline, "there are no messages, or the workflow stays locked");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

/// Returns a change that applies all messages of a drain.
pub fn using_all(drain: &dyn WorkflowTransaction) -> WorkflowChanges {
    let mut changes = WorkflowChanges::new(WorkflowRowUpdate::from(drain.state()), at(0));
    changes.used = drain.messages().iter().map(|received| received.seq).collect();
    changes
}

/// Creates the tests of the suite: `workflow_contract!(async { MyFactory::new().await })`. The expression has the type
/// `Option<impl Factory>` and is evaluated for each test; `None` skips the test.
#[macro_export]
macro_rules! workflow_contract {
    ($factory:expr) => {
        $crate::workflow_contract!(@module $factory, basics: [
            creating_twice_is_creating_once, everything_written_is_read, rows_are_replaced_and_removed,
            claims_exclude_each_other, dropped_drains_let_go, refused_commits_leave_nothing, queries_page,
            executions_lead_to_their_latest_workflow, limits_are_named, other_nodes_are_woken, it_answers,
        ]);
        $crate::workflow_contract!(@module $factory, boxes: [
            messages_come_in_order_once, claims_with_a_message_store_it_by_their_commit, used_messages_are_known,
            pages_are_bounded, none_starves,
            a_late_message_is_seen_by_one_of_two, launches_are_held_taken_and_marked,
            launches_survive_whoever_committed_them, relays_share,
        ]);
        $crate::workflow_contract!(@module $factory, documents: [
            documents_come_back, large_contexts_are_written_once, documents_are_replaced,
        ]);
        $crate::workflow_contract!(@module $factory, deletion: [
            deletion_leaves_nothing, deletion_is_bounded_and_final, a_drained_workflow_is_not_deleted,
        ]);
        $crate::workflow_contract!(@module $factory, chaos: [
            each_message_is_used_once, event_logs_replay_to_the_state, creations_and_deletions_at_once,
        ]);
        $crate::workflow_contract!(@module $factory, transfer: [workflows_move_to_a_file_and_back]);
        $crate::workflow_contract!(@module $factory, growth: [items_cost_the_same_however_many]);
    };
    (@module $factory:expr, $module:ident: [$($name:ident),* $(,)?]) => {
        mod $module {
            use super::*;
            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                async fn $name() {
                    let Some(factory) = $factory.await else { return };
                    $crate::contract::$module::$name(&factory).await;
                    $crate::contract::Factory::clean(&factory).await;
                }
            )*
        }
    };
}
