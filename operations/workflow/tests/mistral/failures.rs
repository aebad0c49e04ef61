//! Workflows that the engine fails, because it can't store the effects of a message.

use model::Id;
use serde_json::json;
use workflow::engine::message::MessageBody;
use workflow::engine::{ControlOperation, Effect, WorkflowInstance};
use workflow::orquesta::Status;

use super::runs::{ENV, start_mistral};

fn control(operation: ControlOperation) -> MessageBody {
    MessageBody::Control { operation, is_explicit: true, is_forced: false, is_timeout: false, is_by_policy: false }
}

#[test]
fn resumed_workflow_that_cannot_continue_leaves_no_task_paused() {
    let mut instance = start_mistral(&json!({"version": "2.0", "acme.flow": {"tasks": {"nested": {"action": "x.y"}}}}));
    let nested = instance.awaited()[0];
    let request = Id::of_content(b"request");
    instance.handle_message(request, control(ControlOperation::Pause), ENV);
    instance.handle_message(nested, MessageBody::Held, ENV);
    assert_eq!(instance.status(), Status::Paused);
    instance.effects().take();

    instance.fail(request, &control(ControlOperation::Resume), "it can't continue", ENV.now);
    let resumes_task = |effect: &Effect| matches!(effect, Effect::Control(request) if request.operation == ControlOperation::Resume && request.executions == [nested]);
    assert!(instance.effects().take().iter().any(resumes_task));
    assert_eq!(instance.status(), Status::Running);
}
