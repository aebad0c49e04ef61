//! Checks for bodies of `http-request` actions that look like JSON, but aren't sent as JSON.

use model::{Action, TriggerType};
use serde_json::Value;

use super::calls::Call;
use super::code;
use super::findings::{Findings, Place};
use super::report::Code;

const RUNNER: &str = "http-request";
/// The one action that sends a mapping as JSON by default.
const CORE_ACTION: &str = "core.http";
const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";

/// Reports an action that takes a mapping as its body, and doesn't say how to encode it.
pub fn check_action(action: &Action, place: &Place, findings: &mut Findings) {
    if takes_mapping(action) {
        check_mapping(action, &Value::Null, place.at("parameters").word("body"), findings);
    }
}

/// Reports a call that passes a mapping, unless [`check_action`] covers it.
pub fn check_call(call: &Call, action: &Action, findings: &mut Findings) {
    let body = schema(action, "body");
    let keeps_mapping = body["type"] != "string" || expr::params::takes_structures(body);
    let is_covered = takes_mapping(action) && call.input["headers"].is_null();
    if call.input["body"].is_object() && keeps_mapping && !is_covered {
        check_mapping(action, &call.input, call.input_place.word("body"), findings);
    }
}

/// Reports a rule whose body is a mapping or list of the event, which Jinja renders in Python's notation.
pub fn check_rule(call: &Call, action: &Action, trigger: &TriggerType, findings: &mut Findings) {
    let Some(text) = call.input["body"].as_str().map(str::trim) else { return };
    let Some(path) = text.strip_prefix("{{").and_then(|rest| rest.strip_suffix("}}")).map(str::trim) else { return };
    let is_text = !matches!(schema(action, "body")["type"].as_str(), Some("object" | "array"));
    // With the content type of JSON, the runner converts Python's notation.
    let is_converted = may_have_content_type(action, &call.input, |kind| kind == JSON);
    if action.runner_type == RUNNER && is_text && !is_converted && is_structure(path, trigger) {
        let message = format!(
            "A mapping or list in {path} is sent in Python's notation, such as {{'a': True}}. To send JSON, write \
             {{{{ {path} | to_json_string }}}} and set the header \"Content-Type: {JSON}\"."
        );
        findings.warning(Code::BodyEncoding, call.input_place.word("body"), message);
    }
}

fn check_mapping(action: &Action, input: &Value, place: Place, findings: &mut Findings) {
    let is_stated = may_have_content_type(action, input, |kind| kind == JSON || kind.starts_with(FORM));
    if action.runner_type == RUNNER && action.reference != CORE_ACTION && !is_stated {
        let message = format!(
            "Unlike {CORE_ACTION}, \"{}\" sends a mapping as a form. In \"headers\", set Content-Type to exactly \
             \"{JSON}\" to send JSON, or to \"{FORM}\" to keep the form.",
            action.reference
        );
        findings.warning(Code::BodyEncoding, place, message);
    }
}

fn schema<'a>(action: &'a Action, parameter: &str) -> &'a Value {
    action.parameters.get(parameter).unwrap_or(&Value::Null)
}

fn takes_mapping(action: &Action) -> bool {
    let body = schema(action, "body");
    body["type"] == "object" || body["default"].is_object()
}

/// Returns `true` if `accepts` accepts the request's content type, or if that is only known at run time.
fn may_have_content_type(action: &Action, input: &Value, accepts: impl Fn(&str) -> bool) -> bool {
    match input.get("headers").unwrap_or(&schema(action, "headers")["default"]) {
        Value::Object(headers) => headers.iter().any(|(name, value)| {
            name.eq_ignore_ascii_case("content-type")
                && (value.as_str().is_some_and(&accepts) || code::any_tag(value, |_| true))
        }),
        other => !other.is_null(),
    }
}

/// Returns `true` if a path such as `trigger.body` leads to a mapping or list of the trigger's payload.
fn is_structure(path: &str, trigger: &TriggerType) -> bool {
    let Some(fields) = path.strip_prefix("trigger.") else { return path == "trigger" };
    if trigger.reference == super::rules::WEBHOOK {
        return super::rules::WEBHOOK_FIELDS.contains(&fields);
    }
    let payload = Value::Object(trigger.payload_schema.clone());
    let field = fields.split('.').fold(&payload, |schema, name| &schema["properties"][name]);
    matches!(field["type"].as_str(), Some("object" | "array"))
}
