//! Mutes and suspensions, which keep enabled rules from firing. They are stored apart from rules, so registering a pack
//! doesn't end them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::resource::{index, resource};
use crate::rule::flow_control::Rate;
use crate::{Id, Rule, Timestamp};

/// Number of steps in which the window of a rate slides.
const BUCKETS: u32 = 60;

/// A mute of one rule, of a pack's rules or, without `rule` and `pack`, of all rules.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RuleMute {
    pub id: Id,
    /// Ref of the rule.
    pub rule: Option<String>,
    pub pack: Option<String>,
    /// Limits the mute to events with this key.
    pub key: Option<String>,
    pub reason: String,
    pub author: String,
    pub created_at: Timestamp,
    pub until: Timestamp,
}

impl RuleMute {
    /// Returns the id of the mute of these rules and this key.
    pub fn id_of(rule: Option<&str>, pack: Option<&str>, key: Option<&str>) -> Id {
        Id::of_content(serde_json::json!([rule, pack, key]).to_string().as_bytes())
    }

    pub fn covers(&self, rule: &Rule, key: &str, at: Timestamp) -> bool {
        let fits = |wanted: &Option<String>, given: &str| wanted.as_ref().is_none_or(|wanted| wanted == given);
        at < self.until && fits(&self.rule, &rule.reference) && fits(&self.pack, &rule.pack) && fits(&self.key, key)
    }
}

resource!(RuleMute: "rule_mutes", |mute| { until: Int }, [index(&["until"])]);

/// The suspension of a rule that exceeded its rate. It lasts until a person resumes the rule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RuleSuspension {
    /// Ref of the rule.
    pub rule: String,
    pub since: Timestamp,
    pub reason: String,
    /// Refs of the rules whose executions led from this rule back to it; empty if there was no loop.
    #[serde(rename = "loop")]
    pub cycle: Vec<String>,
}

/// The circuit breaker of a rule: its recent executions, and its suspension.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleBreaker {
    /// Id of the rule.
    pub id: Id,
    /// Numbers of executions, each with the time of the first of them, oldest first.
    pub buckets: Vec<(Timestamp, u32)>,
    /// The same for executions that were allowed beyond the rate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub excess: Vec<(Timestamp, u32)>,
    pub suspension: Option<RuleSuspension>,
}

impl RuleBreaker {
    pub const fn new(rule: Id) -> Self {
        Self { id: rule, buckets: Vec::new(), excess: Vec::new(), suspension: None }
    }

    /// Counts an execution. Returns `false` instead if it would exceed the rate.
    pub fn try_count(&mut self, rate: Rate, now: Timestamp) -> bool {
        try_count(&mut self.buckets, rate, now)
    }

    /// Like [`Self::try_count`], with a separate count for the executions that it has refused.
    pub fn try_count_excess(&mut self, rate: Rate, now: Timestamp) -> bool {
        try_count(&mut self.excess, rate, now)
    }
}

fn try_count(buckets: &mut Vec<(Timestamp, u32)>, rate: Rate, now: Timestamp) -> bool {
    buckets.retain(|(start, _)| now.saturating_duration_since(*start) < rate.within.0);
    if buckets.iter().map(|(_, count)| count).sum::<u32>() >= rate.executions {
        return false;
    }
    match buckets.last_mut() {
        Some((start, count)) if now.saturating_duration_since(*start) < rate.within.0 / BUCKETS => *count += 1,
        _ => buckets.push((now, 1)),
    }
    true
}

resource!(RuleBreaker: "rule_breakers", |breaker| {
    "suspended_at": Int = breaker.suspension.as_ref().map(|suspension| suspension.since),
}, [index(&["suspended_at"])]);
