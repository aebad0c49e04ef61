//! Inquiries: executions that wait for a person's response.

use std::time::Duration;

use model::{Execution, Id, Object, Status, Timestamp, Versioned, texts};
use serde_json::{Number, Value};

use super::StoredExecution;
use super::cancel::root_of;
use super::post_run::needs_post_run;
use super::secrets::store_texts;
use super::update::{advance, require_attempt, set_result, update};
use crate::{DomainError, Result, Services, execution_mask, execution_view};

/// Runner type of inquiries.
pub const RUNNER: &str = "inquirer";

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
        }
    }

    pub fn into_api(self, id: Id) -> api::inquiries::Inquiry {
        let Self { schema, route, roles, users, given_ttl, .. } = self;
        api::inquiries::Inquiry { id, route, ttl: given_ttl, users, roles, schema }
    }

    /// Returns the time at which the inquiry expires: when more whole minutes than its TTL have passed since `since`.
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
    Ok(Inquiry::from_result(&execution_view::result(services, execution).await?))
}

/// Makes a claimed execution wait for a response, without a runner, and then notifies its workflow. If the node crashes
/// in between, recovery notifies the workflow ([`notify_workflow`]). A canceling execution ends as canceled.
pub async fn mark_pending(
    services: &Services,
    claimed: &Versioned<Execution>,
    result: Value,
) -> Result<StoredExecution> {
    let needs_post_run = needs_post_run(services, claimed).await?;
    let redrive_after = services.settings.redrive_after;
    let stored = update(services, claimed.id, |execution, now| {
        if execution.attempt == claimed.attempt && execution.status == Status::Pending {
            // An earlier call stored it, but failed afterwards.
            return Ok(false);
        }
        require_attempt(execution, claimed)?;
        if execution.status == Status::Canceling {
            advance(execution, Status::Canceled, now)?;
            execution.postrun_pending = needs_post_run;
        } else {
            advance(execution, Status::Pending, now)?;
            execution.claim = None;
            // Set until the workflow was notified.
            execution.check_at = execution.workflow_execution.map(|_| now.saturating_add(redrive_after));
        }
        set_result(execution, result.clone());
        Ok(true)
    })
    .await?;
    notify_workflow(services, stored).await
}

/// Notifies an inquiry's workflow that the inquiry is waiting, unless that has been done. May be repeated.
pub async fn notify_workflow(services: &Services, inquiry: StoredExecution) -> Result<StoredExecution> {
    if inquiry.status != Status::Pending || inquiry.check_at.is_none() {
        return Ok(inquiry);
    }
    services.notify_parent_workflow(&inquiry).await?;
    update(services, inquiry.id, |execution, _| {
        let is_new = execution.status == Status::Pending && execution.check_at.take().is_some();
        Ok(is_new)
    })
    .await
}

/// Completes a waiting inquiry with a validated response. Fails with [`DomainError::Superseded`] if it no longer waits:
/// of a response and an expiry only the first counts.
pub async fn respond(
    services: &Services,
    inquiry: &Execution,
    response: &Object,
    user: &str,
) -> Result<StoredExecution> {
    let mut result = execution_view::result(services, inquiry).await?;
    if let Value::Object(result) = &mut result {
        result.insert("response".to_owned(), Value::Object(response.clone()));
    }
    // The workflow knows the secrets before it can pass them on.
    if let Some(parent) = inquiry.parent {
        store_texts(services, parent, &execution_mask::marked_texts(RUNNER, None, None, &result)).await?;
    }
    let answered = complete(services, inquiry, Status::Succeeded, Some((result, user))).await?;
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

/// Ends a waiting inquiry: with a response, or because it has expired or its workflow no longer needs it. `answer` is
/// the result with the response, and the user who gave it.
pub async fn complete(
    services: &Services,
    inquiry: &Execution,
    status: Status,
    answer: Option<(Value, &str)>,
) -> Result<StoredExecution> {
    let needs_post_run = needs_post_run(services, inquiry).await?;
    update(services, inquiry.id, |execution, now| {
        if execution.status != Status::Pending {
            return Err(DomainError::Superseded(format!("{} is not waiting for a response", execution.id)));
        }
        advance(execution, status, now)?;
        if let Some((result, user)) = &answer {
            set_result(execution, result.clone());
            execution.context.resumed_by.set(*user);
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
