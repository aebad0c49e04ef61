//! The settings of the retry policy that admission and validation need.

use serde_json::Value;

pub const RETRY_POLICY: &str = "action.retry";
pub(crate) const ABANDONED: &str = "abandoned";

/// Returns `true` for a policy that retries abandoned executions.
pub fn retries_abandoned(policy_type: &str, retry_on: Option<&Value>) -> bool {
    policy_type == RETRY_POLICY && retry_on.is_some_and(|outcome| outcome == ABANDONED)
}
