//! Checks of actions, trigger types, rules, aliases, policies and sensors.

use std::path::{Component, Path};

use api::definitions;
use domain::Result;
use domain::access::token_permissions::PERMISSIONS;
use domain::executions::wait::approval_settings::{REMIND, reminder_delays};
use domain::rules::RuleInput;
use domain::services::catalog::durations::with_plain_defaults;
use model::resource::to_object;
use model::schema::{check_overrides, check_parameter_schemas, validate, validate_parameters};
use model::time::window::Window;
use model::{
    Action, ActionAlias, Id, Object, Policy, Resource, RunnerType, SensorType, Timestamp, TriggerType, suggest,
};
use serde_json::{Value, json};

use super::{invalid, object, runner_names, text};
use crate::builtin;

pub(super) fn check(schema: &Value, source: &Object) -> Result<()> {
    validate(schema, &Value::Object(source.clone())).map_err(|mut error| {
        if let meant @ Some(_) = meant_field(schema, &error.path) {
            error.message = format!("{}.{}", error.message, suggest::propose(meant));
        }
        error.into()
    })
}

/// Returns the field of which the end of a path is a typo, if the schema forbids it.
fn meant_field(schema: &Value, path: &str) -> Option<String> {
    let mut steps = path.split('.');
    let name = steps.next_back()?;
    let parent = steps.fold(schema, |schema, step| &schema["properties"][step]);
    let known = parent["properties"].as_object().filter(|known| !known.contains_key(name))?;
    suggest::typo_of(name, known.keys()).filter(|_| parent["additionalProperties"] == false)
}

/// Returns `true` if a relative path stays below its directory: it doesn't begin with a slash or contain `..`.
fn stays_below(path: &str) -> bool {
    Path::new(path).components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

/// Converts a checked object to a resource: adds the pack unless it is named, and the fields that follow from pack and
/// name. `kind` begins the uid.
pub(super) fn to_resource<T: Resource>(source: &Object, kind: &str, default_pack: &str, now: Timestamp) -> Result<T> {
    let mut source = source.clone();
    // Null stands for an absent field.
    source.retain(|_, value| !value.is_null());
    let pack = text(&source, "pack").unwrap_or_else(|| default_pack.to_owned());
    let name = text(&source, "name").unwrap_or_default();
    source.insert("id".to_owned(), Id::fresh(now).to_string().into());
    source.insert("uid".to_owned(), format!("{kind}:{pack}:{name}").into());
    source.insert("ref".to_owned(), format!("{pack}.{name}").into());
    source.insert("pack".to_owned(), pack.into());
    model::input::read(&Value::Object(source)).map_err(|error| invalid(error.to_string()))
}

/// Checks an action. It belongs to `default_pack` unless it names another pack. `runner` returns a runner type by name.
pub fn action(
    source: &Object,
    default_pack: &str,
    runner: &dyn Fn(&str) -> Option<RunnerType>,
    now: Timestamp,
) -> Result<Action> {
    check(&definitions::ACTION, source)?;
    domain::executions::pools::check_setting(text(source, "pool").as_deref())?;
    let runner_type = runner_names::current(&text(source, "runner_type").unwrap_or_default())?.to_owned();
    let Some(found) = runner(&runner_type) else {
        return Err(invalid(format!(
            "RunnerType {runner_type} is not found. If you are using old and deprecated runner name, you need to \
             switch to a new one. For more information, please see \
             https://docs.stackstorm.com/upgrade_notes.html#st2-v0-9"
        )));
    };
    let mut action: Action = to_resource(source, "action", default_pack, now)?;
    action.parameters = with_plain_defaults(&action.parameters, &action, &found);
    check_parameter_schemas(&action.parameters)?;
    domain::secrets::external_secrets::references_in(action.parameters.values().map(|schema| &schema["default"]))?;
    check_overrides(&action.reference, &found.runner_parameters, &action.parameters, true)?;
    let Action { entry_point, reference, .. } = &action;
    if !entry_point.is_empty() && !stays_below(entry_point) && !Path::new(entry_point).is_absolute() {
        return Err(invalid(format!("entry_point \"{entry_point}\" of action {reference} points outside its pack")));
    }
    action.runner_type = runner_type;
    super::file_parameters::check(&action)?;
    super::passing::check(&action)?;
    action.notify = notify(action.notify);
    Ok(action)
}

/// Returns the sections of `notify` that aren't empty. `channels` is the old name of `routes`.
fn notify(sections: Object) -> Object {
    let mut kept = Object::new();
    for (section, settings) in sections {
        let Value::Object(mut settings) = settings else { continue };
        if settings.is_empty() {
            continue;
        }
        if let Some(channels) = settings.remove("channels") {
            settings.entry("routes").or_insert(channels);
        }
        kept.insert(section, Value::Object(settings));
    }
    kept
}

pub fn trigger_type(source: &Object, default_pack: &str, now: Timestamp) -> Result<TriggerType> {
    if text(source, "name").is_none() {
        let pack = text(source, "pack").unwrap_or_else(|| "None".to_owned());
        return Err(invalid(format!("Both pack and name needed for building ref. pack={pack}, name=None")));
    }
    check(&definitions::TRIGGER_TYPE, source)?;
    to_resource(source, "trigger_type", default_pack, now)
}

/// Checks a rule, except for its trigger and criteria, which `domain::rules` checks.
pub fn rule(source: &Object, default_pack: &str) -> Result<RuleInput> {
    domain::rules::flow_control::settings::parse(source)?;
    check(&definitions::RULE, source)?;
    let pool = text(&object(source, "action"), "pool");
    domain::executions::pools::check_setting(pool.as_deref())?;
    let invocation = |field: &str, default: &str| {
        let given = object(source, field);
        json!({"ref": text(&given, "ref").as_deref().unwrap_or(default), "parameters": object(&given, "parameters")})
    };
    let mut action = invocation("action", "");
    action["pool"] = pool.into();
    let mut context = object(source, "context");
    context.extend(source.get(PERMISSIONS).map(|permissions| (PERMISSIONS.to_owned(), permissions.clone())));
    let mut rule = source.clone();
    rule.extend(to_object(&json!({
        "type": invocation("type", "standard"),
        "trigger": "",
        "action": action,
        "enabled": source.get("enabled") == Some(&Value::Bool(true)),
        "context": context,
    })));
    let trigger = object(source, "trigger");
    Ok(RuleInput {
        rule: to_resource(&rule, "rule", default_pack, Timestamp::default())?,
        trigger_type: text(&trigger, "type").unwrap_or_default(),
        trigger_parameters: object(&trigger, "parameters"),
    })
}

pub fn alias(source: &Object, now: Timestamp) -> Result<ActionAlias> {
    check(&definitions::ALIAS, source)?;
    to_resource(source, "action_alias", "", now)
}

/// Checks a policy. Its parameters are checked against the policy type, whose defaults are added.
pub fn policy(source: &Object, default_pack: &str, now: Timestamp) -> Result<Policy> {
    check(&definitions::POLICY, source)?;
    let mut policy: Policy = to_resource(source, "policy", default_pack, now)?;
    let policy_type = &policy.policy_type;
    let Some(schema) = builtin::policy_type_parameters(policy_type) else {
        let known: Vec<String> = builtin::policy_types().into_iter().map(|known| known.reference).collect();
        let known = known.join(", ");
        return Err(invalid(format!("Referenced policy_type \"{policy_type}\" doesnt exist (known: {known})")));
    };
    if policy_type == domain::executions::wait::window::POLICY {
        Window::parse(&policy.parameters)
            .map_err(|error| domain::DomainError::InvalidField { text: error.to_string(), field: error.field })?;
    }
    reminder_delays(policy.parameters.get(REMIND))
        .map_err(|error| domain::DomainError::InvalidField { field: REMIND.to_owned(), text: error.to_string() })?;
    convert_policy_durations(&mut policy.parameters);
    policy.parameters = validate_parameters(&schema, &policy.parameters, false)?;
    Ok(policy)
}

/// Replaces durations such as `30m` in a policy's parameters with numbers of their units, minutes or seconds.
pub(crate) fn convert_policy_durations(parameters: &mut Object) {
    for (name, unit) in [("ttl", 60.0), ("delay", 1.0)] {
        if let Some(given) = parameters.get_mut(name)
            && let Some(Ok(model::ConfigDuration(duration))) = given.as_str().map(str::parse::<model::ConfigDuration>)
        {
            *given = (duration.as_secs_f64() / unit).into();
        }
    }
}

/// Removes unknown fields from a sensor's trigger type. Some packs have them, to describe their payloads.
fn known_fields(trigger_type: &Object, sensor: &str) -> Object {
    let is_known = |field: &str| definitions::TRIGGER_TYPE["properties"].get(field).is_some();
    let (known, unknown): (Object, Object) = trigger_type.clone().into_iter().partition(|(field, _)| is_known(field));
    if !unknown.is_empty() {
        let fields: Vec<String> = unknown.into_iter().map(|(field, _)| field).collect();
        tracing::warn!(sensor, fields = fields.join(", "), "unknown fields below trigger_types are ignored");
    }
    known
}

/// Checks a sensor's metadata file, and returns the sensor with the trigger types that it defines.
pub fn sensor(source: &Object, pack: &str, pack_path: &Path, now: Timestamp) -> Result<(SensorType, Vec<TriggerType>)> {
    check(&definitions::SENSOR, source)?;
    domain::executions::pools::check_setting(text(source, "pool").as_deref())?;
    let name = text(source, "class_name").unwrap_or_default();
    let file = text(source, "entry_point").unwrap_or_default();
    if !stays_below(&file) {
        return Err(invalid(format!("entry_point \"{file}\" of sensor {pack}.{name} points outside its pack")));
    }
    let poll_interval = source.get("poll_interval").and_then(Value::as_f64);
    if poll_interval.is_some_and(|seconds| seconds < 4.0) {
        return Err(invalid("Minimum possible poll_interval is 4 seconds"));
    }
    let mut types = Vec::new();
    for entry in source.get("trigger_types").and_then(Value::as_array).into_iter().flatten() {
        let Value::Object(entry) = entry else {
            return Err(invalid(format!("trigger_types of sensor {pack}.{name}: {entry} is not of type 'object'")));
        };
        let mut entry = known_fields(entry, &format!("{pack}.{name}"));
        entry.insert("pack".to_owned(), pack.into());
        entry.insert("metadata_file".to_owned(), text(source, "metadata_file").unwrap_or_default().into());
        types.push(trigger_type(&entry, pack, now)?);
    }
    let module = Path::new(&file).with_extension("").to_string_lossy().replace('/', ".");
    let mut sensor = source.clone();
    sensor.retain(|field, _| ["description", "enabled", "metadata_file", "pool"].contains(&field.as_str()));
    sensor.extend(to_object(&json!({
        "name": name,
        "artifact_uri": format!("file://{}", pack_path.join("sensors").join(&file).display()),
        "entry_point": format!("sensors.{module}.{name}"),
        "trigger_types": types.iter().map(|trigger_type| &trigger_type.reference).collect::<Vec<_>>(),
        "poll_interval": poll_interval.map(|seconds| seconds as u64),
    })));
    Ok((to_resource(&sensor, "sensor_type", pack, now)?, types))
}
