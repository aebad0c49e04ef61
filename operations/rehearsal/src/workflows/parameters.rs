//! The context and inputs with which a workflow starts, and the check of its tasks' inputs.

use api::test_files::WorkflowTest;
use domain::services::catalog::Plan;
use expr::params::{has_template, render_final, render_live};
use expr::{Context, EmptyKeySource, KeySource};
use model::resource::to_object;
use model::schema::{MASK, validate_parameters};
use model::{Object, WorkflowLanguage, has_text};
use serde_json::{Value, json};
use workflow::orquesta::{Identity, merge};

use super::TestedWorkflow;
use crate::environment::{USER, template_variables};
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
    keys: &dyn KeySource,
) -> Result<Object> {
    let plan = context["st2"]["action"].as_str().and_then(|action| pack.actions.get(action));
    let mut schemas = plan.map(|plan| plan.action.parameters.clone()).unwrap_or_default();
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
    let vars = template_variables(pack, test.config.as_ref(), context["parent"].clone());
    let completed = render_final([&schemas, &Object::new()], &inputs, &Context { vars: &vars, keys });
    let advice = "If a default reads the configuration or a key, add that to \"config\" or \"datastore\".";
    inputs.extend(completed.map_err(|error| format!("inputs: {error}\n{advice}"))?.action);
    Ok(inputs)
}

/// Checks the names and values of a task's inputs, as the request for its execution would.
///
/// Any value passes that a test can't be expected to get right: null, which is the result of a task without a mock,
/// secrets, and templates.
pub(super) fn check_input(plan: Option<&Plan>, input: &Value) -> Result<()> {
    let mut input = match input {
        Value::Object(input) => input.clone(),
        Value::Null => Object::new(),
        _ => return Err("The input of the task is not a mapping.".to_owned()),
    };
    let Some(plan) = plan.filter(|plan| !plan.parameters.is_empty()) else { return Ok(()) };
    let (action, mut schemas) = (&plan.action.reference, Object::new());
    for (name, value) in &input {
        let Some(schema) = plan.parameters.get(name) else {
            let advice = suggestion(name, plan.parameters.keys().map(String::as_str));
            return Err(format!("Action \"{action}\" has unexpected input \"{name}\".{advice}"));
        };
        let is_secret = schema["secret"] == true || has_text(value, &|text| text.contains(MASK));
        if !(value.is_null() || is_secret || has_template(value)) {
            let mut schema = to_object(schema);
            schema.retain(|keyword, _| !matches!(keyword.as_str(), "default" | "immutable"));
            schemas.insert(name.clone(), schema.into());
        }
    }
    let is_required = |schema: &Value| schema["required"] == true && schema.get("default").is_none();
    let mut required = plan.parameters.iter().filter(|(_, schema)| is_required(schema));
    if let Some((name, _)) = required.find(|(name, _)| !input.contains_key(*name)) {
        return Err(format!("Action \"{action}\" is missing required input \"{name}\"."));
    }
    input.retain(|name, _| schemas.contains_key(name));
    let none = Object::new();
    let cast = render_live([&schemas, &none], &input, true, &Context { vars: &none, keys: &EmptyKeySource });
    let cast = cast.map_err(|error| error.to_string())?;
    validate_parameters(&schemas, &cast, false).map(drop).map_err(|error| error.to_string())
}
