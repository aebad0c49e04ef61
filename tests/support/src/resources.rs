//! Enabled resources with only their required fields.

use model::{Action, Clock, Id, Object, Policy, RunnerType, SystemClock, TriggerType};
use serde_json::Value;

/// Returns the fields of a JSON object. Other values have none.
pub fn object(value: Value) -> Object {
    if let Value::Object(fields) = value { fields } else { Object::new() }
}

fn fresh_id() -> Id {
    Id::fresh(SystemClock.now())
}

pub fn runner_type(name: &str) -> RunnerType {
    RunnerType {
        id: fresh_id(),
        uid: format!("runner_type:{name}"),
        name: name.to_owned(),
        description: None,
        enabled: true,
        runner_package: None,
        runner_module: format!("{name}_runner"),
        query_module: None,
        runner_parameters: Object::new(),
        output_key: None,
        output_schema: Object::new(),
    }
}

pub fn action(reference: &str, runner: &str, parameters: Value) -> Action {
    let (pack, name) = reference.split_once('.').unwrap();
    Action {
        step_source: None,
        step_options: model::runner::StepOptions::default(),
        id: fresh_id(),
        uid: Action::uid_of(pack, name),
        reference: reference.to_owned(),
        pack: pack.to_owned(),
        name: name.to_owned(),
        title: None,
        description: None,
        enabled: true,
        internal: false,
        runner_type: runner.to_owned(),
        pool: None,
        entry_point: String::new(),
        parameters: object(parameters),
        output_schema: Object::new(),
        tags: Vec::new(),
        notify: Object::new(),
        metadata_file: String::new(),
    }
}

pub fn trigger_type(reference: &str, parameters: Value) -> TriggerType {
    let (pack, name) = reference.split_once('.').unwrap();
    TriggerType {
        id: fresh_id(),
        uid: format!("trigger_type:{pack}:{name}"),
        reference: reference.to_owned(),
        pack: pack.to_owned(),
        name: name.to_owned(),
        description: None,
        payload_schema: Object::new(),
        parameters_schema: object(parameters),
        tags: Vec::new(),
        metadata_file: String::new(),
    }
}

/// Returns the policy `p.<name>`.
pub fn policy(name: &str, action: &str, policy_type: &str, parameters: Value) -> Policy {
    Policy {
        id: fresh_id(),
        uid: format!("policy:p:{name}"),
        reference: format!("p.{name}"),
        pack: "p".to_owned(),
        name: name.to_owned(),
        description: None,
        enabled: true,
        resource_ref: action.to_owned(),
        policy_type: policy_type.to_owned(),
        parameters: object(parameters),
        metadata_file: String::new(),
    }
}
