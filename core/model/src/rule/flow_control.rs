//! The settings with which a rule splits, groups and limits its events.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::resource::names::named_enum;
use crate::{ConfigDuration, Object};

const MAX_WINDOW: ConfigDuration = ConfigDuration::days(90);
const MAX_THRESHOLD: u32 = 1000;

#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FlowControl {
    /// Path of a list in the event. The rule applies to each element, as `item`.
    pub for_each: Option<String>,
    /// Template of the text by which events are grouped. By default, all events of the rule have the same key.
    pub key: Option<String>,
    pub while_running: Option<WhileRunning>,
    /// Criteria of events that cancel the key's executions and end its window.
    pub cancel_when: Option<Object>,
    #[schemars(with = "Option<ThrottleFields>")]
    pub throttle: Option<Throttle>,
    /// Rate of executions above which the rule is suspended.
    pub max_rate: Option<Rate>,
}

impl FlowControl {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub fn while_running(&self) -> WhileRunning {
        self.while_running.unwrap_or(WhileRunning::Run)
    }

    /// Returns `true` if decisions depend on the executions that a key has started.
    pub fn tracks_executions(&self) -> bool {
        self.while_running() != WhileRunning::Run || self.cancel_when.is_some()
    }

    /// Returns `true` if decisions depend on earlier events of a key.
    pub fn has_state(&self) -> bool {
        self.tracks_executions() || self.throttle.is_some()
    }
}

named_enum! {
    /// Handling of an event whose key has an execution that hasn't completed.
    pub enum WhileRunning {
        Run = "run",
        Skip = "skip",
        Queue = "queue",
        Replace = "replace",
    }
}

/// The events of a key for which a rule fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "ThrottleFields", into = "ThrottleFields")]
pub enum Throttle {
    OnceWithin(ConfigDuration),
    OnceAfter { quiet: ConfigDuration, max_wait: Option<ConfigDuration> },
    Threshold { count: u32, within: ConfigDuration },
    MissingFor(ConfigDuration),
}

/// One of `once_within`; `once_after`, optionally with `max_wait`; `threshold` with `within`; or `missing_for`.
#[skip_serializing_none]
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a mapping such as once_within: 15m")]
#[schemars(rename = "Throttle")]
struct ThrottleFields {
    once_within: Option<ConfigDuration>,
    once_after: Option<ConfigDuration>,
    max_wait: Option<ConfigDuration>,
    threshold: Option<u32>,
    within: Option<ConfigDuration>,
    missing_for: Option<ConfigDuration>,
}

/// Reason why the fields of a throttle are invalid.
#[derive(Debug, thiserror::Error)]
pub enum ThrottleError {
    #[error(transparent)]
    Window(#[from] WindowOutOfRange),
    #[error("max_wait must not be shorter than once_after")]
    MaxWaitTooShort,
    #[error("threshold must be from 1 to {MAX_THRESHOLD}")]
    ThresholdOutOfRange,
    #[error(
        "specify exactly one of once_within, once_after (optionally with max_wait), threshold with within, and \
         missing_for"
    )]
    NotExactlyOneKind,
}

impl TryFrom<ThrottleFields> for Throttle {
    type Error = ThrottleError;

    fn try_from(fields: ThrottleFields) -> Result<Self, ThrottleError> {
        let ThrottleFields { once_within, once_after, max_wait, threshold, within, missing_for } = fields;
        [once_within, once_after, max_wait, within, missing_for].into_iter().flatten().try_for_each(check_window)?;
        match (once_within, once_after, max_wait, threshold, within, missing_for) {
            (Some(window), None, None, None, None, None) => Ok(Self::OnceWithin(window)),
            (None, Some(quiet), Some(max_wait), None, None, None) if max_wait < quiet => {
                Err(ThrottleError::MaxWaitTooShort)
            }
            (None, Some(quiet), max_wait, None, None, None) => Ok(Self::OnceAfter { quiet, max_wait }),
            (None, None, None, Some(count @ 1..=MAX_THRESHOLD), Some(within), None) => {
                Ok(Self::Threshold { count, within })
            }
            (None, None, None, Some(_), Some(_), None) => Err(ThrottleError::ThresholdOutOfRange),
            (None, None, None, None, None, Some(window)) => Ok(Self::MissingFor(window)),
            _ => Err(ThrottleError::NotExactlyOneKind),
        }
    }
}

impl From<Throttle> for ThrottleFields {
    fn from(throttle: Throttle) -> Self {
        let none = Self::default();
        match throttle {
            Throttle::OnceWithin(window) => Self { once_within: Some(window), ..none },
            Throttle::OnceAfter { quiet, max_wait } => Self { once_after: Some(quiet), max_wait, ..none },
            Throttle::Threshold { count, within } => Self { threshold: Some(count), within: Some(within), ..none },
            Throttle::MissingFor(window) => Self { missing_for: Some(window), ..none },
        }
    }
}

/// A number of executions in a sliding window.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a mapping with the keys executions and within")]
pub struct Rate {
    pub executions: u32,
    pub within: ConfigDuration,
}

/// A window that is empty or too long.
#[derive(Debug, thiserror::Error)]
#[error("the duration must be from 1ms to {MAX_WINDOW}, but is {0}")]
pub struct WindowOutOfRange(pub ConfigDuration);

/// Checks the length of a throttle's window, of a rate's, or of a mute.
pub fn check_window(window: ConfigDuration) -> Result<(), WindowOutOfRange> {
    if window.0.is_zero() || window > MAX_WINDOW {
        return Err(WindowOutOfRange(window));
    }
    Ok(())
}
