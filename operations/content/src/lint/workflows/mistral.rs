//! Checks of Mistral workflows and workbooks.

use serde_json::Value;
use workflow::mistral::{self, PackCall, Workbook};

use super::Workflow;
use crate::lint::calls::Call;
use crate::lint::code::{self, Notation};
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

pub fn read(document: &Value, file: &Place, findings: &mut Findings) -> Option<Workflow> {
    if !mistral::is_mistral(document) {
        let message = "The file is not a Mistral workflow or workbook with the version '2.0'.";
        findings.error(Code::InvalidDefinition, file.at("version"), message);
        return None;
    }
    let workbook = Workbook::read(document);
    let call = |call: PackCall<'_>| Call::new(call.action, call.input.clone(), &file.at(&call.place), call.keys);
    let calls = workbook.pack_calls().into_iter().map(call).collect();
    let (mut assignments, mut tasks) = (Vec::new(), mistral::COMMANDS.to_vec());
    for definition in workbook.workflows.values() {
        assignments.extend(definition.vars.clone());
        for (name, task) in &definition.tasks {
            tasks.push(name.as_str());
            assignments.extend(task.published_values().map(|(name, value)| (name.clone(), value.clone())));
            assignments.extend(task.items.iter().cloned());
        }
    }
    let config_reads = super::config_keys::find(document, file);
    let workflow = Workflow {
        notation: Notation::Context,
        inputs: Vec::new(),
        assignments,
        calls,
        config_reads,
        steps: None,
        orquesta: None,
    };
    workflow.report(mistral::inspect(document), &tasks, file, findings);
    code::each_template(document, file, &mut |text, place| {
        if !place.path.ends_with("description") {
            super::jinja_names::check(text, "_", place, findings);
        }
    });
    for warning in mistral::inline_warnings(document) {
        findings.warning(Code::IgnoredValue, file.at(warning.spec_path.unwrap_or_default()), warning.message);
    }
    Some(workflow)
}
