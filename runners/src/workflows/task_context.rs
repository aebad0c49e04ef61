//! The context of the execution of a workflow's task.

use model::execution::context::{Field, ServerContext, TaskLink};
use model::{Execution, ExecutionContext, Id};
use serde_json::Value;
use workflow::engine::ChildExecutionRequest;

use super::nesting::trim_context;

/// Returns the context of a task's execution, with the same keys as in StackStorm.
pub(super) fn task_context(parent: &Execution, workflow: Id, request: &ChildExecutionRequest) -> ExecutionContext {
    let inherited = &parent.context;
    let mut of_parent = inherited.clone();
    of_parent.server.workflow_execution.take();
    of_parent.execution_id.set(parent.id);
    let mut context = ExecutionContext {
        user: inherited.user.clone(),
        pack: inherited.pack.clone(),
        api_user: inherited.api_user.clone(),
        source_channel: inherited.source_channel.clone(),
        permissions: inherited.permissions.clone(),
        parent: Field::new(of_parent),
        server: ServerContext { key_user: inherited.server.key_user.clone(), ..ServerContext::default() },
        ..ExecutionContext::default()
    };
    let task = || TaskLink {
        workflow_execution_id: Field::new(workflow.to_string()),
        task_execution_id: Field::new(request.task_execution.to_string()),
        task_name: Field::new(request.task.as_str()),
        task_id: Field::new(request.task.as_str()),
        task_route: Field::new(request.route),
        item_id: request.item.map(u64::from).into(),
        cleanup: request.cleanup.map(|section| section.key().to_owned()).into(),
        ..TaskLink::default()
    };
    match (&request.chain, request.mistral.as_deref()) {
        (Some(link), _) => context.server.chain = Field::from_value(link.node.clone()),
        (None, Some(name)) => context.server.mistral.set(TaskLink { workflow_name: Field::new(name), ..task() }),
        (None, None) => context.server.orquesta.set(task()),
    }
    if let Some(mut link) = request.again.clone() {
        if let Value::Object(link) = &mut link {
            // It may contain secrets, and the API shows the context.
            link.remove("input");
        }
        context.server.rerun = Field::from_value(link);
    }
    context.join_trace(parent.trace_id());
    trim_context(&mut context);
    context
}
