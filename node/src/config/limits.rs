//! Limits on the memory and time that work on users' input takes.

use model::ConfigDuration;
use serde::{Deserialize, Serialize};

use super::ConfigError;
use super::error::require;

/// With less, ordinary packs and workflows fail.
const MIN_WORK_MEMORY: usize = 16 << 20;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Limits {
    /// Maximum number of bytes of one request, event, workflow step or pack.
    pub work_memory: usize,
    /// Maximum CPU time of one of them.
    pub work_time: ConfigDuration,
    /// Maximum number of bytes of all of them together.
    pub node_memory: usize,
}

impl Limits {
    /// Checks the rules that the types can't express.
    pub fn check(&self) -> Result<(), ConfigError> {
        require(self.work_memory >= MIN_WORK_MEMORY, "limits.work_memory", "must be at least 16777216 (16 MiB)")?;
        require(self.node_memory >= self.work_memory, "limits.node_memory", "must be at least `limits.work_memory`")?;
        require(self.work_time.0.as_secs() > 0, "limits.work_time", "must be at least 1s")
    }

    /// Makes these the limits of the process.
    pub fn apply(&self) {
        let Self { work_memory, work_time, node_memory } = *self;
        budget::Limits { work_memory, work_time: work_time.0, node_memory }.install();
    }
}

#[cfg(test)]
mod tests {
    use crate::config::Config;

    #[test]
    fn defaults_are_those_of_the_library() {
        Config::default().limits.apply();
        assert_eq!(*budget::limits(), budget::Limits::DEFAULT);
    }
}
