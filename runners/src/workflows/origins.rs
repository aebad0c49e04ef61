//! The origins of the data with which a workflow begins.

use domain::Feature;
use domain::executions::admit::untrusted;
use model::execution::UntrustedData;
use model::origin::{DATASTORE, WorkflowMarks};
use serde_json::Value;

use crate::runner::Attempt;

/// The variables that show the execution's context. Each has the name of the member that holds the context, or `None`
/// if the variable itself is the context.
type ContextVariables = [(&'static str, Option<&'static str>); 2];

/// Mistral has these too.
pub(super) const ORQUESTA_CONTEXT: ContextVariables = [("st2", None), ("parent", None)];
pub(super) const CHAIN_CONTEXT: ContextVariables = [("__context", None), ("action_context", Some("parent"))];

/// Must be called before the parameters are taken from the attempt.
pub(super) fn at_start(run: &Attempt<'_>, of_context: ContextVariables) -> UntrustedData {
    let mut text = untrusted::text_of(run.services, run.execution);
    if text.in_context {
        text.parameters.extend(of_context.map(|(name, _)| name.to_owned()));
    }
    let mut marks = WorkflowMarks::default();
    // A node of an earlier release may run one of its tasks, or one of its steps.
    let has_callers = run.execution.marks.is_some() || !run.parameters.marks.is_empty();
    marks.is_incomplete = has_callers && !run.services.supports(Feature::MARKS);
    for (name, own) in &run.parameters.marks {
        marks.assign(name, run.parameters.get(name).and_then(Value::as_str), own.clone());
    }
    // A Mistral workflow gets further inputs in this parameter.
    let further =
        run.parameters.runner.get("context").and_then(Value::as_object).zip(run.parameters.marks.get("context"));
    if let Some((inputs, own)) = further {
        inputs.iter().for_each(|(name, value)| marks.assign(name, value.as_str(), own.member(name)));
    }
    if let Some(stored) = &run.execution.marks {
        marks.assign(DATASTORE, None, stored.datastore.clone());
        for (name, member) in of_context {
            marks.assign(name, None, member.into_iter().fold(stored.context.clone(), |marks, key| marks.under(key)));
        }
    }
    UntrustedData { variables: text.parameters, marks, ..UntrustedData::default() }
}
