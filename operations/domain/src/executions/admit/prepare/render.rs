//! Renders and casts the parameters of a request.

use std::sync::Arc;

use expr::params::ParamError;
use model::{JsonMap, Object};
use serde_json::Value;

use super::resolve::Resolved;
use crate::executions::admit::live_parameters::live_parameters;
use crate::executions::admit::{ExecutionRequest, Origin, error_text, input_files, inquiry_settings};
use crate::executions::basis::deferred_defaults::DeferredDefaults;
use crate::executions::basis::secret_defaults::{self, SecretDefaults};
use crate::secrets::http_credentials;
use crate::services::catalog::Plan;
use crate::services::catalog::durations::convert_durations;
use crate::{DomainError, Result, Services};

pub(super) struct Rendered {
    /// In this plan, the parameters that aren't rendered until the start are optional.
    pub plan: Arc<Plan>,
    /// The request keeps only the names of its parameters. Its secrets and marks describe the values in `parameters`.
    pub request: ExecutionRequest,
    /// If rendering has failed, these are still templates.
    pub parameters: Object,
    /// The reason why the parameters can't be rendered.
    pub failure: Option<String>,
    /// A parameter that is stored as it was given, although it is validated after its cast.
    pub uncast: Option<(String, Value)>,
    /// The variables for the template of the pool.
    pub pool_vars: JsonMap,
    pub from_secrets: SecretDefaults,
}

pub(super) async fn render(services: &Services, Resolved { plan, mut request }: Resolved) -> Result<Rendered> {
    convert_durations(&mut request.parameters, &plan.action, &plan.runner);
    inquiry_settings::remove_empty_literals(&plan, &mut request);
    let uncast = inquiry_settings::uncast_parameter(&plan, &request.parameters);
    let pool_vars = if request.pool.is_template() { request.vars.clone() } else { JsonMap::new() };
    let deferred = DeferredDefaults::find(services, &plan, &request.settings, &request.parameters).await?;
    deferred.check_request(&plan, &mut request.parameters, &request.untrusted)?;
    let from_secrets = secret_defaults::find(services, &plan, &request.settings, &request.parameters).await?;
    let plan = deferred.relax(plan);
    let files = input_files::set_aside(&plan, &mut request.parameters);
    let rendered = match request.origin {
        Origin::Retry => Ok(std::mem::take(&mut request.parameters)),
        _ => live_parameters(services, &plan, &deferred, &mut request).await?,
    };
    let credentials =
        http_credentials::in_request(&plan, request.behavior, rendered.as_ref().unwrap_or(&request.parameters));
    request.secrets.extend(&credentials);
    let (mut parameters, failure) = match rendered {
        Ok(parameters) => (parameters, None),
        Err(ParamError::Invalid(text)) => (std::mem::take(&mut request.parameters), Some(text)),
        Err(ParamError::Cast { parameter, text }) => {
            let text = inquiry_settings::expected_form(&plan, &parameter).unwrap_or(text);
            return Err(DomainError::InvalidField {
                field: parameter,
                text: error_text::shown(&text, &plan, &request.parameters, &request.secrets),
            });
        }
    };
    parameters.extend(files);
    // Only their names are needed from here on, and validation makes another copy.
    request.parameters.values_mut().for_each(|given| *given = Value::Null);
    Ok(Rendered { plan, request, parameters, failure, uncast, pool_vars, from_secrets })
}
