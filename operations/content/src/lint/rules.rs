//! Checks of rules, and of the webhooks that they listen to.

use api::file_schemas::FileKind;
use model::schema::validate;
use model::{TriggerType, suggest};
use serde_json::Value;

use super::calls::Call;
use super::findings::{Findings, Place};
use super::known::Known;
use super::report::Code;
use super::source::{Metadata, PackSource, report_violation};
use super::templates::{self, PARAMETER_VARIABLES, Scope};
use super::{code, criteria, fields, plaintext_secrets, pools};

pub const WEBHOOK: &str = "core.st2.webhook";
pub const WEBHOOK_FIELDS: [&str; 5] = ["body", "headers", "headers_lower", "cloudevent", "query"];

/// Returns `None` if the rule names no action.
pub fn call(rule: &Metadata) -> Option<Call> {
    let action = &rule.content["action"];
    Some(Call::new(
        action["ref"].as_str()?,
        action["parameters"].clone(),
        &rule.place.at("action"),
        ["ref", "parameters"],
    ))
}

pub fn check(rule: &Metadata, known: &Known, findings: &mut Findings) {
    let Metadata { place, content, .. } = rule;
    if content["enabled"].is_null() {
        let message = "The rule never fires, because rules are disabled by default. Add \"enabled: true\".";
        findings.warning(Code::DisabledRule, place.word("name"), message);
    }
    let roots: &[&str] = if content["for_each"].is_null() { &["trigger"] } else { &["trigger", "item"] };
    for section in ["criteria", "cancel_when"] {
        criteria::check(&content[section], &place.at(section), roots, findings);
    }
    check_cancellation(rule, findings);
    criteria::scope(roots).check(&content["key"], &place.at("key"), findings);
    if let Some(reference) = content["trigger"]["type"].as_str()
        && let Some(trigger) = known.resolve_trigger(reference, &place.at("trigger.type"), findings)
    {
        check_trigger_parameters(rule, trigger, findings);
        check_payload_fields(rule, trigger, findings);
        if let Some(call) = call(rule)
            && let Some(action) = known.action(&call.action)
        {
            super::http_bodies::check_rule(&call, action, trigger, findings);
        }
    }
    let Some(call) = call(rule) else { return };
    call.check(None, false, known, findings);
    let parameters = known.action(&call.action).map(|action| known.parameters(action));
    if let Some(schemas) = &parameters {
        plaintext_secrets::check_rule(&call, schemas, findings);
    }
    let variables = parameters.as_ref().map(|parameters| {
        let flow = content.as_object().and_then(|rule| domain::rules::flow_control::settings::parse(rule).ok());
        let mut variables = [roots, &PARAMETER_VARIABLES[..]].concat();
        variables.extend(content["key"].is_string().then_some("rule_key"));
        variables.extend(flow.is_none_or(|flow| !flow.is_empty()).then_some("events"));
        let all = parameters.iter().chain(call.input.as_object().into_iter().flatten());
        variables.extend(all.map(|(name, _)| name.as_str()));
        variables
    });
    let pack = call.action.split('.').next().unwrap_or_default();
    pools::check_template(
        &content["action"]["pool"],
        &place.at("action.pool"),
        variables.clone(),
        pack,
        known,
        findings,
    );
    Scope { variables, keeps_invalid_text: true }.check(&call.input, &call.input_place, findings);
    for (name, value) in call.input.as_object().into_iter().flatten() {
        templates::check_container(name, value, &call.input_place.at(name), findings);
    }
    templates::check_config(&call.input, &call.input_place, pack, known, findings);
}

/// Reports a rule that fires for one kind of Alertmanager's alerts, but is canceled by all kinds.
fn check_cancellation(rule: &Metadata, findings: &mut Findings) {
    const KIND: &str = "alertname";
    let on_kind = |section: &str| rule.content[section].as_object()?.keys().find(|path| path.contains(KIND));
    let key_has_kind = [KIND, "fingerprint", "groupKey"].iter().any(|field| rule.text("/key").contains(field));
    if let Some(path) = on_kind("criteria")
        && rule.content["cancel_when"].is_object()
        && on_kind("cancel_when").is_none()
        && !key_has_kind
    {
        let message = format!("Other kinds of alerts also cancel the rule's executions. Repeat \"{path}\" here.");
        findings.warning(Code::BroadCancellation, rule.place.word("cancel_when"), message);
    }
}

fn check_trigger_parameters(rule: &Metadata, trigger: &TriggerType, findings: &mut Findings) {
    let TriggerType { reference, parameters_schema, .. } = trigger;
    if parameters_schema.is_empty() {
        return;
    }
    let (schema, place) = (Value::Object(parameters_schema.clone()), rule.place.at("trigger.parameters"));
    let mut given = rule.content["trigger"]["parameters"].clone();
    if !pycompat::is_truthy(&given) {
        let names = schema["properties"].as_object().into_iter().flatten().map(|(name, _)| name.as_str());
        let message = format!("The trigger \"{reference}\" needs parameters ({}).", Vec::from_iter(names).join(", "));
        findings.error(Code::MissingParameter, place, message);
        return;
    }
    // A sensor may read parameters that the schema of its trigger leaves open.
    if schema["additionalProperties"] == false || trigger.pack == "core" {
        fields::correct(&schema, &mut given, &place, findings);
    }
    let Some(parameters) = given.as_object() else { return };
    if let Err(error) = validate(&schema, &given) {
        report_violation(&error, &place, findings);
    } else if let Err(error) = model::trigger::timer::check(reference, parameters) {
        findings.error(Code::InvalidParameter, place, error.to_string());
    } else if let Some(warning) = model::trigger::timer::warning(reference, parameters) {
        findings.warning(Code::IgnoredValue, place, warning);
    }
}

/// Payloads often have more fields than their schemas, so only likely typos are reported, except for webhooks.
fn check_payload_fields(rule: &Metadata, trigger: &TriggerType, findings: &mut Findings) {
    let is_webhook = trigger.reference == WEBHOOK;
    let declared = trigger.payload_schema.get("properties").and_then(Value::as_object).into_iter().flatten();
    let fields: Vec<&str> =
        if is_webhook { WEBHOOK_FIELDS.to_vec() } else { declared.map(|(name, _)| name.as_str()).collect() };
    let mut check = |code: &str, place: Place| {
        for key in code::keys(code, "trigger").into_iter().map(|access| access.key).filter(|key| !fields.contains(key))
        {
            if let Some(meant) = suggest::typo_of(key, &fields).or_else(|| is_webhook.then(|| format!("body.{key}"))) {
                let hint = suggest::propose(Some(format!("trigger.{meant}")));
                let message = format!("The payload of \"{}\" has no field \"{key}\".{hint}", trigger.reference);
                findings.warning(Code::UnknownPayloadField, place.clone(), message);
            }
        }
    };
    check(rule.text("/for_each"), rule.place.at("for_each"));
    for section in ["criteria", "cancel_when"] {
        for (key, _) in rule.content[section].as_object().into_iter().flatten() {
            check(key, rule.place.at(section).word(key));
        }
    }
    for section in ["criteria", "cancel_when", "key", "action"] {
        code::each_template(&rule.content[section], &rule.place.at(section), &mut |text, place| {
            code::tags(text).for_each(|tag| check(tag.as_str(), place.word(tag.as_str())));
        });
    }
}

/// Reports the settings of a webhook whose URL none of the pack's webhook rules has: the sender's requests would be
/// rejected. A pack without such rules may hold the settings for others.
pub fn check_webhook(webhook: &Metadata, source: &PackSource, findings: &mut Findings) {
    let rules = source.of_kind(FileKind::Rule).filter(|rule| rule.text("/trigger/type") == WEBHOOK);
    let urls: Vec<&str> = rules.map(|rule| rule.text("/trigger/parameters/url").trim_matches('/')).collect();
    let url = webhook.text("/url").trim_matches('/');
    if !url.is_empty() && !urls.is_empty() && !urls.contains(&url) {
        let message = format!("No rule of the pack listens to the URL \"{url}\".{}", suggest::hint(url, &urls));
        findings.warning(Code::UnusedWebhook, webhook.place.at("url"), message);
    }
}
