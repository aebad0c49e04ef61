//! Inspects workflow definitions: reports their faults, also in the use of actions from packs.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use api::workflows::{ExpressionLanguage, WorkflowFault, WorkflowFaultKind, WorkflowFaultSeverity};
use domain::{DomainError, Services};
use expr::TextCache;
use model::{Object, WorkflowLanguage};
use serde_json::Value;
use workflow::mistral::{self, PackCall, Workbook};
use workflow::orquesta::{Definition, Document, InspectionFault, LoadError, inspect};
use workflow::source::Source;
use workflow::steps::{Body, Fault, Steps};

/// Variables that every workflow gets.
const GIVEN: [&str; 2] = ["st2", "parent"];

const TASK: &str = r"properties.tasks.patternProperties.^\w+$";

/// Definition with the faults that don't depend on the registered actions.
struct InspectedDefinition {
    document: Document,
    definition: Definition,
    /// Set if the document was translated from these.
    steps: Option<Steps>,
    faults: Vec<WorkflowFault>,
    /// Size of the document as JSON, in bytes. A short text with aliases can be a large document.
    size: usize,
}

/// Inspected definitions by their texts, because most workflows run again and again.
static INSPECTED: LazyLock<TextCache<Result<Arc<InspectedDefinition>, LoadError>>> = LazyLock::new(|| {
    TextCache::by_size(1024, 4 << 20, |text, read| {
        let size = read.as_ref().map_or(0, |inspected| inspected.size);
        size.max(text.len())
    })
});

impl InspectedDefinition {
    fn read(text: &str) -> Result<Arc<Self>, LoadError> {
        let (document, steps, faults) = match Source::load(text, Some(WorkflowLanguage::Orquesta))? {
            Source::Steps(file) => {
                let show = |fault: Fault| WorkflowFault {
                    spec_path: Some(fault.path),
                    ..WorkflowFault::new(WorkflowFaultKind::Syntax, fault.message)
                };
                (file.steps.translate(text), Some(file.steps), file.faults.into_iter().map(show).collect())
            }
            Source::Orquesta(written) | Source::Chain(written) | Source::Mistral(written) => {
                let document = Document::from_value(written)?;
                let faults = inspect(&document, &GIVEN).into_iter().map(shown).collect();
                (document.with_lines(text), None, faults)
            }
        };
        let size = document.as_json().len();
        Ok(Arc::new(Self { definition: Definition::read(&document), document, steps, faults, size }))
    }

    fn calls(&self) -> Vec<PackCall<'_>> {
        if let Some(steps) = &self.steps {
            let calls = steps.all().filter_map(|step| match &step.body {
                Body::Action { reference, input, keys } => {
                    Some(PackCall { place: step.path.clone(), keys: *keys, action: reference, input })
                }
                _ => None,
            });
            return calls.collect();
        }
        let calls = self.definition.tasks.iter().filter_map(|(name, task)| {
            let (place, keys) = (format!("tasks.{name}"), ["action", "input"]);
            Some(PackCall { place, keys, action: task.action.as_deref()?, input: &task.input })
        });
        calls.collect()
    }
}

fn shown(fault: InspectionFault) -> WorkflowFault {
    let InspectionFault { kind, message, spec_path, schema_path, language, expression, cause: _ } = fault;
    let kind = match kind {
        "context" => WorkflowFaultKind::Context,
        "expression" => WorkflowFaultKind::Expression,
        "syntax" => WorkflowFaultKind::Syntax,
        _ => WorkflowFaultKind::Semantic,
    };
    let by_name = |name| if name == "jinja" { ExpressionLanguage::Jinja } else { ExpressionLanguage::Yaql };
    let language = language.map(|language| language.map(by_name));
    WorkflowFault { kind, message, spec_path, schema_path, language, expression, severity: None }
}

/// Reads a definition, and returns its faults sorted by type and place. Uses a blocking thread.
pub async fn examine(
    services: &Services,
    text: String,
) -> Result<Result<(Document, Vec<WorkflowFault>), LoadError>, DomainError> {
    examine_for(services, None, text).await
}

/// Like [`examine`], with the actions as an execution of the workflow sees them.
pub async fn examine_for(
    services: &Services,
    execution: Option<&model::Execution>,
    text: String,
) -> Result<Result<(Document, Vec<WorkflowFault>), LoadError>, DomainError> {
    let read = match INSPECTED.get(&text) {
        Some(known) => known,
        None => {
            let work = move || {
                INSPECTED.get_or_compile(&text, || budget::wait::compute_blocking(|| InspectedDefinition::read(&text)))
            };
            let done = tokio::task::spawn_blocking(work).await;
            done.map_err(|error| DomainError::Internal(format!("The definition can't be inspected: {error}")))?
        }
    };
    let inspected = match read {
        Ok(inspected) => inspected,
        Err(error) => return Ok(Err(error)),
    };

    let ContentFaults { actions, inputs } = content(services, execution, inspected.calls()).await?;
    let mut faults = [actions, inputs].concat();
    faults.sort_by(|a, b| (&a.schema_path, &a.spec_path).cmp(&(&b.schema_path, &b.spec_path)));
    faults.extend(inspected.faults.iter().cloned());
    Ok(Ok((inspected.document.clone(), faults)))
}

/// Mistral workflow or workbook with its faults.
#[derive(Debug)]
pub struct MistralFile {
    pub document: Value,
    /// Faults that keep it from starting.
    pub errors: Vec<WorkflowFault>,
    /// Faults that Mistral tolerates: a duplicate key, inline parameters that it ignores, and actions that don't exist,
    /// which fail when they are reached.
    pub warnings: Vec<WorkflowFault>,
}

/// Reason why a text is neither a Mistral workflow nor a workbook.
#[derive(Debug, thiserror::Error)]
pub enum NotMistral {
    #[error(transparent)]
    InvalidYaml(pycompat::yaml::YamlError),
    #[error("The file is not a Mistral workflow or workbook with the version '2.0'.")]
    OtherDocument,
}

/// Reads a Mistral workflow or workbook and looks for faults. Returns the reason if it is neither.
pub async fn examine_mistral(
    services: &Services,
    text: String,
) -> Result<Result<MistralFile, NotMistral>, DomainError> {
    examine_mistral_for(services, None, text).await
}

/// Like [`examine_mistral`], with the actions as an execution of the workflow sees them.
pub async fn examine_mistral_for(
    services: &Services,
    execution: Option<&model::Execution>,
    text: String,
) -> Result<Result<MistralFile, NotMistral>, DomainError> {
    let work = move || {
        let (document, duplicate) = pycompat::yaml::load_with_duplicate(&text).map_err(NotMistral::InvalidYaml)?;
        if !mistral::is_mistral(&document) {
            return Err(NotMistral::OtherDocument);
        }
        let faults: Vec<WorkflowFault> = mistral::inspect(&document).into_iter().map(shown).collect();
        let inline = mistral::inline_warnings(&document);
        Ok((Workbook::read(&document), document, faults, duplicate, inline))
    };
    let done = tokio::task::spawn_blocking(move || budget::wait::compute_blocking(work)).await;
    let read = done.map_err(|error| DomainError::Internal(format!("The definition can't be inspected: {error}")))?;
    let (workbook, document, further, duplicate, inline) = match read {
        Ok(read) => read,
        Err(error) => return Ok(Err(error)),
    };
    let calls = workbook.pack_calls();
    let ContentFaults { actions: mut warnings, inputs: mut errors } = content(services, execution, calls).await?;
    warnings.extend(duplicate.map(|duplicate| {
        WorkflowFault::new(WorkflowFaultKind::Syntax, format!("{duplicate}; its last value is used."))
    }));
    warnings.extend(inline.into_iter().map(shown));
    for fault in warnings.iter_mut().chain(&mut errors) {
        fault.schema_path = None;
    }
    for warning in &mut warnings {
        warning.severity = Some(WorkflowFaultSeverity::Warning);
    }
    errors.extend(further);
    Ok(Ok(MistralFile { document, errors, warnings }))
}

/// Faults in the use of actions from packs.
#[derive(Default)]
struct ContentFaults {
    /// Actions that don't exist.
    actions: Vec<WorkflowFault>,
    /// Missing and unexpected parameters.
    inputs: Vec<WorkflowFault>,
}

/// Reports tasks whose actions don't exist or don't accept the given parameters.
async fn content(
    services: &Services,
    execution: Option<&model::Execution>,
    calls: Vec<PackCall<'_>>,
) -> Result<ContentFaults, DomainError> {
    let mut found = ContentFaults::default();
    let fault = |message: String, spec_path: String, below: &str| WorkflowFault {
        spec_path: Some(spec_path),
        schema_path: Some(format!("{TASK}.properties.{below}")),
        ..WorkflowFault::new(WorkflowFaultKind::Content, message)
    };
    for PackCall { place, keys: [key, input_key], action: reference, input } in calls {
        if is_expression(reference) {
            continue;
        }
        if !reference.split_once('.').is_some_and(|(pack, action)| !pack.is_empty() && !action.is_empty()) {
            let message = format!("The action reference \"{reference}\" is not formatted correctly.");
            found.actions.push(fault(message, format!("{place}.{key}"), "action"));
            continue;
        }
        let former = match execution {
            Some(execution) => {
                content::registration::former_actions::resolve(services, execution, reference, None).await?.former
            }
            None => None,
        };
        let Some(action) = former.or(services.catalog.action(reference).await?) else {
            // The scanner leaves parameters in the name if it recognises none of them.
            let advice = if reference.contains('=') { " Write inline parameters as name=\"value\"." } else { "" };
            let message = format!("The action \"{reference}\" is not registered in the database.{advice}");
            found.actions.push(fault(message, format!("{place}.{key}"), "action"));
            continue;
        };
        let none = Object::new();
        let input = match input {
            Value::Object(input) => input,
            Value::Null => &none,
            // All parameters come from one expression, so they are unknown here.
            _ => continue,
        };
        let runner = services.catalog.runner_type(&action.runner_type).await?;
        let of_runner = runner.as_ref().map(|runner| &runner.runner_parameters);
        for parameter in missing(&action.parameters, of_runner, input) {
            let message = format!("Action \"{reference}\" is missing required input \"{parameter}\".");
            found.inputs.push(fault(message, format!("{place}.{input_key}"), "input"));
        }
        let known = |name: &String| {
            action.parameters.contains_key(name) || of_runner.is_some_and(|runner| runner.contains_key(name))
        };
        for parameter in input.keys().filter(|name| !known(name)) {
            let message = format!("Action \"{reference}\" has unexpected input \"{parameter}\".");
            let place = format!("{place}.{input_key}.{parameter}");
            found.inputs.push(fault(message, place, r"input.patternProperties.^\w+$"));
        }
    }
    Ok(found)
}

/// Returns the required parameters without a value or default. The action's schema precedes the runner's.
fn missing<'a>(action: &'a Object, runner: Option<&'a Object>, input: &Object) -> BTreeSet<&'a str> {
    let of_runner = runner.into_iter().flatten().filter(|(name, _)| !action.contains_key(name.as_str()));
    let requires =
        |schema: &Value| schema.get("required") == Some(&Value::Bool(true)) && schema.get("default").is_none();
    let required = action.iter().chain(of_runner).filter(|(_, schema)| requires(schema));
    required.map(|(name, _)| name.as_str()).filter(|name| !input.contains_key(*name)).collect()
}

fn is_expression(text: &str) -> bool {
    ["<%", "{{", "{%"].iter().any(|begin| text.contains(begin))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_small_definitions_are_kept() {
        for (aliases, is_kept) in [(1, true), (200, false)] {
            let (long, again) = ("x".repeat(10_000), "  - *long\n".repeat(aliases));
            let text = format!("vars:\n  - first: &long {long}\n{again}tasks:\n  t: {{action: x.y}}\n");
            assert!(INSPECTED.get_or_compile(&text, || InspectedDefinition::read(&text)).is_ok());
            assert_eq!(INSPECTED.get(&text).is_some(), is_kept, "{aliases}");
        }
    }
}
