//! The node's checks of a task's request, on the parameters that a test can know.

use std::collections::BTreeSet;

use domain::executions::admit::{check_caller, check_enabled, check_parameters};
use domain::executions::wait::approval_settings::{Deciders, REMIND, check_title, reminder_delays};
use domain::services::catalog::Plan;
use domain::services::catalog::durations::convert_durations;
use expr::params::{has_template, reads_variable, render_live};
use expr::{Context, EmptyKeySource};
use model::schema::MASK;
use model::{Object, has_text};
use serde_json::Value;

use crate::test_file::suggestion;
use crate::{Result, TestedPack};

/// Variables whose values only an installation has.
const INSTALLATION_VARIABLES: [&str; 3] = ["st2kv", "config_context", "action_context"];

/// Renders and checks a task's input as admission does. Returns the parameters whose values are known.
pub(super) fn admit(pack: &TestedPack, plan: Option<&Plan>, input: &Value) -> Result<Object> {
    let none = Object::new();
    let given =
        input.as_object().or(input.is_null().then_some(&none)).ok_or("The input of the task is not a mapping.")?;
    let check = |plan: &Plan| check_caller(&plan.action, Some(&pack.dir.name)).and_then(|()| check_enabled(plan));
    plan.map_or(Ok(()), check).map_err(|error| error.to_string())?;
    let Some(plan) = plan.filter(|plan| !plan.parameters.is_empty()) else { return Ok(Object::new()) };
    check_names(plan, given)?;
    let (mut relaxed, mut known) = (plan.clone(), given.clone());
    for name in unknown_parameters(plan, given) {
        known.shift_remove(name);
        if let Some(Value::Object(schema)) = relaxed.parameters.get_mut(name) {
            schema.retain(|keyword, _| keyword == "immutable");
        }
    }
    convert_durations(&mut known, &plan.action, &plan.runner);
    let schemas = [&relaxed.parameters, &plan.runner.runner_parameters];
    let live = render_live(schemas, &known, true, &Context { vars: &none, keys: &EmptyKeySource });
    let live = live.map_err(|error| error.to_string())?;
    check_parameters(&relaxed, pack.behavior_of(Some(plan)), &live, given).map_err(|error| error.to_string())?;
    Ok(live)
}

fn check_names(plan: &Plan, given: &Object) -> Result<()> {
    let action = &plan.action.reference;
    if let Some(name) = given.keys().find(|name| !plan.parameters.contains_key(*name)) {
        let advice = suggestion(name, plan.parameters.keys().map(String::as_str));
        return Err(format!("Action \"{action}\" has unexpected input \"{name}\".{advice}"));
    }
    let is_required = |schema: &Value| schema["required"] == true && schema.get("default").is_none();
    match plan.parameters.iter().find(|(name, schema)| is_required(schema) && !given.contains_key(*name)) {
        Some((name, _)) => Err(format!("Action \"{action}\" is missing required input \"{name}\".")),
        None => Ok(()),
    }
}

/// Returns the parameters that a test can't be expected to get right: null, which is the result of a task without a mock,
/// secrets, templates, and defaults that read one of these or the installation.
fn unknown_parameters<'a>(plan: &'a Plan, given: &Object) -> BTreeSet<&'a str> {
    let mut unknown = BTreeSet::new();
    loop {
        let is_unknown_variable = |name: &str| unknown.contains(name) || INSTALLATION_VARIABLES.contains(&name);
        let is_unknown = |name: &str, schema: &Value| match given.get(name) {
            _ if schema["secret"] == true => true,
            Some(value) => value.is_null() || has_template(value) || has_text(value, &|text| text.contains(MASK)),
            None => has_text(&schema["default"], &|text| reads_variable(text, is_unknown_variable)),
        };
        let next =
            plan.parameters.iter().find(|(name, schema)| !unknown.contains(name.as_str()) && is_unknown(name, schema));
        let Some((name, _)) = next else { return unknown };
        unknown.insert(name.as_str());
    }
}

/// An approval that a task requests.
pub(super) struct ApprovalRequest<'a> {
    pub plan: &'a Plan,
    /// The task's input as its definition has it.
    pub written: &'a Value,
    pub input: &'a Value,
    /// The result of [`admit`].
    pub known: &'a Object,
    /// Set if a null may only be the result of a task without a mock.
    pub lacks_results: bool,
}

impl ApprovalRequest<'_> {
    /// Checks it as its runner does.
    pub fn check(&self, requester: &str) -> Result<()> {
        // A list whose value the test can't know may name someone, and the other one may then be empty.
        let is_unknown = |name: &str| self.value(name).is_none();
        let [users, roles] = [("users", "roles"), ("roles", "users")]
            .map(|(name, other)| self.restriction(name).filter(|list| !list.is_empty() || !is_unknown(other)));
        let allow_requester = self.value("allow_requester") != Some(&Value::Bool(false));
        let deciders = Deciders { users: users.as_deref(), roles: roles.as_deref(), allow_requester };
        check_title(self.value("title").and_then(Value::as_str))
            .and_then(|()| reminder_delays(self.value(REMIND)).map(drop))
            .and_then(|()| deciders.check(|user| user == requester))
            .map_err(|error| error.to_string())
    }

    fn default_of(&self, name: &str) -> Option<&Value> {
        self.plan.parameters.get(name)?.get("default").filter(|default| !has_template(default))
    }

    fn value(&self, name: &str) -> Option<&Value> {
        self.known.get(name).or_else(|| match self.input.get(name) {
            Some(given) if self.lacks_results || !given.is_null() => None,
            _ => self.default_of(name),
        })
    }

    fn restriction(&self, name: &str) -> Option<Vec<String>> {
        let list = model::texts(Some(self.value(name)?));
        let is_left_empty = self.written.get(name).is_some_and(|written| !pycompat::is_truthy(written));
        let is_set = self.known.contains_key(name) || self.input.get(name).is_some();
        (!list.is_empty() || (is_set && !is_left_empty)).then_some(list)
    }
}
