//! The actions that run scripts and nested lists. Each is made for its execution, from the workflow's stored definition, so
//! it needs no registration, can't be called by anything else, and lasts as long as the run.

use std::collections::{BTreeMap, BTreeSet};

use expr::workflow::steps::is_template;
use model::host::selector::{HostItem, Selector};
use model::origin::MarksByName;
use model::runner::StepOptions;
use model::{Action, FileRef, Id, Object, WorkflowLanguage};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The texts that a translated task has instead of the ref of an action.
pub const SCRIPT_ACTION: &str = "run";
pub const NESTED_ACTION: &str = "steps";
/// Time for a script without a timeout, in seconds.
const DEFAULT_TIMEOUT: u64 = 3_600;

/// The part of a request for an execution that only steps have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepRequest {
    /// `None` if the step names a registered action.
    pub action: Option<StepAction>,
    /// In seconds.
    pub timeout: Option<u64>,
    /// Path of the workflow in its pack, once the step is requested; `None` for a draft.
    pub file: Option<String>,
    /// For an approval: the groups without which a later step is sure to fail.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub groups: BTreeSet<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepAction {
    /// `inputs` is a hash of the templates that give the script its host and values.
    Script {
        script: String,
        sudo: bool,
        is_remote: bool,
        inputs: Id,
        #[serde(default, skip_serializing_if = "StepOptions::is_empty")]
        options: StepOptions,
        /// The variables of `env` whose templates read the output of a secret script.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        secret_variables: BTreeSet<String>,
    },
    Nested {
        definition: String,
    },
}

impl StepAction {
    pub(crate) const fn script_runner(is_remote: bool) -> &'static str {
        if is_remote { "remote-shell-script" } else { "local-shell-script" }
    }

    /// Returns the marks of the parameters that [`Self::call`] makes of fields with these marks.
    pub fn marks_of_call(&self, fields: &Object, marks: &MarksByName) -> MarksByName {
        if let Self::Nested { .. } = self {
            return marks.clone();
        }
        let mut found = MarksByName::new();
        marks.get("host").cloned().unwrap_or_default().add_to(&mut found, "hosts");
        for (key, marks) in marks {
            for (name, value) in fields.get(key).and_then(Value::as_object).into_iter().flatten() {
                match key.as_str() {
                    "input" => marks.member(name).add_to(&mut found, name),
                    _ => marks.member(name).changed(Some(value)).add_to(&mut found, &parameter_name(name)),
                }
            }
        }
        found
    }

    /// Returns the action of a step of `workflow`, and the parameters for its evaluated fields.
    pub fn call(
        &self,
        workflow: &str,
        step: &str,
        request: &StepRequest,
        fields: Object,
    ) -> Result<(Action, Object), String> {
        let mut call = Call::default();
        let (runner_type, source) = match self {
            Self::Script { script, sudo, is_remote, options, secret_variables, .. } => {
                call.options = options.clone();
                call.add_script(fields, *is_remote, secret_variables)?;
                call.schemas.insert("sudo".to_owned(), json!({"default": sudo}));
                call.schemas
                    .insert("timeout".to_owned(), json!({"default": request.timeout.unwrap_or(DEFAULT_TIMEOUT)}));
                call.schemas.insert("cwd".to_owned(), json!({"default": "/tmp"}));
                (Self::script_runner(*is_remote), script)
            }
            Self::Nested { definition } => {
                call.add_nested(fields);
                (WorkflowLanguage::Orquesta.runner_type(), definition)
            }
        };
        let reference = format!("{workflow}{}{step}", Action::STEP_SEPARATOR);
        let (pack, name) = reference.split_once('.').unwrap_or_default();
        let file = request.file.clone().unwrap_or_default();
        let action = Action {
            id: Id::of_content(reference.as_bytes()),
            uid: Action::uid_of(pack, name),
            pack: pack.to_owned(),
            name: name.to_owned(),
            title: None,
            description: None,
            enabled: true,
            internal: true,
            runner_type: runner_type.to_owned(),
            pool: None,
            entry_point: file.strip_prefix("actions/").unwrap_or_default().to_owned(),
            parameters: call.schemas,
            output_schema: Object::new(),
            tags: Vec::new(),
            notify: Object::new(),
            metadata_file: file,
            step_source: Some(source.clone()),
            step_options: call.options,
            reference,
        };
        Ok((action, call.values))
    }
}

#[derive(Default)]
struct Call {
    schemas: Object,
    values: Object,
    options: StepOptions,
}

impl Call {
    fn add(&mut self, name: String, schema: Value, value: Value) {
        self.schemas.insert(name.clone(), schema);
        self.values.insert(name, value);
    }

    fn add_script(&mut self, mut fields: Object, is_remote: bool, secret: &BTreeSet<String>) -> Result<(), String> {
        if is_remote {
            let host = fields.get("host").and_then(Value::as_str).filter(|host| is_one_host(host));
            let host = host.ok_or("\"host\" must name exactly one host, as text. For several hosts, use for_each.")?;
            self.values.insert("hosts".to_owned(), host.into());
        }
        let mut take = |key| if let Some(Value::Object(values)) = fields.remove(key) { values } else { Object::new() };
        for (variable, value) in take("env") {
            let text = match value {
                Value::String(text) => text,
                Value::Null => String::new(),
                other => other.to_string(),
            };
            let mut schema = json!({"type": "string", "env": variable});
            if secret.contains(&variable) {
                schema["secret"] = true.into();
            }
            self.add(parameter_name(&variable), schema, text.into());
        }
        for (variable, file) in take("files") {
            // This parameter is only for display. The runner takes the path from `options.pack_files`.
            if let Some(path) = self.options.pack_files.get(&variable).cloned() {
                self.add(parameter_name(&variable), json!({"type": "string", "env": variable}), path.into());
                continue;
            }
            // `default('')` gives an empty text for a missing file.
            let is_missing = file.is_null() || file == "";
            if !is_missing && FileRef::id_in(&file).is_none() {
                return Err(format!(
                    "files.{variable} must be a parameter of type file, or one of an earlier step's files. A path in the \
                     pack can't come from a template."
                ));
            }
            self.schemas.insert(parameter_name(&variable), json!({"type": "file", "env": variable}));
            self.values.extend((!is_missing).then(|| (parameter_name(&variable), file)));
        }
        self.values.extend(take("input").into_iter().filter(|(_, value)| !value.is_null()));
        Ok(())
    }

    fn add_nested(&mut self, fields: Object) {
        let mut files = BTreeMap::new();
        for (name, value) in fields {
            find_files(&value, &mut files);
            self.add(name, json!({}), value);
        }
        // A workflow may pass on only the files that it got as such.
        if !files.is_empty() {
            self.add(
                "files".to_owned(),
                json!({"type": "array", "items": {"type": "file"}}),
                files.into_values().collect(),
            );
        }
    }
}

/// Returns the pack's files that a script names in `files`, as paths keyed by variable. Only a constant names a file of
/// the pack, so templates are left out.
pub fn pack_files(fields: &Object) -> BTreeMap<String, String> {
    let files = fields.get("files").and_then(Value::as_object).into_iter().flatten();
    let texts = files.filter_map(|(variable, value)| Some((variable.clone(), value.as_str()?.to_owned())));
    texts.filter(|(_, text)| !text.is_empty() && !is_template(text)).collect()
}

/// Returns the parameters of a script's execution under the keys of its step.
pub fn script_fields(script: &Action, parameters: Object) -> Value {
    let mut fields = json!({});
    for (name, value) in parameters {
        let schema = script.parameters.get(&name).unwrap_or(&Value::Null);
        let is_file = |variable| schema["type"] == "file" || script.step_options.pack_files.contains_key(variable);
        match schema["env"].as_str() {
            Some(variable) => fields[if is_file(variable) { "files" } else { "env" }][variable] = value,
            None if name == "hosts" => fields["host"] = value,
            None => fields["input"][name] = value,
        }
    }
    fields
}

pub(super) fn is_one_host(text: &str) -> bool {
    !text.contains(',')
        && matches!(
            Vec::from_iter(HostItem::split(text))[..],
            [HostItem::Plain(_) | HostItem::Included(Selector::Host(_))]
        )
}

/// The parameters of runners have no capital letters.
pub fn parameter_name(variable: &str) -> String {
    if variable.contains(char::is_uppercase) { variable.to_owned() } else { format!("env_{variable}") }
}

fn find_files(value: &Value, files: &mut BTreeMap<Id, Value>) {
    match (FileRef::id_in(value), value) {
        (Some(id), _) => drop(files.insert(id, value.clone())),
        (None, Value::Array(items)) => items.iter().for_each(|item| find_files(item, files)),
        (None, Value::Object(fields)) => fields.values().for_each(|field| find_files(field, files)),
        _ => {}
    }
}
