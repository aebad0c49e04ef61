//! Registration and installation of packs, and their deployment to the nodes.

use std::collections::BTreeMap;

use model::{Id, PythonSettings, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::ResourceChanges;
use crate::endpoint::endpoints;

endpoints! {
    RegisterPacks: Api POST "/packs/register", query: PackRegistrationQuery, body: PackRegistrationInput
        => RegisteredPacks;
    /// Changes nothing. The response always has `changes` and `warnings`.
    PlanRegistration: Api POST "/packs/register/plan", body: PackRegistrationInput => RegisteredPacks;
    InstallPacks: Api POST "/packs/install", body: PackInstallInput => PackExecution, status: ACCEPTED;
    UninstallPacks: Api POST "/packs/uninstall", body: PackUninstallInput => PackExecution, status: ACCEPTED;
    GetPackNodes { reference }: Api GET "/packs/{ref}/nodes" => PackNodes;
    GetPackStates: Api GET "/packs/views/states" => PackStates;
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PackRegistrationInput {
    /// Kinds of resources; all by default.
    #[schemars(extend("items" = {"type": "string", "enum": [
        "all", "runner", "action", "actions", "trigger", "triggers", "sensor", "sensors", "rule", "rules", "rule_type",
        "rule_types", "alias", "aliases", "policy_type", "policy_types", "policy", "policies", "config", "configs",
        "webhook", "webhooks", "route", "routes",
    ]}))]
    pub types: Option<Vec<String>>,
    /// Names of packs; all by default.
    pub packs: Option<Vec<String>>,
    /// Fail at the first invalid file instead of skipping it; `true` by default.
    pub fail_on_failure: Option<bool>,
    /// Keep the resources whose files are gone.
    pub keep_removed: Option<bool>,
    /// Leave resources disabled that users have disabled, unless their files' values have changed.
    pub keep_disabled: Option<bool>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PackRegistrationQuery {
    /// Add `changes` and `warnings` to the response.
    pub changes: Option<bool>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RegisteredPacks {
    #[serde(flatten)]
    pub counts: RegisteredCounts,
    pub changes: Option<ResourceChanges>,
    pub warnings: Option<Vec<String>>,
    /// With `changes`, the reason for each file or pack that was skipped.
    pub skipped: Option<Vec<String>>,
}

/// Number of registered resources of each kind that was processed.
#[skip_serializing_none]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RegisteredCounts {
    pub runners: Option<usize>,
    pub rule_types: Option<usize>,
    pub policy_types: Option<usize>,
    pub triggers: Option<usize>,
    pub sensors: Option<usize>,
    pub actions: Option<usize>,
    pub rules: Option<usize>,
    pub aliases: Option<usize>,
    pub policies: Option<usize>,
    pub configs: Option<usize>,
    /// Settings of webhooks; absent if there are none.
    pub webhooks: Option<usize>,
    /// Absent if there are none.
    pub routes: Option<usize>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PackInstallInput {
    /// Names in the index or addresses, each optionally followed by `=version`.
    pub packs: Vec<String>,
    /// Accept packs that declare themselves incompatible, and skip files that can't be registered.
    pub force: Option<bool>,
    /// Don't install the packs that these depend on.
    pub skip_dependencies: Option<bool>,
    /// Keep the resources whose files are gone.
    pub keep_removed: Option<bool>,
    /// Leave resources disabled that users have disabled, unless their files' values have changed.
    pub keep_disabled: Option<bool>,
    /// Added to the stored settings of each of `packs`, but not of their dependencies.
    #[serde(flatten)]
    pub python_settings: PythonSettings,
    /// First drop the stored interpreter, overrides and exclusions.
    pub reset_python: Option<bool>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PackUninstallInput {
    /// Refs of the packs.
    pub packs: Vec<String>,
}

/// The execution that installs or uninstalls packs.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
pub struct PackExecution {
    pub execution_id: Id,
}

/// State of a pack's desired revision on a node: `behind` until the node reports on it, `failed` if it can't be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PackState {
    // From best to worst.
    Ready,
    Behind,
    Failed,
}

/// The worst state of each installed pack on the nodes that are up, by ref.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PackStates(pub BTreeMap<String, PackState>);

/// A pack's desired revision, and the nodes' reports on it. A pack in a directory of the node has neither.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PackNodes {
    pub pack: String,
    /// Id of the desired revision.
    pub content: Option<Id>,
    /// In bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size: Option<u64>,
    /// Where the pack was installed from, without passwords.
    pub source: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub installed_at: Option<Timestamp>,
    pub nodes: Vec<PackNode>,
}

/// A node's last report on a pack.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PackNode {
    pub node: String,
    pub up: bool,
    pub state: PackState,
    /// Id of the revision that the report is about.
    pub content: Option<Id>,
    /// Why the node can't use that revision.
    pub error: Option<String>,
    /// When the revision or the error last changed.
    pub since: Option<Timestamp>,
}
