//! Settings of the roles, with their defaults.

use std::time::Duration;

use model::ConfigDuration;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone)]
pub struct RulesSettings {
    /// Number of trigger instances processed at a time.
    pub concurrency: usize,
    /// Number of executions that one commit may create; an instance that matches more rules takes several commits.
    pub executions_per_commit: usize,
    /// Number of triggers whose compiled rules are cached.
    pub cached_triggers: usize,
    /// Number of keys for which one rule may keep state.
    pub max_keys: u64,
}

impl Default for RulesSettings {
    fn default() -> Self {
        Self { concurrency: 64, executions_per_commit: 200, cached_triggers: 20_000, max_keys: 250_000 }
    }
}

#[derive(Debug, Clone)]
pub struct ScheduleSettings {
    /// Number of executions taken from the queue at a time.
    pub prefetch: usize,
    /// Number of delayed executions kept in memory; later ones wait in the store.
    pub max_delayed: usize,
    /// Number of executions kept in memory while they wait for a policy. The others are read from the store once half of
    /// these go on.
    pub max_waiting: usize,
    /// Time that the requesting node has to use a grant before another node does.
    pub grant_grace_period: Duration,
}

impl Default for ScheduleSettings {
    fn default() -> Self {
        Self { prefetch: 256, max_delayed: 50_000, max_waiting: 50_000, grant_grace_period: Duration::from_millis(500) }
    }
}

#[derive(Debug, Clone)]
pub struct TimerSettings {
    /// Maximum age of missed ticks that fire one by one, and of date timers that fire at all.
    pub catch_up_window: Duration,
    /// Ticks are committed with a cursor that lies at least this far back and moves in steps of this length. After a
    /// restart, scheduled times since then are tried again; their derived ids show which ones had fired. The node with
    /// the duty must learn of new timers within this time.
    pub cursor_interval: Duration,
    /// Interval between reads of all timers, because a change event may be lost.
    pub reload_interval: Duration,
}

impl Default for TimerSettings {
    fn default() -> Self {
        Self {
            catch_up_window: Duration::from_secs(60),
            cursor_interval: Duration::from_secs(5),
            reload_interval: Duration::from_secs(60),
        }
    }
}

/// Settings of the backup scheduler.
#[derive(Debug, Clone)]
pub struct RecoverySettings {
    /// Interval between sweeps.
    pub interval: Duration,
    /// Number of documents read at a time.
    pub page: u64,
    /// No job is queued again unless fewer jobs than this wait in its queue.
    pub queue_below: usize,
    /// Delay before a document is queued again for the second time. It doubles each time, up to `max_backoff`.
    pub backoff: Duration,
    pub max_backoff: Duration,
}

impl Default for RecoverySettings {
    fn default() -> Self {
        Self {
            interval: Duration::from_secs(1),
            page: 500,
            queue_below: 1_000,
            backoff: Duration::from_secs(5),
            max_backoff: Duration::from_secs(300),
        }
    }
}

/// Settings of the garbage collector: the section `[garbage_collector]` of the configuration. With a time to live of
/// `None`, documents of that kind are never deleted.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GarbageSettings {
    pub interval: ConfigDuration,
    pub action_executions_ttl: Option<ConfigDuration>,
    pub action_executions_output_ttl: Option<ConfigDuration>,
    pub trigger_instances_ttl: Option<ConfigDuration>,
    pub rule_enforcements_ttl: Option<ConfigDuration>,
    pub tokens_ttl: Option<ConfigDuration>,
    /// Time to live of the audit log's entries, and of records of changes of many executions.
    pub audit_ttl: Option<ConfigDuration>,
    /// Let inquiries that got no response within the default time to live end with the status `timeout`.
    pub purge_inquiries: bool,
    /// Delay between collections of different kinds.
    #[serde(skip)]
    pub sleep_delay: Duration,
    /// Interval between deletions of expired datastore keys, and between checks of inquiries.
    #[serde(skip)]
    pub key_expiry_interval: Duration,
    /// Number of documents deleted by one commit.
    #[serde(skip)]
    pub batch: u64,
    /// Shortest delay after a commit that deletes. It grows with the time that the commit took.
    #[serde(skip)]
    pub batch_delay: Duration,
    /// Maximum number of documents per second that are examined or changed one by one.
    #[serde(skip)]
    pub rate: u64,
}

impl Default for GarbageSettings {
    fn default() -> Self {
        Self {
            interval: ConfigDuration::secs(600),
            action_executions_ttl: None,
            action_executions_output_ttl: Some(ConfigDuration::days(7)),
            trigger_instances_ttl: None,
            rule_enforcements_ttl: None,
            tokens_ttl: Some(ConfigDuration::days(1)),
            audit_ttl: Some(ConfigDuration::days(90)),
            purge_inquiries: false,
            sleep_delay: Duration::from_secs(2),
            key_expiry_interval: Duration::from_secs(30),
            batch: 500,
            batch_delay: Duration::ZERO,
            rate: 5_000,
        }
    }
}
