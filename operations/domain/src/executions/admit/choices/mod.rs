//! Parameters whose permitted values come from a datastore key or from an action.
//!
//! Admission reads a key at once. An action takes time and a runner, so only users' requests wait for it, and not for
//! long. All other work is stored with [`Execution::awaits_choices`], and the scheduler [reviews](review) it until the
//! action has ended. Meanwhile it holds no runner, permit or lock that the action could need.
//!
//! A cached list can accept a value. It rejects none: the action runs again first.

mod accepted;
mod listings;
mod refusal;
mod source;

use std::time::Duration;

use bus::Queue;
use model::schema::{Choice, ChoiceSource};
use model::{Action, Execution, Object, Status, Timestamp};
use serde_json::Value;

pub use self::listings::Listings;
use self::listings::{Listing, Second};
use self::source::Source;
use crate::executions::basis::purpose::is_in_cleanup;
use crate::executions::record::mask::ExecutionMask;
use crate::executions::record::secrets;
use crate::executions::record::update::{NOT_STARTED, advance, refuse, update};
use crate::executions::{StoredExecution, set_error};
use crate::services::catalog::Plan;
use crate::{DomainError, Feature, Result, Services};

const MIN_REVIEW_INTERVAL: Duration = Duration::from_millis(100);
const MAX_REVIEW_INTERVAL: Duration = Duration::from_secs(5);

/// Fails if an action has attributes for forms that some node of the cluster would reject or ignore.
pub(crate) fn require_support(services: &Services, action: &Action) -> Result<()> {
    if action.parameters.values().any(|schema| schema["format"] == "host") {
        services.require(Feature::HOST_FORMAT)?;
    }
    let is_new = |schema: &Value| schema.get("choices").or_else(|| schema.get("format")).is_some();
    if action.title.is_some() || action.parameters.values().any(is_new) {
        services.require(Feature::FORMS)
    } else {
        Ok(())
    }
}

/// Returns the choices of a parameter; `None` if the action that lists them hasn't ended in time. The caller has checked
/// that the user may run `action`.
pub async fn list(
    services: &Services,
    action: &Action,
    parameter: &str,
    from: ChoiceSource<'_>,
) -> Result<Option<Vec<Choice>>> {
    let source = Source::new(services, action, parameter, from).await?;
    let list = match from {
        ChoiceSource::Key(name) => Some(source.read_key(name).await?),
        ChoiceSource::Action(reference) => {
            let listing = Listing::new(&source, reference).await?;
            match listing.cached() {
                Some(list) => Some(list),
                None => listing.wait().await?,
            }
        }
    };
    Ok(list.map(|list| list.typed_for(action.parameters.get(parameter).unwrap_or(&Value::Null))))
}

/// The means of a check for a value that is in no cached list of an action.
#[derive(Debug, Clone, Copy)]
pub(crate) enum OnMiss {
    /// Leaves it open, and starts nothing.
    Defer,
    /// Runs the action, and waits for a few seconds.
    Wait,
    /// Runs the action, or looks at its run, without waiting.
    Poll,
}

/// Checks an execution that isn't stored yet, or marks it for the scheduler's check.
pub(crate) async fn admit(services: &Services, plan: &Plan, execution: &mut Execution, on_miss: OnMiss) -> Result<()> {
    if let Some(parent) = execution.context.parent.get() {
        execution.context.server.choices_for = parent.server.choices_for.clone();
    }
    if plan.action.parameters.values().any(|schema| ChoiceSource::of(schema).is_some()) {
        execution.awaits_choices = !Box::pin(check(services, plan, execution, on_miss)).await?;
    }
    Ok(())
}

/// Checks the choices of an execution that has waited. Fails with [`DomainError::Superseded`] if it has failed for that, or
/// if an action has to list them again. The status `scheduled` records the latter, so it happens once for each wait.
pub(crate) async fn require_current(services: &Services, execution: &Execution) -> Result<()> {
    let plan = match Plan::of_execution(services, execution).await {
        // The attempt reports that.
        Err(DomainError::Invalid(_)) => return Ok(()),
        plan => plan?,
    };
    let has_choices = plan.action.parameters.values().any(|schema| ChoiceSource::of(schema).is_some());
    if !has_choices || execution.status == Status::Scheduled || is_in_cleanup(services, execution).await? {
        return Ok(());
    }
    match check(services, &plan, execution, OnMiss::Defer).await {
        Ok(true) => return Ok(()),
        Ok(false) => {
            let waiting = update(services, execution.id, |execution, now| {
                execution.awaits_choices = true;
                advance(execution, Status::Scheduled, now).map(|()| true)
            });
            services.enqueue_execution(Queue::Schedule, waiting.await?).await;
        }
        Err(error @ DomainError::Store(_)) => return Err(error),
        Err(refusal) => refuse(services, execution.id, &format!("{NOT_STARTED}{refusal}")).await?,
    }
    Err(DomainError::Superseded(format!("the choices of {} are outdated", execution.id)))
}

/// Returns the first second whose list is recent enough for an execution.
fn listing_second(execution: &Execution) -> Second {
    let end_of_wait = execution.log.iter().rfind(|entry| entry.status == Status::Scheduled);
    Second::after(end_of_wait.map_or(execution.start_timestamp, |entry| entry.timestamp))
}

/// Returns the parameters that have choices and a value. A constant default is the author's own choice.
fn chosen<'a>(action: &'a Action, parameters: &'a Object) -> Vec<(&'a str, ChoiceSource<'a>, &'a Value)> {
    let chosen = action.parameters.iter().filter_map(|(name, schema)| {
        let value = parameters.get(name).filter(|value| !value.is_null() && **value != schema["default"])?;
        Some((name.as_str(), ChoiceSource::of(schema)?, value))
    });
    chosen.collect()
}

/// Fails if a value isn't among its choices, or if these can't be listed. Returns `false` if that isn't known yet.
async fn check(services: &Services, plan: &Plan, execution: &Execution, mut on_miss: OnMiss) -> Result<bool> {
    let action = &plan.action;
    let (parameters, mut is_complete) = (secrets::parameters(services, execution)?, true);
    for (parameter, from, value) in chosen(action, &parameters) {
        let source = Source::new(services, action, parameter, from).await?;
        let list = match from {
            ChoiceSource::Key(name) => Some(source.read_key(name).await?),
            // Two actions that list each other's choices would never stop.
            ChoiceSource::Action(_) if execution.context.server.choices_for.is_present() => {
                return Err(source.failure("can't run for an execution that lists choices itself"));
            }
            ChoiceSource::Action(reference) => {
                let listing = Listing::new(&source, reference).await?;
                match (listing.cached().filter(|list| list.permits(value)), on_miss) {
                    (Some(list), _) => Some(list),
                    (None, OnMiss::Defer) => None,
                    (None, OnMiss::Wait) => listing.wait().await?,
                    (None, OnMiss::Poll) => listing.poll(listing_second(execution)).await?,
                }
            }
        };
        match list {
            Some(list) if list.permits(value) => {}
            _ if Box::pin(accepted::permits_cleanup(services, execution, from, value)).await? => {}
            Some(list) => {
                let (action, runner) = (plan.action_snapshot.clone(), plan.runner_snapshot.clone());
                let shown = ExecutionMask::new(services, execution, action, runner, true).parameters_by_name();
                return Err(refusal::error(parameter, shown.get(parameter).filter(|shown| *shown == value), &list));
            }
            None if matches!(on_miss, OnMiss::Wait) => (is_complete, on_miss) = (false, OnMiss::Defer),
            None => is_complete = false,
        }
    }
    Ok(is_complete)
}

#[derive(Debug)]
pub enum Review {
    /// The execution has failed, or can be scheduled again.
    Decided(StoredExecution),
    RepeatAt(Timestamp),
}

/// Continues the check of an execution that awaits its choices. Doesn't wait, and may be repeated.
pub async fn review(services: &Services, execution: &Execution) -> Result<Review> {
    let checked = async {
        let plan = Plan::of_execution(services, execution).await?;
        check(services, &plan, execution, OnMiss::Poll).await
    };
    let refusal = match checked.await {
        Ok(true) => None,
        Ok(false) => {
            let since = listing_second(execution).start();
            let interval = services.now().saturating_duration_since(since) / 2;
            let next = services.now().saturating_add(interval.clamp(MIN_REVIEW_INTERVAL, MAX_REVIEW_INTERVAL));
            return Ok(Review::RepeatAt(next.max(since)));
        }
        Err(error @ DomainError::Store(_)) => return Err(error),
        Err(error) => Some(error.to_string()),
    };
    let decided = update(services, execution.id, |execution, now| {
        if !execution.awaits_choices || !execution.status.is_unclaimed() {
            return Ok(false);
        }
        execution.awaits_choices = false;
        if let Some(reason) = &refusal {
            let prefix = if execution.status == Status::Scheduled { NOT_STARTED } else { "" };
            set_error(execution, &format!("{prefix}{reason}"));
            advance(execution, Status::Failed, now)?;
        }
        Ok(true)
    });
    decided.await.map(Review::Decided)
}
