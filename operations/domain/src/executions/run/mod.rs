//! An attempt, from its claim to the steps that follow its result.

pub mod adoption;
pub mod attempt_secrets;
pub mod claim;
pub(crate) mod definition;
mod direct_claim;
pub mod external;
pub mod finish;
mod job_reruns;
pub mod output;
pub mod post_run;
pub mod reach;
pub mod remote_work;
pub(crate) mod retry_policy;
pub mod rule_keys;
pub(crate) mod running_claims;
pub mod workflow_config;
pub mod workflows;
