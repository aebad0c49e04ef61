//! Rules.

mod brakes;
mod schedules;
mod types;

use std::sync::Arc;

use api::Empty;
use api::file_schemas::FileKind;
use api::rules::{
    self as shown, CreateRule, DeleteRule, GetRule, GetRuleView, ListRuleViews, ListRules, RuleListQuery, UpdateRule,
};
use auth::{Permission, Target};
use content::checks;
use domain::Services;
use domain::access::token_permissions::PERMISSIONS;
use domain::rules::{self, RuleInput};
use model::{Object, Rule, Trigger, Versioned};
use serde_json::Value;
use store::Order;

use crate::api::definition_warnings::with_warnings;
use crate::http::{
    ApiError, Attributes, Filter, Handler, List, ListSpec, Projection, RequestContext, Response, Result, Route,
    RouteAccess, Spec, View,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    let mut routes = routes_of![ListRules, CreateRule, ListRuleViews, GetRuleView, GetRule, UpdateRule, DeleteRule];
    routes.extend(brakes::routes());
    routes.extend(schedules::routes());
    routes.extend(types::routes());
    routes
}

const LIST: ListSpec = ListSpec {
    page_size: None,
    has_offset: false,
    order: &[Order::Asc("pack"), Order::Asc("name")],
    attributes: Attributes::WITH_REF,
    ..ListSpec::DEFAULT
};

impl Handler for ListRules {
    const SPEC: Spec = Spec::requires("List rules.", Permission::RuleList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<shown::Rule>>> {
        let query = Self::query(&ctx)?;
        let shows_secrets = ctx.shows_secrets(query.secrets);
        let show = move |ctx: Arc<RequestContext>, rule: Versioned<Rule>| async move {
            Ok(rules::to_api(ctx.services(), rule.doc, shows_secrets).await?)
        };
        list(&ctx, &query)?.answer(ctx, View::each(show)).await
    }
}

impl Handler for GetRule {
    const SPEC: Spec = Spec::requires("Get a rule by ref or id.", Permission::RuleView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<shown::Rule>> {
        let rule = ctx.by_ref::<Rule>().await?;
        let query = Self::query(&ctx)?;
        let shown = rules::to_api(ctx.services(), rule.doc.clone(), ctx.shows_secrets(query.secrets)).await?;
        if shown.trigger.is_none() {
            return Err(ApiError::not_found(format!("Missing TriggerDB object for rule {}.", rule.reference)));
        }
        Projection::new(&ctx, &query.attributes, &Attributes::WITH_REF)?.versioned(&shown, &rule)
    }
}

impl Handler for CreateRule {
    const SPEC: Spec = Spec::new("Create a rule.", RouteAccess::CheckedByHandler(Permission::RuleCreate));

    async fn handle(self, ctx: RequestContext) -> Result<Response<shown::Rule>> {
        let input = input(&ctx, &Self::body(&ctx)?.0, "default")?;
        require(&ctx, Permission::RuleCreate, &input)?;
        super::teams::check_limits(&ctx, &input.rule.pack, |limits| limits.check_rule(&input)).await?;
        let rule = rules::create(ctx.services(), input).await?;
        tracing::info!(rule = rule.reference, user = ctx.identity.user, "rule created");
        let response = Response::created(&rules::to_api(ctx.services(), rule.clone(), true).await?)?;
        Ok(with_warnings(response, &ctx, FileKind::Rule, &rule.pack).await)
    }
}

impl Handler for UpdateRule {
    const SPEC: Spec = Spec::requires("Replace a rule, by id or ref.", Permission::RuleModify).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<shown::Rule>> {
        let old = ctx.check_preconditions(ctx.by_ref::<Rule>().await?)?;
        let input = input(&ctx, &Self::body(&ctx)?.0, &old.pack)?;
        // The route's permission covers the stored rule; what it becomes needs the permission as well.
        require(&ctx, Permission::RuleModify, &input)?;
        // A rule that exceeds the limits of its new team can still be disabled. Its trigger is created even then.
        let keeps_trigger = ctx.services().catalog.trigger(&old.trigger).await?.is_some_and(|trigger| {
            trigger.type_ref == input.trigger_type && trigger.parameters == input.trigger_parameters
        });
        if input.rule.enabled || !keeps_trigger {
            super::teams::check_limits(&ctx, &input.rule.pack, |limits| limits.check_rule(&input)).await?;
        }
        let rule = rules::replace(ctx.services(), old.id, ctx.expected(&old), input).await?;
        tracing::info!(rule = rule.reference, user = ctx.identity.user, "rule changed");
        // The rule may contain secrets that the caller hasn't sent.
        let response = Response::versioned(
            &rules::to_api(ctx.services(), rule.doc.clone(), ctx.identity.is_admin()).await?,
            &rule,
        )?;
        Ok(with_warnings(response, &ctx, FileKind::Rule, &rule.pack).await)
    }
}

impl Handler for DeleteRule {
    const SPEC: Spec = Spec::requires("Delete a rule.", Permission::RuleDelete).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let rule = ctx.check_preconditions(ctx.by_ref::<Rule>().await?)?;
        rules::delete(ctx.services(), rule.id, ctx.expected(&rule)).await?;
        tracing::info!(rule = rule.reference, user = ctx.identity.user, "rule deleted");
        Ok(Response::no_content())
    }
}

impl Handler for ListRuleViews {
    const SPEC: Spec =
        Spec::requires("List rules with descriptions of their triggers and actions.", Permission::RuleList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<shown::Rule>>> {
        let query = Self::query(&ctx)?;
        let shows_secrets = ctx.shows_secrets(query.secrets);
        let show = move |ctx: Arc<RequestContext>, rule: Versioned<Rule>| async move {
            view(ctx.services(), rule.doc, shows_secrets).await
        };
        list(&ctx, &query)?.answer(ctx, View::each(show)).await
    }
}

impl Handler for GetRuleView {
    const SPEC: Spec = Spec::requires("Get a rule with descriptions of its trigger and action.", Permission::RuleView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<shown::Rule>> {
        let rule = ctx.by_ref::<Rule>().await?;
        Response::json(&view(ctx.services(), rule.doc, ctx.shows_secrets(Self::query(&ctx)?)).await?)
    }
}

/// Returns the request for the rules that the query selects and the caller may see.
fn list(ctx: &RequestContext, query: &RuleListQuery) -> Result<List> {
    let filters = [
        (Filter::Text("action"), &query.action),
        (Filter::Boolean("enabled"), &query.enabled),
        (Filter::Text("name"), &query.name),
        (Filter::Text("pack"), &query.pack),
        (Filter::Text("trigger"), &query.trigger),
    ];
    let mut list = List::new(ctx, &query.list, &filters)?.in_scope(ctx);
    list.only_own(ctx);
    Ok(list)
}

/// Returns a rule with the descriptions of its trigger and action.
async fn view(services: &Services, rule: Rule, shows_secrets: bool) -> Result<shown::Rule> {
    let mut rule = rules::to_api(services, rule, shows_secrets).await?;
    if let Some(trigger) = &mut rule.trigger {
        let trigger_type = services.catalog.trigger_type(&trigger.type_ref).await?;
        trigger.description = trigger_type.and_then(|found| found.description.clone());
    }
    let action = services.catalog.action(&rule.action.reference).await?;
    rule.action.description = action.and_then(|found| found.description.clone());
    Ok(rule)
}

/// Returns the rule that a caller sent. It runs as the caller.
pub(super) fn input(ctx: &RequestContext, rule: &Object, default_pack: &str) -> Result<RuleInput> {
    let mut input = checks::rule(rule, default_pack)?;
    input.rule.context.insert("user".to_owned(), ctx.identity.user.as_str().into());
    // What an action makes others start can't do more than the action itself.
    if let Some(permissions) = &ctx.identity.permissions {
        input.rule.context.insert(PERMISSIONS.to_owned(), permissions.to_vec().into());
    }
    Ok(input)
}

/// Returns 403 unless the caller has the permission on this rule and may use its action and its webhook.
fn require(ctx: &RequestContext, permission: Permission, input: &RuleInput) -> Result<()> {
    require_rule(ctx, permission, input)?;
    super::pools::require_use(ctx, input.rule.action.pool.as_deref())?;
    require_action(ctx, &input.rule.action.reference)
}

/// Returns 403 unless the caller has the permission on this rule and may use its webhook.
pub(super) fn require_rule(ctx: &RequestContext, permission: Permission, input: &RuleInput) -> Result<()> {
    ctx.require(permission, Target::in_pack("rule", &input.rule.pack, &input.rule.name))?;
    let user = &ctx.identity.user;
    let trigger_type = &input.trigger_type;
    if trigger_type == Trigger::WEBHOOK_TYPE {
        let url = input.trigger_parameters.get("url").and_then(Value::as_str).unwrap_or_default();
        ctx.require(Permission::WebhookCreate, Target::webhook(url)).map_err(|_| {
            ApiError::forbidden(format!(
                "User \"{user}\" doesn't have required permission (webhook_create) to use trigger {trigger_type}"
            ))
            .permission(Permission::WebhookCreate)
        })?;
    }
    Ok(())
}

/// Returns 403 unless the caller's rules and aliases may run this action. They run it with the rights of others.
pub(super) fn require_action(ctx: &RequestContext, action: &str) -> Result<()> {
    ctx.require(Permission::ActionExecute, Target::action(action)).map_err(|_| {
        let user = &ctx.identity.user;
        ApiError::forbidden(format!(
            "User \"{user}\" doesn't have required (action_execute) permission to use action {action}"
        ))
        .permission(Permission::ActionExecute)
    })
}

/// Returns `true` unless isolation hides the rule from the caller.
pub(super) fn is_own(ctx: &RequestContext, rule: &Rule) -> bool {
    ctx.isolated_user().is_none_or(|user| rule.user() == user)
}
