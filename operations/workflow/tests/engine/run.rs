//! One workflow, driven step by step. Its clock is set by the test, and every step loads the stored state.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::{Clock, Id, Timestamp};
use parking_lot::Mutex;
use serde_json::{Value, json};
use test_support::workflows::sqlite::Database;
use workflow::engine::message::{self, Obstacle, Rerun, TaskRerun};
use workflow::engine::{Begin, ChildExecutionRequest, ControlOperation, Engine, Options, view};
use workflow::orquesta::{Document, Status, inspect};
use workflow_state::{Message, WorkflowState};

use super::world::{World, begin, id, now};

#[derive(Debug)]
struct ManualClock(Mutex<Timestamp>);

impl Clock for ManualClock {
    fn now(&self) -> Timestamp {
        *self.0.lock()
    }
}

pub struct Run {
    _database: Database,
    state: Arc<dyn WorkflowState>,
    world: Arc<World>,
    clock: Arc<ManualClock>,
    ended: BTreeSet<Id>,
    requests: u32,
}

/// Returns the task's name, followed by the number of the item.
fn label(order: &ChildExecutionRequest) -> String {
    format!("{}{}", order.task, order.item.map(|item| item.to_string()).unwrap_or_default())
}

impl Run {
    pub async fn start(definition: &str) -> Self {
        let document = Document::load(definition).unwrap();
        assert_eq!(inspect(&document, &[]), []);
        Self::start_document(document, json!({})).await
    }

    pub async fn start_document(document: Document, inputs: Value) -> Self {
        let database = Database::new();
        let begin = Begin { document, ..begin("tasks: {}", inputs) };
        let state: Arc<dyn WorkflowState> = database.state().await;
        let clock = Arc::new(ManualClock(Mutex::new(now())));
        let run =
            Self { _database: database, state, world: Arc::default(), clock, ended: BTreeSet::new(), requests: 0 };
        run.engine().begin(begin).await.unwrap();
        run
    }

    fn engine(&self) -> Engine {
        Engine::new(self.state.clone(), self.world.clone(), self.clock.clone(), Options::default())
    }

    fn orders(&self) -> Vec<ChildExecutionRequest> {
        let mut open: Vec<_> =
            self.world.orders.lock().values().filter(|order| !self.ended.contains(&order.id)).cloned().collect();
        open.sort_by_key(label);
        open
    }

    pub fn order(&self, name: &str) -> ChildExecutionRequest {
        let order = self.orders().into_iter().find(|order| label(order) == name);
        order.unwrap_or_else(|| panic!("{name} isn't among [{}]: {:?}", self.active(), self.world.reports.lock()))
    }

    /// Returns the labels of the executions that haven't ended.
    pub fn active(&self) -> String {
        self.orders().iter().map(label).collect::<Vec<_>>().join(" ")
    }

    /// Returns the labels of those among them that the workflow has canceled.
    pub fn canceled(&self) -> String {
        self.controlled(ControlOperation::Cancel)
    }

    /// Returns the labels of the active executions to which the workflow has forwarded an operation.
    pub fn controlled(&self, operation: ControlOperation) -> String {
        let mut requests = self.world.control_requests.lock().clone();
        requests.retain(|request| request.operation == operation);
        let is_named =
            |order: &&ChildExecutionRequest| requests.iter().any(|request| request.executions.contains(&order.id));
        self.orders().iter().filter(is_named).map(label).collect::<Vec<_>>().join(" ")
    }

    /// Fails each step that would launch this task.
    pub fn diverge_at(&self, task: &str) {
        self.world.diverged_tasks.lock().push(task.to_owned());
    }

    /// Reports a status of executions, whose labels are separated by spaces.
    pub async fn set(&mut self, names: &str, status: Status) {
        for name in names.split_whitespace() {
            self.set_result(name, status, json!(name)).await;
        }
    }

    pub async fn set_result(&mut self, name: &str, status: Status, result: Value) {
        let execution = self.order(name).id;
        self.ended.extend(status.is_completed().then_some(execution));
        self.send(|_, at| message::status(execution, 1, status, Some(&result), at)).await;
    }

    /// Fails an execution whose approval wasn't given.
    pub async fn reject(&mut self, name: &str) {
        let (execution, obstacle) = (self.order(name).id, Some(Obstacle::NotApproved));
        self.ended.insert(execution);
        self.send(|_, at| message::status_after(false, obstacle, execution, 0, Status::Failed, Some(&Value::Null), at))
            .await;
    }

    pub async fn send(&mut self, message: impl FnOnce(Id, Timestamp) -> Message) {
        let message = message(self.next_request(), self.clock.now());
        self.engine().deliver(id(1), &message).await.unwrap();
        self.pass(0).await;
    }

    /// Sends a message whose step is given up, so that the engine fails the workflow.
    pub async fn send_and_give_up(&mut self, message: impl FnOnce(Id, Timestamp) -> Message) {
        let message = message(self.next_request(), self.clock.now());
        self.state.deliver(id(1), &message).await.unwrap();
        *self.world.gives_up.lock() = true;
        assert!(self.engine().process_one().await.unwrap());
        *self.world.gives_up.lock() = false;
        self.pass(0).await;
    }

    fn next_request(&mut self) -> Id {
        self.requests += 1;
        Id::of_content(&self.requests.to_be_bytes())
    }

    pub async fn control(&mut self, operation: ControlOperation) {
        self.send(|request, at| message::control(request, operation, at)).await;
    }

    pub async fn rerun(&mut self, task: &str) {
        let tasks = Some(vec![TaskRerun { task: task.to_owned(), route: 0, reset_items: false, ..Default::default() }]);
        self.send(|execution, at| message::rerun(execution, Rerun { tasks, ..Rerun::default() }, at)).await;
    }

    /// Lets time pass while the engine works. With [`Self::pass`], it does nothing until the end.
    pub async fn pass_minutes(&self, minutes: u64) {
        for _ in 0..minutes {
            self.pass(60).await;
        }
    }

    pub async fn pass(&self, seconds: u64) {
        let later = self.clock.now().saturating_add(Duration::from_secs(seconds));
        *self.clock.0.lock() = later;
        while self.engine().process_one().await.unwrap() {}
    }

    pub fn status(&self) -> Status {
        self.world.reports.lock().last().unwrap().status
    }

    pub fn result(&self) -> Value {
        json!(self.world.reports.lock().last().unwrap().result)
    }

    pub async fn view(&self) -> Value {
        let head = self.state.head(id(1)).await.unwrap().unwrap();
        json!(view::workflow_view(&*self.state, &head).await.unwrap())
    }
}
