//! Actions that are described by a script and a few settings, from which Squall writes their files. These paths are
//! Squall's own.

use model::Action;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;

endpoints! {
    PreviewScriptAction: Api POST "/actions/scripts/preview", body: ScriptAction => ScriptPreview;
    CreateScriptAction: Api POST "/actions/scripts", body: ScriptAction => Action, status: CREATED;
    GetScriptAction { reference }: Api GET "/actions/{ref}/script" => ScriptAction;
    UpdateScriptAction { reference }: Api PUT "/actions/{ref}/script", body: ScriptAction => Action;
}

/// A script, with what it takes to run it as an action.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScriptAction {
    pub pack: String,
    pub name: String,
    /// Name that people see. By default, it is made from `name`.
    pub title: Option<String>,
    pub description: Option<String>,
    /// Text of the script.
    pub script: String,
    /// Applies to a script that doesn't start with `#!`. By default, it is detected.
    pub language: Option<ScriptLanguage>,
    #[serde(default)]
    #[schemars(length(max = 100))]
    pub parameters: Vec<ScriptParameter>,
    /// Time after which the script is stopped, such as `30m`. The default is `1h`.
    pub timeout: Option<String>,
    /// Run the script as root.
    #[serde(default)]
    pub sudo: bool,
    /// Run the script over SSH instead of on the node.
    pub remote: Option<ScriptHosts>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ScriptLanguage {
    Shell,
    Python,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScriptHosts {
    /// Each is `[USER@]HOST[:PORT]`. Without any, whoever runs the action names them.
    #[serde(default)]
    pub hosts: Vec<String>,
    /// Setting of the pack that holds the private SSH key. By default, the node's own keys are used.
    pub key_setting: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScriptParameter {
    pub name: String,
    #[serde(rename = "type", default)]
    pub kind: ScriptParameterType,
    /// How the script gets the value: `$VARIABLE`, `$1` or `--option`. The default is a variable with the name in upper case.
    pub passed_as: Option<String>,
    pub description: Option<String>,
    /// Has no effect on a boolean, or together with `default` or `setting`.
    #[serde(default)]
    pub required: bool,
    /// The default as text. Secrets and files can't have one.
    pub default: Option<String>,
    /// For a string: the permitted values.
    #[serde(default)]
    pub choices: Vec<String>,
    /// For a secret: the setting of the pack that holds it. Nobody is then asked for the value.
    pub setting: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ScriptParameterType {
    #[default]
    String,
    Integer,
    Number,
    Boolean,
    Secret,
    File,
}

/// The files that saving a script as an action would write.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ScriptPreview {
    /// Empty if there are errors.
    pub files: Vec<ScriptFile>,
    pub errors: Vec<ScriptProblem>,
    /// Likely mistakes, which don't prevent saving.
    pub warnings: Vec<ScriptProblem>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ScriptFile {
    /// Relative to the pack.
    pub path: String,
    pub content: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ScriptProblem {
    /// Path of the field, such as `timeout` or `parameters.0.name`.
    pub field: String,
    pub message: String,
}
