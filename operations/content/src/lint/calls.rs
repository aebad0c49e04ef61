//! Checks of the parameters that a rule, a task or an alias passes to an action.

use domain::executions::wait::{approval, approval_settings};
use domain::services::catalog::durations::convert_durations;
use model::schema::{MASK, validate_parameters};
use model::{Action, Object, suggest};
use serde_json::Value;

use super::findings::{Findings, Place};
use super::known::Known;
use super::report::Code;
use super::{code, secret_references};

/// A place that runs an action.
#[derive(Debug)]
pub struct Call {
    pub action: String,
    pub action_place: Place,
    /// A mapping or null. Anything else is only known at run time.
    pub input: Value,
    pub input_place: Place,
    /// Variables that only this call has, such as the item of a list, with the expressions that they come from.
    pub locals: Vec<(String, Value)>,
    /// Set for a task of `on_failure` or `finally`.
    pub is_cleanup: bool,
}

impl Call {
    /// Creates the call in a mapping at `place`, which has the action and its input under these keys.
    pub fn new(action: &str, input: Value, place: &Place, [action_key, input_key]: [&str; 2]) -> Self {
        let (action_place, input_place) = (place.at(action_key), place.at(input_key));
        Self { action: action.to_owned(), action_place, input, input_place, locals: Vec::new(), is_cleanup: false }
    }

    /// Reports an unknown action, and unknown, missing and invalid parameters. `is_inspected` is set for Orquesta and
    /// Mistral, where the action may be an expression, and an action without parameters accepts none instead of all.
    /// `calling_pack` is set for the tasks of workflows.
    pub fn check(&self, calling_pack: Option<&str>, is_inspected: bool, known: &Known, findings: &mut Findings) {
        secret_references::check_input(&self.input, &self.input_place, findings);
        if is_inspected && expr::workflow::is_expression(&self.action) {
            return;
        }
        let Some(action) = known.resolve_action(&self.action, &self.action_place, findings) else { return };
        if !action.enabled {
            let message = format!("The action \"{}\" is disabled, so it can't run.", self.action);
            findings.warning(Code::DisabledAction, self.action_place.clone(), message);
        }
        check_caller(action, calling_pack, &self.action_place, findings);
        super::routes::check_call(self, known, findings);
        super::http_bodies::check_call(self, action, findings);
        let signature = Signature { action: &self.action, parameters: known.parameters(action) };
        let none = Object::new();
        let Some(input) = self.input.as_object().or(self.input.is_null().then_some(&none)) else { return };
        if signature.parameters.is_empty() && !is_inspected {
            return;
        }
        let input = &with_plain_durations(input, action, known);
        if action.runner_type == approval::RUNNER {
            let literal = |name: &str| input.get(name).filter(|value| !code::any_tag(value, |_| true))?.as_str();
            let remind = input
                .get(approval_settings::REMIND)
                .filter(|value| value.is_array() && !code::any_tag(value, |_| true));
            if let Err(error) =
                approval_settings::check_title(literal("title")).and(approval_settings::reminder_delays(remind))
            {
                findings.warning(
                    Code::InvalidParameter,
                    self.input_place.clone(),
                    format!("The approval fails: {error}"),
                );
            }
        }
        let given = signature.check_input(input, &self.input_place, findings);
        for name in signature.missing(&given) {
            let message = format!("The action \"{}\" requires the parameter \"{name}\".", self.action);
            findings.error(Code::MissingParameter, self.action_place.clone(), message);
        }
    }
}

/// Reports an internal action, unless a workflow of its pack calls it.
pub fn check_caller(action: &Action, calling_pack: Option<&str>, place: &Place, findings: &mut Findings) {
    if let Err(error) = domain::executions::admit::check_caller(action, calling_pack) {
        findings.error(Code::InternalAction, place.clone(), error.to_string());
    }
}

/// Returns parameters with their durations as numbers, as admission reads them.
pub fn with_plain_durations(input: &Object, action: &Action, known: &Known) -> Object {
    let mut input = input.clone();
    if let Some(runner) = known.runners.get(&action.runner_type) {
        convert_durations(&mut input, action, runner);
    }
    input
}

/// An action with the schemas of all its parameters.
#[derive(Debug)]
pub struct Signature<'a> {
    pub action: &'a str,
    pub parameters: Object,
}

impl Signature<'_> {
    /// Checks names and values. Returns the parameters that are meant.
    pub fn check_input(&self, input: &Object, place: &Place, findings: &mut Findings) -> Vec<String> {
        let mut given = Vec::new();
        for (name, value) in input {
            given.extend(self.check_settable(name, place, findings));
            if let Some(problem) = self.problem(name, value) {
                let message = format!("Invalid value for the parameter \"{name}\" of \"{}\": {problem}", self.action);
                findings.error(Code::InvalidParameter, place.word(name), message);
            }
        }
        given
    }

    /// Reports a parameter that doesn't exist. Returns the one that is meant.
    pub fn check_name(&self, name: &str, place: &Place, findings: &mut Findings) -> Option<String> {
        if self.parameters.contains_key(name) {
            return Some(name.to_owned());
        }
        let hint = suggest::hint(name, self.parameters.keys());
        let message = format!("The action \"{}\" has no parameter \"{name}\".{hint}", self.action);
        findings.error(Code::UnknownParameter, place.word(name), message);
        suggest::closest(name, self.parameters.keys())
    }

    /// Like [`Self::check_name`], but also reports an immutable parameter.
    pub fn check_settable(&self, name: &str, place: &Place, findings: &mut Findings) -> Option<String> {
        if self.parameters.get(name).is_some_and(|schema| schema["immutable"] == true) {
            let message = format!("The parameter \"{name}\" of \"{}\" is immutable.", self.action);
            findings.error(Code::InvalidParameter, place.word(name), message);
        }
        self.check_name(name, place, findings)
    }

    /// Returns the required parameters that have no default and aren't given.
    pub fn missing(&self, given: &[String]) -> Vec<&String> {
        let required = self.parameters.iter().filter(|(_, schema)| schema["required"] == true);
        let without_default = required.filter(|(_, schema)| schema.get("default").is_none());
        without_default.map(|(name, _)| name).filter(|name| !given.contains(name)).collect()
    }

    /// Returns the reason why a request would reject a value. Expressions are accepted.
    pub fn problem(&self, name: &str, value: &Value) -> Option<String> {
        let schema = self.parameters.get(name)?;
        // A request sends the mask to keep a stored secret.
        if *value == MASK || expr::params::has_template(value) || code::any_tag(value, |_| true) {
            return None;
        }
        if (value.is_object() || value.is_array()) && expr::params::takes_structures(schema) {
            return None;
        }
        let alone = |value: Value| Object::from_iter([(name.to_owned(), value)]);
        let problem = match expr::params::cast(
            expr::params::join_hosts(name, value.clone(), &self.parameters),
            schema["type"].as_str(),
        ) {
            Ok(cast) => validate_parameters(&alone(schema.clone()), &alone(cast), false).err()?.message,
            Err(_) => format!("{} is not of type {}", pycompat::to_repr(value), pycompat::to_repr(&schema["type"])),
        };
        // A schema that refers to those of other parameters can't be applied by itself.
        let schema = Some(schema.to_string()).filter(|schema| !schema.contains("\"$ref\""))?;
        let is_secret = schema.contains("\"secret\":true");
        Some(suggest::with_hint(if is_secret { "the secret doesn't match its schema" } else { &problem }))
    }
}
