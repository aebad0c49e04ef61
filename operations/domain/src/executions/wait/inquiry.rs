//! Inquiries: executions that wait for a person's response.

use std::time::Duration;

use api::executions::HostProtection;
use api::inquiries::Approval;
use model::{Execution, Id, Object, ResultValue, Status, Timestamp, Versioned, texts};
use serde_json::{Number, Value};

use super::approval;
use super::approval_events::{remind, reminder_times};
use super::response_marks;
use crate::executions::StoredExecution;
use crate::executions::control::cancel::{cancel_workflows_between, is_below_stopped_workflow, root_of};
use crate::executions::record::secret_results::{self, Reader, set_question};
use crate::executions::record::secrets::store_texts;
use crate::executions::record::update::{advance, require_attempt, set_result, update};
use crate::executions::record::{kinds, mask};
use crate::executions::report::completion_triggers::reports_failure;
use crate::executions::report::follow_up::needs_post_run;
use crate::executions::show::view;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

/// Runner type of inquiries with a schema of their own.
pub const RUNNER: &str = kinds::INQUIRY;
/// Runner types of all inquiries.
pub const RUNNERS: [&str; 2] = [RUNNER, approval::RUNNER];

/// A longer time to live means that the inquiry never expires.
const MAX_TTL: Duration = Duration::from_secs(100 * 366 * 24 * 3600);

/// An inquiry, as stored in the result of its execution.
#[derive(Debug, Clone, PartialEq)]
pub struct Inquiry {
    /// Schema of the response.
    pub schema: Object,
    pub route: String,
    /// Roles and users that may respond: a user needs one of the roles and has to be one of the users. An empty list
    /// allows everyone.
    pub roles: Vec<String>,
    pub users: Vec<String>,
    /// Minutes until the inquiry expires; `None` if it doesn't.
    pub ttl: Option<u64>,
    /// The TTL as it was given, which may be zero or negative.
    given_ttl: Option<Number>,
    pub approval: Option<Approval>,
    pub subject: Option<Id>,
    pub requested_by: Option<String>,
    protection: Option<HostProtection>,
}

impl Inquiry {
    pub fn from_result(result: &Value) -> Self {
        Self {
            schema: result.get("schema").and_then(Value::as_object).cloned().unwrap_or_default(),
            route: result.get("route").and_then(Value::as_str).unwrap_or_default().to_owned(),
            roles: texts(result.get("roles")),
            users: texts(result.get("users")),
            ttl: result.get("ttl").and_then(Value::as_u64).filter(|ttl| *ttl > 0),
            given_ttl: result.get("ttl").and_then(Value::as_number).cloned(),
            approval: None,
            subject: None,
            requested_by: None,
            protection: None,
        }
    }

    pub fn into_api(self, id: Id) -> api::inquiries::Inquiry {
        let Self { schema, route, roles, users, given_ttl, approval, subject, requested_by, protection, .. } = self;
        api::inquiries::Inquiry {
            id,
            route,
            ttl: given_ttl,
            users,
            roles,
            schema,
            approval,
            subject,
            requested_by,
            protection,
        }
    }

    /// Returns the time from which the garbage collector may end an inquiry without a deadline: when more whole minutes
    /// than its TTL have passed since `since`.
    pub fn expires_at(&self, since: Timestamp) -> Option<Timestamp> {
        let minutes = u32::try_from(self.ttl?).unwrap_or(u32::MAX).saturating_add(1);
        Some(since.saturating_add(Duration::from_secs(60).saturating_mul(minutes)))
    }

    pub fn is_expired(&self, since: Timestamp, now: Timestamp) -> bool {
        self.expires_at(since).is_some_and(|end| now >= end)
    }
}

/// Reads the inquiry of an execution, whose result may be a blob.
pub async fn read(services: &Services, execution: &Execution) -> Result<Inquiry> {
    let result = whole_result(services, execution).await?;
    let inquiry = Inquiry::from_result(&result);
    if execution.runner_type != approval::RUNNER {
        return Ok(inquiry);
    }
    let approval = approval::from_result(execution, &result);
    let is_person = |name: &str| {
        let principal = model::Principal::parse(name);
        matches!(principal, model::Principal::User(_)) && principal != services.system_user()
    };
    Ok(Inquiry {
        schema: approval::response_schema(&approval),
        approval: Some(approval),
        protection: kinds::protected_hosts(execution).map(HostProtection::from),
        subject: execution.parent,
        requested_by: approval::requesters(execution).min_by_key(|user| !is_person(user)).map(str::to_owned),
        ..inquiry
    })
}

/// Returns the result of an inquiry with its encrypted parts, because a response is validated against the real schema.
async fn whole_result(services: &Services, inquiry: &Execution) -> Result<Value> {
    let stored = view::result(services, inquiry).await?;
    if !secret_results::has_withheld_parts(services, inquiry) {
        return Ok(stored);
    }
    Ok(secret_results::restore(services, inquiry, stored.into(), Reader::Workflow)?.into_value())
}

pub fn is_inquiry(execution: &Execution) -> bool {
    RUNNERS.contains(&execution.runner_type.as_str())
}

/// Returns `true` if the inquiry has a deadline, and that has passed.
pub fn is_overdue(inquiry: &Execution, now: Timestamp) -> bool {
    inquiry.expires_at.is_some_and(|deadline| now >= deadline)
}

/// Returns the time to live of an approval, or the one that the request or the action sets for another inquiry.
pub(super) async fn enforced_ttl(
    services: &Services,
    execution: &Execution,
    result: &Value,
) -> Result<Option<Duration>> {
    let has_default = |plan: &Plan| plan.action.parameters.get("ttl").is_some_and(|ttl| ttl.get("default").is_some());
    let is_enforced = execution.runner_type == approval::RUNNER
        || execution.parameters.member("ttl").is_some_and(|ttl| !ttl.is_null())
        || has_default(&*Plan::of_execution(services, execution).await?);
    let minutes = result["ttl"].as_f64().filter(|minutes| is_enforced && *minutes > 0.0);
    Ok(minutes.and_then(|minutes| Duration::try_from_secs_f64(minutes * 60.0).ok()).filter(|ttl| *ttl <= MAX_TTL))
}

/// Makes a claimed execution wait for a response, without a runner, and then notifies its workflow. If the node crashes
/// in between, recovery notifies the workflow ([`check`]). A canceling execution ends as canceled.
pub async fn mark_pending(
    services: &Services,
    claimed: &Versioned<Execution>,
    result: Value,
) -> Result<StoredExecution> {
    let needs_post_run = needs_post_run(services, claimed).await?;
    let redrive_after = services.settings.redrive_after;
    let ttl = enforced_ttl(services, claimed, &result).await?;
    let stored = update(services, claimed.id, |execution, now| {
        if execution.attempt == claimed.attempt && execution.status == Status::Pending {
            // An earlier call stored it, but failed afterwards.
            return Ok(false);
        }
        require_attempt(execution, claimed)?;
        // An adopted attempt has `remote_work` only to record its lost runners. It has no work on hosts to keep track
        // of.
        execution.remote_work = None;
        if execution.status == Status::Canceling {
            advance(execution, Status::Canceled, now)?;
            execution.postrun_pending = needs_post_run;
        } else {
            advance(execution, Status::Pending, now)?;
            execution.claim = None;
            execution.expires_at = ttl.map(|ttl| now.saturating_add(ttl));
            let due = reminder_times(execution, &result).first().copied().or(execution.expires_at);
            // Precedes the reminders and the deadline until the workflow was notified.
            let notify_at = execution.workflow_execution.map(|_| now.saturating_add(redrive_after));
            let before_due = due.map(|at| at.saturating_sub(Duration::from_secs(1)));
            execution.check_at = notify_at.map(|at| at.min(before_due.unwrap_or(at))).or(due);
        }
        set_question(services, execution, &result)?;
        Ok(true)
    })
    .await?;
    check(services, stored).await
}

/// Expires a waiting inquiry that is overdue. Otherwise notifies its workflow that it waits, unless that has been done,
/// and dispatches the reminders that are due. May be repeated.
pub async fn check(services: &Services, inquiry: StoredExecution) -> Result<StoredExecution> {
    if inquiry.status != Status::Pending {
        return Ok(inquiry);
    }
    if is_overdue(&inquiry, services.now()) {
        return expire(services, &inquiry).await;
    }
    if inquiry.check_at == inquiry.expires_at {
        return Ok(inquiry);
    }
    let reminders = reminder_times(&inquiry, &view::result(services, &inquiry).await?);
    if !inquiry.check_at.is_some_and(|at| reminders.contains(&at)) {
        services.notify_parent_workflow(&inquiry).await?;
    }
    // A cancellation passes over tasks that are running, as this one was until now.
    if is_below_stopped_workflow(services, &inquiry).await? {
        return withdraw(services, &inquiry).await;
    }
    let mut next = inquiry.expires_at;
    for (number, at) in (1..).zip(reminders) {
        if at > services.now() {
            next = Some(at);
            break;
        }
        if inquiry.check_at <= Some(at) {
            Box::pin(remind(services, &inquiry, number, at)).await?;
        }
    }
    update(services, inquiry.id, |execution, _| {
        let is_new = execution.status == Status::Pending && execution.check_at != next;
        if is_new {
            execution.check_at = next;
        }
        Ok(is_new)
    })
    .await
}

/// Ends a waiting inquiry with the status `timeout`.
pub async fn expire(services: &Services, inquiry: &Execution) -> Result<StoredExecution> {
    let expired = complete(services, inquiry, Status::Timeout, None).await?;
    tracing::info!(execution = %inquiry.id, "the inquiry expired without a response");
    Ok(expired)
}

/// Completes a waiting inquiry with a validated response. Fails with [`DomainError::Superseded`] if it no longer waits:
/// of a response and an expiry only the first counts.
pub async fn respond(
    services: &Services,
    inquiry: &Execution,
    response: &Object,
    user: &str,
) -> Result<StoredExecution> {
    let mut result = whole_result(services, inquiry).await?;
    if let Value::Object(result) = &mut result {
        result.insert("response".to_owned(), Value::Object(response.clone()));
    }
    // The workflow knows the secrets before it can pass them on.
    if let Some(parent) = inquiry.parent {
        store_texts(services, parent, &mask::marked_texts(RUNNER, None, None, &model::Json::from(&result))).await?;
    }
    store_response(services, inquiry, Status::Succeeded, result, user).await
}

/// Completes a waiting inquiry with the result of a response, and records its author in the root workflow.
pub(crate) async fn store_response(
    services: &Services,
    inquiry: &Execution,
    status: Status,
    result: Value,
    user: &str,
) -> Result<StoredExecution> {
    let answered = complete(services, inquiry, status, Some((result, user))).await?;
    let note_author = async {
        let Some(root) = root_of(services, inquiry).await? else { return Ok(()) };
        let note = update(services, root, |execution, _| {
            execution.context.resumed_by.set(user);
            Ok(true)
        });
        note.await.map(drop)
    };
    // The response is stored, so a failure to record its author isn't reported to the caller.
    if let Err(error) = note_author.await {
        tracing::warn!(inquiry = %inquiry.id, %error, "can't record the respondent in the workflow");
    }
    Ok(answered)
}

/// Cancels a waiting inquiry below a workflow that has stopped.
pub(super) async fn withdraw(services: &Services, inquiry: &Execution) -> Result<StoredExecution> {
    Box::pin(cancel_workflows_between(services, inquiry)).await?;
    complete(services, inquiry, Status::Canceled, None).await
}

/// Ends a waiting inquiry: with a response, or because it has expired or its workflow no longer needs it. `answer` is
/// the result with the response, and the user who gave it.
pub async fn complete(
    services: &Services,
    inquiry: &Execution,
    status: Status,
    answer: Option<(Value, &str)>,
) -> Result<StoredExecution> {
    let needs_post_run = needs_post_run(services, inquiry).await? || reports_failure(services, inquiry, status).await?;
    let marks = match &answer {
        Some((result, user)) => Box::pin(response_marks::of_result(services, inquiry, result, user)).await?,
        None => None,
    };
    update(services, inquiry.id, |execution, now| {
        if execution.status != Status::Pending || (answer.is_some() && is_overdue(execution, now)) {
            return Err(DomainError::Superseded(format!("{} is not waiting for a response", execution.id)));
        }
        advance(execution, status, now)?;
        if let Some((result, user)) = &answer {
            set_question(services, execution, result)?;
            execution.context.resumed_by.set(*user);
            if marks.is_some() {
                execution.marks.get_or_insert_default().result.clone_from(&marks);
            }
        } else if status == Status::Timeout
            && execution.runner_type == approval::RUNNER
            && let Some(ResultValue::Inline(Value::Object(mut result))) = execution.result.clone()
        {
            result.insert("error".to_owned(), approval::EXPIRED.into());
            set_result(execution, result.into());
        }
        execution.postrun_pending = needs_post_run;
        Ok(true)
    })
    .await
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn inquiry_timeout_counts_whole_minutes() {
        let now = Timestamp::from_micros(1_700_000_000_000_000);
        let two = Inquiry::from_result(&json!({"ttl": 2}));
        assert!(!two.is_expired(now, now.saturating_add(Duration::from_secs(179))));
        assert!(two.is_expired(now, now.saturating_add(Duration::from_secs(180))));
        for ttl in [json!(0), json!(-1), json!(u32::MAX), json!(u64::MAX), Value::Null] {
            let ever = Inquiry::from_result(&json!({ "ttl": ttl }));
            assert!(!ever.is_expired(now, now.saturating_add(Duration::from_secs(1_000_000))), "{ttl}");
            assert_eq!(json!(ever.into_api(Id::fresh(now)).ttl), ttl);
        }
    }
}
