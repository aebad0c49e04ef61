//! The answer to the question whether a cluster can lose another machine.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::names::named_enum;
use crate::resource::resource;
use crate::{Id, Timestamp};

named_enum! {
    /// The states from best to worst.
    pub enum RedundancyState {
        /// Any one machine may fail.
        Ok = "ok",
        /// The node can't see enough to tell.
        Unknown = "unknown",
        /// The installation was set up with a single point of failure.
        Absent = "none",
        /// No healthy member is left to spare.
        Lost = "lost",
    }
}

named_enum! {
    /// A part of a cluster that has members of its own.
    pub enum ClusterComponent {
        Raft = "raft",
        Store = "store",
        Bus = "bus",
        Workflow = "workflow",
        Failover = "failover",
        Coordinator = "coordinator",
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Redundancy {
    /// The worst state of a component.
    pub state: RedundancyState,
    pub summary: String,
    /// Empty on a single node.
    pub components: Vec<ComponentRedundancy>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ComponentRedundancy {
    pub component: ClusterComponent,
    /// Name for people, such as `MongoDB`.
    pub title: String,
    pub state: RedundancyState,
    pub summary: String,
    /// The next step; null if there is nothing to do.
    pub advice: Option<String>,
    pub members: Vec<MemberHealth>,
}

impl ComponentRedundancy {
    pub fn unhealthy(&self) -> impl Iterator<Item = &MemberHealth> {
        self.members.iter().filter(|member| member.problem.is_some())
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberHealth {
    /// A node's name, or a server's `host:port`.
    pub name: String,
    /// Null for a healthy member.
    pub problem: Option<String>,
}

/// Payload of the event that reports a loss of redundancy, or its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedundancyChange {
    #[serde(flatten)]
    pub redundancy: Redundancy,
    /// Time of the first event about this loss.
    pub since: Timestamp,
    pub web_url: String,
}

/// A cause of lost redundancy: an unhealthy member, or else a component with too few members.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Risk {
    pub component: ClusterComponent,
    pub member: Option<String>,
}

/// The loss that events have reported; the only document of its collection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedundancyRecord {
    pub id: Id,
    /// Empty once the loss has ended.
    #[serde(default)]
    pub risks: BTreeSet<Risk>,
    pub since: Timestamp,
}

impl RedundancyRecord {
    pub fn singleton_id() -> Id {
        Id::of_content(b"redundancy")
    }
}

resource!(RedundancyRecord: "redundancy_records", |_record| {}, []);
