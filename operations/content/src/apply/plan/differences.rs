//! The content of settings, and its differences as lines for people.

use std::collections::BTreeMap;

use model::pack::apply::Setting;
use serde_json::{Value, json};

/// Number of characters after which a value is cut off.
const MAX_SHOWN_CHARS: usize = 200;

/// Returns `true` for a document that is only stored so that nodes empty their files.
pub fn is_blank(setting: &Setting) -> bool {
    match setting {
        Setting::Config(config) => config.values.is_empty(),
        Setting::Overrides(overrides) => overrides.values.is_empty(),
        _ => false,
    }
}

/// Returns the fields that a manifest determines.
pub fn content(setting: &Setting) -> Value {
    match setting {
        Setting::Config(config) => json!(config.values),
        Setting::Overrides(overrides) => json!(overrides.values),
        Setting::Key(pair) => json!({"value": pair.value, "expires": pair.expire_timestamp}),
        Setting::Role(role) => {
            let mut grants = BTreeMap::<_, Vec<_>>::new();
            for grant in &role.grants {
                grants
                    .entry(grant.resource_uid.as_deref().unwrap_or("global"))
                    .or_default()
                    .extend(&grant.permission_types);
            }
            json!({"description": (!role.description.is_empty()).then_some(&role.description), "grants": grants})
        }
        Setting::Assignment(_) | Setting::SshKey(_) => json!({}),
        Setting::Host(host) => {
            let mut content = json!(host.settings());
            content["source"] = json!(host.source);
            content
        }
        Setting::Mapping(mapping) => json!({"roles": mapping.roles, "enabled": mapping.enabled}),
        Setting::Team(team) => {
            let mut content = json!(api::teams::Team::from(team.clone()));
            if let Value::Object(fields) = &mut content {
                fields.retain(|key, value| key != "name" && !value.as_array().is_some_and(Vec::is_empty));
            }
            content
        }
    }
}

/// Returns a line for each field that differs. Values of configurations are left out, because plans end up in the logs
/// of CI jobs, and not every schema marks its secrets.
pub fn details(old: Option<&Setting>, new: &Setting) -> Vec<String> {
    let mut fields = BTreeMap::new();
    for (side, setting) in [old, Some(new)].into_iter().enumerate() {
        flatten(String::new(), setting.map(content).unwrap_or_default(), side, &mut fields);
    }
    let line = |(path, [before, after]): (String, [Option<Value>; 2])| match (new, before, after) {
        (_, _, None) => format!("{path}: removed"),
        (Setting::Config(_), None, _) => format!("{path}: added"),
        (Setting::Config(_), ..) => format!("{path}: changed"),
        (_, None, Some(after)) => format!("{path}: {}", show(&after)),
        (_, Some(before), Some(after)) => format!("{path}: {} -> {}", show(&before), show(&after)),
    };
    fields.into_iter().filter(|(_, [before, after])| before != after).map(line).collect()
}

fn flatten(path: String, value: Value, side: usize, fields: &mut BTreeMap<String, [Option<Value>; 2]>) {
    match value {
        Value::Null => {}
        Value::Object(members) => {
            for (name, member) in members {
                flatten(if path.is_empty() { name } else { format!("{path}.{name}") }, member, side, fields);
            }
        }
        leaf => fields.entry(path).or_default()[side] = Some(leaf),
    }
}

fn show(value: &Value) -> String {
    let mut text = value.to_string();
    // Lists of permissions and roles are shown whole.
    if let Some((end, _)) = text.char_indices().nth(MAX_SHOWN_CHARS).filter(|_| value.is_string()) {
        text.replace_range(end.., "...");
    }
    text
}
