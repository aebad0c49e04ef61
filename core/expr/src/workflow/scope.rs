//! Data of a workflow that expressions read, and the functions of both languages that read it.

use std::fmt;

use model::{Json, Scope as KeyScope};
use serde_json::Value;

use super::UntrustedData;
use crate::error::RawEvalError;
use crate::jinja::lookups::{Answer, Lookup};
use crate::keys::{KeyRequest, KeySource};
use crate::variables::{Data, Variables};

/// Data that an expression can read.
#[derive(Debug, Clone, Copy)]
pub struct Scope<'a> {
    /// Variables of the context. Names that start with `__` are hidden from expressions.
    pub ctx: &'a dyn Variables,
    pub task: Option<CurrentTask<'a>>,
    /// Value of `item()`. In Mistral, the value that `$` and `_` stand for instead of the context.
    pub item: Option<&'a Value>,
    pub tasks: &'a dyn Tasks,
    pub keys: &'a dyn KeySource,
}

/// The task that an expression belongs to.
#[derive(Debug, Clone, Copy)]
pub struct CurrentTask<'a> {
    pub id: &'a str,
    pub route: u32,
    /// Present once the task has completed.
    pub result: Option<&'a Json>,
}

/// Dialect of a workflow's expressions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Dialect {
    #[default]
    Orquesta,
    /// `$` and `_` stand for the context, results aren't evaluated again, and keys of mappings aren't evaluated.
    Mistral,
    /// That of [lists of steps](super::steps).
    Steps,
}

/// A function that only Mistral has: its name and its parameters, all of which are optional.
pub(crate) type MistralFunction = (&'static str, &'static [&'static str]);

const MISTRAL_FUNCTIONS: &[MistralFunction] = &[
    ("env", &[]),
    ("execution", &[]),
    ("executions", &["id", "root_execution_id", "state", "from_time", "to_time"]),
    ("global", &["var_name"]),
    ("json_pp", &["data"]),
    ("tasks", &["workflow_execution_id", "recursive", "state", "flat"]),
    ("uuid", &[]),
];

/// Access to the tasks of a workflow.
pub trait Tasks: fmt::Debug {
    /// Returns the dialect of the workflow that the tasks belong to.
    fn dialect(&self) -> Dialect {
        Dialect::Orquesta
    }

    /// Returns the data that may contain untrusted text; `None` if the workflow has none.
    fn untrusted(&self) -> Option<&UntrustedData> {
        None
    }

    /// Evaluates a function that only Mistral has, such as `env()`. There is an argument for each parameter; it is null
    /// if it isn't given. Fails with a message for the author of the workflow.
    fn mistral_function(&self, name: &str, _arguments: &[Value]) -> Result<Value, String> {
        Err(format!("There is no function \"{name}\"."))
    }

    /// In a list of steps, returns a parameter, or the `item` of the step around the list.
    fn variable(&self, _name: &str) -> Option<Json> {
        None
    }

    /// In a list of steps, returns the parameters whose texts are lists of hosts.
    fn host_lists(&self) -> &[String] {
        &[]
    }

    /// In a list of steps, returns the value of `steps`: with at least these steps, or with all.
    fn steps(&self, _only: Option<&[String]>) -> Json {
        Json::default()
    }

    /// Returns `true` if the workflow has `on_failure` or `finally`.
    fn has_cleanup(&self) -> bool {
        false
    }

    /// Returns the value of `outcome()`, once the main tasks of such a workflow have completed.
    fn outcome(&self) -> Option<Value> {
        None
    }

    /// Returns the status of the task's latest execution in the route, or in the nearest one before it.
    fn status(&self, task: &str, route: u32) -> Option<String>;

    /// Returns the record of the task's latest execution, as `task()` shows it.
    fn record(&self, task: &str, route: u32) -> Option<Json>;
}

#[derive(Debug, Clone, Copy, Default)]
pub struct NoTasks;

impl Tasks for NoTasks {
    fn status(&self, _: &str, _: u32) -> Option<String> {
        None
    }

    fn record(&self, _: &str, _: u32) -> Option<Json> {
        None
    }
}

/// The functions of workflows, such as `ctx()`.
impl<'a> Scope<'a> {
    /// Evaluates `ctx(name)`.
    pub(crate) fn variable(&self, name: &str) -> Result<Data<'a>, RawEvalError> {
        let found = self.ctx.get(name).filter(|_| !name.starts_with("__"));
        found.ok_or_else(|| undefined_variable(name))
    }

    /// Evaluates `ctx()`.
    pub(crate) fn visible(&self) -> impl Iterator<Item = (&'a String, Data<'a>)> {
        self.ctx.iter().filter(|(name, _)| !name.starts_with("__"))
    }

    /// The variable of a context that has the value of `steps`, so that a loop builds it once for all of its items.
    pub const RECORDS: &'static str = "__steps";

    /// Returns the value of `steps`: with at least these steps, or with all.
    pub fn steps(&self, only: Option<&[String]>) -> Json {
        match self.ctx.get(Self::RECORDS) {
            Some(Data::Unparsed(records)) => records.clone(),
            _ => self.tasks.steps(only),
        }
    }

    pub(crate) fn is_steps(&self) -> bool {
        self.tasks.dialect() == Dialect::Steps
    }

    pub(crate) fn is_mistral(&self) -> bool {
        self.tasks.dialect() == Dialect::Mistral
    }

    /// Returns the present name of a function, of which Mistral has an older one too.
    pub(crate) fn function_name<'n>(&self, name: &'n str) -> &'n str {
        if name == "to_complex" && self.is_mistral() { "to_json_string" } else { name }
    }

    /// Returns the function of this name that only Mistral has.
    pub(crate) fn find_mistral_function(&self, name: &str) -> Option<MistralFunction> {
        MISTRAL_FUNCTIONS.iter().copied().find(|(known, _)| *known == name).filter(|_| self.is_mistral())
    }

    fn current(&self) -> Result<CurrentTask<'a>, RawEvalError> {
        let missing =
            || RawEvalError::new("ExpressionEvaluationException", "The current task is not set in the context.");
        self.task.ok_or_else(missing)
    }

    /// Evaluates `result()`.
    pub(crate) fn result(&self) -> Result<Data<'a>, RawEvalError> {
        Ok(self.current()?.result.map_or(Data::Parsed(&Value::Null), Data::from))
    }

    /// Evaluates `succeeded()`, `failed()` and `completed()` from the current task's status.
    pub(crate) fn current_is(&self, accepted: fn(&str) -> bool) -> Result<bool, RawEvalError> {
        let current = self.current()?;
        Ok(self.tasks.status(current.id, current.route).is_some_and(|status| accepted(&status)))
    }

    /// Evaluates `item()`.
    pub(crate) fn whole_item(&self) -> &'a Value {
        self.item.unwrap_or(&Value::Null)
    }

    /// Evaluates `st2kv(key, decrypt, default)`.
    pub(crate) fn key(&self, key: &str, decrypt: bool, default: Option<Value>) -> Result<Value, RawEvalError> {
        let stored = Lookup::Key { request: find_key(key), decrypt }.in_datastore(self.keys)?;
        if stored.is_null() { default.ok_or_else(|| missing_key(key)) } else { Ok(stored) }
    }

    /// Looks up what `task_status()`, `task()`, `st2kv()` and Mistral's own functions return.
    pub(crate) fn answer(&self, lookup: &Lookup) -> Answer {
        let route = |given: Option<u32>| given.unwrap_or_else(|| self.task.map_or(0, |task| task.route));
        match lookup {
            Lookup::TaskStatus(task, given) => {
                let status = self.tasks.status(task, route(*given));
                Ok(status.unwrap_or_else(|| "null".to_owned()).into())
            }
            Lookup::TaskRecord(task, given) => {
                let id = task.as_deref().map_or_else(|| self.current().map(|current| current.id), Ok)?;
                self.tasks.record(id, route(*given)).ok_or_else(|| {
                    let text = format!("Unable to find task execution for \"{id}\".");
                    RawEvalError::new("ExpressionEvaluationException", text)
                })
            }
            Lookup::Outcome => self.tasks.outcome().map(Json::from).ok_or_else(|| {
                let text = "outcome() has a value only while the tasks of on_failure and finally run.";
                RawEvalError::new("ExpressionEvaluationException", text)
            }),
            Lookup::MistralFunction(name, arguments) => {
                let found = self.tasks.mistral_function(name, arguments);
                found.map(Json::from).map_err(|reason| RawEvalError::new("ValueError", reason))
            }
            Lookup::Key { .. } | Lookup::Plaintext(_) | Lookup::CallbackUrl(_) | Lookup::Config(_) => {
                lookup.in_datastore(self.keys).map(Json::from)
            }
        }
    }
}

/// Returns the error for a datastore key that doesn't exist.
pub(super) fn missing_key(key: &str) -> RawEvalError {
    let text = format!("The key \"{key}\" does not exist in the StackStorm datastore.");
    RawEvalError::new("ExpressionEvaluationException", text)
}

/// Returns the error for a variable that is undefined or internal.
pub(super) fn undefined_variable(name: &str) -> RawEvalError {
    if name.starts_with("__") {
        let text = format!("The variable \"{name}\" is for internal use and inaccessible.");
        return RawEvalError::new("VariableInaccessibleError", text);
    }
    RawEvalError::new("VariableUndefinedError", format!("The variable \"{name}\" is undefined."))
}

/// Evaluates `item(key)`.
pub(crate) fn item_field<'v>(item: &'v Value, key: &str) -> Result<&'v Value, RawEvalError> {
    let failed = |text: String| RawEvalError::new("ExpressionEvaluationException", text);
    match item {
        Value::Object(fields) => fields.get(key).ok_or_else(|| failed(format!("Item does not have key \"{key}\"."))),
        _ => Err(failed("Item is not type of collections.abc.Mapping.".to_owned())),
    }
}

/// Returns the key that a name stands for: `system.x` is in the system's scope, `user.x` and bare names in the user's.
pub(crate) fn find_key(key: &str) -> KeyRequest {
    let (scope, name) = match key.split_once('.') {
        Some(("system", name)) => (KeyScope::System, name),
        Some(("user", name)) => (KeyScope::User, name),
        _ => (KeyScope::User, key),
    };
    KeyRequest { scope, name: name.to_owned() }
}

pub(crate) fn is_failure(status: &str) -> bool {
    matches!(status, "failed" | "timeout" | "abandoned")
}

pub(crate) fn is_completed(status: &str) -> bool {
    is_failure(status) || matches!(status, "succeeded" | "canceled")
}
