//! Packs, their configuration and contents, policies and sensor types.

pub mod action;
pub mod apply;
pub(crate) mod authorship;
pub mod edition;
pub(crate) mod local_edit;
pub(crate) mod origin;
pub mod overrides;
pub mod python_settings;
pub(crate) mod workflow_language;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::pack::origin::RevisionOrigin;
use crate::resource::id::Id;
use crate::resource::{Object, index, resource, unique, yes};
use crate::time::Timestamp;

/// A registered pack.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Pack {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub name: String,
    pub description: String,
    pub version: String,
    pub author: String,
    pub email: Option<String>,
    #[serde(default)]
    pub keywords: Vec<String>,
    #[serde(default)]
    pub contributors: Vec<String>,
    #[serde(default)]
    pub files: Vec<String>,
    #[serde(default)]
    pub dependencies: Vec<String>,
    /// Pool of the pack's actions and sensors that name none: a name or a template.
    pub pool: Option<String>,
    pub stackstorm_version: Option<String>,
    pub python_versions: Option<Vec<String>>,
    #[serde(default)]
    pub system: Object,
    /// Directory on the server.
    pub path: Option<String>,
    /// Other fields of `pack.yaml`.
    #[serde(flatten)]
    pub rest: Object,
}

resource!(Pack: "packs", |pack| {
    "ref": Text = pack.reference.as_str(),
    name: Text,
}, [unique(&["ref"]), unique(&["name"])]);

/// Content of a pack's `config.schema.yaml`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigSchema {
    pub id: Id,
    pub pack: String,
    #[serde(default)]
    pub attributes: Object,
}
resource!(ConfigSchema: "config_schemas", |document| { pack: Text }, [unique(&["pack"])]);

/// Configured values of a pack. May contain Jinja expressions that refer to the datastore.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    pub id: Id,
    pub pack: String,
    #[serde(default)]
    pub values: Object,
}
resource!(Config: "configs", |document| { pack: Text }, [unique(&["pack"])]);

/// The content of a pack that every node should have, as a bundle in the store's blobs.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PackDeployment {
    pub id: Id,
    pub pack: String,
    /// Id of the blob, which is the hash of its content.
    pub content: Id,
    /// Size of the bundle in bytes.
    pub size: u64,
    /// Where the pack was installed from, without passwords.
    pub source: String,
    pub installed_at: Timestamp,
    /// The unfinished registration; absent if the resources of this content are registered.
    pub registering: Option<PendingRegistration>,
    #[serde(flatten)]
    pub origin: RevisionOrigin,
}

/// The journal entry of a committed revision: all that any node needs to register it.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingRegistration {
    /// Kinds of resources to register; all if absent.
    pub kinds: Option<Vec<String>>,
    /// Identifies the change: packs with the same time are registered together. Zero asks any node to do so at once.
    pub since: Timestamp,
    /// Resources whose files are gone are removed.
    #[serde(default)]
    pub removes_dropped: bool,
    /// Resources that users have disabled stay so.
    #[serde(default)]
    pub keeps_disabled: bool,
    /// The revision that this one has replaced.
    pub replaced: Option<Id>,
    /// States that `st2 apply` preserves. If present, only the stored overrides count, and no node's files.
    pub pinned: Option<Vec<apply::Switch>>,
}
resource!(PackDeployment: "pack_contents", |document| { pack: Text }, [unique(&["pack"])]);

/// The journal entry of a pack's removal, from which any node can complete it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackRemoval {
    pub id: Id,
    pub pack: String,
    /// The pack is gone, except for what its workflows need to clean up.
    pub awaits_workflows: bool,
}

impl PackRemoval {
    pub fn derive_id(pack: &str) -> Id {
        Id::of_content(format!("pack_removal:{pack}").as_bytes())
    }
}

resource!(PackRemoval: "pack_removals", |removal| { pack: Text }, [unique(&["pack"])]);

/// A node's report on a pack that it should have.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PackNodeStatus {
    pub id: Id,
    pub pack: String,
    pub node: String,
    /// Id of the content that the report is about.
    pub content: Id,
    /// Why the node can't use this content; absent if the content is active there, with its virtualenv.
    pub error: Option<String>,
    /// When the content or the error last changed.
    pub at: Timestamp,
}

resource!(PackNodeStatus: "pack_reports", |status| { pack node: Text }, [unique(&["pack", "node"])]);

/// A former revision of a pack, whose bundle is still in the store's blobs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackRevision {
    pub id: Id,
    pub pack: String,
    /// Id of the blob.
    pub content: Id,
    /// Size of the bundle in bytes.
    pub size: u64,
    /// Where the pack was installed from, without passwords.
    pub source: String,
    /// When the pack was installed. The files of a revision with the same time as an older one were changed since.
    pub installed_at: Timestamp,
    /// When this revision took the place of another one.
    pub active_since: Timestamp,
    /// When another revision took its place.
    pub replaced_at: Timestamp,
    #[serde(flatten)]
    pub origin: RevisionOrigin,
}

resource!(PackRevision: "pack_revisions", |revision| { pack: Text, replaced_at: Int }, [
    index(&["pack", "replaced_at"]),
]);

/// A policy on an action, or on hosts.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Policy {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    #[serde(default = "yes")]
    pub enabled: bool,
    /// Ref of the action, which need not exist. For a window, it may be the start of refs followed by `*`. An approval or
    /// a window may instead name `group:NAME` or `host:NAME`.
    pub resource_ref: String,
    pub policy_type: String,
    #[serde(default)]
    pub parameters: Object,
    #[serde(default)]
    pub metadata_file: String,
}

impl Policy {
    pub const APPROVAL: &str = "action.approval";
    pub const WINDOW: &str = "action.window";

    pub fn is_approval(&self) -> bool {
        self.policy_type == Self::APPROVAL
    }

    pub fn is_window(&self) -> bool {
        self.policy_type == Self::WINDOW
    }

    pub fn has_pattern(&self) -> bool {
        self.is_window() && self.resource_ref.ends_with('*')
    }

    pub fn covers(&self, action: &str) -> bool {
        if self.is_window() { Self::pattern_covers(&self.resource_ref, action) } else { self.resource_ref == action }
    }

    /// Returns `true` if a window with this `resource_ref` applies to the action. Deployments and chat replies have to
    /// work during a freeze, so a pattern covers them only if it names their pack.
    pub fn pattern_covers(pattern: &str, action: &str) -> bool {
        let Some(prefix) = pattern.strip_suffix('*') else { return pattern == action };
        let is_spared = ["packs.", "chatops."].iter().any(|pack| action.starts_with(pack) && !prefix.starts_with(pack));
        action.starts_with(prefix) && !is_spared
    }

    /// Returns the key that no two policies of an action share: it has one of each type, but any number of windows.
    pub fn slot(&self) -> String {
        if self.is_window() { format!("{}:{}", Self::WINDOW, self.id) } else { self.policy_type.clone() }
    }
}

resource!(Policy: "policies", |policy| {
    "ref": Text = policy.reference.as_str(),
    pack name resource_ref: Text,
    "policy_type": Text = policy.slot().as_str(),
}, [unique(&["pack", "name"]), unique(&["policy_type", "resource_ref"]), index(&["resource_ref"])]);

/// A sensor class of a pack.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SensorType {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    pub artifact_uri: String,
    pub entry_point: String,
    #[serde(default = "yes")]
    pub enabled: bool,
    #[serde(default)]
    pub trigger_types: Vec<String>,
    /// In seconds; absent for passive sensors.
    pub poll_interval: Option<u64>,
    /// Pool that runs the sensor: a name or a template.
    pub pool: Option<String>,
    #[serde(default)]
    pub metadata_file: String,
    /// When a user last asked for a restart.
    pub restarted_at: Option<Timestamp>,
}

resource!(SensorType: "sensor_types", |sensor| {
    "ref": Text = sensor.reference.as_str(),
    pack name: Text,
    enabled: Int,
}, [unique(&["pack", "name"]), unique(&["ref"]), index(&["enabled"])]);
