//! Finds the templates that read the output of scripts with `secret: true`.

use std::collections::{BTreeMap, BTreeSet};

use expr::workflow::each_text;
use expr::workflow::steps::is_template;
use model::Object;
use model::runner::ReadStreams;
use serde_json::Value;

use super::{Body, Step, Steps};

/// The fields of a step that contain none of its output.
const OTHER_FIELDS: [&str; 5] = ["status", "return_code", "files", "succeeded", "failed"];

impl Step {
    pub const fn is_secret(&self) -> bool {
        matches!(self.body, Body::Run { is_secret: true, .. })
    }
}

impl Steps {
    /// Returns the streams of each secret script that any template may read, by the name of its step.
    pub(super) fn find_secret_scripts(&self) -> BTreeMap<String, ReadStreams> {
        let secret = self.all().filter(|step| step.is_secret());
        let mut scripts = BTreeMap::from_iter(secret.map(|step| (step.name.clone(), ReadStreams::default())));
        if scripts.is_empty() {
            return scripts;
        }
        let of_steps = self.all().flat_map(|step| step.controls().chain(step.inputs()).map(|(_, value)| value));
        for path in of_steps.chain(self.output.values()).flat_map(paths_into_steps) {
            for (name, streams) in &mut scripts {
                streams.stdout |= may_read(&path, name, "stdout");
                streams.stderr |= may_read(&path, name, "stderr");
            }
        }
        scripts
    }

    /// Returns the variables in a script's `env` that derive from secret output. They stay secret even if their
    /// templates transform that output.
    pub(super) fn secret_variables(&self, fields: &Object) -> BTreeSet<String> {
        let is_secret = |path: &Vec<String>| {
            self.secret_scripts.keys().any(|name| may_read(path, name, "stdout") || may_read(path, name, "stderr"))
        };
        let env = fields.get("env").and_then(Value::as_object).filter(|_| !self.secret_scripts.is_empty());
        let secret = env.into_iter().flatten().filter(|(_, value)| paths_into_steps(value).iter().any(is_secret));
        secret.map(|(variable, _)| variable.clone()).collect()
    }
}

/// Returns the names that follow each use of `steps` in the templates of a value.
fn paths_into_steps(value: &Value) -> Vec<Vec<String>> {
    let mut paths = Vec::new();
    each_text(value, &mut |text| {
        if is_template(text) {
            paths.extend(expr::member_paths(text, "steps").unwrap_or_default());
        }
    });
    paths
}

fn may_read(path: &[String], step: &str, stream: &str) -> bool {
    match path {
        [name, ..] if name != step => false,
        [_, field, ..] if matches!(field.as_str(), "stdout" | "stderr") => field == stream,
        [_, field, ..] => !OTHER_FIELDS.contains(&field.as_str()),
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::steps::{StepAction, StepsFile};

    #[test]
    fn workflow_gets_the_streams_that_a_template_may_read() {
        for (template, stdout, stderr) in [
            ("{{ steps.key.stdout | upper }}", true, false),
            ("a {{ steps['key'].get('stderr') }}", false, true),
            ("{{ steps.key }}", true, true),
            ("{{ steps[name].stdout }}", true, true),
            ("{% for step in steps.values() %}{{ step.stdout }}{% endfor %}", true, true),
            ("{{ steps.key.files['a'] }} {{ steps.key.return_code }} {{ steps.open.stdout }}", false, false),
        ] {
            let nested = json!([{"name": "use", "run": "date", "env": {"A": template, "B": "{{ name }}"}}]);
            let key = json!({"name": "key", "secret": true, "run": "date"});
            let steps = json!([key, {"name": "open", "run": "date"}, {"name": "list", "steps": nested}]);
            let file =
                StepsFile::read(model::resource::to_object(&json!({"parameters": {"name": {}}, "steps": steps})));
            assert_eq!(file.faults, [], "{template}");
            let read = file.steps.secret_scripts["key"];
            assert_eq!((read.stdout, read.stderr), (stdout, stderr), "{template}");
            let Some(StepAction::Script { secret_variables, .. }) = file.steps.script("use") else { panic!() };
            assert_eq!(
                Vec::from_iter(secret_variables),
                Vec::from_iter((stdout || stderr).then_some("A")),
                "{template}"
            );
        }
    }
}
