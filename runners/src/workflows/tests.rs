//! Tests of the engine's host on real stores.

use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use api::workflows::{WorkflowFault, WorkflowFaultKind};
use domain::executions::control::hold;
use domain::executions::run::workflows::WorkflowService as _;
use domain::executions::wait::inquiry;
use domain::executions::{self, Call, Change, Control};
use domain::{ExecutionObserver, Parts, Rbac, Services, Settings};
use model::{
    Action, Claim, Execution, Id, Object, Policy, RunnerInfo, Status, SystemClock, Timestamp, TriggerInstance,
    Versioned,
};
use serde_json::{Value, json};
use store::StoreExt;
use test_services::{cancel, open_store, single_node};
use test_support::resources::{self, runner_type};
use tokio::runtime::Handle;
use workflow::engine::{Begin, ChainLink, ChildExecutionRequest, HostError, LaunchOutcome, StatusReport, WorkflowHost};
use workflow::orquesta::Document;
use workflow::steps::{StepAction, StepRequest};
use workflow_state::{NewWorkflow, Reader, SqliteState, WorkflowChanges, WorkflowRowUpdate, WorkflowState};

use super::Workflows;
use super::host::NodeHost;

struct Bench {
    services: Arc<Services>,
    state: Arc<SqliteState>,
    dir: tempfile::TempDir,
}

impl Bench {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = open_store(dir.path()).await;
        let services = single_node(Arc::new(store), Settings::default());
        for (runner, action) in [("noop", "plain"), ("orquesta", "flow")] {
            services.store.insert(&runner_type(runner)).await.unwrap();
            services.store.insert(&an_action(runner, action)).await.unwrap();
        }
        let state = Self::open(&dir).await;
        Self { services, state, dir }
    }

    async fn open(dir: &tempfile::TempDir) -> Arc<SqliteState> {
        let options = workflow_state::SqliteOptions::new(dir.path().join("workflow.db"));
        Arc::new(SqliteState::open(options).await.unwrap())
    }

    /// Returns the bench with services that call `action` whenever they have stored a new execution.
    fn on_each_request(self, action: impl Fn() + Send + Sync + 'static) -> Self {
        let parts = Parts::single_node(self.services.store.clone(), Settings::default(), Rbac::Off);
        Self { services: Services::new(Parts { observer: Some(Arc::new(Meanwhile(action))), ..parts }), ..self }
    }

    fn host(&self) -> NodeHost {
        NodeHost::new(self.services.clone(), self.state.clone())
    }

    /// Returns the execution of a workflow, claimed by a runner.
    async fn running(&self, above: Option<Id>) -> Arc<Versioned<Execution>> {
        let requested =
            executions::request(&self.services, Call::new("ana", "p.flow", model::Object::new())).await.unwrap();
        let join = |execution: &mut Execution, _| {
            execution.workflow_execution = above;
            Ok(above.is_some())
        };
        let requested = executions::update(&self.services, requested.id, join).await.unwrap();
        self.claim(requested.id).await
    }

    async fn claim(&self, id: Id) -> Arc<Versioned<Execution>> {
        let requested = self.services.store.read::<Execution>(id).await.unwrap().unwrap();
        let claim = Claim { node: "n1".to_owned(), session: 1 };
        let info = RunnerInfo { hostname: "n1".to_owned(), pid: 1 };
        executions::claim(&self.services, &requested, claim, info).await.unwrap()
    }

    async fn read(&self, id: Id) -> Option<Execution> {
        self.services.store.read::<Execution>(id).await.unwrap().map(|found| found.doc)
    }

    /// Stores an empty workflow with this number of rows.
    async fn keep(&self, id: Id, execution: Id, rows: u32) {
        let head = WorkflowRowUpdate { execution, status: "running".to_owned(), finished: None, body: String::new() };
        let mut changes = WorkflowChanges::new(head, now());
        for _ in 1..rows {
            changes.event("e", "1");
        }
        let creation = NewWorkflow { id, engine: "toy".to_owned(), changes };
        self.state.create(creation, Duration::from_secs(10)).await.unwrap();
    }
}

fn now() -> Timestamp {
    model::Clock::now(&SystemClock)
}

fn id(name: &str) -> Id {
    Id::derive("test", Timestamp::default(), &[name])
}

fn an_action(runner: &str, name: &str) -> Action {
    resources::action(&format!("p.{name}"), runner, json!({"text": {"type": "string"}}))
}

fn concurrency_policy(action: &str) -> Policy {
    resources::policy("limit", action, "action.concurrency", json!({"threshold": 1}))
}

fn order(parent: Id, name: &str, action: &str) -> ChildExecutionRequest {
    ChildExecutionRequest {
        fragments: Vec::new(),
        empty_literals: [].into(),
        id: id(name),
        parent,
        task_execution: id("task"),
        task: "t".to_owned(),
        route: 0,
        item: None,
        action: action.to_owned(),
        input: Value::Null.into(),
        untrusted: [].into(),
        marks: Some(Default::default()),
        delay: None,
        at: now(),
        pool: None,
        chain: None,
        again: None,
        cleanup: None,
        settings: None,
        step: None,
        mistral: None,
    }
}

/// Observer that does something as soon as an execution is stored, before the caller continues.
struct Meanwhile<F>(F);

impl<F> std::fmt::Debug for Meanwhile<F> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Meanwhile")
    }
}

impl<F: Fn() + Send + Sync> ExecutionObserver for Meanwhile<F> {
    fn on_requested(&self, _: &Execution) {
        (self.0)();
    }

    fn on_status_change(&self, _: &Execution, _: Status) {}

    fn on_processed(&self, _: &TriggerInstance, _: Timestamp) {}
}

#[tokio::test]
async fn nothing_begins_below_a_canceled_workflow() {
    let bench = Bench::new().await;
    let (host, parent) = (bench.host(), bench.running(None).await);
    let early = order(parent.id, "early", "p.plain");
    assert_eq!(host.launch(id("w"), &early).await, Ok(LaunchOutcome::Requested));
    cancel(&bench.services, parent.id, "ana").await.unwrap();
    assert_eq!(bench.read(parent.id).await.unwrap().status, Status::Canceling);
    let late = order(parent.id, "late", "p.plain");
    assert!(matches!(host.launch(id("w"), &late).await, Ok(LaunchOutcome::Refused(_))));
    assert_eq!(bench.read(late.id).await, None);
    // An execution that exists counts as launched.
    assert_eq!(host.launch(id("w"), &early).await, Ok(LaunchOutcome::Requested));
}

/// A crash can repeat the launch of an execution that runs already.
#[tokio::test]
async fn a_launched_execution_stays_launched_when_its_action_is_gone() {
    let bench = Bench::new().await;
    let (host, parent) = (bench.host(), bench.running(None).await);
    let [early, late] = ["early", "late"].map(|name| order(parent.id, name, "p.plain"));
    assert_eq!(host.launch(id("w"), &early).await, Ok(LaunchOutcome::Requested));
    let action = bench.services.store.find_first::<Action>(&store::Query::eq("ref", "p.plain")).await.unwrap().unwrap();
    bench.services.store.remove::<Action>(action.id).await.unwrap();
    bench.services.catalog.forget::<Action>();
    assert!(matches!(host.launch(id("w"), &late).await, Ok(LaunchOutcome::Unknown(_))));
    assert_eq!(host.launch(id("w"), &early).await, Ok(LaunchOutcome::Requested));
}

/// A workflow whose state was restored launches its steps again. Their executions don't have the action that the order names.
#[tokio::test]
async fn a_step_that_is_launched_again_has_not_diverged() {
    let bench = Bench::new().await;
    let host = bench.host();
    let parent = bench.running(None).await;
    let definition = json!({"tasks": {"inner": {"action": "p.plain"}}}).to_string();
    let step =
        StepRequest { action: Some(StepAction::Nested { definition }), timeout: None, file: None, groups: [].into() };
    let step = ChildExecutionRequest { step: Some(Box::new(step)), ..order(parent.id, "step", "p.plain") };
    let plain = order(parent.id, "plain", "p.plain");
    for order in [&step, &plain] {
        assert_eq!(host.launch(id("w"), order).await, Ok(LaunchOutcome::Requested));
    }
    assert_eq!(host.has_diverged(&[&step]).await, Ok(false));
    assert_eq!(host.has_diverged(&[&step, &plain]).await, Ok(false));
    for other in [
        ChildExecutionRequest { task: "other".to_owned(), ..step.clone() },
        ChildExecutionRequest { item: Some(1), ..step.clone() },
        ChildExecutionRequest { id: plain.id, ..step.clone() },
        ChildExecutionRequest { id: step.id, ..plain },
    ] {
        assert_eq!(host.has_diverged(&[&other]).await, Ok(true), "{other:?}");
    }
}

/// The cancellation reads the workflow's children just before this one is stored. It is a workflow, or may have to wait
/// for a policy.
#[tokio::test(flavor = "multi_thread")]
async fn a_lasting_execution_that_is_launched_during_a_cancellation_is_canceled() {
    for action in ["p.flow", "p.plain"] {
        let bench = Bench::new().await;
        bench.services.store.insert(&concurrency_policy("p.plain")).await.unwrap();
        let parent = bench.running(None).await.id;
        let services = bench.services.clone();
        let cancel = move || {
            let canceled = cancel(&services, parent, "ana");
            tokio::task::block_in_place(|| Handle::current().block_on(canceled)).unwrap();
        };
        let bench = bench.on_each_request(cancel);
        let below = order(parent, "below", action);
        assert_eq!(bench.host().launch(id("w"), &below).await, Ok(LaunchOutcome::Requested));
        assert_eq!(bench.read(below.id).await.unwrap().status, Status::Canceled, "{action}");
    }
}

#[tokio::test]
async fn a_canceled_workflow_takes_those_above_it_along() {
    let bench = Bench::new().await;
    let (host, root) = (bench.host(), bench.running(None).await.id);
    let (middle, below) = (order(root, "middle", "p.flow"), order(id("middle"), "below", "p.flow"));
    for order in [&middle, &below] {
        assert_eq!(host.launch(id("w"), order).await, Ok(LaunchOutcome::Requested));
    }
    cancel(&bench.services, below.id, "ana").await.unwrap();
    assert_eq!(bench.read(root).await.unwrap().status, Status::Canceling);
}

#[tokio::test]
async fn a_cancellation_that_overtakes_the_engine_skips_no_workflow() {
    for is_inquiry in [true, false] {
        let bench = Bench::new().await;
        let (host, root) = (bench.host(), bench.running(None).await.id);
        let (outer, inner, task) = (id("outer"), id("inner"), id("task"));
        for order in [order(root, "outer", "p.flow"), order(outer, "inner", "p.flow"), order(inner, "task", "p.plain")]
        {
            assert_eq!(host.launch(id("w"), &order).await, Ok(LaunchOutcome::Requested));
            if order.id != task {
                bench.claim(order.id).await;
            }
        }
        if is_inquiry {
            let asking = bench.claim(task).await;
            cancel(&bench.services, root, "ana").await.unwrap();
            inquiry::mark_pending(&bench.services, &asking, json!({})).await.unwrap();
        } else {
            executions::control(&bench.services, Control::by_system("ana", root, Change::Pause)).await.unwrap();
            cancel(&bench.services, root, "ana").await.unwrap();
            hold::review(&bench.services, &bench.read(task).await.unwrap()).await.unwrap();
        }
        assert_eq!(bench.read(task).await.unwrap().status, Status::Canceled);
        for workflow in [outer, inner] {
            let workflow = bench.read(workflow).await.unwrap();
            assert_eq!((workflow.status, workflow.context.cancelled_by.as_deref()), (Status::Canceling, Some("ana")));
        }
    }
}

/// Values from other sources in rendered parameters of a chain are not templates.
#[tokio::test]
async fn parameters_of_chains_are_rendered_once() {
    let bench = Bench::new().await;
    let parent = bench.running(None).await.id;
    let mut launched = order(parent, "node", "p.plain");
    launched.input = json!({"text": "{{ st2kv.system.password }} {{ foo }}"}).into();
    launched.chain = Some(Box::new(ChainLink { node: json!({}), notify: None, silent: false }));
    assert_eq!(bench.host().launch(id("w"), &launched).await, Ok(LaunchOutcome::Requested));
    let parameters = bench.read(launched.id).await.unwrap().parameters.object().into_owned();
    assert_eq!(launched.input, Value::Object(parameters));
}

#[tokio::test]
async fn tasks_notify_that_the_workflow_lists() {
    let bench = Bench::new().await;
    let parent = bench.running(None).await.id;
    let notify = json!({"on_complete": {"routes": ["ops"]}});
    let change = |execution: &mut Execution, _| {
        execution.notify = Some(notify.clone());
        execution.parameters.insert("notify", json!(["told"]));
        Ok(true)
    };
    executions::update(&bench.services, parent, change).await.unwrap();
    for (task, expected) in [("told", Some(notify.clone())), ("other", None)] {
        let order = ChildExecutionRequest { task: task.to_owned(), ..order(parent, task, "p.plain") };
        assert_eq!(bench.host().launch(id("w"), &order).await, Ok(LaunchOutcome::Requested));
        assert_eq!(bench.read(order.id).await.unwrap().notify, expected);
    }
}

#[tokio::test]
async fn rerun_replaces_values_in_the_inputs_of_tasks() {
    let bench = Bench::new().await;
    let parent = bench.running(None).await.id;
    let change = |execution: &mut Execution, _| {
        execution.task_input.insert("changed".to_owned(), json!({"text": "new"}));
        Ok(true)
    };
    executions::update(&bench.services, parent, change).await.unwrap();
    for (task, text) in [("changed", "new"), ("other", "old")] {
        let input = json!({"text": "old"});
        let order =
            ChildExecutionRequest { task: task.to_owned(), input: input.into(), ..order(parent, task, "p.plain") };
        assert_eq!(bench.host().launch(id("w"), &order).await, Ok(LaunchOutcome::Requested));
        assert_eq!(bench.read(order.id).await.unwrap().parameters.value()["text"], text);
    }
    let link = json!({"ref": id("first"), "tasks": ["below"], "input": {"below": {"text": "secret"}}});
    let nested = ChildExecutionRequest { again: Some(link), ..order(parent, "nested", "p.flow") };
    assert_eq!(bench.host().launch(id("w"), &nested).await, Ok(LaunchOutcome::Requested));
    let nested = bench.read(nested.id).await.unwrap();
    assert_eq!(nested.task_input["below"], json!({"text": "secret"}));
    assert_eq!(
        nested.context.to_object()["re-run"],
        json!({"ref": id("first"), "tasks": ["below"]}),
        "the API shows the context"
    );
}

#[tokio::test]
async fn an_input_that_cannot_be_stored_fails_its_task() {
    let bench = Bench::new().await;
    let parent = bench.running(None).await;
    let mut large = order(parent.id, "large", "p.plain");
    large.input = json!({"text": "x".repeat(17 * 1024 * 1024)}).into();
    let Ok(LaunchOutcome::Refused(reason)) = bench.host().launch(id("w"), &large).await else { panic!("not refused") };
    assert!(reason.contains("limit"), "{reason}");
}

/// The node may die, or the state become unavailable, between the two steps.
#[tokio::test]
async fn a_pause_that_was_shown_is_told_by_the_next_report() {
    let mut bench = Bench::new().await;
    let above = id("above");
    bench.keep(above, id("parent"), 1).await;
    let child = bench.running(Some(above)).await.id;
    let report = StatusReport {
        is_untrusted: false,
        is_steps: false,
        marks: Default::default(),
        execution: child,
        status: workflow::orquesta::Status::Paused,
        result: None,
        at: now(),
        first: false,
        revision: 3,
    };
    bench.state.close().await;
    assert!(matches!(bench.host().report(id("below"), &report).await, Err(HostError(_))));
    assert_eq!(bench.read(child).await.unwrap().status, Status::Paused);
    bench.state = Bench::open(&bench.dir).await;
    for _ in 0..2 {
        bench.host().report(id("below"), &report).await.unwrap();
        let told = bench.state.inbox(above, 10).await.unwrap();
        assert_eq!(told.iter().map(|told| told.message.source).collect::<Vec<_>>(), [child]);
    }
}

/// An inquiry can be answered before its workflow was told of the question.
#[tokio::test]
async fn an_answer_says_that_there_was_a_question() {
    let bench = Bench::new().await;
    for (steps, has_waited) in [(vec![Status::Succeeded], false), (vec![Status::Pending, Status::Succeeded], true)] {
        let execution = bench.running(None).await.id;
        let end = |execution: &mut Execution, at: Timestamp| {
            for status in &steps {
                execution.transition_to(*status, at).unwrap();
            }
            Ok(true)
        };
        let ended = executions::update(&bench.services, execution, end).await.unwrap();
        let told: Value =
            serde_json::from_str(&super::notices::status_message(&bench.services, &ended, None, now()).body).unwrap();
        assert_eq!(told.get("has_waited").is_some(), has_waited, "{told}");
    }
}

/// A stored workflow continues, whatever happens to its first launches.
#[tokio::test(flavor = "multi_thread")]
async fn a_workflow_has_begun_though_its_launches_are_not_marked() {
    let bench = Bench::new().await;
    let execution = bench.running(None).await;
    let state = bench.state.clone();
    let close = move || tokio::task::block_in_place(|| Handle::current().block_on(state.close()));
    let bench = bench.on_each_request(close);
    let workflows = Workflows::new(&bench.services, bench.state.clone());
    let begin = Begin {
        id: execution.workflow_id(),
        execution: execution.id,
        document: Document::load("tasks:\n  a: {action: p.plain}\n").unwrap(),
        context: Object::new(),
        inputs: Object::new(),
        untrusted: Default::default(),
        has_secrets: false,
    };
    workflows.engine.begin(begin).await.unwrap();
    let state = Bench::open(&bench.dir).await;
    assert!(state.head(execution.workflow_id()).await.unwrap().is_some());
    assert!(!state.outbox(execution.workflow_id(), 10).await.unwrap().is_empty(), "a relay launches it again");
}

/// A task completes at each point at which reconciliation waits. The workflow takes its step at once, or later.
#[tokio::test]
async fn a_task_that_completes_during_reconciliation_needs_no_repair() {
    let bench = Bench::new().await;
    let services = &bench.services;
    let workflows = Workflows::new(services, bench.state.clone());
    for (polls, is_queued) in (0..30).flat_map(|polls| [(polls, false), (polls, true)]) {
        let execution = bench.running(None).await;
        let begin = Begin {
            id: execution.workflow_id(),
            execution: execution.id,
            document: Document::load("tasks:\n  a: {action: p.plain}\n  b: {action: p.plain}\n").unwrap(),
            context: Object::new(),
            inputs: Object::new(),
            untrusted: Default::default(),
            has_secrets: false,
        };
        workflows.engine.begin(begin).await.unwrap();
        executions::detach_from_runner(services, &execution).await.unwrap();
        let head = workflows.head(execution.id).await.unwrap().unwrap();
        let task = workflow::engine::awaited_executions(&*bench.state, &head).await.unwrap()[0];

        let mut step = Box::pin(futures::future::maybe_done(workflows.reconcile_step(execution.id)));
        let mut left = 0..polls;
        std::future::poll_fn(|context| left.next().map_or(Poll::Ready(()), |_| step.as_mut().poll(context))).await;

        let completed = Execution { status: Status::Succeeded, ..bench.read(task).await.unwrap() };
        let notice = super::notices::status_message(&bench.services, &completed, None, now());
        if is_queued {
            bench.state.deliver(head.id, &notice).await.unwrap();
        } else {
            workflows.deliver(head.id, notice).await.unwrap();
        }
        let complete = |task: &mut Execution, _| {
            task.status = Status::Succeeded;
            Ok(true)
        };
        executions::change_stored(services, task, None, None, complete).await.unwrap();

        step.as_mut().await;
        assert_eq!(step.as_mut().take_output(), Some(Ok(false)), "after {polls} polls, queued: {is_queued}");
    }
}

#[tokio::test]
async fn workflows_are_forgotten_with_the_execution_that_shows_them() {
    let bench = Bench::new().await;
    let workflows = Workflows::new(&bench.services, bench.state.clone());
    let (first, again) = (bench.running(None).await, bench.running(None).await);
    let workflow = first.workflow_id();
    // A re-run has taken the workflow over.
    bench.keep(workflow, again.id, 1_500).await;
    assert_eq!(workflows.delete_state(&first).await, Ok(false));
    assert!(bench.state.head(workflow).await.unwrap().is_some());
    let mut again = again.doc.clone();
    again.context.server.workflow_execution.set(workflow);
    assert_eq!(workflows.delete_state(&again).await, Ok(true), "there is more than is removed at once");
    assert_eq!(workflows.delete_state(&again).await, Ok(false));
    assert_eq!(bench.state.delete(workflow, 1).await, Ok(workflow_state::Deletion::Done), "nothing was left");
}

#[tokio::test]
async fn an_input_of_a_wrong_type_lacks_no_parameters() {
    let bench = Bench::new().await;
    let mut asking = an_action("noop", "asking");
    asking.parameters = Object::from_iter([("text".to_owned(), json!({"type": "string", "required": true}))]);
    bench.services.store.insert_fixture(&asking).await.unwrap();
    for (input, expected) in [("[{text: x}]", "syntax"), ("{}", "content")] {
        let text = format!("tasks:\n  a: {{action: p.asking, input: {input}}}\n");
        let (_, faults) = super::inspect::examine(&bench.services, text).await.unwrap().unwrap();
        assert_eq!(json!(faults[0].kind), expected, "{faults:?}");
        assert_eq!(faults.iter().any(|fault| fault.kind == WorkflowFaultKind::Content), expected == "content");
    }
}

#[tokio::test]
async fn inline_parameters_without_quotes_are_explained() {
    let bench = Bench::new().await;
    for (action, is_explained) in [("p.plain cmd=date", true), ("p.gone", false)] {
        let text = format!("tasks:\n  a: {{action: {action}}}\n");
        let (_, faults) = super::inspect::examine(&bench.services, text).await.unwrap().unwrap();
        let message = &faults[0].message;
        assert!(message.contains("is not registered in the database."), "{message}");
        assert_eq!(message.ends_with("Write inline parameters as name=\"value\"."), is_explained, "{message}");
    }
}

#[tokio::test]
async fn faults_of_mistral_calls_have_their_places() {
    let bench = Bench::new().await;
    let text = "version: '2.0'
name: p.flow
actions: {own: {base: p.gone}}
workflows:
  main:
    tasks:
      a: {action: own}
      b: {workflow: p.gone}
      c: {action: p.plain, input: {color: red}}
      d: {action: std.sleep}
";
    let file = super::inspect::examine_mistral(&bench.services, text.to_owned()).await.unwrap().unwrap();
    let places =
        |faults: &[WorkflowFault]| faults.iter().map(|fault| fault.spec_path.clone().unwrap()).collect::<Vec<_>>();
    assert_eq!(places(&file.errors), ["workflows.main.tasks.c.input.color"], "{file:?}");
    assert_eq!(places(&file.warnings), ["workflows.main.tasks.b.workflow", "actions.own.base"], "{file:?}");
}
