//! Processes of actions: started in their own session, supervised, limited, and ended with all their descendants.

pub mod capture;
pub mod cgroup;
mod cgroup_mounts;
mod cgroup_subtree;
mod members;
pub mod orphans;
mod pidfd;
pub mod session_signals;
pub mod spawn;
mod start;
mod stat;
pub mod supervise;
mod watchdog;

pub use capture::{Capture, CaptureBudget};
pub use cgroup::{AttemptCgroup, CgroupParent, GroupLimits};
pub use content::SystemUser;
pub use session_signals::{kill_session, signal_session};
pub use spawn::{Child, Command, Exit, Process};
pub use supervise::{Limits, Pipes, ProcessOutcome, supervise};
