//! Translation of Mistral workflows to Orquesta, with notes about everything that has no equivalent.
//!
//! A translation without notes runs the same actions with the same parameters, ends with the same status, and after a
//! success has the same output. A note that begins with "If" concerns only the runs that it describes.

mod branches;
mod flow;
mod tasks;
mod transitions;
mod variables;

use std::collections::BTreeSet;

use model::Object;
use serde_json::{Value, json};

use self::flow::Flow;
use super::definition::workflows;
use super::inline::workflow_warnings;
use super::plan::follow_requirements;
use super::translation::{Findings, TaskNames, Translator};
use super::{Workbook, Workflow};
use crate::orquesta::{self, InspectionFault};

/// Variables that every Orquesta workflow has.
const GIVEN: [&str; 2] = ["st2", "parent"];

/// Workflow in Orquesta's language.
#[derive(Debug, Clone, PartialEq)]
pub struct Conversion {
    /// Name of the workflow in the Mistral file.
    pub workflow: String,
    pub definition: Value,
    /// Places where the meaning differs, each with its path in the Mistral workflow.
    pub notes: Vec<(String, String)>,
}

/// Translates all workflows of a file that has passed inspection.
pub fn convert(document: &Value) -> Vec<Conversion> {
    let workbook = Workbook::read(document);
    let mut conversions = Vec::new();
    let written = workflows(document);
    for (name, workflow) in &workbook.workflows {
        let written = written.iter().find(|(_, other, _)| *other == name.as_str());
        let mut workflow = workflow.clone();
        if workflow.is_reverse {
            follow_requirements(&mut workflow);
        }
        let mut converter = Converter {
            workbook: &workbook,
            workflow: &workflow,
            names: &task_names(&workflow),
            flow: Flow::new(&workflow),
            notes: written.map(|(.., workflow)| workflow_warnings(workflow)).unwrap_or_default(),
            reads: Vec::new(),
        };
        let definition = converter.definition();
        conversions.push(Conversion { workflow: name.clone(), definition, notes: converter.notes });
    }
    conversions
}

/// Returns names that Orquesta accepts: without hyphens, and different from its commands and from each other.
fn task_names(workflow: &Workflow) -> TaskNames {
    let is_valid = |name: &str| !name.contains('-') && !orquesta::COMMANDS.contains(&name);
    let mut taken: BTreeSet<String> = workflow.tasks.keys().filter(|name| is_valid(name)).cloned().collect();
    let mut names = TaskNames::new();
    for name in workflow.tasks.keys() {
        let mut new = name.replace('-', "_");
        while !(is_valid(name) || is_valid(&new) && taken.insert(new.clone())) {
            new.push('_');
        }
        names.insert(name.clone(), new);
    }
    names
}

struct Converter<'a> {
    workbook: &'a Workbook,
    workflow: &'a Workflow,
    names: &'a TaskNames,
    flow: Flow<'a>,
    notes: Vec<(String, String)>,
    reads: Vec<ResultRead<'a>>,
}

/// Expression that reads the result of another task.
struct ResultRead<'a> {
    path: String,
    /// `None` for the workflow itself.
    reader: Option<&'a str>,
    task: String,
}

impl<'a> Converter<'a> {
    fn note(&mut self, path: &str, message: impl Into<String>) {
        let note = (path.to_owned(), message.into());
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Translates with a copy of a translator, and takes its notes.
    fn translate<T>(
        &mut self,
        path: &str,
        translator: &Translator<'a>,
        translate: impl FnOnce(&mut Translator<'a>) -> T,
    ) -> (T, Findings) {
        let mut translator = translator.clone();
        let translated = translate(&mut translator);
        let (reader, findings) = (translator.task, translator.findings);
        for note in &findings.notes {
            self.note(path, note);
        }
        self.check_names(path, findings.variables.iter().map(String::as_str));
        let reads = findings.tasks.iter().map(|task| ResultRead { path: path.to_owned(), reader, task: task.clone() });
        self.reads.extend(reads);
        (translated, findings)
    }

    fn value(&mut self, path: &str, translator: &Translator<'a>, value: &Value) -> Value {
        self.translate(path, translator, |translator| translator.value(value)).0
    }

    fn definition(&mut self) -> Value {
        let workflow = self.workflow;
        if workflow.is_reverse {
            let text = "Orquesta has no reverse workflows: delete the tasks that the requested task doesn't need.";
            self.note("type", text);
        }
        let translator = Translator::new(self.names, None);
        let inputs = self.inputs();
        let vars = variables::list(&self.assignments("vars", &translator, &workflow.vars));
        let output = variables::list(&self.assignments("output", &translator, &workflow.output));
        if output.is_empty() {
            let text =
                "Without \"output\", Mistral returns all variables, and Orquesta returns nothing: add an output.";
            self.note("output", text);
        }
        if !workflow.output_on_error.is_empty() {
            self.note("output-on-error", "Orquesta evaluates \"output\" after a failure too.");
        }
        self.check_branches();
        let tasks = workflow.tasks.iter().map(|(name, task)| (self.names[name].clone(), self.task(name, task)));
        let tasks: Object = tasks.collect();
        let compose = |vars: &[Value]| {
            let mut definition = Object::from_iter([("version".to_owned(), json!(1.0))]);
            let lists = [("input", inputs.as_slice()), ("vars", vars), ("output", output.as_slice())];
            let lists = lists.into_iter().filter(|(_, list)| !list.is_empty());
            definition.extend(lists.map(|(key, list)| (key.to_owned(), json!(list))));
            definition.insert("tasks".to_owned(), Value::Object(tasks.clone()));
            Value::Object(definition)
        };
        let undeclared = inspect(compose(&vars));
        let definition = compose(&[self.declarations(&undeclared), vars].concat());
        for fault in inspect(definition.clone()) {
            self.note(&fault.spec_path.unwrap_or_default(), format!("Orquesta: {}", fault.message));
        }
        self.check_result_reads(&definition);
        definition
    }
}

/// Returns the faults that Orquesta finds in a translated workflow.
fn inspect(definition: Value) -> Vec<InspectionFault> {
    match orquesta::Document::from_value(definition) {
        Ok(document) => orquesta::inspect(&document, &GIVEN),
        Err(error) => vec![InspectionFault::at(error.to_string(), "", "")],
    }
}
