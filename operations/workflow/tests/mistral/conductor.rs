//! Plays the cases in `tests/cases/mistral`: each has a definition, the results of its actions, requests to the
//! workflow, and what is expected.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::path::Path;

use expr::{EmptyKeySource, FetchedKeys, KeyLookup, KeyRequest, KeySource};
use model::{Id, Object, Scope, Timestamp};
use serde::Deserialize;
use serde_json::{Value, json};
use workflow::engine::message::{MessageBody, Rerun, TaskRerun};
use workflow::engine::{ChildExecutionRequest, ControlOperation, Effect, StatusReport, Timer, WorkflowInstance as _};
use workflow::mistral::{Begin, Instance, Workbook, inspect, is_mistral};
use workflow::orquesta::{Env, Status};

const START: Timestamp = Timestamp::from_micros(1_700_000_000_000_000);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    definition: Value,
    #[serde(default)]
    workflow: Option<String>,
    #[serde(default)]
    target: Option<String>,
    #[serde(default)]
    inputs: Object,
    /// Results by task or item, in order; the last one is repeated. By default, an action returns its input.
    #[serde(default)]
    results: HashMap<String, Vec<Completion>>,
    #[serde(default)]
    requests: VecDeque<Request>,
    expected: Expected,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Completion {
    /// A status of executions, `unknown` for an action that doesn't exist, or `late` for one that succeeds when nothing
    /// else is left to do.
    #[serde(default)]
    status: Option<String>,
    #[serde(default)]
    result: Option<Value>,
}

/// Request to the workflow after a number of completed actions.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    after: usize,
    op: String,
    #[serde(default)]
    tasks: Vec<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Expected {
    /// Tasks and items in the order in which their actions are launched.
    launched: Vec<String>,
    status: Status,
    /// All statuses that are reported.
    #[serde(default)]
    statuses: Vec<Status>,
    /// Part of the result.
    #[serde(default)]
    result: Object,
    /// Duration of all delays.
    #[serde(default)]
    seconds: Option<u64>,
}

struct Player {
    instance: Instance,
    now: Timestamp,
    launched: Vec<String>,
    orders: VecDeque<ChildExecutionRequest>,
    late: VecDeque<ChildExecutionRequest>,
    /// Pending inquiries.
    pending: VecDeque<Id>,
    timers: BTreeMap<(Timestamp, u64), Timer>,
    statuses: Vec<Status>,
    result: Value,
    runs: HashMap<String, usize>,
    completions: usize,
}

fn name_of(order: &ChildExecutionRequest) -> String {
    order.item.map_or_else(|| order.task.clone(), |item| format!("{}[{item}]", order.task))
}

impl Player {
    fn new(case: &Case) -> Self {
        let begin = Begin {
            is_untrusted: false,
            marks: Default::default(),
            id: Id::of_content(b"workflow"),
            execution: Id::of_content(b"execution"),
            document: case.definition.clone(),
            workflow: case.workflow.clone().unwrap_or_else(|| "acme.flow".to_owned()),
            target: case.target.clone(),
            inputs: case.inputs.clone(),
            context: Object::new(),
            has_secrets: false,
        };
        let instance = Instance::start(begin, Env { keys: &EmptyKeySource, now: START });
        let mut player = Self {
            instance,
            now: START,
            launched: Vec::new(),
            orders: VecDeque::new(),
            late: VecDeque::new(),
            pending: VecDeque::new(),
            timers: BTreeMap::new(),
            statuses: Vec::new(),
            result: Value::Null,
            runs: HashMap::new(),
            completions: 0,
        };
        player.take_effects();
        player
    }

    fn take_effects(&mut self) {
        for effect in self.instance.effects.take() {
            match effect {
                Effect::Launch(order) => {
                    self.launched.push(name_of(&order));
                    self.orders.push_back(order);
                }
                Effect::Report(report) => {
                    self.statuses.push(report.status);
                    self.result = report.result.unwrap_or_default().into_value();
                }
                Effect::Timer(timer) => {
                    self.timers.insert((timer.due, timer.number), timer);
                }
                Effect::Control(_) | Effect::Note(..) => {}
            }
        }
    }

    fn send(&mut self, source: Id, body: MessageBody) {
        // Lookup tables and plans are computed again, as after loading the workflow.
        self.instance.restore();
        self.instance.handle_message(source, body, Env { keys: &EmptyKeySource, now: self.now });
        self.take_effects();
    }

    fn complete(&mut self, order: &ChildExecutionRequest, case: &Case) {
        let name = name_of(order);
        let run = self.runs.entry(name.clone()).or_default();
        let results = case.results.get(&name).map(Vec::as_slice).unwrap_or_default();
        let completion = results.get(*run).or(results.last());
        *run += 1;
        let status = completion.and_then(|completion| completion.status.as_deref()).unwrap_or("succeeded");
        if status == "unknown" {
            let reason = format!("Action \"{}\" cannot be found.", order.action);
            return self.send(order.id, MessageBody::Refused { reason, known: false });
        }
        if status == "late" && !self.late.iter().any(|late| late.id == order.id) {
            return self.late.push_back(order.clone());
        }
        let status = Status::parse(status).unwrap_or(Status::Succeeded);
        let result = completion.and_then(|completion| completion.result.clone());
        let result = result.unwrap_or_else(|| order.input.to_value());
        if status == Status::Pending {
            self.pending.push_back(order.id);
        } else {
            self.completions += 1;
        }
        let result = status.is_completed().then(|| result.into());
        self.send(order.id, MessageBody::Status { status, result, has_waited: false, obstacle: None });
    }

    fn request(&mut self, request: &Request) {
        let source = Id::of_content(b"request");
        let control = |operation| MessageBody::Control {
            operation,
            is_explicit: true,
            is_forced: false,
            is_timeout: false,
            is_by_policy: false,
        };
        match request.op.as_str() {
            "pause" => self.send(source, control(ControlOperation::Pause)),
            "resume" => self.send(source, control(ControlOperation::Resume)),
            "cancel" => self.send(source, control(ControlOperation::Cancel)),
            "respond" => {
                let inquiry = self.pending.pop_front().unwrap();
                let result = Some(json!({"response": {}}).into());
                self.send(
                    inquiry,
                    MessageBody::Status { status: Status::Succeeded, result, has_waited: true, obstacle: None },
                );
            }
            "rerun" => {
                let tasks = request.tasks.iter();
                let tasks = tasks
                    .map(|task| TaskRerun { task: task.clone(), route: 0, reset_items: false, ..Default::default() })
                    .collect();
                let rerun = Rerun { tasks: Some(tasks), ..Rerun::default() };
                self.send(source, MessageBody::Rerun { execution: source, rerun });
            }
            other => panic!("unknown request {other}"),
        }
    }

    /// Completes actions in the order of their launch, then lets time pass, then completes late actions.
    fn play(&mut self, case: &mut Case) {
        loop {
            let is_due = case.requests.front().is_some_and(|request| request.after == self.completions);
            if let Some(request) = is_due.then(|| case.requests.pop_front()).flatten() {
                self.request(&request);
            } else if let Some(order) = self.orders.pop_front() {
                self.complete(&order, case);
            } else if let Some(((due, _), timer)) = self.timers.pop_first() {
                if self.instance.status() != Status::Running || self.is_outdated(&timer) {
                    continue;
                }
                self.now = due;
                self.send(Id::of_content(b"timer"), MessageBody::Timer { task: timer.task, number: timer.number });
            } else if let Some(order) = self.late.front().cloned() {
                self.complete(&order, case);
                self.late.pop_front();
            } else {
                return;
            }
        }
    }

    fn is_outdated(&self, timer: &Timer) -> bool {
        let task = &self.instance.tasks[timer.task as usize];
        task.timer != Some(timer.number) && task.timeout != Some(timer.number)
    }
}

/// Starts a workflow with these tasks.
fn start(tasks: &Value, keys: &dyn KeySource) -> Instance {
    let begin = Begin {
        is_untrusted: false,
        marks: Default::default(),
        id: Id::of_content(b"workflow"),
        execution: Id::of_content(b"execution"),
        document: json!({"version": "2.0", "acme.flow": {"tasks": tasks}}),
        workflow: "acme.flow".to_owned(),
        target: None,
        inputs: Object::new(),
        context: Object::new(),
        has_secrets: false,
    };
    Instance::start(begin, Env { keys, now: START })
}

fn cases() -> Vec<(String, Case)> {
    let folder = Path::new("tests/cases/mistral");
    let mut cases = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        let content = pycompat::yaml::load(&std::fs::read_to_string(&path).unwrap()).unwrap();
        cases.push((name.clone(), serde_json::from_value(content).unwrap_or_else(|error| panic!("{name}: {error}"))));
    }
    cases.sort_by(|(one, _), (other, _)| one.cmp(other));
    cases
}

#[test]
fn cases_proceed_as_expected() {
    let mut wrong = Vec::new();
    for (name, mut case) in cases() {
        let mut differ = |what: &str, found: Value, expected: Value| {
            if found != expected {
                wrong.push(format!("{name}: {what} is {found}, not {expected}"));
            }
        };
        assert!(is_mistral(&case.definition), "{name}");
        differ("the inspection", json!(inspect(&case.definition)), json!([]));
        let mut player = Player::new(&case);
        player.play(&mut case);
        let expected = &case.expected;
        differ("what is launched", json!(player.launched), json!(expected.launched));
        differ("the status", json!(player.statuses.last()), json!(expected.status));
        if !expected.statuses.is_empty() {
            differ("the list of statuses", json!(player.statuses), json!(expected.statuses));
        }
        for (key, value) in &expected.result {
            differ(key, player.result[key].clone(), value.clone());
        }
        if let Some(seconds) = expected.seconds {
            let passed = player.now.saturating_duration_since(START);
            differ("the duration", json!(passed.as_secs()), json!(seconds));
        }
    }
    assert!(wrong.is_empty(), "{} differences:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn result_has_only_tasks_of_the_main_workflow() {
    let (_, mut case) = cases().into_iter().find(|(name, _)| name == "workbook").unwrap();
    let mut player = Player::new(&case);
    player.play(&mut case);
    let tasks = player.result["tasks"].as_array().unwrap();
    assert_eq!(tasks.iter().map(|task| &task["name"]).collect::<Vec<_>>(), ["all"]);
}

/// Returns the last report of a step, which must have one.
fn last_report(instance: &mut Instance) -> StatusReport {
    let mut effects = instance.effects.take().into_iter().rev();
    effects.find_map(|effect| if let Effect::Report(report) = effect { Some(report) } else { None }).unwrap()
}

/// Sends the status of a task's execution.
fn send_status(instance: &mut Instance, task: &str, status: Status) {
    let mut running = instance.running.iter();
    let (id, _) = running.find(|(_, running)| &*instance.tasks[running.caller.task as usize].id == task).unwrap();
    let body = MessageBody::Status { status, result: None, has_waited: false, obstacle: None };
    instance.handle_message(*id, body, Env { keys: &EmptyKeySource, now: START });
}

#[test]
fn paused_workflow_lists_its_tasks() {
    let ask = json!({"action": "core.ask"});
    let mut instance = start(&json!({"a": {"on-success": ["b", "c"]}, "b": ask, "c": ask}), &EmptyKeySource);
    send_status(&mut instance, "b", Status::Pending);
    for (task, status, expected) in [
        ("c", Status::Pending, json!(["PAUSED", ["SUCCESS", "PAUSED", "PAUSED"]])),
        ("b", Status::Succeeded, json!(["PAUSED", ["SUCCESS", "SUCCESS", "PAUSED"]])),
        ("c", Status::Running, json!(["RUNNING", ["SUCCESS", "SUCCESS", "RUNNING"]])),
    ] {
        send_status(&mut instance, task, status);
        let result = last_report(&mut instance).result.unwrap().into_value();
        let states: Vec<&Value> = result["tasks"].as_array().unwrap().iter().map(|task| &task["state"]).collect();
        assert_eq!(json!([result["extra"]["state"], states]), expected);
    }
}

#[test]
fn canceling_child_workflow_cancels_all_branches() {
    let run = json!({"action": "acme.run", "on-complete": ["later"]});
    let mut instance = start(&json!({"child": run, "other": run, "later": {"action": "acme.run"}}), &EmptyKeySource);
    send_status(&mut instance, "child", Status::Canceling);
    assert_eq!(last_report(&mut instance).status, Status::Canceling);
    send_status(&mut instance, "other", Status::Succeeded);
    send_status(&mut instance, "child", Status::Canceled);
    assert_eq!((last_report(&mut instance).status, instance.effects.launches), (Status::Canceled, 2));
}

#[test]
fn canceling_child_workflow_after_its_timeout_changes_nothing() {
    let child = json!({"action": "acme.run", "timeout": 1, "on-error": ["other"]});
    let mut instance = start(&json!({"child": child, "other": {"action": "acme.run"}}), &EmptyKeySource);
    let timer = MessageBody::Timer { task: 0, number: 0 };
    instance.handle_message(Id::of_content(b"timer"), timer, Env { keys: &EmptyKeySource, now: START });
    send_status(&mut instance, "child", Status::Canceling);
    send_status(&mut instance, "child", Status::Canceled);
    send_status(&mut instance, "other", Status::Succeeded);
    assert_eq!(last_report(&mut instance).status, Status::Succeeded);
}

#[test]
fn inquiry_that_waits_after_a_cancellation_is_canceled() {
    let (_, case) = cases().into_iter().find(|(name, _)| name == "inquiry").unwrap();
    let mut player = Player::new(&case);
    let inquiry = player.orders.iter().find(|order| order.task == "ask").unwrap().id;
    let env = Env { keys: &EmptyKeySource, now: player.now };
    let cancel = MessageBody::Control {
        operation: ControlOperation::Cancel,
        is_explicit: true,
        is_forced: false,
        is_timeout: false,
        is_by_policy: false,
    };
    player.instance.handle_message(Id::of_content(b"request"), cancel, env);
    player.instance.effects.take();
    let waits = MessageBody::Status { status: Status::Pending, result: None, has_waited: false, obstacle: None };
    player.instance.handle_message(inquiry, waits, env);
    let effects = player.instance.effects.take();
    let cancels = |effect: &Effect| matches!(effect, Effect::Control(request) if request.executions == [inquiry]);
    assert!(effects.iter().any(cancels), "{effects:?}");
}

#[test]
fn inquiry_is_canceled_when_its_task_times_out() {
    let ask = json!({"action": "core.ask", "timeout": 60, "on-error": ["give_up"]});
    let mut instance = start(&json!({"ask": ask, "give_up": {"action": "acme.run"}}), &EmptyKeySource);
    let env = Env { keys: &EmptyKeySource, now: START };
    let inquiry = *instance.running.keys().next().unwrap();
    let effects = instance.effects.take();
    let timer = effects.iter().find_map(|effect| if let Effect::Timer(timer) = effect { Some(*timer) } else { None });
    let Timer { task, number, .. } = timer.unwrap();
    let told = |status| MessageBody::Status { status, result: None, has_waited: false, obstacle: None };
    instance.handle_message(inquiry, told(Status::Pending), env);
    instance.effects.take();
    instance.handle_message(Id::of_content(b"timer"), MessageBody::Timer { task, number }, env);
    let effects = instance.effects.take();
    let cancels = |effect: &Effect| matches!(effect, Effect::Control(request) if request.executions == [inquiry]);
    assert!(effects.iter().any(cancels), "{effects:?}");
    instance.handle_message(inquiry, told(Status::Canceled), env);
    let effects = instance.effects.take();
    let follows = |effect: &Effect| matches!(effect, Effect::Launch(order) if order.task == "give_up");
    assert!(effects.iter().any(follows), "{effects:?}");
}

/// Any node may go on with a workflow, and then evaluates the lists again.
#[test]
fn items_that_are_no_longer_in_the_list_fail_the_task() {
    let items = "host in <% st2kv('system.hosts').split(',') %>";
    let task = json!({"with-items": items, "concurrency": 1, "action": "acme.run"});
    let stored = |value: &str| {
        let request = KeyRequest { scope: Scope::System, name: "hosts".to_owned() };
        let mut keys = FetchedKeys::default();
        keys.extend([(request, KeyLookup::Value { value: value.to_owned(), secret: false })]);
        keys
    };
    let mut instance = start(&json!({"a": task}), &stored("a,b"));
    let first = *instance.running.keys().next().unwrap();
    instance.restore();
    let succeeded = MessageBody::Status { status: Status::Succeeded, result: None, has_waited: false, obstacle: None };
    instance.handle_message(first, succeeded, Env { keys: &stored("a"), now: START });
    assert_eq!(instance.status(), Status::Failed);
}

#[test]
fn examples_have_no_faults() {
    let folder = Path::new("../../packs/examples/actions/workflows");
    for name in ["basic", "branching", "error-handling", "join", "repeat", "reverse", "workbook"] {
        let text = std::fs::read_to_string(folder.join(format!("mistral-{name}.yaml"))).unwrap();
        let document = pycompat::yaml::load(&text).unwrap();
        let faults = inspect(&document);
        assert!(faults.is_empty(), "{name}: {faults:#?}");
        let reference = format!("examples.mistral-{name}");
        let main = format!("{reference}.main");
        assert!(Workbook::read(&document).main(&reference, Some(main.as_str())).is_ok(), "{name}");
    }
}

#[test]
fn inspection_names_places() {
    let text = r#"
version: '2.0'
acme.flow:
  input: {a: 1}
  tasks:
    one:
      action: std.javascript
      with-items: "<% $.list %>"
      on-success: [lost]
      retry: {count: 3}
      color: red
    two: {workflow: nowhere, publish: {x: "<% $. %>"}}
    three: {join: 2, on-success: [two]}
    four: {action: acme.run, with-items: [" in <% $ %>", "x in <% $ %>"]}
    five: {action: std.echo output=1 color="red"}
    six: {on-success: {publish: {branch: {x: 1}, global: {y: 2}, atomic: {z: 3}}, next: [lost]}}
"#;
    let faults = inspect(&pycompat::yaml::load(text).unwrap());
    let mut places: Vec<&str> = faults.iter().filter_map(|fault| fault.spec_path.as_deref()).collect();
    places.sort_unstable();
    let tasks = "acme.flow.tasks";
    let expected = [
        "acme.flow.input".to_owned(),
        format!("{tasks}.five.input.color"),
        format!("{tasks}.four.with-items[0]"),
        format!("{tasks}.one"),
        format!("{tasks}.one.action"),
        format!("{tasks}.one.on-success"),
        format!("{tasks}.one.retry"),
        format!("{tasks}.one.with-items"),
        format!("{tasks}.six.on-success"),
        format!("{tasks}.six.on-success.publish.atomic"),
        format!("{tasks}.three.join"),
        format!("{tasks}.two.publish.x"),
        format!("{tasks}.two.workflow"),
    ];
    assert_eq!(places, expected, "{faults:#?}");
}

#[test]
fn inspection_checks_ad_hoc_actions() {
    let document = json!({
        "version": "2.0",
        "name": "acme.flow",
        "actions": {
            "script": {"base": "std.js"},
            "mail": {"base": "std.email", "base-input": {"subject": "x", "bcc_addrs": []}},
        },
        "workflows": {"main": {"tasks": {"a": {"action": "script"}}}},
    });
    let places: Vec<Option<String>> = inspect(&document).into_iter().map(|fault| fault.spec_path).collect();
    assert_eq!(
        places,
        ["actions.mail.base-input.bcc_addrs", "actions.script.base"].map(|place| Some(place.to_owned()))
    );
}

#[test]
fn orquesta_workflow_isnt_mistral() {
    assert!(!is_mistral(&json!({"version": 1.0, "tasks": {}})));
    assert!(is_mistral(&json!({"version": "2.0", "acme.flow": {}})));
    assert!(is_mistral(&json!({"version": 2.0, "workflows": {}})));
}
