//! The events that ask people to decide an approval: the first request, and its reminders.

use model::resource::to_object;
use model::trigger::reports::ApprovalRequest;
use model::{Execution, Id, Status, Timestamp, texts};
use serde_json::Value;
use store::StoreExt;

use super::approval_settings::{REMIND, reminder_delays};
use super::inquiry::enforced_ttl;
use crate::executions::show::view;
use crate::triggers::cause::on_behalf_of;
use crate::triggers::{NewTriggerInstance, REMINDER_TRIGGER, dispatch};
use crate::{Result, Services};

/// Returns the first event of an approval that waits with this result, or is about to.
pub async fn request(services: &Services, approval: &Execution, result: &Value) -> Result<ApprovalRequest> {
    let waiting_action = match approval.parent {
        Some(parent) => services.store.read::<Execution>(parent).await?.map(|parent| parent.doc.action),
        None => None,
    };
    let action_ref = waiting_action.unwrap_or_else(|| approval.action.clone());
    let ttl = enforced_ttl(services, approval, result).await?;
    let text = |name: &str| result[name].as_str().unwrap_or_default().to_owned();
    Ok(ApprovalRequest {
        id: approval.id,
        route: text("route"),
        title: text("title"),
        web_url: services.settings.inquiry_url(approval.id),
        details: text("details"),
        users: texts(result.get("users")),
        roles: texts(result.get("roles")),
        expires_at: approval.expires_at.or_else(|| Some(services.now().saturating_add(ttl?))),
        reminder: 0,
        pack: action_ref.split('.').next().unwrap_or_default().to_owned(),
        action_ref,
    })
}

/// Returns the times of a waiting inquiry's reminders that precede its deadline, in ascending order.
pub(super) fn reminder_times(inquiry: &Execution, result: &Value) -> Vec<Timestamp> {
    let Some(asked) = inquiry.log.iter().rfind(|change| change.status == Status::Pending) else { return Vec::new() };
    let delays = reminder_delays(result.get(REMIND)).unwrap_or_default();
    let times = delays.into_iter().map(|delay| asked.timestamp.saturating_add(delay.0));
    times.filter(|at| inquiry.expires_at.is_none_or(|deadline| *at < deadline)).collect()
}

/// Dispatches the reminder with this number and time, unless that has been done.
pub(super) async fn remind(services: &Services, approval: &Execution, reminder: u32, at: Timestamp) -> Result<()> {
    let result = view::shown_result(services, approval, false).await?.into_value();
    let payload = ApprovalRequest { reminder, ..request(services, approval, &result).await? };
    let event = NewTriggerInstance {
        trigger: REMINDER_TRIGGER.to_owned(),
        payload: to_object(&payload).into(),
        occurrence_time: services.now(),
        id: Some(Id::derive("approval-reminder", at, &[&approval.id.to_string(), &reminder.to_string()])),
        trace_context: Some(approval.child_trace_context()),
        ..NewTriggerInstance::default()
    };
    on_behalf_of(Some(approval.id), dispatch(services, event)).await.map(drop)
}
