//! Runs of `st2 apply`: their plans, their journals, and the record of what each manifest manages.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::names::named_enum;
use crate::resource::{index, resource, unique};
use crate::{
    Config, GroupMapping, Id, KeyValue, PackDeployment, PackOverrides, PackResourceKind, Role, RoleAssignment, Team,
    Timestamp,
};

named_enum! {
    pub enum ApplyStatus {
        Queued = "queued",
        /// Packs are fetched, checked and built. Nothing has changed.
        Planning = "planning",
        /// Changes are made, and may still be rolled back.
        Applying = "applying",
        RollingBack = "rolling_back",
        /// The run can no longer be rolled back; its last steps are under way.
        Committed = "committed",
        Succeeded = "succeeded",
        Failed = "failed",
    }
}

impl ApplyStatus {
    pub const fn is_completed(self) -> bool {
        matches!(self, Self::Succeeded | Self::Failed)
    }
}

/// A request to plan or apply a manifest.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ApplyRun {
    pub id: Id,
    /// Name of the manifest.
    pub name: String,
    pub user: String,
    /// The only team whose resources the run may change; `None` for an administrator's run.
    pub team: Option<String>,
    pub created_at: Timestamp,
    pub status: ApplyStatus,
    pub dry_run: bool,
    /// Body of the request, until a node starts the run.
    pub request: Option<serde_json::Value>,
    /// Node that carries the run out. At most one run has one.
    pub node: Option<String>,
    pub plan: Option<ApplyPlan>,
    /// Present from the first change until the run has completed.
    pub journal: Option<Box<Journal>>,
    pub error: Option<String>,
}

resource!(ApplyRun: "apply_runs", |run| {
    "status": Text = run.status.as_str(),
    created_at: Int,
    "active": Int = run.node.as_ref().map(|_| true),
}, [unique(&["active"]), index(&["status", "created_at"])]);

/// The differences between a manifest and the installation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApplyPlan {
    /// Identifies the changes, and the state from which they start.
    pub digest: Id,
    pub changes: Vec<ApplyChange>,
    /// Changes that were made outside of the manifest.
    pub drift: Vec<String>,
    pub warnings: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApplyChange {
    pub operation: ApplyOperation,
    pub kind: ManagedKind,
    pub name: String,
    /// Lines for people. They contain no values of configurations.
    pub details: Vec<String>,
}

named_enum! {
    pub enum ApplyOperation {
        Add = "add",
        Change = "change",
        Remove = "remove",
    }
}

named_enum! {
    /// Kinds of resources that a manifest lists.
    pub enum ManagedKind {
        Pack = "pack",
        Config = "config",
        Overrides = "overrides",
        Key = "key",
        Role = "role",
        Assignment = "assignment",
        Mapping = "mapping",
        Team = "team",
        Host = "host",
        SshKey = "ssh_key",
    }
}

/// Everything that another node needs to roll a run back, or to complete it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Journal {
    /// Settings that packs depend on. Release 0.2.0 writes them before its commit.
    pub early: Vec<SettingChange>,
    pub packs: Vec<PackStep>,
    /// Written with the commit, like `record`.
    pub late: Vec<SettingChange>,
    pub record: AppliedManifest,
    /// Effects of overrides on packs that aren't installed anew. They follow the commit, like `removed_packs`.
    pub switches: Vec<Switch>,
    pub removed_packs: Vec<String>,
}

/// A document that a manifest defines.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Setting {
    Config(Config),
    Overrides(PackOverrides),
    Key(KeyValue),
    Role(Role),
    Assignment(RoleAssignment),
    Mapping(GroupMapping),
    Team(Team),
    Host(crate::Host),
    SshKey(crate::SshKey),
}

/// A document before and after a change. If there are both, they have the same id.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SettingChange {
    pub before: Option<Setting>,
    pub after: Option<Setting>,
}

/// The installation of one pack.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PackStep {
    pub pack: String,
    /// Id of the new revision.
    pub content: Id,
    pub before: Option<PackDeployment>,
    pub was_registered: bool,
    /// Kinds and refs of the resources that the new revision adds.
    pub added: BTreeSet<(PackResourceKind, String)>,
    /// Resources that operators had enabled or disabled, which a rollback preserves.
    pub switched: Vec<Switch>,
    /// Those of them that stay disabled in the new revision.
    pub kept: Vec<Switch>,
}

/// The state of a resource that can be enabled and disabled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Switch {
    pub pack: String,
    /// In the singular: `rule`.
    pub kind: String,
    pub name: String,
    pub enabled: bool,
}

/// The resources that a manifest manages, as its last run left them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppliedManifest {
    pub id: Id,
    pub name: String,
    pub resources: Vec<ManagedResource>,
}
resource!(AppliedManifest: "applied_manifests", |manifest| { name: Text }, [unique(&["name"])]);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManagedResource {
    pub kind: ManagedKind,
    pub name: String,
    /// Hash of the content that was applied.
    pub digest: Id,
    /// The resource didn't exist before a run created it, so it may be pruned.
    pub is_created: bool,
    /// Id of its document, which tells it from a later resource of the same name. A new pack gets it with the commit.
    pub document: Option<Id>,
}
