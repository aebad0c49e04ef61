//! Manifests (`squall.yaml`), and the runs that bring an installation to the state that one describes.

use std::collections::BTreeMap;
use std::fmt;

pub use model::pack::apply::{ApplyChange, ApplyOperation, ApplyPlan, ApplyStatus};
use model::pack::overrides::OverrideValues;
use model::{Id, Object, PythonSettings, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;

endpoints! {
    PlanManifest: Api POST "/apply/plan", body: ApplyInput => ApplyRun, status: ACCEPTED;
    ApplyManifest: Api POST "/apply", body: ApplyInput => ApplyRun, status: ACCEPTED;
    GetApplyRun { id }: Api GET "/apply/runs/{id}" => ApplyRun;
}

/// The desired state of an installation.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, expecting = "a mapping with keys such as `packs`")]
pub struct Manifest {
    /// Tells this manifest from others that are applied to the same installation; `default` if absent.
    pub name: Option<String>,
    pub packs: Vec<ManifestPack>,
    /// Configurations by the ref of their pack. Secrets refer to the datastore: `{{ st2kv.system.NAME }}`.
    pub configs: BTreeMap<String, Object>,
    /// Overrides by the ref of their pack, or `_global` for all packs.
    pub overrides: BTreeMap<String, OverrideValues>,
    /// Values of unencrypted datastore keys in the system scope, by name.
    pub keys: BTreeMap<String, ManifestValue>,
    pub roles: Vec<ManifestRole>,
    /// Names of roles by user.
    pub assignments: BTreeMap<String, Vec<String>>,
    /// Names of roles by group of the directory service or identity provider.
    pub mappings: BTreeMap<String, Vec<String>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub teams: Vec<crate::teams::Team>,
    /// Names of SSH keys. Missing ones are generated, and none is ever pruned.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ssh_keys: Vec<String>,
    /// Settings of hosts, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub hosts: BTreeMap<String, Option<crate::hosts::HostSettings>>,
}

impl Manifest {
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or("default")
    }

    /// Returns the number of resources that the manifest lists.
    pub fn resource_count(&self) -> usize {
        let Self { name: _, packs, configs, overrides, keys, roles, assignments, mappings, teams, ssh_keys, hosts } =
            self;
        let assignments: usize = assignments.values().map(|roles| roles.len().max(1)).sum();
        packs.len()
            + configs.len()
            + overrides.len()
            + keys.len()
            + roles.len()
            + assignments
            + mappings.len()
            + teams.len()
            + ssh_keys.len()
            + hosts.len()
    }
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a mapping with `source`")]
pub struct ManifestPack {
    /// A directory relative to the manifest, such as `./shop`; the URL of a Git repository; or a name in the index.
    pub source: String,
    /// Tag, branch or commit; the latest version if absent.
    pub version: Option<String>,
    /// Interpreter of the pack: an absolute path, or a name in each node's `PATH`.
    pub python: Option<String>,
    /// Requirements such as `lxml>=5`. Each replaces the pack's own for that package, or is added.
    pub override_requirements: Option<Vec<String>>,
    /// Names of packages to drop from the pack's requirements.
    pub exclude_requirements: Option<Vec<String>>,
}

impl ManifestPack {
    pub fn python_settings(&self) -> PythonSettings {
        PythonSettings {
            python: self.python.clone(),
            override_requirements: self.override_requirements.clone().unwrap_or_default(),
            exclude_requirements: self.exclude_requirements.clone().unwrap_or_default(),
        }
    }
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a mapping with `name` and `permission_grants`")]
pub struct ManifestRole {
    pub name: String,
    pub description: Option<String>,
    #[serde(default, deserialize_with = "crate::rbac::written_grants")]
    pub permission_grants: Vec<model::PermissionGrant>,
}

/// The value of a key, which is stored as text.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a string, an integer or a boolean; put other values in quotes")]
pub enum ManifestValue {
    Text(String),
    Integer(i64),
    Boolean(bool),
}

impl fmt::Display for ManifestValue {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(value) => value.fmt(formatter),
            Self::Integer(value) => value.fmt(formatter),
            Self::Boolean(value) => value.fmt(formatter),
        }
    }
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("x-validated-by-handler" = true))]
pub struct ApplyInput {
    /// Directories have to be uploaded first, and replaced by the sources of their uploads.
    pub manifest: Manifest,
    /// Remove the resources that earlier runs of the manifest created, and that it no longer lists.
    #[serde(default)]
    pub prune: bool,
    /// Fail without changes if validation finds an error in a listed pack.
    pub strict: Option<bool>,
    /// Digest of an approved plan. The run fails without changes if its own plan differs.
    pub expected_plan: Option<Id>,
}

/// A request to plan or apply a manifest, which a node carries out in the background.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ApplyRun {
    pub id: Id,
    /// Name of the manifest.
    pub name: String,
    pub user: String,
    pub created_at: Timestamp,
    pub status: ApplyStatus,
    /// The run ends with its plan, and changes nothing.
    pub dry_run: bool,
    /// Null until the packs are fetched and checked.
    pub plan: Option<ApplyPlan>,
    pub error: Option<String>,
}

impl From<model::ApplyRun> for ApplyRun {
    fn from(run: model::ApplyRun) -> Self {
        let model::ApplyRun { id, name, user, created_at, status, dry_run, plan, error, .. } = run;
        Self { id, name, user, created_at, status, dry_run, plan, error }
    }
}
