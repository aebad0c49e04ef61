//! Decides which edits of a re-run can take effect in a script or a nested list.

use std::time::Duration;

use model::Object;
use serde_json::Value;

use crate::steps::{StepAction, StepRequest, pack_files, parameter_name};

/// Parameters of the runners for scripts that a step can't use.
const UNUSED: [&str; 2] = ["content_version", "parallel"];

#[derive(Debug, Clone, PartialEq)]
pub struct EditedStep {
    kind: Kind,
    /// The input of its task, as it is written.
    fields: Value,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// `timeout` is the limit that the file sets, in seconds.
    Script {
        is_remote: bool,
        timeout: Option<u64>,
    },
    Nested,
}

impl EditedStep {
    /// Returns `None` for a step that names an action.
    pub(super) fn new(request: &StepRequest, fields: &Value) -> Option<Self> {
        let kind = match request.action.as_ref()? {
            StepAction::Script { is_remote, .. } => Kind::Script { is_remote: *is_remote, timeout: request.timeout },
            StepAction::Nested { .. } => Kind::Nested,
        };
        Some(Self { kind, fields: fields.clone() })
    }

    /// Returns the runner of a script.
    pub const fn runner_type(&self) -> Option<&'static str> {
        match self.kind {
            Kind::Script { is_remote, .. } => Some(StepAction::script_runner(is_remote)),
            Kind::Nested => None,
        }
    }

    /// Returns the reason why an edit would be ignored or would fail the step. `runner` has the schemas of the parameters
    /// of [its runner](Self::runner_type). The reason has no values, since they may be secret.
    pub fn refusal(&self, name: &str, value: &Value, runner: &Object) -> Option<String> {
        match self.kind {
            Kind::Script { is_remote, timeout } => {
                self.misplaced(name, value, is_remote).or_else(|| self.unusable(name, value, runner, timeout))
            }
            Kind::Nested => self.refusal_of_list(name, value),
        }
    }

    fn variables<'a>(&'a self, section: &str) -> impl Iterator<Item = &'a String> + use<'a> {
        self.fields[section].as_object().into_iter().flat_map(Object::keys)
    }

    fn all_variables(&self) -> impl Iterator<Item = &String> {
        self.variables("env").chain(self.variables("files"))
    }

    /// Returns advice for an edit that uses a key of the step's file. The script's execution has different parameters.
    fn misplaced(&self, name: &str, value: &Value, is_remote: bool) -> Option<String> {
        let own_key = |variable: &String| {
            format!(
                "The step sets the variable {variable}, so its key in the input is \"{}\".",
                parameter_name(variable)
            )
        };
        let inner = || self.all_variables().find(|variable| value.get(variable).is_some()).map(own_key);
        match name {
            "env" | "files" => inner(),
            "host" if is_remote => Some("The key for its host is \"hosts\".".to_owned()),
            "host" | "hosts" if !is_remote => Some("The step has no host, and an edit can't give it one.".to_owned()),
            "cmd" | "run" => Some("To change the script, correct it in the pack, and then re-run the step.".to_owned()),
            _ => None,
        }
    }

    fn unusable(&self, name: &str, value: &Value, runner: &Object, timeout: Option<u64>) -> Option<String> {
        let is_in = |section: &str| self.variables(section).any(|variable| parameter_name(variable) == name);
        let of_pack = self.fields.as_object().map(pack_files).unwrap_or_default();
        if of_pack.keys().any(|variable| parameter_name(variable) == name) {
            return Some("It is a file of the pack. Correct it there, and then re-run the step.".to_owned());
        }
        if is_in("files") {
            let is_file = model::FileRef::id_in(value).is_some() || value.is_null();
            return (!is_file).then(|| "The value must be an uploaded file.".to_owned());
        }
        let schema = runner.get(name).filter(|_| !UNUSED.contains(&name));
        let kind = if is_in("env") { Some("string") } else { schema.and_then(|schema| schema["type"].as_str()) };
        let Some(kind) = kind else {
            let settings = runner.keys().filter(|key| !UNUSED.contains(&key.as_str())).cloned();
            let keys = Vec::from_iter(self.all_variables().map(|variable| parameter_name(variable)).chain(settings));
            return Some(format!("The keys of this script are: {}. New variables go into \"env\".", keys.join(", ")));
        };
        let number = value.as_f64().or_else(|| value.as_str()?.trim().parse().ok());
        // Admission converts texts to the other types.
        let fits = match kind {
            "integer" => number.is_some(),
            "boolean" => value.is_boolean() || value.is_string(),
            "object" => value.is_object() || value.is_string(),
            _ => value.is_string(),
        };
        if !fits && !value.is_null() {
            return Some(format!("The value must be of type {kind}."));
        }
        let seconds = number.filter(|_| name == "timeout")?;
        let limit = timeout.filter(|limit| seconds > Duration::from_secs(*limit).as_secs_f64())?;
        Some(format!("The file limits the step to {limit} seconds, and an edit can only shorten that."))
    }

    /// A list gets only the values that its steps read from outside.
    fn refusal_of_list(&self, name: &str, value: &Value) -> Option<String> {
        let Some(written) = self.fields.get(name) else {
            return Some("It is a list of steps. Name one of them, as in LIST.STEP, and edit that.".to_owned());
        };
        let read = written.as_object()?;
        let has_same_keys = value
            .as_object()
            .is_some_and(|given| given.len() == read.len() && read.keys().all(|key| given.contains_key(key)));
        let keys = Vec::from_iter(read.keys().map(String::as_str));
        (!has_same_keys).then(|| format!("The value must be an object with exactly these keys: {}.", keys.join(", ")))
    }
}
