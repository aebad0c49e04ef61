//! The roles that carry events and executions forward: from events to executions, from executions to runners, and what
//! follows a completion.
//!
//! | role | takes | gives |
//! |---|---|---|
//! | [rules engine](run_rules_engine) | trigger instances (queue `rules`) | executions, rule enforcements |
//! | [scheduler](run_scheduler) | requested executions (queue `schedule`) | executions that may run (queue `run`) |
//! | [timers](run_timers) | timer triggers, the clock | trigger instances |
//! | [notifier](run_notifier) | completed executions (queue `postrun`) | notifications, action trigger, retries |
//! | [backup scheduler](run_backup_scheduler) | stuck executions, events and permits | the same, queued or completed |
//! | [pool sweeper](run_pool_sweeper) | without a bus, due executions of the node's pools | the same (queue `run`) |
//! | [dead letter handler](run_dead_letter_handler) | jobs delivered too often | the same, failed with a reason |
//! | [garbage collector](run_garbage_collector) | documents older than their time to live | free space |
//!
//! The rules engine, the scheduler, the notifier, the pool sweeper and the dead letter handler run on every node.
//! The others are cluster duties: they work on the one node that holds the duty, and only while its lease is valid.
//! Each role is a function of [`domain::Services`] and, where it has any, its settings, and runs until its token is
//! canceled. Decisions are pure functions in modules of their own (`permit_request`, `decider`,
//! [`job_decider`], [`runner_decider`]); the roles do the input and output around them. The steps of an execution are in
//! [`domain::executions`].

/// Running role. It is boxed, so that its code is compiled in this crate only.
pub type Role = futures::future::BoxFuture<'static, ()>;

/// Result of a step that reads or changes resources.
type Result<T, E = domain::DomainError> = std::result::Result<T, E>;

mod clock;
mod garbage;
mod notifier;
mod queue;
mod recovery;
mod rules;
mod schedule;
mod settings;
mod timers;

pub use garbage::run_garbage_collector;
pub use notifier::run_notifier;
pub use recovery::{
    LiveSessions, job_decider, run_backup_scheduler, run_dead_letter_handler, run_pool_sweeper, runner_decider,
};
pub use rules::run_rules_engine;
pub use schedule::run_scheduler;
pub use settings::{GarbageSettings, RecoverySettings, RulesSettings, ScheduleSettings, TimerSettings};
pub use timers::{TimerLateness, TimerStats, run_timers};
