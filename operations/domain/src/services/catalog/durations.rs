//! The parameters that Squall itself reads as durations. They have upper bounds, and may be given with units. The schemas
//! that the API shows declare plain numbers, as in StackStorm.

use model::schema::validate_parameters;
use model::time::MAX_DURATION;
use model::{Action, ConfigDuration, Object, RunnerType};
use serde_json::{Value, json};

use super::Plan;
use crate::Result;

/// Names of the parameters, and their units in seconds.
const DURATIONS: [(&str, u64); 6] =
    [("timeout", 1), ("ssh_timeout", 1), ("connect_timeout", 1), ("sleep_delay", 1), ("max_pause", 1), ("ttl", 60)];
/// Packs whose actions declare such parameters themselves.
const SYSTEM_PACKS: [&str; 3] = ["core", "linux", "packs"];

/// Returns an action's durations. Parameters with these names that only its own code reads may have any unit.
fn of_action(action: &Action, runner: &RunnerType) -> impl Iterator<Item = (&'static str, u64)> {
    DURATIONS.into_iter().filter(move |(name, _)| {
        runner.runner_parameters.contains_key(*name)
            || SYSTEM_PACKS.contains(&action.pack.as_str())
            || (runner.name == "http-request" && *name == "timeout")
    })
}

/// Replaces durations such as `30m` with numbers in the units of their parameters.
pub fn convert_durations(parameters: &mut Object, action: &Action, runner: &RunnerType) {
    for (name, unit) in of_action(action, runner) {
        let Some(given) = parameters.get_mut(name) else { continue };
        let Some(Ok(ConfigDuration(duration))) = given.as_str().map(str::parse::<ConfigDuration>) else { continue };
        let schema = runner.runner_parameters.get(name).or_else(|| action.parameters.get(name));
        let number = duration.as_secs_f64() / unit as f64;
        match schema.and_then(|schema| schema["type"].as_str()) {
            // Admission keeps a fraction of a minute.
            Some("integer") if unit == 1 || number.fract() == 0.0 => *given = (number.ceil() as u64).into(),
            Some("integer" | "number") => *given = number.into(),
            _ => {}
        }
    }
}

/// Returns an action's parameter schemas with defaults such as `2h` as numbers, which clients and older nodes expect.
pub fn with_plain_defaults(schemas: &Object, action: &Action, runner: &RunnerType) -> Object {
    let default = |(name, _): (&str, u64)| Some((name.to_owned(), schemas.get(name)?.get("default")?.clone()));
    let mut defaults: Object = of_action(action, runner).filter_map(default).collect();
    convert_durations(&mut defaults, action, runner);
    let mut schemas = schemas.clone();
    for (name, default) in defaults {
        schemas[&name]["default"] = default;
    }
    schemas
}

/// Adds a maximum to the schemas of durations.
pub(super) fn add_maximums(schemas: &mut Object, action: &Action, runner: &RunnerType) {
    for (name, unit) in of_action(action, runner) {
        let schema = schemas.get_mut(name).and_then(Value::as_object_mut);
        if let Some(schema) = schema.filter(|schema| !schema.is_empty()) {
            schema.entry("maximum").or_insert((MAX_DURATION.as_secs() / unit).into());
        }
    }
}

impl Plan {
    /// Returns the names of the action's durations, and their units in seconds.
    pub fn durations(&self) -> Vec<(&'static str, u64)> {
        of_action(&self.action, &self.runner).collect()
    }

    /// Checks the durations that are given as numbers, for a request whose other parameters aren't validated.
    pub fn check_durations(&self, parameters: &Object) -> Result<()> {
        for (name, _) in DURATIONS {
            let given = parameters.get(name).filter(|given| given.is_number());
            let maximum = self.parameters.get(name).and_then(|schema| schema.get("maximum"));
            if let Some((given, maximum)) = given.zip(maximum) {
                let only = |value: Value| Object::from_iter([(name.to_owned(), value)]);
                validate_parameters(&only(json!({"maximum": maximum})), &only(given.clone()), false)?;
            }
        }
        Ok(())
    }
}
