//! The state that flow control keeps for one key of a rule.

use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::packed_key::StoredKey;
use crate::resource::{index, resource, unique};
use crate::{EnforcedRule, Id, Rule, Timestamp, TriggerInstance};

/// Number of active executions above which a key is a [`Crowd`].
const MAX_FEW_ACTIVE: usize = 8;

/// An event, or one element of its list. The order is that of arrival.
#[skip_serializing_none]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct EventRef {
    pub occurred_at: Timestamp,
    pub instance: Id,
    /// Index in the list that `for_each` names.
    pub item: Option<usize>,
}

impl EventRef {
    pub const fn new(instance: &TriggerInstance, item: Option<usize>) -> Self {
        Self { occurred_at: instance.occurrence_time, instance: instance.id, item }
    }

    /// Returns the id of the execution that a rule starts for this event.
    pub fn execution_id(&self, rule: Id) -> Id {
        let (rule, instance, item) = (rule.to_string(), self.instance.to_string(), self.item.map(|at| at.to_string()));
        let parts: Vec<&str> = [rule.as_str(), &instance].into_iter().chain(item.as_deref()).collect();
        Id::derive("rule-execution", self.occurred_at, &parts)
    }
}

/// An event, and the time at which the rule decided about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SeenEvent {
    pub event: EventRef,
    pub at: Timestamp,
}

/// The events that lead to one execution.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Firing {
    pub last: EventRef,
    /// The latest of the events before `last`, oldest first.
    pub earlier: Vec<EventRef>,
    /// Number of all events. Zero if none ever came: then `last` names no stored trigger instance.
    pub count: u64,
}

/// The progress of a throttle.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Window {
    /// `once_within`: the event that fired.
    Fired(SeenEvent),
    /// `once_after`: the events that wait for the key to be quiet.
    Collecting { firing: Firing, first_at: Timestamp, last_at: Timestamp },
    /// `threshold`: the events that count so far.
    Counting(Vec<SeenEvent>),
    /// `missing_for`: the latest event.
    Watching { firing: Firing, since: Timestamp },
}

/// An execution that isn't known to have completed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveExecution {
    pub id: Id,
    pub event: EventRef,
    /// The rule has decided to cancel it.
    pub is_canceled: bool,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct KeyState {
    pub window: Option<Window>,
    pub active: Vec<ActiveExecution>,
    /// Firings that wait for the active executions, oldest first.
    pub queue: Vec<Firing>,
    /// The latest event that matched `cancel_when`.
    pub canceled_by: Option<SeenEvent>,
}

/// Summary of a key with many active executions and no queue. The store can filter by it, which saves each of these
/// executions from reading the list of all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Crowd {
    /// The rule has canceled none of them.
    Running,
    Canceling,
}

impl Crowd {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Canceling => "canceling",
        }
    }
}

/// A key with its state. The document is deleted when the state is empty.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(from = "StoredKey", into = "StoredKey")]
pub struct RuleKey {
    /// Random, so that a compare-and-set can't mistake a later document of the key for one that was deleted.
    pub id: Id,
    /// See [`Self::digest_of`].
    pub digest: Id,
    /// See [`Self::source_of`].
    pub source: Id,
    pub rule: EnforcedRule,
    /// Empty if the rule has no `key`.
    pub key: String,
    pub state: KeyState,
    /// Time at which the state may change without an event.
    pub check_at: Timestamp,
    /// Set if it is stored with packed lists and its [`Crowd`], which nodes of 0.2.0 would miss.
    pub is_packed: bool,
}

impl RuleKey {
    pub fn new(rule: &Rule, key: &str, now: Timestamp) -> Self {
        let (id, digest) = (Id::fresh(now), Self::digest_of(rule, key));
        Self {
            id,
            digest,
            source: Self::source_of(rule),
            rule: rule.into(),
            key: key.to_owned(),
            state: KeyState::default(),
            check_at: now,
            is_packed: false,
        }
    }

    fn crowd(&self) -> Option<Crowd> {
        let KeyState { active, queue, .. } = &self.state;
        (self.is_packed && active.len() > MAX_FEW_ACTIVE && queue.is_empty())
            .then(|| if active.iter().any(|one| one.is_canceled) { Crowd::Canceling } else { Crowd::Running })
    }

    /// Returns the hash by which a key is found.
    pub fn digest_of(rule: &Rule, key: &str) -> Id {
        Id::of_content(&[rule.id.as_bytes(), key.as_bytes()].concat())
    }

    /// Returns the hash of the settings that select events and their keys. Waiting events can't fire once it has changed.
    pub fn source_of(rule: &Rule) -> Id {
        let key = rule.flow.key.as_ref().map(|key| key.replace(char::is_whitespace, ""));
        Id::of_content(serde_json::json!([rule.trigger, rule.flow.for_each, key]).to_string().as_bytes())
    }
}

resource!(RuleKey: "rule_keys", |key| {
    digest: Text,
    "rule": Text = key.rule.id,
    check_at: Int,
    "crowd": Text = key.crowd().map(Crowd::as_str),
}, [unique(&["digest"]).constant(), index(&["rule"]).constant(), index(&["check_at"])]);
