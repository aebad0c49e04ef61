//! The choices of an action's parameters.

use api::actions::{Action, Choices, GetChoices};
use auth::Permission;
use domain::executions::admit::choices;
use model::schema::ChoiceSource;

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

impl Handler for GetChoices {
    const SPEC: Spec = Spec::requires("List the permitted values of a parameter.", Permission::ActionExecute);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Choices>> {
        let (action, parameter) = (ctx.by_ref::<Action>().await?, &self.parameter);
        let Some(source) = action.parameters.get(parameter).and_then(ChoiceSource::of) else {
            let fault = format!("Action \"{}\" has no parameter \"{parameter}\" with choices.", action.reference);
            return Err(ApiError::not_found(fault));
        };
        let Some(choices) = Box::pin(choices::list(ctx.services(), &action, parameter, source)).await? else {
            let fault = format!("The choices of parameter \"{parameter}\" are still being listed. Try again shortly.");
            return Err(ApiError::unavailable(fault));
        };
        Response::json(&Choices { choices })
    }
}
