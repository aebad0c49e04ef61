//! Origins of packs and of their resources, and what running workflows need of former revisions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::pack::action::Action;
use crate::pack::python_settings::PythonSettings;
use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::{index, resource, unique};
use crate::time::Timestamp;

named_enum! {
    /// The operation that made a revision the desired one.
    pub enum RevisionCause {
        Install = "install",
        Edit = "edit",
        Rollback = "rollback",
    }
}

/// Origin of a pack's revision. Earlier releases recorded none of it.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevisionOrigin {
    pub cause: Option<RevisionCause>,
    pub user: Option<String>,
    /// Version in `pack.yaml`.
    pub version: Option<String>,
    pub commit: Option<String>,
    /// The version, tag, branch or commit that was requested.
    pub pin: Option<String>,
    /// No version was requested. Without this and `pin`, it is unknown whether one was.
    #[serde(default)]
    pub is_unpinned: bool,
    /// Name by which the pack was found in an index.
    pub index_name: Option<String>,
    /// Id of the bundle as its source had it, without edits. It stays in the store as long as the revision.
    pub published: Option<Id>,
    #[serde(default, skip_serializing_if = "PythonSettings::is_empty")]
    pub python_settings: PythonSettings,
}

/// Files that a client has sent for an installation.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackUpload {
    pub id: Id,
    /// Id of the bundle's blob.
    pub content: Id,
    pub commit: Option<String>,
    pub uploaded_at: Timestamp,
}

resource!(PackUpload: "pack_uploads", |upload| { uploaded_at: Int }, [index(&["uploaded_at"])]);

named_enum! {
    /// Kind of a resource that a pack's file defines.
    pub enum PackResourceKind {
        Pack = "pack",
        ConfigSchema = "config_schema",
        Trigger = "trigger",
        Sensor = "sensor",
        Action = "action",
        Rule = "rule",
        Alias = "alias",
        Policy = "policy",
        Webhook = "webhook",
        Route = "route",
    }
}

/// Record that a resource was registered from a file. Its own `metadata_file` doesn't prove that: clients copy the field
/// to new resources, and omit it when they change one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceOrigin {
    /// Id of the resource.
    pub id: Id,
    pub pack: String,
    pub kind: PackResourceKind,
    pub name: String,
    /// Relative to the pack.
    pub file: String,
    /// The value that the file and the overrides had.
    pub enabled: bool,
}

resource!(ResourceOrigin: "resource_origins", |origin| { pack file: Text }, [index(&["pack", "file"])]);

/// An action that its pack has dropped. Workflows that started before can still run it.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DroppedAction {
    pub id: Id,
    pub action: Action,
    /// The last revision with its files; absent for a pack without revisions.
    pub revision: Option<Id>,
    /// Zero if a user has deleted the action or removed its pack.
    pub dropped_at: Timestamp,
    /// The time at which its pack was removed. Only cleanup tasks can still run it.
    pub removed_at: Option<Timestamp>,
    /// Ref of the action that the same change has added in its place.
    pub renamed_to: Option<String>,
    /// Its policies that the same change has removed, or moved to another action.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub policies: Vec<super::Policy>,
}

impl DroppedAction {
    /// Returns the latest start of the workflows that can run the action; `None` if none can.
    pub fn cutoff(&self) -> Option<Timestamp> {
        self.removed_at.or((self.dropped_at != Timestamp::from_micros(0)).then_some(self.dropped_at))
    }
}

resource!(DroppedAction: "dropped_actions", |dropped| {
    "ref": Text = dropped.action.reference.as_str(),
    "pack": Text = dropped.action.pack.as_str(),
}, [unique(&["ref"]), index(&["pack"])]);

/// The revisions of packs with which a workflow and its descendants run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinnedRevisions {
    /// Start of the root workflow.
    pub since: Timestamp,
    /// Revisions by pack.
    pub packs: BTreeMap<String, Id>,
}
