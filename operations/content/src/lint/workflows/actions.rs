//! Mistakes in Orquesta workflows that show only with the actions of their tasks.

use std::time::Duration;

use domain::executions::wait::approval;
use model::Action;
use model::runner::{Effect, Place as RunsOn};
use serde_json::Value;
use workflow::orquesta::spec::quantities;
use workflow::orquesta::{Definition, Graph, Task};

use crate::lint::code;
use crate::lint::findings::{Findings, Place};
use crate::lint::known::Known;
use crate::lint::report::Code;

pub fn check(definition: &Definition, file: &Place, known: &Known, findings: &mut Findings) {
    let graph = Graph::compose(definition);
    let action_of = |task: &Task| known.action(task.action.as_deref()?);
    for (name, task) in &definition.tasks {
        let (Some(action), place) = (action_of(task), file.at("tasks").at(name)) else { continue };
        if let Some(own) = shorter_timeout(task, action, known) {
            let message = format!(
                "The action \"{}\" times out after {} seconds, before this timeout. Set \"timeout\" in the task's input too.",
                action.reference,
                own.as_secs()
            );
            findings.hint(Code::IgnoredValue, place.at("timeout"), message);
        }
        if action.capabilities().place == RunsOn::Ssh
            && action.capabilities().control("hosts").is_some()
            && reads_stdout(task)
        {
            let message = "The result of a remote command has an entry for each host, so result().stdout doesn't exist. \
                           Read result()['HOST'].stdout.";
            findings.warning(Code::UnknownVariable, place.at("next").word("stdout"), message);
        }
        if action.runner_type == approval::RUNNER && task.next.is_empty() {
            let others = graph.starts().iter().map(|start| &*graph.get(*start).name).filter(|start| *start != name);
            let acts = |start: &&str| {
                let task = definition.tasks.get(*start).filter(|task| task.next.is_empty());
                task.and_then(action_of).is_some_and(|action| action.capabilities().effect != Effect::Communicates)
            };
            if let Some(other) = others.into_iter().find(acts) {
                let message = format!(
                    "No task waits for this approval: \"{other}\" starts at once. Tasks run in parallel unless \"next\" connects them."
                );
                findings.hint(Code::IgnoredResponse, place, message);
            }
        }
    }
}

/// With items or retries, a task's timeout is meant to cover several runs.
fn shorter_timeout(task: &Task, action: &Action, known: &Known) -> Option<Duration> {
    let is_single =
        task.with.is_none() && task.retry.is_none() && !task.input.is_string() && task.input.get("timeout").is_none();
    let of_task = quantities::timeout(task.timeout.as_ref().filter(|_| is_single)?).ok()?;
    known.runners.get(&action.runner_type)?.runner_parameters.get("timeout")?;
    quantities::timeout(&known.parameters(action).get("timeout")?["default"]).ok().filter(|own| *own < of_task)
}

fn reads_stdout(task: &Task) -> bool {
    let reads = |value: &Value| code::any_tag(value, |tag| tag.contains("result().stdout"));
    task.next
        .iter()
        .any(|next| reads(&next.when.as_deref().into()) || next.publish.iter().any(|variable| reads(&variable.value)))
}
