//! The part of a workflow's definition that decides whether it may use registered hosts.

use domain::{Result, Services};
use expr::workflow::each_text;
use expr::workflow::steps::is_template;
use model::host::selector::has_selector;
use model::{Action, WorkflowLanguage};
use serde_json::Value;
use workflow::engine::view::later_inputs;
use workflow::engine::view::planned_inputs::Planned;
use workflow::orquesta::{Document, Program};
use workflow::source::Source;
use workflow::steps::{Body, Step, Steps};

use super::workflows;

/// Returns the actions of a workflow's tasks. Returns `None` if they aren't known, or if a step itself may select hosts.
pub async fn task_actions_without_hosts(services: &Services, action: &Action) -> Result<Option<Vec<String>>> {
    let found = workflows::of_action_with(services, action, |language, _| language).await?;
    // Mistral's own actions, such as `std.ssh`, aren't among the calls.
    let found = found.filter(|(workflow, language)| {
        *language != WorkflowLanguage::Mistral && !workflow.steps.iter().flat_map(Steps::all).any(may_select_hosts)
    });
    Ok(found.map(|(workflow, _)| workflow.calls.into_iter().map(|call| call.action).collect()))
}

/// Returns the inputs of a workflow's main tasks, as its file writes them. Mistral workflows and chains have none.
pub async fn written_inputs(services: &Services, action: &Action) -> Result<Vec<Planned>> {
    let found = workflows::of_action_with(services, action, inputs_in).await?;
    Ok(found.and_then(|(_, inputs)| inputs).unwrap_or_default())
}

fn inputs_in(language: WorkflowLanguage, file: &Value) -> Option<Vec<Planned>> {
    let document = match Source::read(file.clone(), Some(language)) {
        Source::Steps(file) if file.faults.is_empty() => file.steps.translate(""),
        Source::Orquesta(written) => Document::from_value(written).ok()?,
        _ => return None,
    };
    Some(later_inputs::of_program(&Program::from_document(&document)))
}

fn may_select_hosts(step: &Step) -> bool {
    let mut may_select = matches!(&step.body, Body::Run { fields, .. } if fields.contains_key("host"));
    if let Some(items) = &step.for_each {
        each_text(items, &mut |text| may_select |= is_template(text) || has_selector(text));
    }
    may_select
}
