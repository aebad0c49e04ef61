//! Says what a run would wait for, without starting it.

use api::executions::{ExecutionPreview, HostProtection, PreviewExecution, ProtectionKind};
use auth::Permission;
use domain::executions::admit::hosts::protection;
use domain::{Services, executions};
use model::time::window::Window;
use model::{AuditEvent, Execution, Policy, Status};

use super::change::describe;
use crate::api::policies::on_hosts::approvers;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};

/// Maximum number of hosts that one sentence names.
const MAX_NAMED_HOSTS: usize = 20;

impl Handler for PreviewExecution {
    const SPEC: Spec = Spec::new(
        "Check a request to run an action, and list its hosts and what it would wait for.",
        RouteAccess::CheckedByHandler(Permission::ActionExecute),
    )
    .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ExecutionPreview>> {
        let call = describe(&ctx, Self::body(&ctx)?, None).await?;
        let admitted = executions::admit(ctx.services(), call.into()).await?;
        if let Some(failure) = admitted.failure() {
            return Err(ApiError::bad_request(failure));
        }
        let run = admitted.execution();
        let protections = protection::preview(ctx.services(), run).await?;
        Response::json(&ExecutionPreview {
            hosts: run.hosts.iter().flat_map(|hosts| hosts.names().clone()).collect(),
            needs_approval: !run.awaited_approvals.is_empty(),
            waits: waits(ctx.services(), run, &protections).await?,
            protections,
        })
    }
}

/// Returns a sentence for each approval and closed window that an admitted run has to pass.
pub(super) async fn waits(services: &Services, run: &Execution, protections: &[HostProtection]) -> Result<Vec<String>> {
    let mut lines = Vec::new();
    let of_action = services.catalog.policies_of(&run.action).await?;
    if let Some(policy) = of_action.iter().find(|policy| policy.is_approval() && run.policy_approval.is_some()) {
        lines.push(format!("The run will wait for approval by {} (policy {}).", approvers(policy), policy.reference));
    }
    let of_hosts = services.catalog.host_policies().await?;
    for protection in protections {
        let policy = of_hosts.iter().find(|policy| policy.reference == protection.policy);
        lines.extend(policy.map(|policy| describe_protection(policy, protection)));
    }
    let is_described = |policy: &str| protections.iter().any(|protection| protection.policy == policy);
    if let Some(window) = run.window_wait.as_ref().filter(|window| !is_described(&window.policy)) {
        lines.push(format!("The run will wait until {} (policy {}).", window.local_time, window.policy));
    }
    if run.status == Status::Canceled && protections.iter().all(|protection| !protection.cancels) {
        lines.push("The run will be canceled, because its action's window is closed.".to_owned());
    }
    Ok(lines)
}

fn describe_protection(policy: &Policy, protection: &HostProtection) -> String {
    let opening = || Some(Window::parse(&policy.parameters).ok()?.local_time(protection.opens_at?));
    let effect = match protection.kind {
        ProtectionKind::Approval => format!("wait for approval by {}", approvers(policy)),
        ProtectionKind::Window if protection.cancels => "be canceled, because a window is closed".to_owned(),
        ProtectionKind::Window => format!("wait until {}", opening().as_deref().unwrap_or("a window opens")),
    };
    let (named, others) = protection.hosts.split_at(protection.hosts.len().min(MAX_NAMED_HOSTS));
    let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
    format!("The run will {effect}. The policy {} protects {}{more}.", policy.reference, named.join(", "))
}
