//! Scheduled jobs: the rules of timers.

use std::collections::HashMap;

use api::schedules::{ListSchedules, RunSchedule, Schedule, ScheduleStart, ScheduleState, ScheduleTimes};
use auth::{Permission, Target};
use domain::rules::flow_control::brakes::{Brake, Brakes};
use domain::rules::jobs::{self, Job};
use model::{Id, Rule, Teams};
use store::Condition;

use crate::api::pools;
use crate::auth::authorization::{require_global, require_on};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListSchedules, RunSchedule]
}

impl Handler for ListSchedules {
    const SPEC: Spec = Spec::requires("List scheduled jobs, failing and late ones first.", Permission::RuleList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Schedule>>> {
        let (query, services) = (Self::query(&ctx)?, ctx.services());
        let mut conditions = Vec::from_iter(ctx.scope().map(|scope| Condition::among("pack", &scope.packs)));
        for (field, value) in
            [("pack", query.pack.as_deref()), ("action", query.action.as_deref()), ("user", ctx.isolated_user())]
        {
            conditions.extend(value.map(|value| Condition::Eq(field, value.into())));
        }
        let found = jobs::find(services, &conditions).await?;
        let brakes = Brakes::read(&*services.store).await?;
        let teams = services.rbac.teams().await?;
        let routes = services.catalog.routes().await?;
        // There may be thousands of schedules to compute, which would hold up other requests.
        let answer = move || Response::json(&show_all(&ctx, found, &brakes, &teams, &routes));
        tokio::task::spawn_blocking(answer).await.map_err(ApiError::internal)?
    }
}

impl Handler for RunSchedule {
    const SPEC: Spec = Spec::new(
        "Run a scheduled job now. Also requires the permission to run its action.",
        RouteAccess::CheckedByHandler(Permission::RuleMute),
    );

    async fn handle(self, ctx: RequestContext) -> Result<Response<ScheduleStart>> {
        let (rule, services) = (ctx.by_ref::<Rule>().await?.doc, ctx.services());
        require_operator(&ctx, &rule)?;
        require_action(&ctx, &rule)?;
        let id = ctx.derived_id.unwrap_or_else(|| Id::fresh(services.now()));
        let teams = services.rbac.teams().await?;
        Response::json(&jobs::run_now(services, &rule, id, &ctx.identity.user, shows_runs(&ctx, &rule, &teams)).await?)
    }
}

fn show_all(
    ctx: &RequestContext,
    found: Vec<Job>,
    brakes: &Brakes,
    teams: &Teams,
    routes: &[std::sync::Arc<model::Route>],
) -> Vec<Schedule> {
    let now = ctx.services().now();
    // Many jobs share a timer.
    let mut known_times = HashMap::new();
    let mut shown = Vec::with_capacity(found.len());
    for job in found {
        let from = jobs::active_from(&job.rule, brakes, now);
        let times = known_times.entry((job.timer.id, from)).or_insert_with(|| jobs::times_of(&job.timer, from, now));
        let brake = brakes.find(&job.rule, "", now);
        let alerts_nobody = Some(!domain::routes::reports_failures(routes, teams, &job.rule));
        shown.push(Schedule { alerts_nobody, ..show(ctx, job, times.clone(), brake.as_ref(), teams) });
    }
    shown.sort_by(|one, other| (one.health.state, &one.reference).cmp(&(other.health.state, &other.reference)));
    shown
}

fn show(ctx: &RequestContext, job: Job, times: ScheduleTimes, brake: Option<&Brake>, teams: &Teams) -> Schedule {
    let Job { rule, record, timer } = job;
    let has_runs = shows_runs(ctx, &rule, teams);
    let mut health = record.as_ref().filter(|_| has_runs).map(jobs::health_of).unwrap_or_default();
    health.state = match brake {
        _ if !rule.enabled => ScheduleState::Disabled,
        Some(Brake::Suspended(_)) => ScheduleState::Suspended,
        Some(Brake::Muted(_)) => ScheduleState::Muted,
        None if times.next_time.is_none() && health.cause.is_none() => jobs::state_without_next_run(&timer),
        None => health.state,
    };
    let target = target_of(&rule);
    let may = |permission| require_on(&ctx.identity, permission, &target).is_ok();
    let may_mute = may(Permission::RuleMute);
    Schedule {
        alerts_nobody: None,
        may_run: may_mute && require_action(ctx, &rule).is_ok(),
        may_mute,
        may_edit: may(Permission::RuleModify),
        id: rule.id,
        reference: rule.reference,
        pack: rule.pack,
        description: rule.description,
        action: rule.action.reference,
        success_within: rule.expect.map(|expectation| expectation.success_within),
        runs: has_runs.then(|| record.into_iter().flat_map(|record| record.ticks).map(Into::into).collect()),
        times,
        health,
    }
}

fn target_of(rule: &Rule) -> Target {
    Target { owner: Some(rule.user().to_owned()), ..Target::in_pack("rule", &rule.pack, &rule.name) }
}

/// Returns 403 unless the caller may decide when a rule fires. The name of that permission speaks only of muting.
fn require_operator(ctx: &RequestContext, rule: &Rule) -> Result<()> {
    ctx.require(Permission::RuleMute, target_of(rule)).map_err(|mut error| {
        if error.permission.is_some() {
            error.fault = format!(
                "User \"{}\" isn't allowed to run the job \"{}\". Only its operators are: those of its team, and users \
                 who may edit or mute its rule.",
                ctx.identity.user, rule.reference
            );
        }
        error
    })
}

/// Returns 403 unless the caller may run a rule's action in the rule's pool.
fn require_action(ctx: &RequestContext, rule: &Rule) -> Result<()> {
    pools::require_use(ctx, rule.action.pool.as_deref())?;
    require_on(&ctx.identity, Permission::ActionExecute, &Target::action(&rule.action.reference))
}

/// Returns `true` if the caller may view the executions of a rule, or sees them in lists.
fn shows_runs(ctx: &RequestContext, rule: &Rule, teams: &Teams) -> bool {
    let (identity, settings) = (&ctx.identity, &ctx.services().settings);
    let is_filtered =
        settings.filter_executions || identity.isolated || identity.grants.scope(Permission::ExecutionList).is_some();
    if !is_filtered && require_global(identity, Permission::ExecutionList).is_ok() {
        return true;
    }
    let user =
        teams.of_pack(&rule.pack).map_or_else(|| settings.system_user.clone(), |team| team.principal().to_string());
    let target = Target { owner: Some(user), ..Target::action(&rule.action.reference) };
    require_on(identity, Permission::ExecutionView, &target).is_ok()
}
