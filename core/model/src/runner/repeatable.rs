//! The actions whose attempt another runner can start again from its beginning, after its node is lost.
//!
//! Such an attempt changes nothing outside the store, and each of its writes has an id that derives from its execution.
//! Announcements and signals don't qualify: a second one would reach the stream's subscribers, or another wait.

use crate::Action;
use crate::route::NOTIFY_ACTION;

/// The runner types whose attempts are repeatable. Waits aren't listed, because no runner ever claims a wait.
const RUNNER_TYPES: [&str; 2] = ["approval", "inquirer"];
/// Actions that nodes implement themselves, whatever their runner type is.
const NATIVE_ACTIONS: [&str; 3] = [NOTIFY_ACTION, "chatops.format_execution_result", "linux.wait_for_ssh"];

impl Action {
    /// Returns `true` if running an attempt twice has the effect of running it once.
    pub fn is_repeatable(&self) -> bool {
        RUNNER_TYPES.contains(&self.runner_type.as_str())
            || NATIVE_ACTIONS.contains(&self.reference.as_str())
            || (self.reference == "core.noop" && self.runner_type == "noop")
    }
}
