//! Reads the steps of a file, and reports wrong keys and values.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use expr::workflow::steps::{is_template, single_expression};
use model::runner::ReadStreams;
use model::{Object, shorten, suggest};
use serde_json::Value;

use super::other_tools::{self, Level};
use super::{FIELDS, Fault, is_full};
use crate::orquesta::spec::quantities::{self, Batches, Expected, ItemCount};
use crate::orquesta::{COMMANDS, CleanupSection};

const KINDS: [&str; 4] = ["run", "action", "approve", "steps"];
const SCRIPT_KEYS: [&str; 6] = ["host", "sudo", "secret", "env", "files", "input"];
const CONTROL_KEYS: [&str; 6] = ["for_each", "batch", "max_failures", "retry", "timeout", "allow_failure"];
const CLEANUP_KEYS: [&str; 2] = [CleanupSection::OnFailure.key(), CleanupSection::Finally.key()];
const LOGIN_KEYS: [&str; 4] = ["private_key", "password", "passphrase", "sudo_password"];
const MAX_STEPS: usize = 1_000;
pub(super) const APPROVAL_ACTION: &str = "core.approve";

#[derive(Debug, Clone, Default)]
pub struct Steps {
    pub parameters: Vec<String>,
    /// The parameters whose texts are lists of hosts.
    pub host_lists: Vec<String>,
    /// Those, and the arrays of hosts.
    pub host_parameters: Vec<String>,
    pub main: Vec<Step>,
    /// The sections that have steps, in order.
    pub cleanup: Vec<(CleanupSection, Vec<Step>)>,
    pub timeout: Option<Duration>,
    pub output: Object,
    /// The streams that templates read of each script with `secret: true`, by the name of its step.
    pub secret_scripts: BTreeMap<String, ReadStreams>,
}

#[derive(Debug, Clone)]
pub struct Step {
    pub name: String,
    /// Path in the file, such as `steps[1]`.
    pub path: String,
    pub body: Body,
    pub condition: Option<Value>,
    pub for_each: Option<Value>,
    pub batch: Option<Value>,
    pub max_failures: Option<Value>,
    pub retry: Option<Value>,
    pub timeout: Option<Duration>,
    pub allows_failure: bool,
    /// The `on_failure` and `finally` of this step's nested list, in that order.
    pub cleanup: Vec<(CleanupSection, Vec<Self>)>,
}

#[derive(Debug, Clone)]
pub enum Body {
    /// `fields` are those of `host`, `env`, `files` and `input` that the step has.
    Run {
        script: String,
        sudo: bool,
        is_secret: bool,
        fields: Object,
    },
    /// `keys` are those under which the step has its action and its input.
    Action {
        reference: String,
        input: Value,
        keys: [&'static str; 2],
    },
    Steps(Vec<Step>),
    /// The step has no valid kind.
    Unknown,
}

impl Steps {
    /// Returns the lists at the top level, in the order in which they run.
    pub fn lists(&self) -> impl Iterator<Item = (Option<CleanupSection>, &[Step])> {
        in_order(&self.main, &self.cleanup)
    }

    /// Returns all steps, with the nested ones.
    pub fn all(&self) -> impl Iterator<Item = &Step> {
        self.lists().flat_map(|(_, steps)| steps).flat_map(|step| std::iter::once(step).chain(step.nested()))
    }
}

fn in_order<'a>(
    main: &'a [Step],
    cleanup: &'a [(CleanupSection, Vec<Step>)],
) -> impl Iterator<Item = (Option<CleanupSection>, &'a [Step])> {
    std::iter::once((None, main)).chain(cleanup.iter().map(|(section, steps)| (Some(*section), &steps[..])))
}

impl Step {
    /// Returns its nested list and the cleanup of that list, in the order in which they run.
    pub fn lists(&self) -> impl Iterator<Item = (Option<CleanupSection>, &[Self])> {
        in_order(if let Body::Steps(steps) = &self.body { steps } else { &[] }, &self.cleanup)
    }

    /// Returns the steps of all its lists.
    pub fn nested(&self) -> impl Iterator<Item = &Self> {
        self.lists().flat_map(|(_, steps)| steps)
    }

    /// Returns the keys and values that are evaluated once, before any item.
    pub(super) fn controls(&self) -> impl Iterator<Item = (&str, &Value)> {
        let all = [
            ("if", &self.condition),
            ("for_each", &self.for_each),
            ("batch", &self.batch),
            ("max_failures", &self.max_failures),
            ("retry", &self.retry),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key, value.as_ref()?)))
    }

    /// Returns the keys and values that are evaluated for each item.
    pub(super) fn inputs(&self) -> Vec<(&str, &Value)> {
        match &self.body {
            Body::Run { fields, .. } => fields.iter().map(|(key, value)| (key.as_str(), value)).collect(),
            Body::Action { input, keys: [_, key], .. } => vec![(key, input)],
            Body::Steps(_) | Body::Unknown => Vec::new(),
        }
    }
}

pub(super) fn step_keys() -> Vec<&'static str> {
    [&["name", "if"][..], &KINDS, &SCRIPT_KEYS, &CONTROL_KEYS, &CLEANUP_KEYS].concat()
}

pub(super) fn read(file: &Object) -> (Steps, Vec<Fault>) {
    let mut reader = Reader::default();
    let of_action = api::definitions::ACTION["properties"].as_object().into_iter().flat_map(Object::keys);
    let of_action = of_action.map(String::as_str).filter(|key| !matches!(*key, "runner_type" | "entry_point"));
    reader.check_keys(file, "", Level::File, &Vec::from_iter(of_action.chain(FIELDS)));
    let schemas = reader.mapping(file, "", "parameters");
    let parameters = Vec::from_iter(schemas.keys().cloned());
    let names_of = |is_wanted: fn(&Value) -> bool| {
        Vec::from_iter(schemas.iter().filter(|(_, schema)| is_wanted(schema)).map(|(name, _)| name.clone()))
    };
    let host_lists = names_of(|schema| schema["format"] == "host" && schema["type"] != "array");
    let host_parameters = names_of(|schema| schema["format"] == "host" || schema["items"]["format"] == "host");
    for name in parameters.iter().filter(|name| matches!(name.as_str(), "steps" | "item" | "notify")) {
        reader.fault("parameters", name, format!("\"{name}\" is reserved. Give the parameter another name."));
    }
    let main = reader.list(file, "", "steps");
    let cleanup = reader.sections(file, "");
    let timeout = reader.constant(file, "", "timeout", quantities::timeout);
    let output = reader.mapping(file, "", "output");
    (
        Steps {
            parameters,
            host_lists,
            host_parameters,
            main,
            cleanup,
            timeout,
            output,
            secret_scripts: BTreeMap::new(),
        },
        reader.faults,
    )
}

/// Each method gets a mapping, its path, and the key that it reads.
#[derive(Default)]
struct Reader {
    faults: Vec<Fault>,
    names: BTreeSet<String>,
}

fn below(path: &str, key: &str) -> String {
    if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") }
}

fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| !c.is_ascii_digit()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

fn is_expression(value: &Value) -> bool {
    value.as_str().and_then(single_expression).is_some()
}

fn boolean(value: &Value) -> Result<bool, Expected> {
    value.as_bool().ok_or("true or false")
}

impl Reader {
    fn fault(&mut self, path: &str, key: &str, message: impl Into<String>) {
        if !is_full(&self.faults) {
            self.faults.push(Fault::new(&below(path, key), None, message));
        }
    }

    fn check_keys(&mut self, fields: &Object, path: &str, level: Level, known: &[&str]) {
        for key in fields.keys().filter(|key| !known.contains(&key.as_str())) {
            if is_full(&self.faults) {
                return;
            }
            let written = other_tools::written(key);
            let hint = other_tools::advice(written, level)
                .map_or_else(|| suggest::hint(key, known), |advice| format!(" {advice}"));
            self.fault(path, key, format!("Unknown field \"{}\".{hint}", shorten::name(written)));
        }
    }

    fn constant<T>(
        &mut self,
        fields: &Object,
        path: &str,
        key: &str,
        read: impl Fn(&Value) -> Result<T, Expected>,
    ) -> Option<T> {
        read(fields.get(key)?).map_err(|expected| self.fault(path, key, format!("\"{key}\" must be {expected}."))).ok()
    }

    /// Like [`Self::constant`], but also accepts an expression, and returns the value as it is written.
    fn computed<T>(
        &mut self,
        fields: &Object,
        path: &str,
        key: &str,
        read: impl Fn(&Value) -> Result<T, Expected>,
    ) -> Option<Value> {
        let value = fields.get(key)?;
        if !is_expression(value) {
            self.constant(fields, path, key, read);
        }
        Some(value.clone())
    }

    fn mapping(&mut self, fields: &Object, path: &str, key: &str) -> Object {
        let read =
            |value: &Value| value.as_object().cloned().or_else(|| value.is_null().then(Object::new)).ok_or("a mapping");
        self.constant(fields, path, key, read).unwrap_or_default()
    }

    fn list(&mut self, fields: &Object, path: &str, key: &str) -> Vec<Step> {
        let list = fields.get(key).and_then(Value::as_array).filter(|list| !list.is_empty());
        let Some(list) = list else {
            self.fault(path, key, format!("\"{key}\" must be a list of steps, each of which begins with \"- name:\"."));
            return Vec::new();
        };
        if self.names.len() + list.len() > MAX_STEPS {
            self.fault(path, key, format!("A file can have at most {MAX_STEPS} steps."));
            return Vec::new();
        }
        let read = |(at, step)| self.step(step, format!("{}[{at}]", below(path, key)), !path.is_empty());
        list.iter().enumerate().filter_map(read).collect()
    }

    fn sections(&mut self, fields: &Object, path: &str) -> Vec<(CleanupSection, Vec<Step>)> {
        let sections = CleanupSection::ALL.into_iter().filter(|section| fields.contains_key(section.key()));
        sections.map(|section| (section, self.list(fields, path, section.key()))).collect()
    }

    /// Reads the cleanup of a step. Only a nested list can have one.
    fn cleanup(&mut self, fields: &Object, path: &str, is_nested: bool) -> Vec<(CleanupSection, Vec<Step>)> {
        if fields.contains_key("steps") {
            return if is_nested { Vec::new() } else { self.sections(fields, path) };
        }
        let advice = if is_nested { "Move it out of this step." } else { "Put this step into a nested list." };
        for key in CLEANUP_KEYS.into_iter().filter(|key| fields.contains_key(*key)) {
            let message = format!("\"{key}\" belongs beside \"steps\", in the file or in a nested list. {advice}");
            self.fault(path, key, message);
        }
        Vec::new()
    }

    fn step(&mut self, step: &Value, path: String, is_nested: bool) -> Option<Step> {
        let Some(fields) = step.as_object() else {
            self.faults.push(Fault::new(&path, None, "A step must be a mapping with a name."));
            return None;
        };
        self.check_keys(fields, &path, Level::Step, &step_keys());
        for key in ["batch", "max_failures"]
            .into_iter()
            .filter(|key| fields.contains_key(*key) && !fields.contains_key("for_each"))
        {
            self.fault(&path, key, format!("\"{key}\" needs \"for_each\"."));
        }
        Some(Step {
            name: self.name(fields, &path),
            body: self.body(fields, &path, is_nested),
            cleanup: self.cleanup(fields, &path, is_nested),
            condition: self.computed(fields, &path, "if", |value| {
                boolean(value).or(Err("one expression, such as \"{{ count > 1 }}\""))
            }),
            for_each: self.computed(fields, &path, "for_each", |value| {
                let is_list = value.is_array()
                    || value.as_str().is_some_and(|text| {
                        model::host::selector::has_selector(text) || (is_template(text) && text.starts_with("group:"))
                    });
                is_list
                    .then_some(())
                    .ok_or("a list, selectors such as group:web, or one expression such as \"{{ hosts }}\"")
            }),
            batch: self.computed(fields, &path, "batch", Batches::read),
            max_failures: self.computed(fields, &path, "max_failures", ItemCount::read),
            retry: self.retry(fields, &path),
            timeout: self.constant(fields, &path, "timeout", quantities::timeout),
            allows_failure: self.constant(fields, &path, "allow_failure", boolean).unwrap_or(false),
            path,
        })
    }

    fn name(&mut self, fields: &Object, path: &str) -> String {
        let name = fields.get("name").and_then(Value::as_str).unwrap_or_default();
        if !is_identifier(name) {
            self.fault(path, "name", "A step needs a name of letters, digits and underscores, such as copy_files.");
        } else if COMMANDS.contains(&name) {
            self.fault(path, "name", format!("\"{name}\" is reserved. Give the step another name."));
        } else if !self.names.insert(name.to_owned()) {
            self.fault(path, "name", format!("Another step is also named \"{name}\"."));
        }
        name.to_owned()
    }

    fn retry(&mut self, fields: &Object, path: &str) -> Option<Value> {
        let with_count = |value: &Value| value.as_object().filter(|retry| retry.contains_key("count")).cloned();
        let retry = self.constant(fields, path, "retry", |value| {
            with_count(value).ok_or("a mapping such as {count: 3, delay: 10s}")
        })?;
        let path = below(path, "retry");
        self.check_keys(&retry, &path, Level::Inner, &["count", "delay"]);
        self.computed(&retry, &path, "count", |count| count.as_u64().ok_or("a whole number"));
        self.computed(&retry, &path, "delay", |delay| {
            quantities::delay(delay).filter(|delay| *delay >= 0).ok_or("a number of seconds or a duration such as 2m")
        });
        Some(retry.into())
    }

    fn body(&mut self, fields: &Object, path: &str, is_nested: bool) -> Body {
        let [kind] = Vec::from_iter(KINDS.into_iter().filter(|kind| fields.contains_key(*kind)))[..] else {
            self.faults.push(Fault::new(path, None, "A step needs exactly one of run, action, approve and steps."));
            return Body::Unknown;
        };
        let is_allowed = |key: &&str| match kind {
            "run" => true,
            "approve" => false,
            _ => CONTROL_KEYS.contains(key) || kind == "action" && *key == "input",
        };
        for key in SCRIPT_KEYS.iter().chain(&CONTROL_KEYS).filter(|key| fields.contains_key(**key) && !is_allowed(key))
        {
            self.fault(path, key, format!("A step with \"{kind}\" can't have \"{key}\"."));
        }
        match kind {
            "run" => self.script(fields, path),
            "approve" => {
                let input = self.mapping(fields, path, kind).into();
                Body::Action { reference: APPROVAL_ACTION.to_owned(), input, keys: ["approve", "approve"] }
            }
            "action" => {
                let is_ref = |text: &&str| text.contains('.') && !is_template(text) && !text.contains(['=', '<']);
                let read = |value: &Value| {
                    value
                        .as_str()
                        .filter(is_ref)
                        .map(str::to_owned)
                        .ok_or("a constant such as core.http, with its parameters in \"input\"")
                };
                let input = self.mapping(fields, path, "input").into();
                self.constant(fields, path, kind, read).map_or(Body::Unknown, |reference| Body::Action {
                    reference,
                    input,
                    keys: ["action", "input"],
                })
            }
            _ if is_nested => {
                self.fault(
                    path,
                    kind,
                    "Steps can be nested only one level deep. Call another workflow with \"action\".",
                );
                Body::Unknown
            }
            _ => Body::Steps(self.list(fields, path, kind)),
        }
    }

    fn script(&mut self, step: &Object, path: &str) -> Body {
        let text = |value: &Value| value.as_str().filter(|text| !text.trim().is_empty()).map(str::to_owned);
        let script = self.constant(step, path, "run", |value| {
            text(value).ok_or("a script. Quote one that YAML takes for another type, such as \"true\"")
        });
        let is_one = |host: &String| is_template(host) || super::action::is_one_host(host);
        let host = self.constant(step, path, "host", |value| {
            text(value)
                .filter(is_one)
                .ok_or("one host. For several, list them in for_each, and set host: \"{{ item }}\"")
        });
        let mut fields = Object::from_iter(host.map(|host| ("host".to_owned(), host.into())));
        let [env, files, input] = ["env", "files", "input"].map(|key| self.mapping(step, path, key));
        for (key, variables) in [("env", &env), ("files", &files)] {
            for name in variables.keys().filter(|name| !is_identifier(name)) {
                self.fault(&below(path, key), name, format!("\"{name}\" isn't a valid name of a variable."));
            }
        }
        for name in files.keys().filter(|name| env.contains_key(*name)) {
            self.fault(&below(path, "files"), name, format!("\"env\" also sets {name}."));
        }
        self.check_keys(
            &input,
            &below(path, "input"),
            Level::Inner,
            if step.contains_key("host") { &LOGIN_KEYS } else { &["sudo_password"] },
        );
        let given =
            [("env", env), ("files", files), ("input", input)].into_iter().filter(|(_, values)| !values.is_empty());
        fields.extend(given.map(|(key, values)| (key.to_owned(), values.into())));
        Body::Run {
            script: script.unwrap_or_default(),
            sudo: self.constant(step, path, "sudo", boolean).unwrap_or(false),
            is_secret: self.constant(step, path, "secret", boolean).unwrap_or(false),
            fields,
        }
    }
}
