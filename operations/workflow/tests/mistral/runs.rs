//! Runs a workflow of either language with the same simulated actions.

use std::collections::{HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use expr::{DecryptError, KeyLookup, KeyRequest, KeySource};
use model::{Id, Object, Timestamp};
use serde_json::{Value, json};
use workflow::engine::message::MessageBody;
use workflow::engine::{self, Effect, OrquestaInstance, WorkflowInstance};
use workflow::mistral::{self, Workbook};
use workflow::orquesta::{self, Definition, Document, Env, Program, Status};

pub const ENV: Env<'static> = Env { keys: &Datastore, now: Timestamp::from_micros(1_700_000_000_000_000) };
const MAX_STEPS: usize = 5_000;

/// Datastore in which each key that doesn't begin with `absent` has its name as its value.
#[derive(Debug)]
struct Datastore;

impl KeySource for Datastore {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        if request.name.starts_with("absent") {
            return KeyLookup::Absent;
        }
        KeyLookup::Value { value: request.name.clone(), secret: false }
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::NoKey)
    }
}

/// All that a translation has to preserve.
#[derive(Debug, PartialEq)]
pub struct Run {
    pub status: Status,
    /// Actions with their parameters, sorted.
    pub actions: Vec<String>,
    /// Null unless the workflow has succeeded.
    pub output: Value,
}

/// Starts the workflow `acme.flow`.
pub fn start_mistral(document: &Value) -> mistral::Instance {
    let begin = mistral::Begin {
        is_untrusted: false,
        marks: Default::default(),
        id: Id::of_content(b"workflow"),
        execution: Id::of_content(b"execution"),
        document: document.clone(),
        workflow: "acme.flow".to_owned(),
        target: None,
        inputs: Object::new(),
        context: Object::new(),
        has_secrets: false,
    };
    mistral::Instance::start(begin, ENV)
}

/// Runs the workflow `acme.flow`. With a seed, some actions fail.
pub fn run_mistral(document: &Value, seed: Option<u64>) -> Run {
    let mut run = play(&mut start_mistral(document), seed);
    if let Value::Object(result) = &mut run.output {
        let output = &Workbook::read(document).workflows["acme.flow"].output;
        result.retain(|name, _| output.contains_key(name));
    }
    run
}

/// Like [`run_mistral`]. A workflow that doesn't pass inspection fails.
pub fn run_orquesta(definition: &Value, seed: Option<u64>) -> Run {
    let document = Document::from_value(definition.clone()).unwrap();
    if !orquesta::inspect(&document, &["st2", "parent"]).is_empty() {
        return Run { status: Status::Failed, actions: Vec::new(), output: Value::Null };
    }
    let run = play(&mut start_orquesta(document), seed);
    Run { output: run.output["output"].clone(), ..run }
}

pub fn start_orquesta(document: Document) -> OrquestaInstance {
    let program = Arc::new(Program::new(Definition::read(&document)));
    let begin = engine::Begin {
        id: Id::of_content(b"workflow"),
        execution: Id::of_content(b"execution"),
        document,
        context: ["st2", "parent"].into_iter().map(|name| (name.to_owned(), json!({"user": "ana"}))).collect(),
        inputs: Object::new(),
        untrusted: Default::default(),
        has_secrets: false,
    };
    OrquestaInstance::start(&begin, program, ENV)
}

/// Answers the requests of a workflow in their order. The outcome of an action depends on the seed, on its parameters, and
/// on how often it has run with them.
fn play(instance: &mut dyn WorkflowInstance, seed: Option<u64>) -> Run {
    let (mut messages, mut actions, mut result) = (VecDeque::new(), Vec::new(), None);
    let mut attempts = HashMap::<String, u32>::new();
    for _ in 0..MAX_STEPS {
        for effect in instance.effects().take() {
            match effect {
                Effect::Launch(order) => {
                    // Templates in parameters are rendered when the execution is requested.
                    let context = expr::Context { vars: &Object::new(), keys: &Datastore };
                    let mut input =
                        expr::render(&order.input.value(), &context).unwrap_or_else(|_| order.input.to_value());
                    if input.is_null() {
                        input = json!({});
                    }
                    input.sort_all_objects();
                    let action = format!("{} {input}", order.action);
                    let attempt = attempts.entry(action.clone()).or_default();
                    *attempt += 1;
                    let mut hasher = DefaultHasher::new();
                    (seed, &action, *attempt).hash(&mut hasher);
                    let hash = hasher.finish();
                    let status =
                        if seed.is_some() && hash.is_multiple_of(4) { Status::Failed } else { Status::Succeeded };
                    let result =
                        Some(json!({"n": hash / 4 % 4, "map": {format!("k{}", hash / 16 % 3): 1}, "input": input}));
                    messages.push_back((
                        order.id,
                        MessageBody::Status {
                            status,
                            result: result.map(model::Json::from),
                            has_waited: false,
                            obstacle: None,
                        },
                    ));
                    actions.push(action);
                }
                Effect::Timer(timer) => {
                    let body = MessageBody::Timer { task: timer.task, number: timer.number };
                    messages.push_back((Id::of_content(b"timer"), body));
                }
                Effect::Report(report) => result = report.result.map(model::Json::into_value),
                Effect::Control(_) | Effect::Note(..) => {}
            }
        }
        let Some((source, body)) = messages.pop_front() else { break };
        instance.handle_message(source, body, ENV);
    }
    actions.sort();
    let status = instance.status();
    Run { status, actions, output: result.filter(|_| status == Status::Succeeded).unwrap_or_default() }
}
