//! Secrets that an action takes from its pack's configuration. Unlike with a datastore key, the people who run the action
//! need no right to read them.

use api::script_actions::{ScriptAction, ScriptFile, ScriptProblem};
use pycompat::yaml;
use serde_json::{Value, json};

use super::{filled, is_identifier};

pub const SCHEMA_FILE: &str = "config.schema.yaml";

/// The text around a setting's name in the template that reads it.
const TEMPLATE: (&str, &str) = ("{{ config_context.", " }}");

pub fn setting_template(name: &str) -> Result<String, String> {
    if !is_identifier(name) {
        return Err("Enter a name such as db_password. The value goes into the pack's configuration.".to_owned());
    }
    Ok([TEMPLATE.0, name, TEMPLATE.1].concat())
}

/// Returns the setting that a result of [`setting_template`] reads.
pub fn setting_in(template: &Value) -> Option<String> {
    Some(template.as_str()?.strip_prefix(TEMPLATE.0)?.strip_suffix(TEMPLATE.1)?.to_owned())
}

/// Returns the settings that an action reads, each after the field that names it.
pub fn used_settings(action: &ScriptAction) -> Vec<(String, &str)> {
    let own = action.parameters.iter().enumerate().map(|(at, one)| (format!("parameters.{at}.setting"), &one.setting));
    let key = action.remote.iter().map(|remote| ("remote.key_setting".to_owned(), &remote.key_setting));
    own.chain(key).filter_map(|(field, name)| Some((field, filled(name)?))).collect()
}

/// Appends the action's settings to the text of a pack's schema. Returns `None` if it has them all.
pub fn declare_settings(action: &ScriptAction, schema: &str) -> Result<Option<ScriptFile>, ScriptProblem> {
    let mut content = schema.to_owned();
    for (field, name) in used_settings(action) {
        let declaration = |text: &str| yaml::load(text).ok()?.get(name).cloned();
        if declaration(&content).is_none() {
            if !content.is_empty() && !content.ends_with('\n') {
                content.push('\n');
            }
            content.push_str(&yaml::dump(&json!({name: {"type": "string", "secret": true}})));
        }
        if declaration(&content).is_none_or(|found| found["secret"] != true) {
            return Err(ScriptProblem {
                field,
                message: format!("Declare {name} with secret: true in {SCHEMA_FILE}."),
            });
        }
    }
    Ok((content != schema).then(|| ScriptFile { path: SCHEMA_FILE.to_owned(), content }))
}
