use expr::{EmptyKeySource, FetchedKeys};
use model::{Id, Object, Timestamp};
use serde_json::{Value, json};

use super::{Begin, Chain, Definition};
use crate::engine::message::MessageBody;
use crate::engine::{ChildExecutionRequest, ControlOperation, Effect, StatusReport, WorkflowInstance as _};
use crate::orquesta::{Env, Status};

const NOW: Timestamp = Timestamp::from_micros(1_700_000_000_000_000);
const ENV: Env<'static> = Env { keys: &EmptyKeySource, now: NOW };

fn object(value: Value) -> Object {
    let Value::Object(fields) = value else { panic!("no mapping: {value}") };
    fields
}

/// Chain under test with its effects.
struct Bench {
    chain: Chain,
    orders: Vec<ChildExecutionRequest>,
    reports: Vec<StatusReport>,
    control_requests: Vec<ControlOperation>,
}

impl Bench {
    fn with(begin: Begin) -> Self {
        let mut bench = Self {
            chain: Chain::start(begin, ENV),
            orders: Vec::new(),
            reports: Vec::new(),
            control_requests: Vec::new(),
        };
        bench.take_effects();
        bench
    }

    fn new(definition: Value, parameters: Value) -> Self {
        Self::with(begin(definition, parameters))
    }

    fn take_effects(&mut self) {
        for effect in self.chain.effects.take() {
            match effect {
                Effect::Launch(order) => self.orders.push(order),
                Effect::Report(report) => self.reports.push(report),
                Effect::Control(request) => self.control_requests.push(request.operation),
                Effect::Timer(_) | Effect::Note(..) => {}
            }
        }
    }

    fn take(&mut self, content: MessageBody) {
        let source = self.orders.last().map_or_else(|| Id::of_content(b"x"), |order| order.id);
        self.chain.handle_message(source, content, ENV);
        self.take_effects();
    }

    fn ends(&mut self, status: Status, result: Value) {
        self.take(MessageBody::Status { status, result: Some(result.into()), has_waited: false, obstacle: None });
    }

    fn control(&mut self, operation: ControlOperation) {
        self.take(MessageBody::Control {
            operation,
            is_explicit: true,
            is_forced: false,
            is_timeout: false,
            is_by_policy: false,
        });
    }

    fn names(&self) -> Vec<&str> {
        self.orders.iter().map(|order| order.task.as_str()).collect()
    }

    fn result(&self) -> &Value {
        self.reports.last().unwrap().result.as_ref().unwrap().as_parsed().unwrap()
    }
}

fn begin(definition: Value, parameters: Value) -> Begin {
    Begin {
        id: Id::of_content(b"workflow"),
        execution: Id::of_content(b"execution"),
        definition: Definition::read(definition).unwrap(),
        parameters: object(parameters),
        context: object(json!({"user": "ana"})),
        parent: object(json!({"execution_id": "e1", "user": "ana"})),
        config: object(json!({"host": "h1"})),
        has_limited_authors: false,
        requires_keys: false,
        display_published: true,
        skip_notify: vec!["b".to_owned()],
        notify: Some(json!({"on-complete": {"routes": ["r"]}})),
        untrusted: [].into(),
        marks: Default::default(),
        has_secrets: false,
    }
}

fn two() -> Value {
    json!({
        "vars": {"base": "{{ n }}0"},
        "chain": [
            {"name": "a", "ref": "x.a", "parameters": {"v": "{{ base }}", "e": "{{ action_context.parent.execution_id }}",
             "c": "{{ config_context.host }}"}, "publish": {"got": "{{ a.result }}"}, "on-success": "b", "on-failure": "c"},
            {"name": "b", "ref": "x.b", "parameters": {"v": ["{{ got }}", 1]}, "notify": {"on-failure": {"routes": []}}},
            {"name": "c", "ref": "x.c"},
        ],
    })
}

#[test]
fn one_after_the_other() {
    let mut bench = Bench::new(two(), json!({"n": 4}));
    assert_eq!(bench.chain.status, Status::Running);
    assert_eq!(bench.orders[0].input, json!({"v": "40", "e": "e1", "c": "h1"}));
    assert_eq!(bench.orders[0].chain.as_ref().unwrap().notify, Some(json!({"on-complete": {"routes": ["r"]}})));
    bench.ends(Status::Running, Value::Null);
    bench.ends(Status::Succeeded, json!({"result": 7}));
    assert_eq!(bench.orders[1].input, json!({"v": ["7", 1]}));
    assert_eq!(bench.orders[1].chain.as_ref().unwrap().notify, None, "skipped");
    bench.ends(Status::Succeeded, json!({"result": 8}));
    assert_eq!(bench.names(), ["a", "b"]);
    assert_eq!(bench.chain.status, Status::Succeeded);
    let result = bench.result();
    assert_eq!(result["published"], json!({"got": "7"}));
    assert_eq!(result["tasks"][1]["name"], "b");
    assert_eq!(result["tasks"][1]["state"], "succeeded");
    assert_eq!(result["tasks"][0]["result"], json!({"result": 7}));
    assert!(result.get("error").is_none());
}

#[test]
fn failures_are_handled_or_end_it() {
    let mut handled = Bench::new(two(), json!({"n": 4}));
    handled.ends(Status::Timeout, json!({"result": "late"}));
    assert_eq!(handled.names(), ["a", "c"]);
    handled.ends(Status::Succeeded, json!({}));
    assert_eq!(handled.chain.status, Status::Succeeded);
    let end_of = |status| {
        let mut bench = Bench::new(json!({"chain": [{"name": "a", "ref": "x.a"}]}), json!({}));
        bench.ends(status, json!({}));
        bench.chain.status
    };
    assert_eq!(end_of(Status::Failed), Status::Failed);
    assert_eq!(end_of(Status::Abandoned), Status::Failed);
    assert_eq!(end_of(Status::Timeout), Status::Timeout);
    assert_eq!(end_of(Status::Canceled), Status::Canceled);
}

#[test]
fn failed_chain_names_the_cause() {
    let node = |more: Value| {
        let mut node = json!({"name": "a", "ref": "x.a"});
        node.as_object_mut().unwrap().extend(object(more));
        json!({"chain": [node]})
    };
    let error = |bench: &Bench| bench.result()["error"].as_str().unwrap().to_owned();
    let vars = Bench::new(json!({"vars": {"v": "{{ no }}"}, "chain": [{"name": "a", "ref": "x.a"}]}), json!({}));
    assert!(error(&vars).starts_with("Failed initializing ``vars`` in chain. "), "{}", error(&vars));
    let bad = Bench::new(node(json!({"parameters": {"p": "{{ no }}"}})), json!({}));
    assert!(
        error(&bad).starts_with(
            "Failed to run task \"a\". Parameter rendering failed.. Failed rendering value for action parameter \"p\" \
             in task \"a\" (template string={{ no }}): "
        ),
        "{}",
        error(&bad)
    );
    let mut unknown = Bench::new(node(json!({"on-failure": "a"})), json!({}));
    unknown.take(MessageBody::Refused { reason: "no".to_owned(), known: false });
    assert_eq!(
        error(&unknown),
        "Failed to run task \"a\". Action with reference \"x.a\" doesn't exist.. Task :: a - Action with ref x.a not \
         registered."
    );
    let mut refused = Bench::new(two(), json!({"n": 1}));
    refused.take(MessageBody::Refused { reason: "bad parameter".to_owned(), known: true });
    assert_eq!(refused.names(), ["a", "c"], "it has nothing to publish, and failed");
    let mut lost = Bench::new(node(json!({"on-success": "{{ x }}"})), json!({}));
    lost.ends(Status::Succeeded, json!({}));
    assert_eq!(error(&lost), "Failed to get next node \"{{ x }}\".. Unable to find node with name \"{{ x }}\".");
    assert_eq!(Bench::new(json!({"chain": []}), json!({})).chain.status, Status::Failed);
}

#[test]
fn paused_between_nodes_and_resumed() {
    let mut bench = Bench::new(two(), json!({"n": 1}));
    bench.control(ControlOperation::Pause);
    assert_eq!((bench.chain.status, bench.control_requests.len()), (Status::Pausing, 1));
    bench.ends(Status::Succeeded, json!({"result": 1}));
    assert_eq!((bench.chain.status, bench.orders.len()), (Status::Paused, 1));
    bench.control(ControlOperation::Resume);
    assert_eq!((bench.chain.status, bench.names()), (Status::Running, vec!["a", "b"]));
    bench.control(ControlOperation::Cancel);
    assert_eq!(bench.chain.status, Status::Canceling);
    bench.ends(Status::Succeeded, json!({}));
    assert_eq!(bench.chain.status, Status::Canceled);
    let shown: Vec<_> = bench.reports.iter().map(|report| report.status).collect();
    let all = [Status::Running, Status::Pausing, Status::Paused, Status::Running, Status::Canceling, Status::Canceled];
    assert_eq!(shown, all);
}

#[test]
fn a_child_that_waits_pauses_it() {
    let mut bench = Bench::new(two(), json!({"n": 1}));
    bench.ends(Status::Pending, Value::Null);
    assert_eq!(bench.chain.status, Status::Paused);
    bench.control(ControlOperation::Resume);
    assert_eq!(bench.chain.status, Status::Paused, "there is no answer yet");
    bench.ends(Status::Succeeded, json!({"result": 1}));
    assert_eq!((bench.chain.status, bench.names()), (Status::Running, vec!["a", "b"]), "nothing holds it up any more");
    bench.ends(Status::Paused, Value::Null);
    bench.control(ControlOperation::Resume);
    assert_eq!((bench.chain.status, &bench.control_requests[..]), (Status::Running, &[ControlOperation::Resume][..]));
    // The response may arrive while a resume is in progress.
    let mut other = Bench::new(two(), json!({"n": 1}));
    other.ends(Status::Paused, Value::Null);
    other.control(ControlOperation::Resume);
    other.ends(Status::Succeeded, json!({"result": 1}));
    assert_eq!(other.names(), ["a", "b"]);
}

#[test]
fn inquiry_that_waits_after_a_cancellation_is_canceled() {
    let mut bench = Bench::new(asking(), json!({}));
    bench.control(ControlOperation::Cancel);
    assert_eq!(bench.control_requests.len(), 1, "the action runs, and may finish");
    bench.ends(Status::Pending, Value::Null);
    assert_eq!(bench.control_requests, [ControlOperation::Cancel; 2]);
    bench.ends(Status::Canceled, Value::Null);
    assert_eq!(bench.chain.status, Status::Canceled);
}

/// Returns a chain with an inquiry whose response is read in both ways.
fn asking() -> Value {
    let read = json!({"long": "{{ ask.result.response.go }}", "short": "{{ ask.response.go }}"});
    json!({"chain": [
        {"name": "ask", "ref": "core.ask", "publish": {"go": "{{ ask.result.response.go }}"}, "on-success": "then"},
        {"name": "then", "ref": "x.a", "parameters": read},
    ]})
}

#[test]
fn responded_inquiry_has_result_under_result() {
    let answered = json!({"route": "", "response": {"go": "on"}});
    let mut bench = Bench::new(asking(), json!({}));
    bench.ends(Status::Pending, Value::Null);
    bench.ends(Status::Succeeded, answered.clone());
    assert_eq!(bench.orders[1].input, json!({"long": "on", "short": "on"}));
    bench.ends(Status::Succeeded, json!({}));
    assert_eq!(bench.result()["published"], json!({"go": "on"}));
    assert_eq!(bench.result()["tasks"][0]["result"], answered, "shown as it is");

    let parameters = json!({"v": "{{ sub.result.output.x }}{{ sub.output.x }}"});
    let above = json!({"chain": [
        {"name": "sub", "ref": "x.sub", "on-success": "then"},
        {"name": "then", "ref": "x.a", "parameters": parameters},
    ]});
    let mut above = Bench::new(above, json!({}));
    for status in [Status::Running, Status::Paused, Status::Running] {
        above.ends(status, Value::Null);
    }
    above.ends(Status::Succeeded, json!({"output": {"x": 1}}));
    assert_eq!(above.orders[1].input, json!({"v": "11"}));
}

#[test]
fn an_answer_may_come_before_the_question_is_known() {
    let mut bench = Bench::new(asking(), json!({}));
    let result = Some(json!({"response": {"go": "on"}}).into());
    bench.take(MessageBody::Status { status: Status::Succeeded, result, has_waited: true, obstacle: None });
    assert_eq!(bench.orders[1].input, json!({"long": "on", "short": "on"}));
}

#[test]
fn a_chain_of_an_earlier_version_continues_with_its_answer() {
    let mut bench = Bench::new(asking(), json!({}));
    bench.ends(Status::Pending, Value::Null);
    let mut stored = serde_json::to_value(&bench.chain.current).unwrap();
    stored.as_object_mut().unwrap().remove("has_waited").unwrap();
    bench.chain.current = serde_json::from_value(stored).unwrap();
    bench.ends(Status::Succeeded, json!({"response": {"go": "on"}}));
    assert_eq!(bench.orders[1].input, json!({"long": "on", "short": "on"}));
}

#[test]
fn results_of_others_and_of_the_past_are_dropped() {
    let mut bench = Bench::new(two(), json!({"n": 1}));
    let first = bench.orders[0].id;
    bench.ends(Status::Succeeded, json!({"result": 1}));
    let content = MessageBody::Status { status: Status::Failed, result: None, has_waited: false, obstacle: None };
    bench.chain.handle_message(first, content, ENV);
    assert_eq!(bench.chain.effects.take(), []);
    assert_eq!(bench.names(), ["a", "b"]);
}

#[test]
fn oversized_chain_state_fails_with_reason_only() {
    let mut bench = Bench::new(two(), json!({"n": 4}));
    bench.ends(Status::Succeeded, json!({"result": 7}));
    bench.chain.fail(
        Id::of_content(b"x"),
        &MessageBody::Control {
            operation: ControlOperation::Pause,
            is_explicit: true,
            is_forced: false,
            is_timeout: false,
            is_by_policy: false,
        },
        "too large",
        NOW,
    );
    bench.take_effects();
    assert_eq!(bench.reports.last().unwrap().status, Status::Failed);
    assert_eq!(*bench.result(), json!({"tasks": [], "error": "too large", "traceback": "too large"}));
    // The result of the last execution arrives too late.
    let reports = bench.reports.len();
    bench.ends(Status::Succeeded, json!(1));
    assert_eq!(bench.reports.len(), reports);
}

#[test]
fn keys_are_asked_for() {
    let definition = json!({"chain": [{"name": "a", "ref": "x.a", "parameters": {"p": "{{ st2kv.system.k }}"}}]});
    let keys = FetchedKeys::default();
    Chain::start(begin(definition, json!({})), Env { keys: &keys, now: NOW });
    assert_eq!(keys.take_missing().len(), 1);
}
