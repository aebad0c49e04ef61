//! The context and inputs with which a workflow starts.

use api::test_files::WorkflowTest;
use expr::Context;
use expr::params::render_final;
use model::host::selector::{has_selector, list_in};
use model::resource::to_object;
use model::{Object, WorkflowLanguage};
use serde_json::{Value, json};
use workflow::orquesta::{Identity, merge};

use super::TestedWorkflow;
use crate::environment::{TestKeys, USER, template_variables, workflow_config};
use crate::secret_references::with_placeholders;
use crate::test_file::suggestion;
use crate::{Result, TestedPack};

/// Returns `st2` and `parent`.
pub(super) fn context(pack: &TestedPack, workflow: &TestedWorkflow, test: &WorkflowTest, identity: Identity) -> Object {
    let user = test.context.as_ref().and_then(|context| context.st2.as_ref()?.get("user")?.as_str()).unwrap_or(USER);
    let mut context = to_object(&json!({
        "st2": {
            "action_execution_id": identity.derive("execution", &[]),
            "api_url": "http://127.0.0.1:8080/api/v1",
            "user": user,
            "pack": pack.name(),
            "action": pack.actions_of(&workflow.file).next().map(|plan| &plan.action.reference),
            "runner": WorkflowLanguage::Orquesta.runner_type(),
            "workflow_execution_id": identity.id,
        },
        "parent": {"user": user, "pack": pack.name()},
    }));
    merge(&mut context, &test.context.as_ref().map(to_object).unwrap_or_default());
    context
}

/// Returns the test's inputs, cast and completed by the parameters of the action that the context names.
pub(super) fn inputs(
    pack: &TestedPack,
    workflow: &TestedWorkflow,
    test: &WorkflowTest,
    context: &Object,
    keys: &TestKeys<'_>,
) -> Result<Object> {
    let plan = context["st2"]["action"].as_str().and_then(|action| pack.actions.get(action));
    let mut schemas = plan.map(|plan| with_placeholders(plan.action.parameters.clone())).unwrap_or_default();
    let mut inputs = test.inputs.clone().unwrap_or_default();
    let known = || workflow.program.definition.inputs.iter().map(|input| &input.name).chain(schemas.keys());
    if let Some(name) = inputs.keys().find(|name| !known().any(|known| known == *name)) {
        let advice = suggestion(name, known().map(String::as_str));
        return Err(format!("inputs: the workflow has no input \"{name}\".{advice}"));
    }
    // A test may replace any default.
    for schema in schemas.values_mut().filter_map(Value::as_object_mut) {
        schema.remove("immutable");
    }
    let config = workflow_config(pack, test.config.as_ref());
    let vars = template_variables(pack, Some(&config), context["parent"].clone());
    let completed = render_final([&schemas, &Object::new()], &inputs, &Context { vars: &vars, keys });
    let advice = "If a default reads the configuration or a key, add that to \"config\" or \"datastore\".";
    inputs.extend(completed.map_err(|error| format!("inputs: {error}\n{advice}"))?.action);
    // Without groups, as on a node without hosts, Orquesta gets such a text unchanged.
    let plan = plan.filter(|_| test.groups.is_some() || workflow.program.definition.steps.is_some());
    for (_, value) in inputs.iter_mut().filter(|(name, _)| plan.is_some_and(|plan| plan.takes_selectors(name))) {
        if let Some(list) = list_in(value).filter(|list| has_selector(list)) {
            let items = keys.groups.expand(&list)?;
            *value = if value.is_array() { items.into() } else { items.join(",").into() };
        }
    }
    Ok(inputs)
}
