//! The pack that connects a trip's source to its destinations.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use anyhow::Result;
use e2e::repo;
use model::Object;
use serde_json::{Value, json};

use super::lab::Lab;
use super::source::Carrier;
use super::trip::Trip;

/// Name of the workflow that has a task for each destination.
pub const WORKFLOW: &str = "carry";

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Edition {
    Unset,
    Second,
}

#[derive(Debug, Clone, Copy)]
pub enum Language {
    Jinja,
    Yaql,
}

impl Language {
    pub fn wrap(self, expression: &str) -> String {
        match self {
            Self::Jinja => format!("{{{{ {expression} }}}}"),
            Self::Yaql => format!("<% {expression} %>"),
        }
    }
}

#[derive(Default)]
pub struct Pack {
    files: BTreeMap<String, String>,
    tasks: Object,
}

impl Pack {
    fn new(trip: &Trip, lab: &Lab) -> Self {
        let mut pack = Self::default();
        let edition = if trip.edition == Edition::Second { "edition: 2\n" } else { "" };
        pack.add_file("pack.yaml", repo::manifest(&trip.pack, "1.0.0", edition));
        trip.source.prepare(trip, &mut pack, lab);
        let carrier = trip.source.carrier(trip);
        for destination in &trip.destinations {
            let (step, parameters) = (destination.step(), destination.prepare(trip, &mut pack, lab));
            let action = format!("{}.{step}", trip.pack);
            match &carrier {
                Carrier::Rules { trigger, .. } => pack.add_rule(step, trigger, &action, &parameters),
                _ => pack.add_task(step, json!({"action": action, "input": parameters})),
            }
        }
        match carrier {
            Carrier::Rules { .. } => {}
            Carrier::Input => pack.add_workflow(json!({"input": Vec::from_iter(trip.fields.keys())}), &schemas(trip)),
            Carrier::Task { mut task, field } => {
                let steps: BTreeSet<_> = trip.destinations.iter().map(|destination| destination.step()).collect();
                let fields = trip.language.wrap(&format!("result().{field}"));
                task["next"] = json!([{"when": "<% succeeded() %>", "publish": [{"fields": fields}], "do": steps}]);
                pack.add_task("receive", task);
                pack.add_workflow(json!({}), &json!({}));
            }
        }
        pack
    }

    /// Adds a file. JSON serves as YAML.
    pub fn add_file(&mut self, path: &str, content: impl ToString) {
        self.files.insert(path.to_owned(), content.to_string());
    }

    pub fn add_script(&mut self, path: &str, commands: &str) {
        self.add_file(path, format!("#!/bin/sh\n{commands}\n"));
    }

    pub fn add_action(&mut self, name: &str, mut action: Value) {
        action["name"] = name.into();
        self.add_file(&format!("actions/{name}.yaml"), action);
    }

    pub fn add_rule(&mut self, name: &str, trigger: &Value, action: &str, parameters: &Value) {
        let action = json!({"ref": action, "parameters": parameters});
        let rule = json!({"name": name, "enabled": true, "trigger": trigger, "action": action});
        self.add_file(&format!("rules/{name}.yaml"), rule);
    }

    /// Adds a task to [`WORKFLOW`].
    pub fn add_task(&mut self, name: &str, task: Value) {
        self.tasks.insert(name.to_owned(), task);
    }

    fn add_workflow(&mut self, mut definition: Value, schemas: &Value) {
        definition["version"] = json!(1.0);
        definition["tasks"] = json!(self.tasks);
        let file = format!("workflows/{WORKFLOW}.yaml");
        self.add_file(&format!("actions/{file}"), definition);
        self.add_action(WORKFLOW, json!({"runner_type": "orquesta", "entry_point": file, "parameters": schemas}));
    }
}

/// Returns the schemas of a parameter for each of the trip's fields.
pub fn schemas(trip: &Trip) -> Value {
    let schema = |position: usize, value: &Value| {
        let kind = if value.is_string() { "string" } else { "integer" };
        json!({"type": kind, "position": position})
    };
    trip.fields.iter().enumerate().map(|(position, (name, value))| (name.clone(), schema(position, value))).collect()
}

/// Writes and registers the packs of all trips.
pub async fn install(lab: &Lab, trips: &[Trip]) -> Result<()> {
    for trip in trips {
        let root = lab.node.data_dir.join("packs").join(&trip.pack);
        for (path, text) in Pack::new(trip, lab).files {
            repo::write(&root, &path, &text)?;
            if text.starts_with("#!") {
                std::fs::set_permissions(root.join(path), Permissions::from_mode(0o755))?;
            }
        }
        lab.api.post("/v1/packs/register", &json!({"packs": [trip.pack]})).await?;
    }
    Ok(())
}
