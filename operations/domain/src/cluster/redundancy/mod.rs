//! Decides whether the cluster can lose another machine, and reports changes of the answer.

mod assessment;
mod changes;

pub use assessment::{Service, assess};
pub use changes::{RiskTracker, report_change};
