//! Workflows that the engine fails, because it can't store the effects of a message.

use model::Id;
use serde_json::json;
use workflow::engine::message::MessageBody;
use workflow::engine::{ControlOperation, Effect, WorkflowInstance};
use workflow::mistral::Instance;
use workflow::orquesta::Status;

use super::runs::{ENV, start_mistral};

fn control(operation: ControlOperation) -> MessageBody {
    MessageBody::Control { operation, is_explicit: true, is_forced: false, is_timeout: false, is_by_policy: false }
}

fn running_workflow() -> (Instance, Id) {
    let instance = start_mistral(&json!({"version": "2.0", "acme.flow": {"tasks": {"nested": {"action": "x.y"}}}}));
    let nested = instance.awaited()[0];
    (instance, nested)
}

/// Fails the workflow at a request. Returns the executions to which it forwards the request.
fn fail_at(instance: &mut Instance, operation: ControlOperation) -> Vec<Id> {
    instance.effects().take();
    instance.fail(Id::of_content(b"request"), &control(operation), "it can't continue", ENV.now);
    let forwarded = instance.effects().take().into_iter().filter_map(|effect| match effect {
        Effect::Control(request) if request.operation == operation => Some(request.executions),
        _ => None,
    });
    forwarded.flatten().collect()
}

#[test]
fn resumed_workflow_that_cannot_continue_leaves_no_task_paused() {
    let (mut instance, nested) = running_workflow();
    instance.handle_message(Id::of_content(b"pause"), control(ControlOperation::Pause), ENV);
    instance.handle_message(nested, MessageBody::Held, ENV);
    assert_eq!(instance.status(), Status::Paused);
    assert_eq!(fail_at(&mut instance, ControlOperation::Resume), [nested]);
    assert_eq!(instance.status(), Status::Running);
}

#[test]
fn pause_and_cancellation_reach_the_tasks_of_a_workflow_that_cannot_continue() {
    for operation in [ControlOperation::Pause, ControlOperation::Cancel] {
        let (mut instance, nested) = running_workflow();
        assert_eq!(fail_at(&mut instance, operation), [nested], "{operation:?}");
    }
}
