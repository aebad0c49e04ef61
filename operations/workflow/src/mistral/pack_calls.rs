//! The places where a workbook runs actions of packs.

use serde_json::Value;

use super::{Call, Workbook, is_standard_action};

#[derive(Debug)]
pub struct PackCall<'a> {
    /// Path of the task or ad-hoc action.
    pub place: String,
    /// Its keys with the name and the input of the action that it runs.
    pub keys: [&'static str; 2],
    pub action: &'a str,
    pub input: &'a Value,
}

impl Workbook {
    /// Returns the calls that neither the workbook nor Mistral's own actions resolve.
    pub fn pack_calls(&self) -> Vec<PackCall<'_>> {
        let prefix = if self.name.is_empty() { "" } else { "workflows." };
        let mut calls = Vec::new();
        let is_of_pack = |action: &String| !self.actions.contains_key(action) && !is_standard_action(action);
        for (workflow, definition) in &self.workflows {
            for (name, task) in &definition.tasks {
                let (key, action) = match &task.call {
                    Call::Action(action) if is_of_pack(action) => ("action", action),
                    Call::Workflow(action) if action.contains('.') && self.find(action).is_none() => {
                        ("workflow", action)
                    }
                    _ => continue,
                };
                let place = format!("{prefix}{workflow}.tasks.{name}");
                calls.push(PackCall { place, keys: [key, "input"], action, input: &task.input });
            }
        }
        for (name, action) in self.actions.iter().filter(|(_, action)| is_of_pack(&action.base)) {
            let (place, keys) = (format!("actions.{name}"), ["base", "base-input"]);
            calls.push(PackCall { place, keys, action: &action.base, input: &action.base_input });
        }
        calls
    }
}
