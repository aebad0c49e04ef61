//! The approvals that cover an execution, and the state of the packs for which they were given.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::host::protection::ProtectedHosts;
use crate::resource::id::Id;

/// Set for approvals, and for the work that follows them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Coverage {
    /// Snapshot of the [`Baseline`] at the execution's admission.
    pub baseline: Option<Id>,
    /// For an approval: the snapshot of the registered hosts that it covers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hosts: Option<Id>,
    /// The given approvals that cover the execution, the outermost first.
    pub consents: Vec<Consent>,
    /// Digests of the changes that were approved since.
    pub accepted: BTreeSet<Id>,
    /// For an approval that asks about changes: their digests.
    pub renews: BTreeSet<Id>,
    /// On an approval of a policy on hosts, the hosts that it asks about. On the outermost execution of a run, the
    /// hosts of all such approvals that were granted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub protected: Vec<ProtectedHosts>,
}

/// An approval that was given.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consent {
    pub approval: Id,
    /// The execution that it covers, with everything that starts below it afterwards.
    pub holder: Id,
    /// Digest of the settings that say who decides.
    pub deciders: Id,
    /// Snapshot of the [`Baseline`] when people were asked.
    pub baseline: Id,
    /// Snapshot of the registered hosts at that time; absent if there were none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hosts: Option<Id>,
    pub is_by_policy: bool,
}

/// The states of packs at some moment, by name.
pub type Baseline = BTreeMap<String, PackState>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackState {
    pub revision: Option<Id>,
    /// Version of the latest [edit in place](crate::LocalEdit).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local_edit: Option<Id>,
    /// Snapshot of the settings that aren't secret. Absent if the pack isn't registered.
    pub settings: Option<Id>,
    /// Snapshot of the [digests](crate::Action::digest) of the actions, by ref.
    pub actions: Id,
}
