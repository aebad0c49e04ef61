//! Running action chain: applies messages and collects their effects. Does no I/O.

use std::collections::BTreeSet;

use expr::{KeySource, PackKeys, ViewedSecrets};
use model::origin::{MarksByName, Origin, WorkflowMarks};
use model::{Id, Json, JsonMap, Object, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use workflow_state::WorkflowChanges;

use super::definition::{Definition, Node};
use super::render::{readers, render, source};
use super::result::{Entry, Error, of_chain};
use crate::engine::{
    ChainLink, ChildExecutionRequest, ControlOperation, Effect, Effects, EngineError, MessageBody, WorkflowInstance,
    chain_rows,
};
use crate::orquesta::{Env, Identity, Status};

/// Action chain to start. It is stored unchanged with the chain.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Begin {
    /// Derived from the execution.
    pub id: Id,
    /// Action execution that represents the chain.
    pub execution: Id,
    pub definition: Definition,
    pub parameters: Object,
    pub context: Object,
    /// Value of `action_context.parent` in templates.
    pub parent: Object,
    pub config: Object,
    /// Set if the parameters or the configuration may contain secrets. Only the start needs it.
    #[serde(skip)]
    pub has_secrets: bool,
    /// Set if roles limit an author of the chain. Its templates then decrypt only the keys that they read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_limited_authors: bool,
    /// Set if missing keys are errors.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub requires_keys: bool,
    pub display_published: bool,
    /// Names of nodes that send no notification.
    pub skip_notify: Vec<String>,
    /// Notification settings for nodes without their own.
    pub notify: Option<Value>,
    /// Variables of templates that may contain untrusted text at the start.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub untrusted: BTreeSet<String>,
    /// The marks of these variables.
    #[serde(default, skip_serializing_if = "WorkflowMarks::is_empty")]
    pub marks: WorkflowMarks,
}

impl Begin {
    /// Returns the context that names the execution and the user for whom datastore keys are fetched.
    pub fn user_context(&self) -> Object {
        let mut st2 = self.context.clone();
        st2.insert("action_execution_id".to_owned(), json!(self.execution));
        Object::from_iter([("st2".to_owned(), Value::Object(st2))])
    }

    /// Renders all values. `what` describes a value in error messages, with `{}` for its name.
    fn render_all(
        &self,
        values: &Object,
        scope: &dyn expr::Variables,
        keys: &dyn KeySource,
        what: &str,
    ) -> Result<Object, String> {
        let viewed = ViewedSecrets::new(keys);
        let keys = if self.has_limited_authors { &viewed } else { keys };
        let keys = &PackKeys { keys, are_required: self.requires_keys };
        let mut rendered = Object::new();
        for (name, value) in values {
            let value = render(value, scope, keys).map_err(|cause| {
                let (what, template) = (what.replace("{}", name), source(value));
                format!("Failed rendering value for {what} (template string={template}): {cause}")
            })?;
            rendered.insert(name.clone(), value);
        }
        Ok(rendered)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CurrentNode {
    pub node: String,
    pub execution: Id,
    pub since: Timestamp,
    /// Last reported status.
    pub status: Status,
    /// Set if the chain is paused only because this execution is paused or pending. The chain then continues with it.
    pub holds_up: bool,
    /// Set if the execution was ever paused or pending.
    #[serde(default)]
    pub has_waited: bool,
}

/// Results of a chain apart from those of its nodes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Variables {
    /// Variables of the chain, including published ones.
    pub vars: Object,
    pub published: Object,
    pub error: Option<Error>,
    /// Variables of templates that may contain untrusted text. A name stays listed for the life of the chain.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub untrusted: BTreeSet<String>,
    #[serde(default = "WorkflowMarks::incomplete")]
    pub marks: WorkflowMarks,
}

#[derive(Debug, Clone)]
pub struct Chain {
    pub begin: Begin,
    pub created: Timestamp,
    pub status: Status,
    pub variables: Variables,
    pub entries: Vec<Entry>,
    pub current: Option<CurrentNode>,
    pub effects: Effects,
    /// Number of entries that are stored already.
    pub(crate) written: usize,
}

struct RenderedNode {
    parameters: Object,
    marks: MarksByName,
    pool: Option<Box<str>>,
}

impl Chain {
    pub fn new(begin: Begin, created: Timestamp) -> Self {
        Self {
            created,
            status: Status::Unset,
            variables: Variables::default(),
            entries: Vec::new(),
            current: None,
            effects: Effects::new(begin.execution),
            written: 0,
            begin,
        }
    }

    /// Renders the variables and launches the first node.
    pub fn start(begin: Begin, env: Env<'_>) -> Self {
        let mut chain = Self { status: Status::Running, ..Self::new(begin, env.now) };
        chain.variables.untrusted =
            &chain.begin.untrusted | &readers(&chain.begin.definition.vars, &chain.begin.untrusted);
        let mut scope = chain.begin.parameters.clone();
        scope.insert("__context".to_owned(), Value::Object(chain.begin.context.clone()));
        chain.variables.marks = chain.begin.marks.clone();
        match chain.begin.render_all(&chain.begin.definition.vars, &scope, env.keys, "variable \"{}\"") {
            Ok(vars) => {
                let marks = chain.variables.trace(&chain.begin.definition.vars, &vars, &scope, env.keys);
                chain.variables.replace_marks(&vars, marks);
                chain.variables.vars = vars;
                let first = chain.begin.definition.first().map(str::to_owned);
                chain.go_to(first, env);
            }
            Err(cause) => chain.fail_with(Error::new("Failed initializing ``vars`` in chain", &cause)),
        }
        chain.report(env.now);
        chain
    }

    fn take_status(&mut self, status: Status, result: Json, env: Env<'_>) {
        let Some(current) = &mut self.current else { return };
        let is_waiting = |status| matches!(status, Status::Paused | Status::Pending);
        let waits = is_waiting(status);
        // Chains stored by an earlier version lack `has_waited`, so the previous status is checked too.
        current.has_waited |= waits || is_waiting(current.status);
        current.status = status;
        if waits && matches!(self.status, Status::Running | Status::Pausing) {
            current.holds_up = self.status == Status::Running;
            self.status = Status::Paused;
        } else if !waits && current.holds_up {
            current.holds_up = false;
            if self.status == Status::Paused {
                self.status = Status::Running;
            }
        }
        if status == Status::Pending && self.status == Status::Canceling {
            // The inquiry was still running when the chain was canceled. Its response is no longer needed.
            self.effects.forward(ControlOperation::Cancel, [current.execution]);
        }
        if !status.is_completed() {
            return;
        }
        let Some(current) = self.current.take() else { return };
        let entry = Entry {
            name: current.node.clone(),
            execution: Some(current.execution),
            created: current.since,
            updated: env.now,
            status,
            result,
            has_waited: current.has_waited,
        };
        self.entries.push(entry);
        // A canceled execution has no result, and templates that need one would fail the chain.
        if status != Status::Canceled {
            self.publish(&current.node, env);
        }
        self.proceed(env);
    }

    /// Handles an execution that can't be requested.
    fn take_refusal(&mut self, reason: &str, known: bool, env: Env<'_>) {
        let Some(current) = self.current.take() else { return };
        let CurrentNode { node: task, since, .. } = current;
        let action = self.begin.definition.node(&task).map(|node| node.action.clone()).unwrap_or_default();
        if known {
            let error = Error { error: reason.to_owned(), traceback: reason.to_owned() };
            self.entries.push(Entry::not_requested(task, since, env.now, &error));
            // There is no result to publish.
            return self.proceed(env);
        }
        let message = format!("Failed to run task \"{task}\". Action with reference \"{action}\" doesn't exist.");
        let error = Error::new(&message, &format!("Task :: {task} - Action with ref {action} not registered."));
        self.entries.push(Entry::not_requested(task, since, env.now, &error));
        self.fail_with(error);
    }

    fn handle_control_request(&mut self, operation: ControlOperation, env: Env<'_>) {
        let running = self.current.as_ref().map(|current| (current.execution, current.status));
        let effects = &mut self.effects;
        let mut forward = |execution| effects.forward(operation, [execution]);
        match (operation, running) {
            (ControlOperation::Cancel, None) => self.status = Status::Canceled,
            (ControlOperation::Cancel, Some((execution, _))) => {
                self.status = Status::Canceling;
                forward(execution);
            }
            _ if self.status == Status::Canceling => {}
            (ControlOperation::Pause, running) => {
                if self.status == Status::Running {
                    self.status = if running.is_some() { Status::Pausing } else { Status::Paused };
                }
                if let Some(current) = &mut self.current {
                    // From now on the chain stays paused until it is resumed, whatever its child does.
                    current.holds_up = false;
                    forward(current.execution);
                }
                self.effects.repeat_report();
            }
            (ControlOperation::Resume, _) => {
                self.status = Status::Running;
                match &mut self.current {
                    // The inquiry has no response yet.
                    Some(current) if current.status == Status::Pending => {
                        self.status = Status::Paused;
                        current.holds_up = true;
                    }
                    Some(current) => forward(current.execution),
                    None => self.proceed(env),
                }
                self.effects.repeat_report();
            }
        }
    }

    /// Continues after a completed node, unless the chain is pausing or canceling.
    fn proceed(&mut self, env: Env<'_>) {
        let Some(last) = self.entries.last() else { return };
        let (last_status, name) = (last.status, last.name.clone());
        match self.status {
            Status::Canceling => self.status = Status::Canceled,
            // A later resume continues after the completed node.
            Status::Pausing | Status::Paused => self.status = Status::Paused,
            Status::Running if last_status == Status::Canceled => self.status = Status::Canceled,
            Status::Running => {
                let succeeded = last_status == Status::Succeeded;
                let next = self.begin.definition.node(&name).and_then(|node| node.next(succeeded)).map(str::to_owned);
                if next.is_none() {
                    self.status = match last_status {
                        Status::Succeeded | Status::Timeout => last_status,
                        _ => Status::Failed,
                    };
                } else {
                    self.go_to(next, env);
                }
            }
            _ => {}
        }
    }

    fn go_to(&mut self, name: Option<String>, env: Env<'_>) {
        let Some(name) = name else {
            return self.fail_with(Error::new("Failed to get the first node", "The chain has no node."));
        };
        let Some(node) = self.begin.definition.node(&name).cloned() else {
            let message = format!("Failed to get next node \"{name}\".");
            return self.fail_with(Error::new(&message, &format!("Unable to find node with name \"{name}\".")));
        };
        match self.render_node(&node, env.keys) {
            Ok(rendered) => self.launch(&node, rendered, env),
            Err(cause) => {
                let message = format!("Failed to run task \"{name}\". Parameter rendering failed.");
                let error = Error::new(&message, &cause);
                self.entries.push(Entry::not_requested(name, env.now, env.now, &error));
                self.fail_with(error);
            }
        }
    }

    fn launch(&mut self, node: &Node, RenderedNode { parameters, marks, pool }: RenderedNode, env: Env<'_>) {
        let number = self.effects.launches;
        self.effects.launches += 1;
        let id = self.identity().derive("chain-execution", &[number]);
        let untrusted = readers(node.parameters(), &self.variables.untrusted);
        if !untrusted.is_empty() {
            // An action may return what it was given.
            self.distrust_result(node.name.clone());
        }
        let silent = self.begin.skip_notify.contains(&node.name);
        let notify = if silent { None } else { node.notify.clone().or_else(|| self.begin.notify.clone()) };
        self.current = Some(CurrentNode {
            node: node.name.clone(),
            execution: id,
            since: env.now,
            status: Status::Requested,
            holds_up: false,
            has_waited: false,
        });
        self.effects.note("launch", json!({"id": id, "task": node.name, "action": node.action}));
        self.effects.push(Effect::Launch(ChildExecutionRequest {
            id,
            parent: self.begin.execution,
            task_execution: self.identity().derive("chain-task", &[number]),
            task: node.name.clone(),
            route: 0,
            item: None,
            action: node.action.clone(),
            input: parameters.into(),
            untrusted,
            marks: Some(marks),
            fragments: Vec::new(),
            empty_literals: ChildExecutionRequest::empty_literals_of(Some(node.parameters())),
            delay: None,
            pool,
            at: env.now,
            chain: Some(Box::new(ChainLink { node: node.shown(), notify, silent })),
            again: None,
            cleanup: None,
            settings: None,
            step: None,
            mistral: None,
        }));
    }

    fn distrust_result(&mut self, node: String) {
        self.variables.untrusted.extend([node, "__results".to_owned()]);
    }

    fn render_node(&self, node: &Node, keys: &dyn KeySource) -> Result<RenderedNode, String> {
        let mut scope = self.scope();
        scope.insert("action_context".to_owned(), json!({"parent": self.begin.parent}).into());
        scope.insert("config_context".to_owned(), self.begin.config.clone().into());
        let what = format!("\"{{}}\" in task \"{}\"", node.name);
        let parameters = self.begin.render_all(node.parameters(), &scope, keys, &format!("action parameter {what}"))?;
        let pool: Object = node.pool.iter().map(|pool| ("pool".to_owned(), pool.as_str().into())).collect();
        let pool = self.begin.render_all(&pool, &scope, keys, &what)?;
        let marks = self.variables.trace(node.parameters(), &parameters, &scope, keys);
        Ok(RenderedNode { parameters, marks, pool: pool.get("pool").map(|name| source(name).into()) })
    }

    /// Sets the published variables after a node, even if it failed.
    fn publish(&mut self, name: &str, env: Env<'_>) {
        let Some(node) = self.begin.definition.node(name).filter(|node| !node.publish.is_empty()) else { return };
        let what = format!("publish parameter \"{{}}\" in task \"{name}\"");
        let scope = self.scope();
        match self.begin.render_all(&node.publish, &scope, env.keys, &what) {
            Ok(published) => {
                let marks = self.variables.trace(&node.publish, &published, &scope, env.keys);
                self.variables.replace_marks(&published, marks);
                let untrusted = readers(&node.publish, &self.variables.untrusted);
                self.variables.untrusted.extend(untrusted);
                self.variables.vars.extend(published.clone());
                self.variables.published.extend(published);
            }
            Err(cause) => self.fail_with(Error { error: cause.clone(), traceback: cause }),
        }
    }

    /// Returns the variables for templates. Later ones replace earlier ones: parameters, results, variables, reserved
    /// names.
    fn scope(&self) -> JsonMap {
        let mut results = JsonMap::new();
        for entry in &self.entries {
            let mut seen = entry.result.clone();
            // As in StackStorm, the result of a node that was paused or pending is also available as `result`, for
            // example `<node>.result.response` for an inquiry.
            if entry.has_waited {
                seen.insert("result", &entry.result);
            }
            results.insert(entry.name.clone(), seen);
        }
        let mut scope = Json::fields_of(self.begin.parameters.clone());
        scope.extend(results.clone());
        scope.extend(Json::fields_of(self.variables.vars.clone()));
        scope.insert("__results".to_owned(), results.into());
        scope.insert("__context".to_owned(), self.begin.context.clone().into());
        scope
    }

    fn fail_with(&mut self, error: Error) {
        self.variables.error = Some(error);
        self.status = Status::Failed;
    }

    fn report(&mut self, now: Timestamp) {
        let result = self.status.is_completed().then(|| self.result());
        self.effects.report(self.status, result, now);
    }

    pub fn result(&self) -> Json {
        let published = self.begin.display_published.then_some(&self.variables.published);
        of_chain(&self.entries, published, self.variables.error.as_ref())
    }
}

impl WorkflowInstance for Chain {
    fn identity(&self) -> Identity {
        Identity { id: self.begin.id, created: self.created }
    }

    fn status(&self) -> Status {
        self.status
    }

    fn awaited(&self) -> Vec<Id> {
        self.current.iter().map(|current| current.execution).collect()
    }

    fn context(&self) -> Object {
        self.begin.user_context()
    }

    fn result_origin(&self) -> Origin {
        let Variables { untrusted, error, .. } = &self.variables;
        // Errors quote values.
        let is_untrusted = *untrusted != self.begin.untrusted || error.is_some() && !untrusted.is_empty();
        Origin { is_untrusted, marks: self.variables.marks_of_result() }
    }

    fn effects(&mut self) -> &mut Effects {
        &mut self.effects
    }

    fn handle_message(&mut self, source: Id, body: MessageBody, env: Env<'_>) {
        if self.status.is_completed() {
            return;
        }
        match body {
            MessageBody::Status { status, result, has_waited, .. } => {
                if let Some(current) = self.current.as_mut().filter(|current| current.execution == source) {
                    current.has_waited |= has_waited;
                    self.effects.note("execution", json!({"id": source, "status": status}));
                    self.take_status(status, result.unwrap_or_default(), env);
                }
            }
            MessageBody::Refused { reason, known } => {
                if self.current.as_ref().is_some_and(|current| current.execution == source) {
                    self.effects.note("refused", json!({"id": source, "reason": reason}));
                    self.take_refusal(&reason, known, env);
                }
            }
            MessageBody::Control { operation, .. } => {
                self.effects.note("wish", json!({ "wish": operation }));
                self.handle_control_request(operation, env);
            }
            MessageBody::UntrustedResult => {
                if let Some(current) = self.current.as_ref().filter(|current| current.execution == source) {
                    self.distrust_result(current.node.clone());
                }
            }
            MessageBody::ResultMarks { marks } => {
                if let Some(current) = self.current.as_ref().filter(|current| current.execution == source) {
                    self.variables.marks.add_result(&current.node, marks);
                }
            }
            MessageBody::CanceledByPolicy { .. } | MessageBody::UnconfirmedHosts { .. } | MessageBody::CleanupWaits => {
            }
            MessageBody::Held => {
                if self.status == Status::Pausing && self.awaited().contains(&source) {
                    self.status = Status::Paused;
                }
            }
            // Action chains can't be re-run from a task, and have no timers.
            MessageBody::Rerun { .. } | MessageBody::Timer { .. } => {}
        }
        self.report(env.now);
    }

    fn fail(&mut self, _: Id, _: &MessageBody, reason: &str, now: Timestamp) {
        let error = Error { error: reason.to_owned(), traceback: reason.to_owned() };
        let result = of_chain(&[], None, Some(&error));
        self.current = None;
        self.fail_with(error);
        self.effects.report(self.status, Some(result), now);
    }

    fn write(&mut self, rows: &mut WorkflowChanges, rev: u64) -> Result<String, EngineError> {
        chain_rows::write(self, rows, rev)
    }
}
