//! Hides the secrets of an execution: where a schema marks them, and by value wherever they occur.

use std::sync::Arc;

use api::executions::ExecutionParameters;
use model::execution::context::Field;
use model::schema::{MASK, mask};
use model::{Execution, Json, Object, ResourceSnapshot};
use serde_json::{Value, json};

use super::kinds;
use super::secrets::{self, ExecutionSecrets};
use crate::Services;
use crate::secrets::declared::{can_mark, mask_declared};
use crate::secrets::masking::{Masker, SecretTexts};

/// View of an execution, with or without its secrets.
pub struct ExecutionMask<'a> {
    services: &'a Services,
    execution: &'a Execution,
    pub action: Arc<ResourceSnapshot>,
    pub runner: Arc<ResourceSnapshot>,
    /// Parameters, with secrets masked by the schemas; `None` if everything is shown.
    masked: Option<Json>,
    /// Masks all secrets by value.
    pub masker: Masker,
}

impl<'a> ExecutionMask<'a> {
    pub fn new(
        services: &'a Services,
        execution: &'a Execution,
        action: Arc<ResourceSnapshot>,
        runner: Arc<ResourceSnapshot>,
        hides_secrets: bool,
    ) -> Self {
        if !hides_secrets {
            return Self { services, execution, action, runner, masked: None, masker: Masker::default() };
        }
        let hidden = hide_stored(execution, schemas(&action.body, &runner.body));
        let masker = match ExecutionSecrets::open(services, execution) {
            Ok(ExecutionSecrets { mut texts, .. }) => {
                // An earlier release stored the parameters in clear.
                for (name, masked) in hidden.iter().flatten() {
                    texts.add_hidden(masked, &execution.parameters.member(name).unwrap_or_default());
                }
                Masker::new(&texts)
            }
            Err(error) => {
                tracing::warn!(%error, "the execution's result is hidden");
                Masker::hiding_all()
            }
        };
        let stored = &execution.parameters;
        let masked = Some(hidden.map_or_else(|| stored.clone(), |hidden| stored.replacing(hidden)));
        Self { services, execution, action, runner, masked, masker }
    }

    pub fn parameters(&self) -> ExecutionParameters {
        self.unless_all_hidden(|| self.masker.mask_parameters(self.masked_by_schemas()))
    }

    /// Like [`Self::parameters`], but large lists and objects may have only their first members.
    pub fn abridged_parameters(&self) -> ExecutionParameters {
        self.unless_all_hidden(|| self.masker.mask_parameters(self.masked_by_schemas().abridged()))
    }

    pub fn parameters_by_name(&self) -> Object {
        self.masker.mask_parameters(self.masked_by_schemas()).object().into_owned()
    }

    fn unless_all_hidden(&self, by_name: impl FnOnce() -> Json) -> ExecutionParameters {
        if self.masked.is_some() && hides_all_parameters(schemas(&self.action.body, &self.runner.body)) {
            return ExecutionParameters::Masked(MASK.to_owned());
        }
        ExecutionParameters::ByName(by_name())
    }

    /// Returns the parameters before secrets are masked by value; in clear if everything is shown.
    fn masked_by_schemas(&self) -> Json {
        let stored = &self.execution.parameters;
        match &self.masked {
            Some(masked) => masked.clone(),
            None if self.execution.secrets.is_none() => stored.clone(),
            None => match secrets::parameters(self.services, self.execution) {
                Ok(clear) => clear.into_owned().into(),
                Err(error) => {
                    tracing::warn!(%error, "can't decrypt the secret parameters; showing them masked");
                    stored.clone()
                }
            },
        }
    }

    /// Masks the parts of a result that the action's `output_schema` marks as secret, below the runner's output key,
    /// and all secrets by value.
    pub fn result(&self, mut result: Json) -> Json {
        if self.masked.is_none() {
            return result;
        }
        let key = self.runner.body.get("output_key").and_then(Value::as_str);
        let schema = self.action.body.get("output_schema").and_then(Value::as_object);
        if let Some((name, masked)) = mask_marked(&self.execution.runner_type, key, schema, &result) {
            result.insert(name, masked);
        }
        self.masker.mask_json(result)
    }

    /// Masks the beginning of a large result.
    pub fn preview(&self, preview: &str) -> String {
        let marks = |schema: &Value| schema.to_string().contains("\"secret\":true");
        let is_marked =
            self.execution.runner_type == "inquirer" || self.action.body.get("output_schema").is_some_and(marks);
        // In a text that is cut off, what a schema marks can't be located.
        match is_marked && self.masked.is_some() {
            true => MASK.to_owned(),
            false => self.masker.mask_beginning(preview),
        }
    }

    pub fn trigger_instance(&self, instance: Json) -> Json {
        match self.masked {
            Some(_) => self.masker.mask_json(masked_instance(instance)),
            None => instance,
        }
    }

    /// Masks the definition of the chain's task in the context: it has the task's parameters.
    pub fn context(&self) -> Object {
        if !self.execution.context.levels().any(|context| context.server.chain.is_present()) {
            return self.execution.context.to_object();
        }
        let mut context = self.execution.context.clone();
        let mut level = Some(&mut context);
        while let Some(context) = level {
            if let Some(task) = context.server.chain.to_value() {
                context.server.chain = Field::from_value(self.masker.mask(task));
            }
            level = context.parent.get_mut().map(Arc::make_mut);
        }
        context.to_object()
    }
}

/// Returns the member of a result in which a schema may mark secrets, with those masked: the response to an inquiry, or
/// else the action's output.
fn mask_marked<'k>(
    runner: &str,
    output_key: Option<&'k str>,
    output_schema: Option<&Object>,
    result: &Json,
) -> Option<(&'k str, Value)> {
    if runner == kinds::INQUIRY
        && let (Some(schema), Some(response)) = (result.get("schema"), result.get("response"))
    {
        return Some(("response", mask(&schema.value(), &response.value())));
    }
    let (key, schema) = (output_key?, output_schema.filter(|schema| !schema.is_empty())?);
    // The old form is a map from properties to schemas.
    let is_old = !schema.get("type").is_some_and(Value::is_string);
    let schema = if is_old { json!({"type": "object", "properties": schema}) } else { Value::Object(schema.clone()) };
    let output = can_mark(&schema).then(|| result.get(key))??;
    Some((key, output.bounded_value().map_or_else(|_| MASK.into(), |output| mask(&schema, &output))))
}

/// Returns the texts that a schema marks as secret in a result, so that they can be masked wherever they are passed on.
pub(crate) fn marked_texts(
    runner: &str,
    output_key: Option<&str>,
    output_schema: Option<&Object>,
    result: &Json,
) -> SecretTexts {
    let mut texts = SecretTexts::default();
    if let Some((name, masked)) = mask_marked(runner, output_key, output_schema, result)
        && let Some(output) = result.get(name)
        && let Ok(clear) = output.bounded_value()
    {
        texts.add_hidden(&masked, &clear);
    }
    texts
}

/// Returns the parameter schemas of the action and of the runner.
fn schemas<'a>(action: &'a Value, runner: &'a Value) -> [Option<&'a Object>; 2] {
    [action.get("parameters").and_then(Value::as_object), runner.get("runner_parameters").and_then(Value::as_object)]
}

/// A parameter named `secret` makes StackStorm mask all parameters, and clients expect that.
fn hides_all_parameters(schemas: [Option<&Object>; 2]) -> bool {
    schemas.into_iter().flatten().any(|schemas| schemas.contains_key("secret"))
}

/// Masks the parameters that action or runner declare as secret. The runner's schema takes precedence.
pub(crate) fn masked_parameters(of_action: Option<&Object>, of_runner: Option<&Object>, given: &Object) -> Value {
    match hides_all_parameters([of_action, of_runner]) {
        true => MASK.into(),
        false => Value::Object(mask_declared([of_action, of_runner], given).unwrap_or_else(|| given.clone())),
    }
}

const RESPOND_ACTION: &str = "st2.inquiry.respond";
const DOWNLOAD_ACTIONS: [&str; 2] = ["packs.install", "packs.download"];

/// Returns the names of the parameters in which [`hide`] can find a secret; `None` if any parameter can be masked.
pub(crate) fn hideable_parameters<'a>(reference: &str, action: &'a Value, runner: &'a Value) -> Option<Vec<&'a str>> {
    let schemas = schemas(action, runner);
    if reference == RESPOND_ACTION || DOWNLOAD_ACTIONS.contains(&reference) || hides_all_parameters(schemas) {
        return None;
    }
    let names = schemas.into_iter().flatten().flat_map(Object::keys).map(String::as_str);
    Some(names.filter(|name| may_be_hidden(reference, schemas, name)).collect())
}

/// Returns `false` if [`mask_marked`] can't find a secret in the action's results.
pub(crate) fn may_hide_result(runner: &str, action: &Value) -> bool {
    runner == kinds::INQUIRY || action.get("output_schema").is_some_and(pycompat::is_truthy)
}

fn may_be_hidden(action: &str, schemas: [Option<&Object>; 2], parameter: &str) -> bool {
    action == RESPOND_ACTION
        || DOWNLOAD_ACTIONS.contains(&action)
        || schemas.iter().flatten().any(|all| all.get(parameter).is_some_and(can_mark))
}

/// Like [`hide_candidates`], but large parameters stay unparsed unless one of them can have a secret.
pub(crate) fn hide_stored(execution: &Execution, schemas: [Option<&Object>; 2]) -> Option<Object> {
    let Execution { action, parameters, .. } = execution;
    hide(action, schemas, &parameters.members_named(|name| may_be_hidden(action, schemas, name)))
}

/// Like [`hide`], but leaves out the parameters that can't have a secret, which may be large.
pub(crate) fn hide_candidates(action: &str, schemas: [Option<&Object>; 2], given: &Object) -> Option<Object> {
    let marked = given.iter().filter(|(name, _)| may_be_hidden(action, schemas, name));
    hide(action, schemas, &marked.map(|(name, value)| (name.clone(), value.clone())).collect())
}

/// Returns an execution's parameters with each secret masked: those that the schemas of action and runner mark,
/// responses to inquiries, and credentials in addresses of packs. `None` if there can't be any.
pub(crate) fn hide(action: &str, schemas: [Option<&Object>; 2], given: &Object) -> Option<Object> {
    let mut shown = mask_declared(schemas, given);
    if action == RESPOND_ACTION
        && let Some(Value::Object(response)) = shown.get_or_insert_with(|| given.clone()).get_mut("response")
    {
        for value in response.values_mut() {
            *value = MASK.into();
        }
    }
    if DOWNLOAD_ACTIONS.contains(&action) {
        let parameters = shown.get_or_insert_with(|| given.clone());
        // The URL of a pack may contain a token.
        for name in ["packs", "dependency_list"] {
            for item in parameters.get_mut(name).and_then(Value::as_array_mut).into_iter().flatten() {
                if let Value::String(address) = item {
                    *address = model::secrets::url_mask::mask_credentials(address);
                }
            }
        }
    }
    shown
}

/// Masks the credentials that a webhook's trigger instance has received.
fn masked_instance(mut instance: Json) -> Json {
    if let Some(mut payload) = instance.get("payload") {
        crate::triggers::mask_credentials(&mut payload);
        instance.insert("payload", payload);
    }
    instance
}
