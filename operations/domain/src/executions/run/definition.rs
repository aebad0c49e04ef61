//! The action and runner type of an execution, as they were when it was requested.

use std::borrow::Cow;
use std::sync::Arc;

use expr::params::{FinalParameters, GivenParameters, ParamError, needs_context, render_final_with_durations};
use model::{Action, Execution, Json, Object, Status};
use serde_json::{Value, json};

use crate::datastore::DatastoreCaller;
use crate::executions::admit::authorship::limited_authors_of_defaults;
use crate::executions::admit::deferred_defaults::DeferredDefaults;
use crate::executions::admit::{restricted, secret_defaults, settings};
use crate::executions::record::secrets;
use crate::executions::run::attempt_secrets::AttemptSecrets;
use crate::executions::show::mask;
use crate::rendering::pack_config::{config_context, config_secrets, limited_config_context};
use crate::rendering::plain_data;
use crate::secrets::declared::can_mark;
use crate::secrets::external_secrets::SecretValues;
use crate::secrets::masking::SecretTexts;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services, rendering};

impl Plan {
    /// Returns the plan of an execution.
    ///
    /// # Errors
    ///
    /// The store's errors, or [`DomainError::Invalid`] if the action or its runner type no longer exists.
    pub async fn of_execution(services: &Services, execution: &Execution) -> Result<Arc<Self>> {
        let catalog = &services.catalog;
        let plan = catalog.plan(&execution.action).await?;
        if let Some(plan) = plan.filter(|plan| plan.action_snapshot.id == execution.action_snapshot) {
            return Ok(plan);
        }
        let invalid = |text: String| DomainError::Invalid(text);
        let snapshot = catalog.snapshot(execution.action_snapshot).await?;
        let snapshot = snapshot.ok_or_else(|| invalid(format!("Action \"{}\" no longer exists.", execution.action)))?;
        let action: Action = serde_json::from_value(snapshot.body.clone())
            .map_err(|error| invalid(format!("Action \"{}\" can't be read: {error}", execution.action)))?;
        let runner = catalog.runner_type(&action.runner_type).await?;
        let runner = runner.ok_or_else(|| invalid(format!("RunnerType {} is not found.", action.runner_type)))?;
        Ok(Arc::new(Self::new(Arc::new(action), runner)))
    }

    /// Returns the effective parameters: with the defaults of action and runner, rendered and converted to their types.
    /// Defaults that need an external secret are left out.
    ///
    /// # Errors
    ///
    /// The store's errors. The inner error says what is wrong with the parameters.
    pub async fn final_parameters(
        &self,
        services: &Services,
        execution: &Execution,
    ) -> Result<Result<FinalParameters, ParamError>> {
        let given = match secrets::parameters(services, execution) {
            Ok(given) => given,
            Err(error) => return Ok(Err(ParamError::Invalid(error.to_string()))),
        };
        let fixed = settings::for_start(services, execution).await?;
        let schemas = fixed.apply(DeferredDefaults::find(services, self, &given)).await?.other_schemas(self);
        Ok(self.render(services, execution, &schemas, given, &SecretValues::default()).await?.0)
    }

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
        let (rendered, decrypted) = self.render(services, execution, &schemas, given, external.values()).await?;
        let mut parameters = rendered.map_err(|error| external.explain(&error))?;
        external.complete(&mut parameters)?;
        if execution.restricted.is_some() {
            Box::pin(restricted::require_values(services, self, execution, &parameters)).await?;
        }
        Ok((parameters, decrypted))
    }

    async fn render(
        &self,
        services: &Services,
        execution: &Execution,
        action: &Object,
        mut given: Cow<'_, Object>,
        external: &SecretValues,
    ) -> Result<(Result<FinalParameters, ParamError>, SecretTexts)> {
        let runner = &self.runner.runner_parameters;
        if runner.is_empty() && action.is_empty() && given.is_empty() {
            return Ok((Ok(FinalParameters::default()), SecretTexts::default()));
        }
        let team = execution.context.team_principal();
        let user = team.as_deref().or(execution.user()).unwrap_or(&services.settings.system_user);
        let authors = limited_authors_of_defaults(services, &self.action).await?;
        let (pack, mut config) = (&self.action.pack, Object::new());
        if self.wants_config {
            let fixed = settings::for_start(services, execution).await?;
            config = match authors.is_empty() {
                true => fixed.apply(config_context(services, pack, user, external)).await?,
                false => fixed.apply(limited_config_context(services, pack, user, &authors)).await?,
            };
            secret_defaults::refresh(services, execution, &config, &mut given)?;
        }
        let mut plain = Object::new();
        if let Cow::Owned(given) = &mut given {
            plain = plain_data::take(plain_data::names([action, runner], GivenParameters::new(given, true)), given);
        }
        let given = &*given;
        // They may have been rotated since the admission.
        let of_config = match config.is_empty() {
            true => SecretTexts::default(),
            false => Box::pin(config_secrets(services, &self.action.pack, &config)).await?,
        };
        let mut vars = Object::new();
        if needs_context([action, runner], GivenParameters::new(given, true)) {
            vars.insert("action_context".to_owned(), Value::Object(execution.context.to_object()));
        }
        vars.insert("config_context".to_owned(), Value::Object(config));
        let key_user = team.as_deref().or(execution.datastore_user()).unwrap_or(user);
        let render = |context: &expr::Context<'_>| {
            context.requiring_keys(execution.behavior.requires_keys, |context| {
                render_final_with_durations([action, runner], given, &self.durations(), context)
            })
        };
        let reader = DatastoreCaller { user: key_user, trusted: false };
        let (mut rendered, mut texts) =
            Box::pin(rendering::render_for(services, reader, &authors, &vars, render)).await?;
        if let Ok(rendered) = &mut rendered {
            rendered.action.extend(plain);
        }
        texts.extend(&of_config);
        Ok((rendered, texts))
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
