//! One execution, or one of its attributes.

use api::executions::{Execution, GetExecution, GetExecutionAttribute, Verbatim};
use auth::Permission;
use domain::executions::show::view::{self, ViewOptions};
use model::Object;
use serde_json::Value;

use super::attributes::{ATTRIBUTES, ChosenAttributes, add_masking_keys};
use super::find;
use crate::http::{ApiError, Handler, Projection, RequestContext, Response, Result, Spec};

const MAX_RESULT_SIZE: i64 = 14 * 1024 * 1024;

impl Handler for GetExecution {
    const SPEC: Spec = Spec::requires("Get an execution; `last` is the newest.", Permission::ExecutionView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Execution>> {
        let query = Self::query(&ctx)?;
        let mut projection = Projection::new(&ctx, &query.attributes, &ATTRIBUTES)?;
        add_masking_keys(&mut projection);
        if query.max_result_size.is_some_and(|max| !(0..=MAX_RESULT_SIZE).contains(&max)) {
            return Err(ApiError::bad_request(format!(
                "max_result_size query parameter must be between 0 and {MAX_RESULT_SIZE}"
            )));
        }
        let execution = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let fits = query.max_result_size.is_none_or(|max| execution.result_size <= max.unsigned_abs());
        let show_secrets = ctx.shows_secrets(query.secrets);
        let options = ViewOptions { show_secrets, with_blobs: true, ..ViewOptions::default() };
        let wants = |name: &str| projection.shows(name) && (fits || name != "result");
        let shown = view::execution_parts(ctx.services(), &execution, options, &wants).await?;
        Ok(Response::rendered(Response::versioned(&ChosenAttributes::new(shown, &projection), &execution)?.into()))
    }
}

impl Handler for GetExecutionAttribute {
    const SPEC: Spec =
        Spec::requires("Get an execution's result, status or trigger instance.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Value>> {
        const NAMES: [&str; 3] = ["result", "trigger_instance", "status"];
        let name = self.attribute.as_str();
        if !NAMES.contains(&name) {
            return Err(ApiError::bad_request(format!(
                "Invalid attribute \"{name}\" specified. Valid attributes are: {}",
                NAMES.join(", ")
            )));
        }
        let execution = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let show_secrets = ctx.shows_secrets(Self::query(&ctx)?);
        let value = match name {
            "status" => model::Json::from(execution.status.as_str()),
            "result" => view::shown_result(ctx.services(), &execution, show_secrets).await?,
            _ => {
                let options = ViewOptions { show_secrets, ..ViewOptions::default() };
                let wants = |part: &str| part == name;
                let shown = view::execution_parts(ctx.services(), &execution, options, &wants).await?;
                shown.trigger_instance.map_or_else(|| Object::new().into(), Verbatim::into_json)
            }
        };
        Ok(Response::shared(&value))
    }
}
