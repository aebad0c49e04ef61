//! Events, jobs and their queues.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use model::{ActionAlias, Execution, Id, OutputChunk, PoolName, Resource, TriggerInstance, Versioned};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Change {
    Create,
    Update,
    Delete,
}

/// Kinds of events that a subscriber chooses from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Topic {
    Execution,
    Output,
    Announcement,
    Alias,
    /// Changes of actions, runner types, rules, triggers, trigger types, policies, configs and keys, which invalidate
    /// caches.
    Content,
    Cancel,
}

impl Topic {
    pub const ALL: [Topic; 6] =
        [Self::Execution, Self::Output, Self::Announcement, Self::Alias, Self::Content, Self::Cancel];
}

/// Message to all current subscribers of its topic.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Event {
    Execution(Change, Arc<Versioned<Execution>>),
    Output(Arc<OutputChunk>),
    Announcement {
        route: String,
        payload: serde_json::Value,
        trace_context: Option<serde_json::Value>,
    },
    Alias(Change, Arc<ActionAlias>),
    /// A document of the named collection changed. Nodes read neither `change` nor `reference`, but those of earlier
    /// releases expect both.
    Content {
        change: Change,
        collection: String,
        id: Id,
        reference: String,
    },
    /// The execution is canceling or completed: the node that runs it must stop it.
    Cancel {
        execution: Id,
    },
}

impl Event {
    /// Returns `true` for the events whose number grows with the load. Only clients of the stream need those of other
    /// nodes.
    pub fn is_activity(&self) -> bool {
        match self {
            Self::Execution(..) | Self::Output(_) => true,
            Self::Content { collection, .. } => collection == TriggerInstance::COLLECTION.name,
            Self::Announcement { .. } | Self::Alias(..) | Self::Cancel { .. } => false,
        }
    }

    pub const fn topic(&self) -> Topic {
        match self {
            Self::Execution(..) => Topic::Execution,
            Self::Output(_) => Topic::Output,
            Self::Announcement { .. } => Topic::Announcement,
            Self::Alias(..) => Topic::Alias,
            Self::Content { .. } => Topic::Content,
            Self::Cancel { .. } => Topic::Cancel,
        }
    }
}

/// Queues with competing consumers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Queue {
    /// Trigger instances to match against rules.
    Rules,
    /// Requested executions to schedule.
    Schedule,
    /// Executions that are scheduled and can start.
    Run,
    /// Completed executions, for notifications, the action trigger, and policies that release permits or retry.
    PostRun,
}

impl Queue {
    pub const ALL: [Queue; 4] = [Queue::Rules, Queue::Schedule, Queue::Run, Queue::PostRun];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Rules => "rules",
            Self::Schedule => "schedule",
            Self::Run => "run",
            Self::PostRun => "postrun",
        }
    }
}

/// The facts about a job that decide its delivery.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Route {
    /// In [`Queue::Run`], an adapter for clusters delivers the job only to nodes of this pool.
    pub pool: PoolName,
    /// `None` in jobs of earlier releases.
    pub source: Option<Source>,
}

/// The origin of a job, such as a user or a rule, as a hash of its name. Sources whose jobs wait take turns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Source(u64);

impl Source {
    /// Two releases may hash a name differently, which only gives the source a second turn during an upgrade.
    pub fn new(name: impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        name.hash(&mut hasher);
        Self(hasher.finish())
    }
}

/// Work on a document: its id and, within the same process, the document itself, which saves the consumer a read.
///
/// The hint is the document as the sender last read or wrote it; the consumer's compare-and-set fails if it is out of
/// date.
#[derive(Debug, Clone)]
pub enum Job {
    Execution { id: Id, hint: Option<Arc<Versioned<Execution>>>, route: Route },
    TriggerInstance { id: Id, hint: Option<Arc<Versioned<TriggerInstance>>>, route: Route },
}

impl Job {
    pub const fn route(&self) -> &Route {
        match self {
            Self::Execution { route, .. } | Self::TriggerInstance { route, .. } => route,
        }
    }

    pub const fn id(&self) -> Id {
        match self {
            Self::Execution { id, .. } | Self::TriggerInstance { id, .. } => *id,
        }
    }
}

/// A job that is no longer delivered to consumers, because it failed too often or can't be read.
#[derive(Debug, Clone)]
pub struct DeadLetter {
    /// The job's queue, if it is known.
    pub queue: Option<Queue>,
    /// The job, unless the message could not be decoded.
    pub job: Option<Job>,
    /// Reason in words, for logs.
    pub reason: &'static str,
}

impl DeadLetter {
    /// Reason for a job that was returned to its queue too often.
    pub const TOO_MANY_DELIVERIES: &'static str = "it exceeded the limit of delivery attempts";
}
