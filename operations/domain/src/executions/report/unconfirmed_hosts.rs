//! Reports unconfirmed hosts that no message about a failure names in time.

use model::execution::remote_work::with_warning;
use model::outbox::{Notification, NotificationKind};
use model::route::RouteEvent;
use model::{Execution, OutboxMessage};

use crate::executions::record::large;
use crate::executions::report::completion_triggers::follower_id;
use crate::executions::show::view;
use crate::routes::audience::{Job, jobs_of_run};
use crate::routes::messages::{facts, job_facts, time};
use crate::{Result, Services, outbox};

/// Reports the unconfirmed hosts of a completed execution. `has_failure_event` is set if an event reports the execution
/// as a failed run. An execution that has succeeded or is retried has no such event. May be repeated.
pub(crate) async fn report_unconfirmed_hosts(
    services: &Services,
    execution: &Execution,
    has_failure_event: bool,
) -> Result<()> {
    let hosts = view::shown_hosts(services, execution).await?;
    if hosts.is_empty() {
        return Ok(());
    }
    let mut jobs = jobs_above(services, execution).await?;
    if !has_failure_event {
        jobs.extend(jobs_of_run(services, execution).await?);
    }
    let text = with_warning(&format!("Squall couldn't confirm the end of a command of {}", execution.label()), &hosts);
    for job in jobs.iter().filter(|job| job.route.reports(RouteEvent::Failed)) {
        let subject = format!("May still be running: {}", job.name());
        let mut message = Notification::new(NotificationKind::Failed, subject, text.as_str());
        let status = execution.status.as_str().to_owned();
        message.facts = job_facts(job);
        message.facts.extend(facts([("Status", Some(status)), ("Time", execution.end_timestamp.map(time))]));
        message.link = Some(services.settings.execution_url(execution.id));
        let id = follower_id("unconfirmed-hosts", execution, &[&job.route.id.to_string()]);
        outbox::add(services, &OutboxMessage::for_route(id, &job.route, message, services.now())).await?;
    }
    Ok(())
}

/// Returns the jobs of those workflows above a task that can't report the task's hosts themselves. A workflow can't do
/// so if it has ended before the task. Nor can it if the task has kept a lock, which the workflow's next task may wait
/// for.
async fn jobs_above(services: &Services, task: &Execution) -> Result<Vec<Job>> {
    let mut jobs = Vec::new();
    let mut next = task.parent;
    let mut is_unreported = !task.permits.is_empty();
    for _ in 0..task.depth {
        let Some(id) = next else { break };
        let Some(workflow) = large::read(services, id).await? else { break };
        is_unreported |= workflow.end_timestamp.zip(task.end_timestamp).is_some_and(|(above, own)| above < own);
        if is_unreported {
            jobs.extend(jobs_of_run(services, &workflow).await?);
        }
        next = workflow.parent;
    }
    Ok(jobs)
}
