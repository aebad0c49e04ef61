//! Mutes and suspensions: whether one applies, when a rule is suspended, and how it is resumed.

use std::collections::HashMap;

use model::rule::flow_control::Rate;
use model::{ConfigDuration, Id, Rule, RuleBreaker, RuleMute, RuleSuspension, Timestamp};
use store::{Batch, Condition, Order, Query, Store, StoreError, StoreExt};

use super::decider::Suppression;
use super::lineage::Lineage;
use crate::{DomainError, Feature, Result, Services};

/// Maximum number of mutes in effect. The mute of all rules is the emergency stop, and is never refused.
const MAX_MUTES: u64 = 1000;
/// Limit on the executions that a rule without `max_rate` causes itself.
const LOOP_RATE: Rate = Rate { executions: 600, within: ConfigDuration::secs(60) };
/// Depth up to which a chain that exceeds [`LOOP_RATE`] may still be a finite fan-out.
const MAX_FAN_OUT_DEPTH: u32 = 4;
/// Limit on that excess. A loop that multiplies its events floods the nodes long before it gets deep.
const FAN_OUT_EXCESS: Rate = Rate { executions: 10_000, within: ConfigDuration::secs(3600) };

#[derive(Debug, Clone)]
pub enum Brake {
    Muted(RuleMute),
    Suspended(RuleSuspension),
}

impl Brake {
    /// Kind of a mute's suppression, with which the reason of its enforcement starts.
    pub const MUTED: &str = "muted";

    pub fn suppression(&self, key: &str) -> Suppression {
        match self {
            Self::Muted(RuleMute { author, until, reason, .. }) => {
                let event = if key.is_empty() { String::new() } else { format!("; ignored an event for {key}") };
                Suppression { kind: Self::MUTED, detail: format!("by {author} until {until} ({reason}){event}") }
            }
            Self::Suspended(RuleSuspension { rule, reason, .. }) => {
                Suppression { kind: "suspended", detail: format!("{reason}; to continue, run: st2 rule resume {rule}") }
            }
        }
    }

    pub const fn since(&self) -> Timestamp {
        match self {
            Self::Muted(mute) => mute.created_at,
            Self::Suspended(suspension) => suspension.since,
        }
    }

    pub const fn until(&self) -> Option<Timestamp> {
        match self {
            Self::Muted(mute) => Some(mute.until),
            Self::Suspended(_) => None,
        }
    }
}

/// All mutes and suspensions.
#[derive(Debug, Default)]
pub struct Brakes {
    /// The latest end first. Some may have ended.
    pub mutes: Vec<RuleMute>,
    /// By the rule's id.
    pub suspensions: HashMap<Id, RuleSuspension>,
}

impl Brakes {
    pub async fn read(store: &dyn Store) -> Result<Self, StoreError> {
        // Concurrent requests can exceed the limit a little.
        let mutes = store.find_all::<RuleMute>(&Query::all().order(Order::Desc("until")).limit(2 * MAX_MUTES)).await?;
        let breakers = store.find_all::<RuleBreaker>(&Query::filter(Condition::Present("suspended_at"))).await?;
        Ok(Self {
            mutes: mutes.into_iter().map(|mute| mute.doc).collect(),
            suspensions: breakers.into_iter().filter_map(|found| Some((found.id, found.doc.suspension?))).collect(),
        })
    }

    pub fn find(&self, rule: &Rule, key: &str, at: Timestamp) -> Option<Brake> {
        let muted = || self.mutes.iter().find(|mute| mute.covers(rule, key, at)).cloned().map(Brake::Muted);
        self.suspensions.get(&rule.id).cloned().map(Brake::Suspended).or_else(muted)
    }
}

/// Returns the rate towards which an execution of the rule counts, if its event has this lineage. A chain that has
/// come back only once is no loop, however many events it has.
pub fn rate_of(rule: &Rule, lineage: &Lineage) -> Option<Rate> {
    rule.flow.max_rate.or_else(|| (lineage.depth(rule) > 1).then_some(LOOP_RATE))
}

/// Counts an execution, or suspends the rule if it would exceed its rate. Returns the brake if it must not start.
pub fn count_execution(breaker: &mut RuleBreaker, rule: &Rule, lineage: &Lineage, now: Timestamp) -> Option<Brake> {
    let may_exceed = rule.flow.max_rate.is_none() && lineage.depth(rule) <= MAX_FAN_OUT_DEPTH;
    if let Some(rate) = rate_of(rule, lineage)
        && breaker.suspension.is_none()
        && !(breaker.try_count(rate, now) || may_exceed && breaker.try_count_excess(FAN_OUT_EXCESS, now))
    {
        let cycle = lineage.cycle(rule);
        let cause =
            if cycle.is_empty() { "(max_rate)".to_owned() } else { format!("in the loop {}", cycle.join(" -> ")) };
        let reason =
            format!("the rule reached its limit of {} executions within {} {cause}", rate.executions, rate.within);
        breaker.suspension = Some(RuleSuspension { rule: rule.reference.clone(), since: now, reason, cycle });
    }
    breaker.suspension.clone().map(Brake::Suspended)
}

/// Ends a rule's suspension, and forgets its recent executions.
pub async fn resume(services: &Services, rule: &Rule) -> Result<()> {
    let breaker = services.store.read::<RuleBreaker>(rule.id).await?;
    let Some(mut breaker) = breaker.filter(|breaker| breaker.suspension.is_some()) else {
        return Err(DomainError::Invalid(format!("The rule {} is not suspended.", rule.reference)));
    };
    breaker.doc = RuleBreaker::new(rule.id);
    services.store.update(breaker).await?;
    services.publish_change::<RuleBreaker>(rule.id);
    Ok(())
}

/// Stores a mute, in place of one with the same id.
pub async fn mute(services: &Services, mute: &RuleMute) -> Result<()> {
    services.require(Feature::MUTES)?;
    let stored = services.store.read::<RuleMute>(mute.id).await?;
    let in_effect = Query::filter(Condition::Gt("until", mute.created_at.into()));
    let is_new = stored.as_ref().is_none_or(|stored| stored.until <= mute.created_at);
    let is_total = mute.rule.is_none() && mute.pack.is_none() && mute.key.is_none();
    if is_new && !is_total && services.store.count_all::<RuleMute>(&in_effect).await? >= MAX_MUTES {
        return Err(DomainError::Invalid(format!("{MAX_MUTES} mutes are in effect, which is the limit.")));
    }
    let mut batch = Batch::new();
    batch.put(stored.as_ref(), mute);
    services.store.commit(batch).await?;
    services.publish_change::<RuleMute>(mute.id);
    Ok(())
}
