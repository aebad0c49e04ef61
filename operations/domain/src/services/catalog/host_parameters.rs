//! The parameters that name the hosts on which an action acts.

use expr::params::has_template;
use model::host::selector::{has_selector, list_in};
use model::runner::Control;
use model::{Object, has_text};
use serde_json::{Value, json};

/// Returns the schemas of the parameters that have `format: host` at some depth. Those of remote runners and bundled actions
/// get it here, because their definitions are StackStorm's.
pub fn host_parameters(action: &model::Action, parameters: &Object) -> Object {
    let declared = parameters.keys().filter(|name| action.control(name) == Control::Hosts);
    let may_mark = |schema: &Value| ["format", "host"].iter().all(|word| has_text(schema, &|text| text == *word));
    let marked = parameters.iter().filter(|(_, schema)| may_mark(schema));
    let marked = marked.map(|(name, schema)| (name.clone(), schema.clone()));
    marked.chain(declared.map(|name| (name.clone(), json!({"format": "host"})))).collect()
}

impl super::Plan {
    /// Returns the default of a parameter that callers can set, if it selects registered hosts without a template.
    pub fn default_hosts(&self, name: &str) -> Option<String> {
        let schema = self.parameters.get(name).filter(|schema| schema["immutable"] != true)?;
        let default = schema.get("default").filter(|default| self.takes_selectors(name) && !has_template(default))?;
        list_in(default).filter(|list| has_selector(list))
    }

    /// Returns `true` if admission expands the selectors in a parameter. Other code wouldn't know how to reach the hosts.
    pub fn takes_selectors(&self, name: &str) -> bool {
        let Some(schema) = self.host_parameters.get(name) else { return false };
        if self.is_workflow() {
            return schema["format"] == "host" || schema["items"]["format"] == "host";
        }
        self.action.control(name) == Control::Hosts
            && (self.action.capabilities().place == model::runner::Place::Ssh
                || !self.runner.runner_parameters.contains_key(name))
    }
}
