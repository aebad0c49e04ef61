//! Timers: the triggers of the timer types.

use api::triggers::{GetTimer, ListTimers, Timer};
use auth::Permission;
use domain::rules::stopped_timers;
use model::trigger::timer::{self, Schedule};
use model::{Timestamp, Trigger};

use crate::auth::team_events::TeamEvents;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListTimers, GetTimer]
}

impl Handler for ListTimers {
    const SPEC: Spec = Spec::requires("List timers.", Permission::TimerList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Timer>>> {
        let query = Self::query(&ctx)?;
        let wanted = query.timer_type.as_deref();
        if let Some(timer_type) = wanted
            && !timer::TYPES.contains(&timer_type)
        {
            let fault = format!("Timer type must be one of {}, not \"{timer_type}\".", timer::TYPES.join(", "));
            return Err(ApiError::bad_request(fault));
        }
        let mut found = Vec::new();
        for timer_type in
            timer::TYPES.into_iter().filter(|timer_type| wanted.is_none_or(|wanted| wanted == *timer_type))
        {
            found.push(ctx.services().catalog.triggers_of_type(timer_type).await?);
        }
        let references: Vec<&str> =
            found.iter().flat_map(|timers| timers.iter()).map(|timer| timer.reference.as_str()).collect();
        let stopped = stopped_timers::select(ctx.services(), &references).await?;
        let now = ctx.services().now();
        let events = TeamEvents::of_caller(&ctx, Permission::TimerList).await?;
        // There may be thousands of schedules to parse, which would hold up other requests.
        let show_all = move || -> Vec<Timer> {
            found
                .iter()
                .flat_map(|triggers| triggers.iter())
                .filter(|trigger| events.as_ref().is_none_or(|events| events.has_trigger(trigger)))
                .map(|trigger| show(trigger, stopped.contains(&trigger.reference), now))
                .collect()
        };
        Response::json(&tokio::task::spawn_blocking(show_all).await.map_err(ApiError::internal)?)
    }
}

impl Handler for GetTimer {
    const SPEC: Spec = Spec::requires("Get a timer.", Permission::TimerView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Timer>> {
        let trigger = ctx.by_ref::<Trigger>().await?;
        if !timer::TYPES.contains(&trigger.type_ref.as_str()) {
            return Err(ApiError::unknown_ref(&self.reference));
        }
        let is_stopped = stopped_timers::is_stopped(ctx.services(), &trigger).await?;
        Response::json(&show(&trigger, is_stopped, ctx.services().now()))
    }
}

/// Returns the times at which a timer will fire, the next one first; none for other triggers.
pub fn next_times(trigger: &Trigger, now: Timestamp) -> impl Iterator<Item = Timestamp> + use<> {
    let schedule = Schedule::parse(&trigger.type_ref, &trigger.parameters, trigger.created_at).ok();
    let next = move |after: &Timestamp| schedule.as_ref()?.next_after(*after);
    std::iter::successors(next(&now), next)
}

fn show(trigger: &Trigger, is_stopped: bool, now: Timestamp) -> Timer {
    Timer { trigger: trigger.into(), next_time: next_times(trigger, now).next().filter(|_| !is_stopped) }
}
