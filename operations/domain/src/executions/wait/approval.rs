//! Approvals: inquiries that succeed only if a person approves them.

use api::inquiries::Approval;
use model::resource::to_object;
use model::{Execution, Object, Status};
use serde::Deserialize;
use serde_json::{Value, json};

use super::inquiry;
use crate::executions::control::cancel::is_below_stopped_workflow;
use crate::executions::record::kinds;
use crate::executions::show::view;
use crate::{DomainError, Result, Services};

/// Runner type of approvals.
pub const RUNNER: &str = kinds::APPROVAL;
/// The `error` in the result of an approval that has expired.
pub const EXPIRED: &str = "Expired without a decision";
/// Start of the `error` of one that was rejected.
pub(crate) const REJECTED: &str = "Rejected by";

const MAX_COMMENT_CHARS: usize = 2_000;

/// A person's response to an approval.
#[derive(Debug, Clone, Deserialize)]
pub struct Decision {
    pub approved: bool,
    pub comment: Option<String>,
}

/// Reads an approval from its execution's result. One that ended before it was pending has only its parameters.
pub(crate) fn from_result(execution: &Execution, result: &Value) -> Approval {
    Approval::deserialize(result).unwrap_or_else(|_| Approval {
        title: execution.parameters.member("title").as_deref().and_then(Value::as_str).unwrap_or_default().to_owned(),
        ..Approval::default()
    })
}

/// Returns the schema of a [`Decision`], with which clients that only know inquiries can decide.
pub fn response_schema(approval: &Approval) -> Object {
    to_object(&json!({
        "type": "object",
        "description": approval.details,
        "additionalProperties": false,
        "properties": {
            "approved": {"type": "boolean", "description": approval.title, "required": true},
            "comment": {"type": "string", "description": "Reason for the decision"},
        },
    }))
}

/// Returns the user for whom an execution runs, the author of its chat command, whoever selected Run now, and
/// those of the runs that it continues.
pub(crate) fn requesters(execution: &Execution) -> impl Iterator<Item = &str> {
    let former = execution.continuation.iter().flat_map(|continuation| &continuation.requesters);
    execution
        .user()
        .into_iter()
        .chain(execution.context.api_user.as_deref())
        .chain(former.chain(&execution.started_by).map(String::as_str))
}

/// Returns the user who has given an approval. The response to another inquiry may just as well be a no.
pub(crate) fn approver(execution: &Execution) -> Option<String> {
    let is_given = execution.runner_type == RUNNER && execution.status == Status::Succeeded;
    execution.context.resumed_by.get().filter(|_| is_given).cloned()
}

/// Returns `true` if the user has asked for the work that an approval guards.
pub fn is_requester(execution: &Execution, user: &str) -> bool {
    requesters(execution).any(|requester| requester == user)
}

/// Completes a waiting approval: it succeeds if approved, and fails if rejected. Fails with [`DomainError::Superseded`] if
/// it was decided, is overdue, or belongs to a workflow that was canceled.
pub async fn decide(services: &Services, execution: &Execution, decision: Decision, user: &str) -> Result<Approval> {
    let comment = decision.comment.map(|comment| comment.trim().to_owned()).filter(|comment| !comment.is_empty());
    if comment.as_ref().is_some_and(|comment| comment.chars().count() > MAX_COMMENT_CHARS) {
        let text = format!("The comment is longer than the limit of {MAX_COMMENT_CHARS} characters.");
        return Err(DomainError::InvalidField { field: "comment".to_owned(), text });
    }
    // A cancellation reaches nested workflows one by one, so it may still be on its way.
    if is_below_stopped_workflow(services, execution).await? {
        inquiry::withdraw(services, execution).await?;
        return Err(DomainError::Superseded(format!("the workflow of {} was canceled", execution.id)));
    }
    let result = view::result(services, execution).await?;
    let approval = Approval {
        approved: decision.approved,
        decided_by: Some(user.to_owned()),
        decided_at: Some(services.now()),
        comment,
        ..from_result(execution, &result)
    };
    let (status, result) = outcome(to_object(&result), &approval);
    inquiry::store_response(services, execution, status, result, user).await?;
    Ok(approval)
}

/// Returns the status and result of an approval that was decided. `result` is the one that it had while it waited.
pub fn outcome(mut result: Object, approval: &Approval) -> (Status, Value) {
    result.extend(to_object(approval));
    if !approval.approved {
        let user = approval.decided_by.as_deref().unwrap_or_default();
        // Lists show only the last line of an error.
        let reason = approval.comment.as_ref().map(|comment| format!(": {}", comment.replace(['\r', '\n'], " ")));
        result.insert("error".to_owned(), format!("{REJECTED} {user}{}", reason.unwrap_or_default()).into());
    }
    let status = if approval.approved { Status::Succeeded } else { Status::Failed };
    (status, result.into())
}
