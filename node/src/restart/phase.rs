//! The phases of a restart that waits for running actions.

use std::time::{Duration, Instant};

use model::Id;
use model::cluster::node_warning::NodeWarning;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Phase {
    /// The node works as usual.
    Waiting { since: Instant },
    /// No new action starts.
    Holding { since: Instant },
    /// The node works as usual again, until the actions that have outlasted the hold have ended.
    Blocked { by: Vec<Id> },
}

#[derive(Debug, Clone, Copy)]
pub struct Limits {
    pub wait: Duration,
    pub hold: Duration,
}

impl Phase {
    pub fn next(self, limits: Limits, running: &[Id], now: Instant) -> Self {
        match self {
            Self::Waiting { since } if now - since >= limits.wait => Self::Holding { since: now },
            Self::Holding { since } if now - since >= limits.hold => Self::Blocked { by: running.to_vec() },
            Self::Blocked { by } if !by.iter().any(|id| running.contains(id)) => Self::Holding { since: now },
            unchanged => unchanged,
        }
    }

    pub fn waits_for(&self, execution: Id) -> bool {
        !matches!(self, Self::Blocked { by } if !by.contains(&execution))
    }

    pub fn warning(&self, executions: Vec<Id>) -> NodeWarning {
        let (title, text) = match self {
            Self::Waiting { .. } => {
                ("Restart pending", "The node keeps working, and restarts as soon as no action runs on it.")
            }
            Self::Holding { .. } => {
                ("Restart pending", "The node starts no new actions, and restarts when the running ones have ended.")
            }
            Self::Blocked { .. } => (
                "Restart blocked",
                "Actions have outlasted node.restart_hold, so the node starts new ones again. It restarts after they \
                 have ended. To restart sooner, cancel them.",
            ),
        };
        NodeWarning { executions, is_routine: !matches!(self, Self::Blocked { .. }), ..NodeWarning::new(title, text) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hanging_action_holds_the_others_only_once() {
        let limits = Limits { wait: Duration::from_secs(30), hold: Duration::from_secs(10) };
        let (start, hanging, other) = (Instant::now(), Id::of_content(b"a"), Id::of_content(b"b"));
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut phase = Phase::Waiting { since: start };
        for (second, running, expected) in [
            (29, vec![hanging, other], Phase::Waiting { since: start }),
            (30, vec![hanging, other], Phase::Holding { since: at(30) }),
            (39, vec![hanging], Phase::Holding { since: at(30) }),
            (40, vec![hanging], Phase::Blocked { by: vec![hanging] }),
            (9_000, vec![hanging, other], Phase::Blocked { by: vec![hanging] }),
            (9_001, vec![other], Phase::Holding { since: at(9_001) }),
        ] {
            phase = phase.next(limits, &running, at(second));
            assert_eq!(phase, expected);
        }
    }
}
