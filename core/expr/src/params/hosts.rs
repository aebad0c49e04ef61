//! Lists in the parameter `hosts` of the remote runners. Its type stays `string`, because packs repeat that type.

use model::Object;
use serde_json::Value;

use super::cast;

/// A parameter by which the schemas of the remote runners are recognized.
const REMOTE_PARAMETER: &str = "bastion_host";

/// Joins a list of hosts with commas, and returns any other parameter as it is. `schemas` include those of the runner.
pub fn join_hosts(name: &str, value: Value, schemas: &Object) -> Value {
    let takes_text = || schemas.get(name).is_some_and(|schema| schema["type"] == "string");
    if name != "hosts" || !schemas.contains_key(REMOTE_PARAMETER) || !takes_text() {
        return value;
    }
    // Jinja and the command line pass a list as text. An IPv6 address in brackets doesn't parse as one.
    let is_bracketed = value.as_str().is_some_and(|text| text.starts_with('['));
    let parsed = is_bracketed.then(|| cast(value.clone(), Some("array")).ok()).flatten();
    let items = parsed.as_ref().unwrap_or(&value).as_array();
    let hosts: Option<Vec<&str>> = items.and_then(|items| items.iter().map(Value::as_str).collect());
    let joined = hosts.map(|hosts| hosts.join(","));
    joined.map_or(value, Value::String)
}
