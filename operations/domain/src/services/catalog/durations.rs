//! Upper bounds for the parameters that Squall itself reads as durations. The schemas that the API shows have none, as in
//! StackStorm.

use model::schema::validate_parameters;
use model::time::MAX_DURATION;
use model::{Action, Object, RunnerType};
use serde_json::{Value, json};

use super::Plan;
use crate::Result;

/// Names of the parameters, and their units in seconds.
const DURATIONS: [(&str, u64); 5] =
    [("timeout", 1), ("ssh_timeout", 1), ("sleep_delay", 1), ("max_pause", 1), ("ttl", 60)];
/// Packs whose actions declare such parameters themselves.
const SYSTEM_PACKS: [&str; 3] = ["core", "linux", "packs"];

/// Adds a maximum to the schemas of durations. Parameters with these names that only an action's code reads may have any
/// unit, and get none.
pub(super) fn add_maximums(schemas: &mut Object, action: &Action, runner: &RunnerType) {
    for (name, unit) in DURATIONS {
        let is_duration = runner.runner_parameters.contains_key(name)
            || SYSTEM_PACKS.contains(&action.pack.as_str())
            || (runner.name == "http-request" && name == "timeout");
        let schema = schemas.get_mut(name).and_then(Value::as_object_mut);
        if let Some(schema) = schema.filter(|schema| is_duration && !schema.is_empty()) {
            schema.entry("maximum").or_insert((MAX_DURATION.as_secs() / unit).into());
        }
    }
}

impl Plan {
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
