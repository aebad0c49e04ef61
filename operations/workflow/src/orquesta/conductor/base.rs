//! The conductor: its data, creation and loading, and the status of the workflow.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use expr::workflow::{EvalError, Traced, UntrustedData, evaluate_traced};
use expr::{KeySource, TextCache};
use model::origin::{Marks, Origin};
use model::resource::Object;
use model::{Json, JsonMap, Timestamp};

use super::super::machines::{task, workflow};
use super::index::{self, Delta, Index};
use crate::orquesta::{
    Assignment, Context, Contexts, Definition, Document, ErrorEntry, Graph, Identity, Items, State, Status, VERSION,
};

/// Definition and graph of a workflow, which don't change while it runs.
#[derive(Debug, Clone)]
pub struct Program {
    pub definition: Definition,
    pub graph: Graph,
}

/// Programs by their definitions as JSON.
static PROGRAMS: LazyLock<TextCache<Arc<Program>>> = LazyLock::new(|| TextCache::new(1024, 4 << 20));

impl Program {
    pub fn new(definition: Definition) -> Self {
        let graph = Graph::compose(&definition);
        Self { definition, graph }
    }

    /// Returns the program of a definition. Workflows that run at the same time share it.
    pub fn from_document(document: &Document) -> Arc<Self> {
        PROGRAMS.get_or_compile(document.as_json(), || Arc::new(Self::new(Definition::read(document))))
    }
}

/// Time and datastore for the expressions of a step.
#[derive(Debug, Clone, Copy)]
pub struct Env<'a> {
    pub keys: &'a dyn KeySource,
    pub now: Timestamp,
}

/// Workflow with its definition and state.
#[derive(Debug, Clone)]
pub struct Conductor {
    pub(super) program: Arc<Program>,
    pub(super) identity: Identity,
    pub(super) state: State,
    pub(super) index: Index,
}

impl Conductor {
    /// Creates a workflow: evaluates `input` and `vars` on top of the parent context, and stages the first tasks. If an
    /// expression fails, the workflow is created as failed, with all such errors in its log. `untrusted` has the origins
    /// of the inputs, and of the variables of the parent context.
    pub fn create(
        program: Arc<Program>,
        identity: Identity,
        parent: Object,
        inputs: &Object,
        untrusted: UntrustedData,
        env: Env<'_>,
    ) -> Self {
        let state = State { version: VERSION, untrusted, ..State::default() };
        let mut conductor = Self { index: Index::default(), program, identity, state };
        let (initial, failures) = conductor.initial_context(parent, inputs, env);
        if failures.is_empty() || conductor.is_cleanup_pending() {
            conductor.state.contexts = Contexts::new(initial);
            conductor.state.routes.push(Vec::new());
        }
        if failures.is_empty() {
            for start in conductor.program.clone().graph.starts() {
                conductor.stage((*start, 0), 0, BTreeMap::new(), true);
            }
        }
        for failure in failures {
            conductor.log(conductor.error_entry(&failure, None));
            conductor.state.status = Status::Failed;
        }
        conductor
    }

    /// Continues from a stored state. Fails if the state has an unknown version or belongs to another definition.
    pub fn load(program: Arc<Program>, identity: Identity, state: State) -> Result<Self> {
        let mut conductor = Self::adopt(program, identity, state)?;
        conductor.take_delta();
        Ok(conductor)
    }

    /// Like [`load`](Self::load), for a state that isn't stored yet: the next delta contains all of it.
    pub fn adopt(program: Arc<Program>, identity: Identity, state: State) -> Result<Self> {
        if state.version != VERSION {
            return Err(ConductError::Version(state.version));
        }
        let index = Index::new(&program.graph, &state)?;
        Ok(Self { program, identity, state, index })
    }

    pub const fn state(&self) -> &State {
        &self.state
    }

    pub const fn program(&self) -> &Arc<Program> {
        &self.program
    }

    pub const fn identity(&self) -> Identity {
        self.identity
    }

    pub const fn status(&self) -> Status {
        self.state.status
    }

    /// Returns `true` if `input` and `vars` could be evaluated, or if a cleanup runs with a part of them. Otherwise no task
    /// runs and no output can be rendered.
    pub const fn has_begun(&self) -> bool {
        !self.state.routes.is_empty()
    }

    /// Returns the initial context, and all errors of its evaluation.
    fn initial_context(&mut self, parent: Object, given: &Object, env: Env<'_>) -> (Context, Vec<EvalError>) {
        let mut context = Context::from(parent);
        let mut failures = Vec::new();
        if self.is_steps() {
            context.insert(super::steps::INPUTS.to_owned(), Context::compact(given.clone().into()));
            return (context, failures);
        }
        let program = self.program.clone();
        let Definition { inputs, vars, .. } = &program.definition;
        let assignments = inputs.iter().map(|input| (input, true)).chain(vars.iter().map(|var| (var, false)));
        for (Assignment { name, value, .. }, is_input) in assignments {
            let evaluated = match given.get(name).filter(|_| is_input) {
                Some(given) if self.state.untrusted.variables.contains(name) => {
                    Ok(Traced { value: Json::from(given), origin: Origin::default() })
                }
                Some(given) => evaluate_traced(given, &self.scope(&context, None, env)).map(|mut traced| {
                    if !self.state.untrusted.marks.is_empty() && *traced.value.value() != *given {
                        traced.origin.marks.extend(self.state.untrusted.marks.variable(name, None).changed(None));
                    }
                    traced
                }),
                None => evaluate_traced(value, &self.scope(&context, None, env)),
            };
            match evaluated {
                Ok(value) => {
                    context.merge(&JsonMap::from([(name.clone(), self.assign(name, value))]).into());
                }
                Err(failure) => failures.push(failure),
            }
        }
        (context, failures)
    }

    /// Returns the new value of a variable, and records its origin.
    pub(super) fn assign(&mut self, name: &str, Traced { value, origin }: Traced) -> Json {
        if origin.is_untrusted {
            self.state.untrusted.variables.insert(name.to_owned());
        }
        self.state.untrusted.marks.assign(name, value.as_parsed().and_then(|value| value.as_str()), origin.marks);
        Context::compact(value)
    }

    /// Records the marks of a result of a task, or of one of its items.
    pub fn mark_result(&mut self, task: &str, item: Option<u32>, marks: Marks) {
        self.state.untrusted.marks.add_result(task, if item.is_some() { marks.computed(None) } else { marks });
    }

    /// Records that the items or results of a task may contain untrusted text.
    pub fn distrust_task(&mut self, task: &str) {
        self.state.untrusted.tasks.insert(task.to_owned());
    }

    /// Requests a status of the workflow: running, paused, resuming, canceled or failed. Returns
    /// [`ConductError::StatusTransition`] if the current status doesn't allow it.
    pub fn request_status(&mut self, status: Status) -> Result<()> {
        let from = self.state.status;
        for seq in self.index.active() {
            let others = self.items_of_instance(seq).map(|(_, items)| index::others(items, None));
            self.move_task(seq, task::Event::Workflow(status, others));
        }
        let event = workflow::Event::Request { status, active: self.index.has_active(), over: self.is_finished() };
        if let Some(next) = workflow::next(from, event) {
            self.state.status = next;
        }
        let again = matches!((from, status), (Status::Pausing, Status::Paused) | (Status::Canceling, Status::Canceled));
        if status != from && self.state.status == from && !again {
            return Err(ConductError::StatusTransition { to: status, from });
        }
        Ok(())
    }

    pub(super) fn has_ready(&self) -> bool {
        self.state.current_staged().any(|(_, staged)| staged.is_schedulable())
    }

    /// Returns `true` if no task is active, ready, paused or pending.
    pub(super) fn is_finished(&self) -> bool {
        !self.index.has_active() && !self.has_ready() && !self.index.has_held()
    }

    /// Fails the workflow, unless it is canceled.
    pub(super) fn fail(&mut self) {
        // A canceled workflow rejects the request and stays canceled.
        let _ = self.request_status(Status::Failed);
    }

    pub fn fail_with(&mut self, entry: ErrorEntry) {
        self.log(entry);
        self.fail();
    }

    /// Adds an entry to the error log, unless the log contains an equal one.
    pub(crate) fn log(&mut self, entry: ErrorEntry) {
        let mut entry = ErrorEntry { cleanup: self.section(), ..entry };
        self.locate(&mut entry);
        if self.index.logged.insert(entry.fingerprint()) || !self.state.errors.contains(&entry) {
            self.state.errors.push(entry);
        }
    }

    /// Applies an event to a task instance. Returns its status before and after.
    pub(super) fn move_task(&mut self, seq: u32, event: task::Event) -> (Status, Status) {
        let from = self.state.tasks[seq as usize].status;
        let to = task::next(from, event).unwrap_or(from);
        self.set_task_status(seq, to);
        (from, to)
    }

    pub(super) fn set_task_status(&mut self, seq: u32, to: Status) {
        let from = std::mem::replace(&mut self.state.tasks[seq as usize].status, to);
        if from != to {
            self.index.on_status_change(seq, from, to);
        }
    }

    /// Returns the staged task of an instance, if it has items.
    pub(super) fn items_of_instance(&self, seq: u32) -> Option<(u64, &Items)> {
        let task = &self.state.tasks[seq as usize];
        let node = self.program.graph.node_of(&task.id)?;
        let number = self.index.staged((node, task.route))?;
        Some((number, self.state.staged.get(&number)?.items.as_ref()?))
    }

    /// Replaces keys of the initial context. A re-run needs this, because it gives the workflow another execution.
    pub fn amend_context(&mut self, with: Object) {
        self.state.contexts.amend_initial(with);
        self.index.unstored.initial = true;
    }

    /// Returns the changes since the last call, or since the state was loaded.
    pub fn take_delta(&mut self) -> Delta {
        std::mem::replace(&mut self.index.unstored, Delta::none(&self.state))
    }
}

pub(super) type Result<T, E = ConductError> = std::result::Result<T, E>;

/// Error of a conductor call. Errors that the reference engine has too begin with their class name there.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum ConductError {
    #[error(
        "InvalidWorkflowStatusTransition: Unable to process event \"workflow_{to}\" for workflow in \"{from}\" status."
    )]
    StatusTransition { to: Status, from: Status },
    #[error("InvalidTask: Task \"{0}\" does not exist.")]
    UnknownTask(String),
    #[error("InvalidTaskStateEntry: Task \"{0}\" is not staged or has not started yet.")]
    NotStaged(String),
    #[error("ValueError: The retry {what} for task \"{task}\" is not an integer.")]
    RetryNotAnInteger { what: &'static str, task: String },
    #[error("WorkflowIsActiveAndNotRerunableError: Unable to rerun workflow because it is not in a completed state.")]
    NotRerunnable,
    #[error("InvalidTaskRerunRequest: Unable to rerun task|route(s) because it doesn't exist or isn't rerunnable: {0}")]
    RerunRequest(String),
    #[error("WorkflowContextError: Workflow is not in completed status.")]
    NotCompleted,
    #[error("state version {0} is not supported")]
    Version(u32),
    #[error("the state names the task \"{0}\", which the definition doesn't have")]
    ForeignState(String),
    #[error(transparent)]
    Expression(#[from] EvalError),
}
