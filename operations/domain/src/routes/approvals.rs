//! Messages about approvals and other inquiries that wait for a person, and about rejections.

use model::outbox::{Notification, NotificationKind};
use model::route::RouteEvent;
use model::trigger::reports::ApprovalRequest;
use model::{Execution, Id, OutboxMessage, TriggerInstance};
use serde::Deserialize;
use store::StoreExt;

use super::audience::{Job, Subject, rule_of};
use super::messages::{facts, job_facts, time};
use crate::triggers::ownership::team_of_inquiry;
use crate::triggers::payload;
use crate::{Result, Services, outbox};

/// The field that the events of all inquiries have.
#[derive(Deserialize)]
struct InquiryEvent {
    id: Id,
}

pub(crate) async fn on_request(services: &Services, instance: &TriggerInstance) -> Result<()> {
    let Some(InquiryEvent { id }) = payload(instance) else { return Ok(()) };
    let inquiry = services.store.read::<Execution>(id).await?;
    let Some(inquiry) = inquiry.filter(|inquiry| !inquiry.status.is_completed()) else { return Ok(()) };
    let (jobs, requester) = audience(services, &inquiry).await?;
    let approval = payload::<ApprovalRequest>(instance);
    let round = format!("{id} {}", approval.as_ref().map_or(0, |approval| approval.reminder));

    for job in jobs {
        let mut message = match &approval {
            Some(approval) => approval_message(&job, approval),
            None => inquiry_message(&job, id, services.settings.inquiry_url(id)),
        };
        message.facts.extend(facts([("Requested by", requester.clone())]));
        message.incident = Some(id.to_string());
        let message_id = message_id(&inquiry, job.route.id, &round);
        outbox::add(services, &OutboxMessage::for_route(message_id, &job.route, message, services.now())).await?;
    }
    Ok(())
}

/// Returns the routes that report an inquiry, and its requester.
async fn audience(services: &Services, inquiry: &Execution) -> Result<(Vec<Job>, Option<String>)> {
    let parent = match inquiry.parent {
        Some(parent) => services.store.read::<Execution>(parent).await?,
        None => None,
    };
    let (routes, teams) = (services.catalog.routes().await?, services.rbac.teams().await?);
    let waiting: &Execution = parent.as_deref().unwrap_or(inquiry);
    let subject = Subject {
        action: &waiting.action,
        rule: rule_of(waiting),
        workflow: inquiry.governing_action(),
        teams: Vec::from_iter(team_of_inquiry(&teams, inquiry, parent.as_deref()).map(|team| team.name.as_str())),
        is_only_for_teams: false,
    };
    let mut jobs = subject.jobs(&routes, &teams);
    jobs.retain(|job| job.route.reports(RouteEvent::Approval));
    Ok((jobs, waiting.started_by.as_deref().or(waiting.user()).map(str::to_owned)))
}

fn message_id(inquiry: &Execution, route: Id, round: &str) -> Id {
    Id::derive("route-approval", inquiry.start_timestamp, &[&route.to_string(), round])
}

pub(super) fn has_asked(execution: &Execution) -> bool {
    !execution.action_is_workflow && execution.log.iter().any(|change| change.status == model::Status::Pending)
}

/// Resolves the alerts that an inquiry has opened in PagerDuty. Other receivers keep nothing open.
pub(super) async fn on_end(services: &Services, inquiry: &Execution) -> Result<()> {
    if !has_asked(inquiry) {
        return Ok(());
    }
    for job in audience(services, inquiry).await?.0 {
        if job.route.format() == Some(model::outbox::WebhookFormat::Pagerduty) {
            let message = Notification {
                incident: Some(inquiry.id.to_string()),
                ..Notification::new(NotificationKind::Recovered, format!("No longer waiting: {}", job.action), "")
            };
            let id = message_id(inquiry, job.route.id, &format!("{} end", inquiry.id));
            outbox::add(services, &OutboxMessage::for_route(id, &job.route, message, services.now())).await?;
        }
    }
    Ok(())
}

/// Reports a run whose approval was rejected. That is a decision and not a fault of the job, so it changes no incident.
pub(crate) async fn on_rejection(
    services: &Services,
    jobs: &[Job],
    run: &Execution,
    approval: Id,
    cause: &str,
) -> Result<()> {
    for job in jobs {
        if !job.route.reports(RouteEvent::Failed) {
            continue;
        }
        let mut message = Notification::new(NotificationKind::Rejected, format!("Rejected: {}", job.name()), cause);
        message.facts = job_facts(job);
        message
            .facts
            .extend(facts([("Requested by", run.user().map(str::to_owned)), ("Time", run.end_timestamp.map(time))]));
        (message.link, message.incident) = (Some(services.settings.execution_url(run.id)), Some(approval.to_string()));
        let id = Id::derive("route-rejection", run.start_timestamp, &[&job.route.id.to_string(), &run.id.to_string()]);
        outbox::add(services, &OutboxMessage::for_route(id, &job.route, message, services.now())).await?;
    }
    Ok(())
}

fn approval_message(job: &Job, approval: &ApprovalRequest) -> Notification {
    let headline = if approval.reminder == 0 { "Approval needed" } else { "Reminder" };
    let text =
        format!("{} is waiting for someone to approve or reject this request.\n\n{}", job.action, approval.details);
    let mut message =
        Notification::new(NotificationKind::Approval, format!("{headline}: {}", approval.title), text.trim_end());
    message.link = Some(approval.web_url.clone());
    message.facts = job_facts(job);
    message.facts.extend(facts([
        ("Approvers", Some(approval.users.join(", "))),
        ("Roles", Some(approval.roles.join(", "))),
        ("Expires", approval.expires_at.map(time)),
        ("To approve", Some(format!("st2 inquiry approve {}", approval.id))),
    ]));
    message
}

fn inquiry_message(job: &Job, inquiry: Id, link: String) -> Notification {
    let text = format!("{} is waiting for someone to respond to an inquiry.", job.action);
    let mut message = Notification::new(NotificationKind::Approval, format!("Response needed: {}", job.action), text);
    (message.link, message.facts) = (Some(link), job_facts(job));
    message.facts.extend(facts([("To respond", Some(format!("st2 inquiry respond {inquiry}")))]));
    message
}
