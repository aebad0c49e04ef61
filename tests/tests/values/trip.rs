//! One delivery of many values from a source to several destinations, and its check.

use anyhow::{Result, anyhow, ensure};
use e2e::{Api, eventually};
use model::Object;
use serde_json::Value;

use super::destination::Destination;
use super::exceptions;
use super::lab::{Lab, TIMEOUT};
use super::pack::{Edition, Language, WORKFLOW};
use super::samples::to_text;
use super::source::{Carrier, Source};

#[derive(Clone, Copy)]
pub enum Expectation {
    Unchanged,
    Converted(&'static str),
    /// An error contains this text.
    Refused(&'static str),
}

pub struct Trip {
    /// Name of the trip's own pack, and of its webhook, signal and chat command.
    pub pack: String,
    pub edition: Edition,
    /// Language of the workflow, if the source has one.
    pub language: Language,
    pub source: Source,
    pub destinations: Vec<Destination>,
    /// The values by name. They share executions, but each has its own expression.
    pub fields: Object,
    pub expectation: Expectation,
}

impl Trip {
    /// Sends the values, and returns a line for each fault.
    pub async fn run(&self, lab: &mut Lab) -> Vec<String> {
        let sent = self.source.send(self, lab).await;
        let mut faults = Vec::new();
        for &destination in &self.destinations {
            let arrived = match &sent {
                Ok(()) => self.receive(destination, lab).await,
                Err(error) => Err(anyhow!("{error:#}")),
            };
            let route = format!("{} (edition {:?}, {:?}) to {destination:?}", self.pack, self.edition, self.language);
            faults.extend(self.compare(destination, arrived).iter().map(|fault| format!("{route}: {fault}")));
        }
        faults
    }

    async fn receive(&self, destination: Destination, lab: &mut Lab) -> Result<Vec<Value>> {
        let id = self.find_execution(destination.step(), lab).await?;
        destination.read(&id, self, lab).await
    }

    /// Waits for the execution that a rule or task starts. Fails with the reason if there won't be one.
    async fn find_execution(&self, step: &str, lab: &Lab) -> Result<String> {
        let has_rules = matches!(self.source.carrier(self), Carrier::Rules { .. });
        eventually(&format!("{} reaches {step}", self.pack), TIMEOUT, || async {
            let found =
                if has_rules { self.find_enforced(step, &lab.api).await } else { self.find_task(step, &lab.api).await };
            found.transpose()
        })
        .await
    }

    async fn find_enforced(&self, rule: &str, api: &Api) -> Result<Option<String>> {
        let enforcements = api.get(&format!("/v1/ruleenforcements?rule_ref={}.{rule}", self.pack)).await?;
        ensure!(enforcements[0]["status"] != "failed", "{}", enforcements[0]["failure_reason"]);
        Ok(enforcements[0]["execution_id"].as_str().map(str::to_owned))
    }

    async fn find_task(&self, name: &str, api: &Api) -> Result<Option<String>> {
        let path = format!("/v1/executions?action={}.{WORKFLOW}&include_attributes=id,status,result", self.pack);
        let workflows = api.get(&path).await?;
        let Some(id) = workflows[0]["id"].as_str() else { return Ok(None) };
        let tasks = api.get(&format!("/v1/executions?parent={id}&include_attributes=id,context")).await?;
        let task = tasks.as_array().into_iter().flatten().find(|task| task["context"]["orquesta"]["task_name"] == name);
        ensure!(task.is_some() || workflows[0]["status"] != "failed", "{}", workflows[0]["result"]);
        Ok(task.map(|task| to_text(&task["id"])))
    }

    fn compare(&self, destination: Destination, arrived: Result<Vec<Value>>) -> Vec<String> {
        match (self.expectation, arrived.map_err(|error| format!("{error:#}"))) {
            (Expectation::Refused(reason), Err(error)) if error.to_lowercase().contains(reason) => Vec::new(),
            (Expectation::Converted(text), Ok(arrived)) if arrived == [text] => Vec::new(),
            (Expectation::Unchanged, Ok(arrived)) if arrived.len() == self.fields.len() => {
                let pairs = self.fields.values().zip(&arrived);
                // A number may arrive as its digits, but text never as a number.
                pairs
                    .filter(|&(sent, arrived)| arrived != sent && *arrived != to_text(sent))
                    .filter(|&(sent, _)| !exceptions::converts_to(destination, sent))
                    .map(|(sent, arrived)| format!("{sent} arrived as {arrived}"))
                    .collect()
            }
            (_, Ok(arrived)) => vec![format!("unexpected values arrived: {}", Value::from(arrived))],
            (_, Err(error)) => vec![error],
        }
    }

    /// Returns a mapping with an entry for each field, which `make` computes from the field's name.
    pub fn map_fields(&self, make: impl Fn(&str) -> Value) -> Value {
        self.fields.keys().map(|name| (name.clone(), make(name))).collect()
    }

    /// Returns a template that inserts a field.
    pub fn template(&self, name: &str) -> String {
        let (language, fields) = self.scope();
        language.wrap(&format!("{fields}.{name}"))
    }

    /// Like [`template`](Self::template), but passes the field through a Jinja filter or a YAQL function.
    pub fn template_with(&self, name: &str, filter: &str, function: &str) -> String {
        let (language, fields) = self.scope();
        language.wrap(&match language {
            Language::Jinja => format!("{fields}.{name} | {filter}"),
            Language::Yaql => format!("{function}({fields}.{name})"),
        })
    }

    /// Returns the language of the templates, and the expression for the mapping of all fields.
    fn scope(&self) -> (Language, String) {
        match self.source.carrier(self) {
            Carrier::Rules { fields, .. } => (Language::Jinja, fields),
            Carrier::Input => (self.language, "ctx()".to_owned()),
            Carrier::Task { .. } => (self.language, "ctx().fields".to_owned()),
        }
    }
}
