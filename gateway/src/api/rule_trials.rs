//! Dry runs of rules: an unsaved rule against the latest events of its trigger, or all rules against one event.

use std::sync::Arc;
use std::time::{Duration, Instant};

use api::rules::{RuleTrial, RuleTrialInput, RuleTrials, TryRules};
use auth::{Permission, Target};
use domain::rules::draft;
use domain::rules::flow_control::replay::replay;
use domain::rules::trials::{Trial, TriedRule, try_rules, try_tick};
use model::{AuditEvent, Object, Rule, Trigger, TriggerInstance};
use serde::Serialize;
use serde_json::Value;
use store::{Order, Query as Find};

use super::rules::{input, is_own, require_action, require_rule};
use super::trigger_instances::EventFilter;
use super::triggers::next_times;
use crate::http::{ApiError, DocumentPages, Handler, RequestContext, Response, Result, Route, Spec};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![TryRules]
}

/// Number of events that a rule is tried on, and the maximum.
const EVENTS: u64 = 50;
const MAX_EVENTS: u64 = 1000;
/// Time after which a response has the events that were tried so far.
const MAX_TIME: Duration = Duration::from_secs(2);
/// Maximum size in bytes of the criteria and parameters in a response. Further trials come without.
const MAX_DETAIL_BYTES: usize = 4 << 20;
/// Number of times at which a timer will fire that are returned.
const NEXT_TIMES: usize = 5;
/// Number of elements of lists from which no earlier event is tried.
const MAX_ELEMENTS: usize = 5000;

#[derive(Clone, Copy)]
struct Options {
    limit: u64,
    execution_duration: Option<Duration>,
}

impl Handler for TryRules {
    const SPEC: Spec = Spec::requires(
        "Test a rule against recent events, or all rules against one event, without running anything.",
        Permission::TriggerList,
    )
    .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<RuleTrials>> {
        let RuleTrialInput { rule, reference, trigger_instance, limit, execution_duration } = Self::body(&ctx)?;
        let instance = match trigger_instance {
            Some(text) => Some(event(&ctx, &text).await?),
            None => None,
        };
        let options = Options {
            limit: limit.unwrap_or(EVENTS).min(MAX_EVENTS),
            execution_duration: execution_duration.map(|given| given.0),
        };
        let trials = match (rule, reference, instance) {
            (Some(_), Some(_), _) => Err(ApiError::bad_request("Specify a \"rule\" or the \"ref\" of one, not both.")),
            (Some(rule), None, instance) => Box::pin(try_draft(&ctx, &rule.0, instance, options)).await,
            (None, Some(reference), instance) => Box::pin(try_stored(&ctx, &reference, instance, options)).await,
            (None, None, Some(instance)) => try_all(&ctx, &instance, options).await,
            (None, None, None) => {
                Err(ApiError::bad_request("Specify a \"rule\", a \"ref\" or a \"trigger_instance\"."))
            }
        };
        Response::json(&trials?)
    }
}

async fn event(ctx: &RequestContext, text: &str) -> Result<TriggerInstance> {
    let found = lookup::by_id::<TriggerInstance>(ctx.services(), text).await?;
    let filter = EventFilter::new(ctx).await?;
    let found = found.filter(|instance| filter.shows(instance));
    found.map(|instance| instance.doc).ok_or_else(|| ApiError::unknown_id(text))
}

/// Tries a rule that the caller has sent, which takes the permissions for writing it.
async fn try_draft(
    ctx: &RequestContext,
    rule: &Object,
    instance: Option<TriggerInstance>,
    options: Options,
) -> Result<RuleTrials> {
    let services = ctx.services();
    let input = input(ctx, rule, "default")?;
    let reference = input.rule.reference.as_str();
    let named = rule.get("id").and_then(Value::as_str).unwrap_or(reference);
    let old = lookup::by_ref::<Rule>(services, named).await?;
    // A dry run shows no more than the rule itself would.
    if let Some(old) = &old {
        require_stored(ctx, Permission::RuleModify, old)?;
    }
    require_rule(ctx, if old.is_some() { Permission::RuleModify } else { Permission::RuleCreate }, &input)?;
    if !input.rule.action.reference.is_empty() {
        require_action(ctx, &input.rule.action.reference)?;
    }
    let (rule, trigger) = draft(services, &input, old.as_ref().map(|old| &old.doc)).await?;
    // With flow control, templates have variables that only a replay provides.
    let is_plain_schedule = trigger.is_timer() && rule.flow.is_empty() && !rule.action.reference.is_empty();
    let tick_failure = if is_plain_schedule { try_tick(services, &rule).await? } else { None };
    Ok(RuleTrials { tick_failure, ..try_one(ctx, Arc::new(rule), &trigger, instance.as_ref(), options).await? })
}

/// Tries a rule as it is stored. The caller only has to be allowed to view it.
async fn try_stored(
    ctx: &RequestContext,
    reference: &str,
    instance: Option<TriggerInstance>,
    options: Options,
) -> Result<RuleTrials> {
    let services = ctx.services();
    let found = lookup::by_ref::<Rule>(services, reference).await?;
    let rule = found.ok_or_else(|| ApiError::unknown_ref(reference))?;
    require_stored(ctx, Permission::RuleView, &rule)?;
    let trigger = services.catalog.trigger(&rule.trigger).await?;
    let trigger = trigger.ok_or_else(|| ApiError::not_found(format!("The rule {reference} has no trigger.")))?;
    try_one(ctx, Arc::new(rule.doc), &trigger, instance.as_ref(), options).await
}

/// Returns 403 unless the caller has the permission on this rule, and isolation doesn't hide it.
fn require_stored(ctx: &RequestContext, permission: Permission, rule: &Rule) -> Result<()> {
    if !is_own(ctx, rule) {
        return Err(ApiError::forbidden(format!("The rule {} belongs to another user.", rule.reference)));
    }
    ctx.require(permission, Target::in_pack("rule", &rule.pack, &rule.name))
}

async fn try_one(
    ctx: &RequestContext,
    rule: Arc<Rule>,
    trigger: &Trigger,
    instance: Option<&TriggerInstance>,
    options: Options,
) -> Result<RuleTrials> {
    let services = ctx.services();
    let mut rules = vec![TriedRule::new(rule)];
    if rules[0].is_backstop() {
        let id = rules[0].rule.id;
        let others = services.catalog.rules_of(&trigger.reference).await?;
        rules.extend(others.iter().filter(|other| other.id != id).cloned().map(TriedRule::new));
    }
    let mut answer = Answer { ctx, options, trials: Vec::new(), detail_bytes: 0 };
    let (begun, mut trials) = (Instant::now(), Vec::new());
    if let Some(instance) = instance {
        if instance.trigger != trigger.reference {
            let fault =
                format!("The event is an instance of {}, but the rule has a different trigger.", instance.trigger);
            return Err(ApiError::bad_request(fault));
        }
        trials.extend(try_rules(services, &rules, instance).await?.into_iter().next());
    } else {
        let mut latest =
            Find::eq("trigger", trigger.reference.as_str()).order(Order::Desc("occurrence_time")).limit(options.limit);
        latest.conds.extend(EventFilter::new(ctx).await?.conditions());
        let mut pages = DocumentPages::find::<TriggerInstance>(ctx, &latest).await?;
        while let Some(instance) = pages.next_row::<TriggerInstance>().await? {
            trials.extend(try_rules(services, &rules, &instance).await?.into_iter().next());
            // Only with flow control does a trial depend on the others.
            if rules[0].rule.flow.is_empty() {
                answer.add(&rules[0], std::mem::take(&mut trials)).await?;
            }
            if begun.elapsed() > MAX_TIME || is_enough(&trials) {
                break;
            }
        }
    }
    answer.add(&rules[0], trials).await?;
    let next_times = next_times(trigger, services.now()).take(NEXT_TIMES).collect();
    Ok(RuleTrials { trials: answer.trials, next_times: Some(next_times), hidden: None, tick_failure: None })
}

/// Returns `true` if no further trial should wait in memory for the replay.
fn is_enough(trials: &[Trial]) -> bool {
    let values =
        trials.iter().flat_map(|trial| &trial.criteria).map(|criterion| budget::json::footprint(&criterion.value));
    trials.iter().map(|trial| trial.elements.len()).sum::<usize>() >= MAX_ELEMENTS
        || values.sum::<usize>() > MAX_DETAIL_BYTES
}

/// Tries all enabled rules of an event's trigger on it.
async fn try_all(ctx: &RequestContext, instance: &TriggerInstance, options: Options) -> Result<RuleTrials> {
    let services = ctx.services();
    let rules = services.catalog.rules_of(&instance.trigger).await?;
    let rules: Vec<TriedRule> = rules.iter().cloned().map(TriedRule::new).collect();
    let mut answer = Answer { ctx, options, trials: Vec::new(), detail_bytes: 0 };
    let mut hidden = 0;
    let trials = try_rules(services, &rules, instance).await?;
    for (tried @ TriedRule { rule, .. }, trial) in rules.iter().zip(trials) {
        let target = Target::in_pack("rule", &rule.pack, &rule.name);
        if !is_own(ctx, rule) || ctx.require(Permission::RuleView, target).is_err() {
            if ctx.shows_pack(&rule.pack) {
                hidden += 1;
            }
            continue;
        }
        answer.add(tried, vec![trial]).await?;
    }
    Ok(RuleTrials { trials: answer.trials, next_times: None, hidden: Some(hidden), tick_failure: None })
}

/// Trials as a response shows them.
struct Answer<'a> {
    ctx: &'a RequestContext,
    options: Options,
    trials: Vec<RuleTrial>,
    detail_bytes: usize,
}

impl Answer<'_> {
    /// Replays the trials of a rule through its flow control, and adds them.
    async fn add(&mut self, tried: &TriedRule, mut trials: Vec<Trial>) -> Result<()> {
        Box::pin(replay(self.ctx.services(), tried, &mut trials, self.options.execution_duration)).await?;
        trials.into_iter().for_each(|trial| self.push(&tried.rule, trial));
        Ok(())
    }

    fn push(&mut self, rule: &Rule, trial: Trial) {
        let Trial { event, result, reason, criteria, parameters, mut decisions, .. } = trial;
        // Parameters can contain keys of the datastore, which the action's executions would show.
        let can_view = self.ctx.require(Permission::ExecutionView, Target::action(&rule.action.reference)).is_ok()
            || (self.ctx.identity.can_use(Permission::ExecutionView)
                && self.ctx.identity.grants.team_scope().packs.contains(&rule.pack));
        let criteria = self.within_limit(criteria);
        let parameters = parameters.filter(|_| can_view).and_then(|parameters| self.within_limit(parameters));
        decisions.retain_mut(|decision| {
            decision.parameters.take_if(|_| !can_view);
            self.within_limit(decision).is_some()
        });
        self.trials.push(RuleTrial {
            result,
            reason,
            criteria,
            parameters,
            rule: rule.reference.clone(),
            trigger_instance: event.instance,
            occurrence_time: event.occurred_at,
            decisions,
        });
    }

    /// Counts a detail towards [`MAX_DETAIL_BYTES`], and returns it unless that is exceeded.
    fn within_limit<T: Serialize>(&mut self, detail: T) -> Option<T> {
        self.detail_bytes += serde_json::to_vec(&detail).map_or(0, |text| text.len());
        (self.detail_bytes <= MAX_DETAIL_BYTES).then_some(detail)
    }
}
