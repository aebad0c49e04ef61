//! The action of an execution as it was requested, and its parameters.

use std::borrow::Cow;
use std::sync::Arc;

use expr::params::{FinalParameters, GivenParameters, ParamError, complete, needs_context};
use model::execution::file::takes_files;
use model::origin::{Form, MarksByName, Signs};
use model::{Action, Execution, Object};
use serde_json::Value;

use super::deferred_defaults::DeferredDefaults;
use super::{Basis, secret_defaults};
use crate::datastore::DatastoreCaller;
use crate::executions::record::{marks, secrets};
use crate::rendering::authorship::limited_authors_of_defaults;
use crate::rendering::fixed_settings::FixedSettings;
use crate::rendering::pack_config::{config_context, config_secrets, limited_config_context};
use crate::rendering::{self, plain_data};
use crate::secrets::external_secrets::SecretValues;
use crate::secrets::masking::SecretTexts;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

impl Plan {
    /// Returns the plan of an execution.
    ///
    /// # Errors
    ///
    /// The store's errors, or [`DomainError::Invalid`] if the action or its runner type no longer exists.
    pub async fn of_execution(services: &Services, execution: &Execution) -> Result<Arc<Self>> {
        let catalog = &services.catalog;
        let plan = catalog.plan(execution.registered_action()).await?;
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
        let fixed = Basis::of(services, execution).await?.settings(services).await?;
        self.parameters_with(services, execution, &fixed).await
    }

    /// Like [`Self::final_parameters`], with these settings. Admission needs this before the execution has its basis.
    pub(crate) async fn parameters_with(
        &self,
        services: &Services,
        execution: &Execution,
        fixed: &FixedSettings,
    ) -> Result<Result<FinalParameters, ParamError>> {
        let given = match secrets::parameters(services, execution) {
            Ok(given) => given,
            Err(error) => return Ok(Err(ParamError::Invalid(error.to_string()))),
        };

        let schemas = DeferredDefaults::find(services, self, fixed, &given).await?.other_schemas(self);
        Ok(self.render(services, execution, Some(fixed), &schemas, given, &SecretValues::default()).await?.0)
    }

    pub(crate) async fn render(
        &self,
        services: &Services,
        execution: &Execution,
        fixed: Option<&FixedSettings>,
        action: &Object,
        mut given: Cow<'_, Object>,
        external: &SecretValues,
    ) -> Result<(Result<FinalParameters, ParamError>, SecretTexts)> {
        let runner = &self.runner.runner_parameters;
        if runner.is_empty() && action.is_empty() && given.is_empty() {
            return Ok((Ok(FinalParameters::default()), SecretTexts::default()));
        }
        let basis = Basis::of(services, execution).await?;
        let authors = limited_authors_of_defaults(services, &self.action).await?;
        let (pack, mut config) = (&self.action.pack, Object::new());
        if self.wants_config {
            let fixed = match fixed {
                Some(fixed) => fixed,
                None => &basis.settings(services).await?,
            };
            config = match authors.is_empty() {
                true => Box::pin(config_context(services, fixed.of(pack), basis.principal, external)).await?,
                false => Box::pin(limited_config_context(services, fixed.of(pack), basis.principal, &authors)).await?,
            };
            secret_defaults::refresh(services, execution, &config, &mut given)?;
        }
        let marks = self.marks_for_rendering(services, execution).await?;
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
        let key_user = execution.context.key_reader().unwrap_or(basis.principal);
        let durations = self.durations();
        let render = |context: &expr::Context<'_>| {
            context.requiring_keys(execution.behavior.requires_keys, |context| {
                let live =
                    GivenParameters { durations: &durations, marks: &marks, ..GivenParameters::new(given, true) };
                complete([action, runner], live, context)
            })
        };
        let reader = DatastoreCaller { user: key_user, trusted: false };
        let (mut rendered, mut texts) =
            Box::pin(rendering::render_for(services, reader, &authors, &vars, render)).await?;
        if let Ok(rendered) = &mut rendered {
            plain_data::restore(plain, [action, runner], &marks, &mut rendered.action, &mut rendered.marks);
        }
        texts.extend(&of_config);
        Ok((rendered, texts))
    }

    /// An action gets a file as a path, which the node chooses.
    async fn marks_for_rendering(&self, services: &Services, execution: &Execution) -> Result<MarksByName> {
        let mut marks = marks::of_execution(services, execution).await?.of_variables();
        for (name, marks) in marks.iter_mut().filter(|_| !self.is_workflow()) {
            if self.action.parameters.get(name).is_some_and(takes_files) {
                *marks = std::mem::take(marks).with_forms(|_| Form::Permitted(Signs::default()));
            }
        }
        Ok(marks)
    }
}
