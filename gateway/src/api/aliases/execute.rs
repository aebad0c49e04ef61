//! Executions that chat commands request through action aliases.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::aliases::{AliasExecution, AliasExecutions, ExecuteAlias, MatchAndExecuteAlias};
use api::list::SecretsQuery;
use auth::Permission;
use domain::access::acting::principal_of_pack;
use domain::chat::aliases::{self, ChatCommand, Pattern};
use domain::datastore::DatastoreCaller;
use domain::executions::admit::untrusted;
use domain::executions::{self, Call};
use domain::rendering;
use domain::secrets::masking::SecretTexts;
use expr::params::reads_variable;
use model::execution::UntrustedText;
use model::execution::context::{Field, ResourceLink};
use model::resource::to_object;
use model::{ActionAlias, Execution, ExecutionContext, Id, Object, Principal, Versioned, has_text};
use serde_json::{Value, json};
use store::{Query as Find, StoreExt};

use super::matching::{blocking, check_length, find_match};
use crate::api::executions::change::{requester, require_action, settle_user};
use crate::api::executions::show;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};

/// Origin of a chat message, and the route of the notification that it asks for.
struct Chat {
    user: Option<String>,
    source_channel: String,
    source_context: Option<Value>,
    route: Option<String>,
}

impl Chat {
    /// Returns the execution's `notify`.
    fn notify(&self, ctx: &RequestContext) -> Value {
        let Self { user, source_channel, source_context, route } = self;
        let data = json!({"user": user, "source_channel": source_channel, "source_context": source_context});
        json!({"on-complete": {"data": untrusted::escape(ctx.services(), data), "routes": [route]}})
    }
}

/// Returns the route of a notification. `channel` is its former name.
fn route_of(route: Option<String>, channel: Option<String>) -> Option<String> {
    route.into_iter().chain(channel).find(|name| !name.is_empty())
}

/// Finds the alias by name, as chat bots know it.
impl Handler for ExecuteAlias {
    const SPEC: Spec =
        Spec::new("Run a command with a given action alias.", RouteAccess::CheckedByHandler(Permission::ActionExecute));

    async fn handle(self, ctx: RequestContext) -> Result<Response<AliasExecution>> {
        let body = Self::body(&ctx)?;
        let secrets = Self::query(&ctx)?;
        let (name, format, command) = (body.name, body.format, body.command);
        check_length(&command)?;
        let chat = Chat {
            user: body.user,
            source_channel: body.source_channel,
            source_context: body.source_context,
            route: route_of(body.notification_route, body.notification_channel),
        };
        let find = Find::eq("name", name.as_str()).order(store::Order::Asc("pack"));
        let Some(alias) = ctx.services().store.find_first::<ActionAlias>(&find).await? else {
            let name = pycompat::str_repr(&name);
            return Err(ApiError::not_found(format!("Unable to find the ActionAliasDB instance. {{'name': {name}}}")));
        };
        require_action(&ctx, &alias.action_ref).await?;
        if !alias.enabled {
            return Err(ApiError::bad_request(format!("Action alias with name \"{name}\" is disabled.")));
        }
        if !aliases::formats(&alias).iter().any(|known| known.representation == format) {
            let fault = format!("Format string \"{format}\" is not available on the alias \"{name}\".");
            return Err(ApiError::bad_request(fault));
        }
        let parameters = blocking(move || Pattern::new(&format).extract(&ChatCommand::new(&command))).await?;
        let parameters = parameters.map_err(ApiError::bad_request)?;
        let execution = run(&ctx, &alias, parameters, &chat, ctx.derived_id).await?;
        Response::created(&acknowledge(&ctx, &alias, &execution, secrets).await?)
    }
}

impl Handler for MatchAndExecuteAlias {
    const SPEC: Spec = Spec::new(
        "Match a command to an action alias and run it.",
        RouteAccess::CheckedByHandler(Permission::ActionExecute),
    );

    async fn handle(self, ctx: RequestContext) -> Result<Response<AliasExecutions>> {
        let body = Self::body(&ctx)?;
        let secrets = Self::query(&ctx)?;
        check_length(&body.command)?;
        let chat = Chat {
            user: Some(body.user),
            source_channel: body.source_channel,
            source_context: body.source_context,
            route: route_of(body.notification_route, body.notification_channel),
        };
        let found = find_match(&ctx, body.command).await?;
        require_action(&ctx, &found.alias.action_ref).await?;
        let mut results = Vec::with_capacity(found.parameters.len());
        for (place, parameters) in found.parameters.into_iter().enumerate() {
            let id = ctx.derived_part(&place.to_string());
            let execution = run(&ctx, &found.alias, parameters, &chat, id).await?;
            results.push(acknowledge(&ctx, &found.alias, &execution, secrets).await?);
        }
        Response::created(&AliasExecutions { results })
    }
}

/// Requests the execution, under `id` if given.
async fn run(
    ctx: &RequestContext,
    alias: &ActionAlias,
    given: Object,
    chat: &Chat,
    id: Option<Id>,
) -> Result<Arc<Versioned<Execution>>> {
    let services = ctx.services();
    let user = ctx.identity.user.clone();
    let mut context = ExecutionContext {
        action_alias: Field::new(ResourceLink::new(alias.id, Some(&alias.name))),
        api_user: chat.user.as_deref().map_or_else(Field::null, Field::new),
        source_channel: Field::new(chat.source_channel.as_str()),
        ..ExecutionContext::of_user(&user)
    };
    let mut untrusted = UntrustedText { parameters: from_chat(alias, &given), in_context: true, in_result: false };
    let teams = services.rbac.teams().await?;
    if let Some(team) = teams.of_pack(&alias.pack) {
        // The team has written the alias, which must not borrow the rights of whoever types the command.
        if teams.of_ref(&alias.action_ref).is_none_or(|owner| owner.name != team.name) {
            return Err(ApiError::bad_request(format!(
                "Alias \"{}\" can run only actions of team \"{}\". Call \"{}\" from one of its workflows.",
                alias.reference, team.name, alias.action_ref
            )));
        }
        untrusted.parameters.extend(alias.immutable_parameters.keys().cloned());
    }
    let (parameters, secrets) = with_fixed(ctx, alias, given, &context).await?;
    settle_user(ctx, &user, &mut context).await?;
    let parameters = match services.catalog.action(&alias.action_ref).await? {
        Some(action) => aliases::cast_parameters(&action.parameters, parameters),
        None => parameters,
    };
    let request = Call {
        requester: requester(ctx),
        context,
        notify: Some(chat.notify(ctx)),
        id,
        untrusted,
        secrets,
        ..Call::new(&user, &alias.action_ref, parameters)
    };
    let execution = executions::request(services, request).await?;
    tracing::debug!(execution = %execution.id, alias = alias.reference, "requested by chat");
    Ok(execution)
}

/// Returns the parameters with text from the chat: those of the command, and fixed ones that name its sender or channel.
fn from_chat(alias: &ActionAlias, given: &Object) -> BTreeSet<String> {
    let reads_chat = |text: &str| reads_variable(text, |name| matches!(name, "api_user" | "source_channel"));
    let fixed = alias.immutable_parameters.iter().filter(|(_, value)| has_text(value, &reads_chat));
    given.keys().chain(fixed.map(|(name, _)| name)).cloned().collect()
}

/// Adds the parameters that the alias fixes; 400 if the command sets them too. Also returns the secrets that their
/// templates decrypted.
async fn with_fixed(
    ctx: &RequestContext,
    alias: &ActionAlias,
    mut given: Object,
    context: &ExecutionContext,
) -> Result<(Object, SecretTexts)> {
    if alias.immutable_parameters.is_empty() {
        return Ok((given, SecretTexts::default()));
    }
    let both: Vec<&str> =
        alias.immutable_parameters.keys().filter(|name| given.contains_key(*name)).map(String::as_str).collect();
    if !both.is_empty() {
        let fault = format!("Immutable arguments cannot be overriden: {}", both.join(","));
        return Err(ApiError::bad_request(fault));
    }
    let template = Value::Object(alias.immutable_parameters.clone());
    let (fixed, secrets) = render(ctx, alias, &template, &context.to_object()).await?;
    if let Value::Object(fixed) = fixed {
        given.extend(fixed);
    }
    Ok((given, secrets))
}

/// Returns the user whose keys an alias's templates read: its team, or else the caller.
async fn key_reader(ctx: &RequestContext, alias: &ActionAlias) -> Result<String> {
    Ok(principal_of_pack(ctx.services(), &alias.pack).await?.map_or_else(|| ctx.identity.user.clone(), String::from))
}

/// Renders a template of an alias; 400 if the template fails.
async fn render(
    ctx: &RequestContext,
    alias: &ActionAlias,
    template: &Value,
    vars: &Object,
) -> Result<(Value, SecretTexts)> {
    let user = key_reader(ctx, alias).await?;
    let reader = DatastoreCaller { user: Principal::parse(&user), trusted: false };
    let requires_keys = ctx.services().catalog.behavior(&alias.pack).await?.requires_keys;
    let render =
        |context: &expr::Context<'_>| context.requiring_keys(requires_keys, |context| expr::render(template, context));
    let (rendered, secrets) = rendering::render_as(ctx.services(), reader, vars, render).await?;
    Ok((rendered.map_err(ApiError::bad_request)?, secrets))
}

/// Returns the acknowledgement for the chat bot. The action runs already, so a part that can't be rendered holds the
/// error's text instead of failing the request.
async fn acknowledge(
    ctx: &RequestContext,
    alias: &ActionAlias,
    execution: &Execution,
    secrets: SecretsQuery,
) -> Result<AliasExecution> {
    let execution = show(ctx, execution, secrets, true).await?;
    let actionalias = aliases::masked(ctx.services(), alias).await?;
    let mut ack = AliasExecution { execution, actionalias, message: None, extra: None };
    let fault = |field: &str, ApiError { fault: error, .. }: ApiError| {
        tracing::warn!(alias = alias.reference, field, %error, "an acknowledgement can't be rendered");
        format!("Cannot render \"{field}\" in field \"ack\" for alias. {error}")
    };
    if let Some(format) = alias.ack.get("format").and_then(Value::as_str) {
        let (vars, user) = (to_object(&ack), key_reader(ctx, alias).await?);
        let rendered =
            rendering::render_with_keys(ctx.services(), &user, &vars, |context| expr::render_text(format, context));
        let rendered = rendered.await.map_err(ApiError::from).and_then(|text| text.map_err(ApiError::bad_request));
        ack.message = Some(rendered.unwrap_or_else(|error| fault("format", error)));
    }
    if let Some(extra) = alias.ack.get("extra").filter(|extra| !extra.is_null()) {
        let rendered = render(ctx, alias, extra, &to_object(&ack)).await;
        ack.extra = Some(rendered.map_or_else(|error| fault("extra", error).into(), |(extra, _)| extra));
    }
    Ok(ack)
}
