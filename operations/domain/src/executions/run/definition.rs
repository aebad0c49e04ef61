//! The parameters and the result of an attempt, as its action defines them.

use std::borrow::Cow;

use expr::params::FinalParameters;
use model::{Execution, Json, Object, Status};
use serde_json::{Value, json};

use super::attempt_secrets::AttemptSecrets;
use crate::executions::admit::values::require_values;
use crate::executions::record::{mask, secrets};
use crate::secrets::declared::can_mark;
use crate::secrets::masking::SecretTexts;
use crate::services::catalog::Plan;
use crate::{Result, Services};

impl Plan {
    /// Like [`final_parameters`](Self::final_parameters), with external secrets, and with `paths` in place of the
    /// parameters that name files. Also returns what defaults have decrypted.
    pub async fn attempt_parameters(
        &self,
        services: &Services,
        execution: &Execution,
        external: &AttemptSecrets,
        paths: &Object,
    ) -> Result<(FinalParameters, SecretTexts)> {
        let (mut schemas, mut given) =
            (Cow::Borrowed(&self.action.parameters), secrets::parameters(services, execution)?);
        external.insert(&mut schemas, &mut given)?;
        if !paths.is_empty() {
            given.to_mut().extend(paths.clone());
        }
        let (rendered, decrypted) = self.render(services, execution, None, &schemas, given, external.values()).await?;
        let mut parameters = rendered.map_err(|error| external.explain(&error))?;
        external.complete(&mut parameters)?;
        // Work that is under way elsewhere must still be found, and stopped.
        if !execution.is_under_way_elsewhere() {
            require_values(self, execution, &parameters)?;
        }
        if let Some(selection) = &execution.selection {
            selection.expand(&mut parameters.runner);
            selection.expand(&mut parameters.action);
        }
        Ok((parameters, decrypted))
    }

    /// Returns the values of secret parameters, except defaults, which everybody can read in the action's metadata.
    pub fn secrets_in(&self, parameters: &FinalParameters) -> SecretTexts {
        let (of_action, of_runner) = (&self.action.parameters, &self.runner.runner_parameters);
        let default = |name: &str| of_action.get(name).or_else(|| of_runner.get(name))?.get("default");
        let mut secrets = SecretTexts::default();
        for given in [&parameters.runner, &parameters.action] {
            let hidden = mask::hide_candidates(&self.action.reference, [Some(of_action), Some(of_runner)], given);
            for (name, masked) in hidden.into_iter().flatten() {
                if let Some(clear) = given.get(&name).filter(|clear| Some(*clear) != default(&name)) {
                    secrets.add_hidden(&masked, clear);
                }
            }
        }
        secrets
    }

    /// Returns the values in a result that the action's `output_schema` marks as secret.
    pub fn secrets_in_result(&self, result: &Json) -> SecretTexts {
        let (runner, schema) = (&self.runner, &self.action.output_schema);
        mask::marked_texts(&runner.name, runner.output_key.as_deref(), Some(schema), result)
    }

    /// Returns the outcome unchanged, or a failure if the result doesn't match the output schemas and the node
    /// validates them. A result also fails if it is too large to be validated, or to find what the schema marks as secret.
    pub fn validate_output(&self, services: &Services, status: Status, result: Json) -> (Status, Json) {
        let (action, runner) = (&self.action, &self.runner);
        let checks = services.settings.validate_output_schema && status == Status::Succeeded;
        let checks = checks && !runner.output_schema.is_empty();
        if result.is_large()
            && (checks || can_mark(&Value::Object(action.output_schema.clone())))
            && result.parsed_footprint() > budget::limits().work_memory
        {
            let error = format!("the result is too large for an output schema: {}", budget::LimitExceeded::Memory);
            return (Status::Failed, json!({"error": error, "traceback": ""}).into());
        }
        if !checks {
            return (status, result);
        }
        let value = result.value();
        let whole = model::schema::validate(&Value::Object(runner.output_schema.clone()), &value);
        let fits = whole.and_then(|()| {
            let part = runner.output_key.as_ref().and_then(|key| value.get(key));
            match part {
                // A schema without `type` is in the old form, a map of properties, which is not validated.
                Some(part) if action.output_schema.contains_key("type") => {
                    model::schema::validate(&Value::Object(action.output_schema.clone()), part)
                }
                _ => Ok(()),
            }
        });
        drop(value);
        match fits {
            Ok(()) => (status, result),
            Err(error) => {
                let message = "Error validating output. See error output for more details.";
                (Status::Failed, json!({"error": error.to_string(), "message": message}).into())
            }
        }
    }
}
