//! Mutes and suspensions of rules.

use model::{RuleMute, RuleSuspension};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    ListRuleMutes: Api GET "/rulemutes" => Vec<RuleMute>;
    CreateRuleMute: Api POST "/rulemutes", body: RuleMuteInput => RuleMute, status: CREATED;
    DeleteRuleMute { id }: Api DELETE "/rulemutes/{id}" => Empty, status: NO_CONTENT;
    ListRuleSuspensions: Api GET "/rulesuspensions" => Vec<RuleSuspension>;
    ResumeRule { reference }: Api POST "/rules/{ref}/resume" => Empty, status: NO_CONTENT;
}

/// Request for a mute, with exactly one of `rule`, `pack` and `all`. It replaces a mute of the same rules and key.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RuleMuteInput {
    /// Ref or id of a rule.
    pub rule: Option<String>,
    pub pack: Option<String>,
    pub all: Option<bool>,
    /// Limits the mute to events with this key.
    pub key: Option<String>,
    /// Length of the mute, such as `2h`.
    pub duration: String,
    pub reason: String,
}
