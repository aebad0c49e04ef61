//! Rules and rule types.

use std::sync::Arc;

use auth::{Permission, Target};
use content::checks;
use domain::rules::{self, RuleInput};
use domain::token_permissions::PERMISSIONS;
use model::{Id, Object, Rule, Trigger, Versioned};
use serde_json::{Value, json};

use crate::http::{ApiError, List, Projection, Reply, RequestContext, Result, View};

/// Returns the rule that a caller sent. It runs as the caller.
pub(super) fn input(ctx: &RequestContext, rule: &Object, default_pack: &str) -> Result<RuleInput> {
    let mut input = checks::rule(rule, default_pack)?;
    input.rule.context.insert("user".to_owned(), ctx.identity.user.as_str().into());
    // What an action makes others start can't do more than the action itself.
    if let Some(permissions) = &ctx.identity.permissions {
        input.rule.context.insert(PERMISSIONS.to_owned(), json!(permissions[..]));
    }
    Ok(input)
}

/// Returns 403 unless the caller has the permission on this rule and may use its action and its webhook.
fn require(ctx: &RequestContext, permission: Permission, input: &RuleInput) -> Result<()> {
    require_rule(ctx, permission, input)?;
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
    })
}

pub async fn list(ctx: RequestContext) -> Result<Reply> {
    let mut list = List::parse(&ctx)?;
    list.only_own(&ctx);
    let show_secrets = ctx.show_secrets()?;
    let show = move |ctx: Arc<RequestContext>, rule: Versioned<Rule>| async move {
        Ok(rules::to_api(ctx.services(), &rule, show_secrets).await?)
    };
    list.answer(ctx, View::each(show)).await
}

pub async fn get(ctx: RequestContext) -> Result<Reply> {
    let rule = ctx.by_ref::<Rule>().await?;
    let object = rules::to_api(ctx.services(), &rule, ctx.show_secrets()?).await?;
    if !object.contains_key("trigger") {
        return Err(ApiError::not_found(format!("Missing TriggerDB object for rule {}.", rule.reference)));
    }
    let attributes = &ctx.list_spec()?.attributes;
    let shown = Projection::parse(&ctx, attributes)?.apply(attributes, object);
    Reply::versioned(&shown, &rule)
}

pub async fn create(ctx: RequestContext) -> Result<Reply> {
    let input = input(&ctx, &ctx.object()?, "default")?;
    require(&ctx, Permission::RuleCreate, &input)?;
    let rule = rules::create(ctx.services(), input).await?;
    tracing::info!(rule = rule.reference, user = ctx.identity.user, "rule created");
    Reply::created(&rules::to_api(ctx.services(), &rule, true).await?)
}

/// `PUT /rules/{id}`: replaces the rule with this id or ref.
pub async fn update(ctx: RequestContext) -> Result<Reply> {
    let old = ctx.check_preconditions(ctx.by_ref::<Rule>().await?)?;
    let input = input(&ctx, &ctx.object()?, &old.pack)?;
    // The route's permission covers the stored rule; what it becomes needs the permission as well.
    require(&ctx, Permission::RuleModify, &input)?;
    let rule = rules::replace(ctx.services(), old.id, ctx.expected(&old), input).await?;
    tracing::info!(rule = rule.reference, user = ctx.identity.user, "rule changed");
    // The rule may contain secrets that the caller hasn't sent.
    Reply::versioned(&rules::to_api(ctx.services(), &rule, ctx.identity.is_admin()).await?, &rule)
}

pub async fn delete(ctx: RequestContext) -> Result<Reply> {
    let rule = ctx.check_preconditions(ctx.by_ref::<Rule>().await?)?;
    rules::delete(ctx.services(), rule.id, ctx.expected(&rule)).await?;
    tracing::info!(rule = rule.reference, user = ctx.identity.user, "rule deleted");
    Ok(Reply::no_content())
}

/// Returns a rule with the descriptions of its trigger and action.
async fn view(ctx: &RequestContext, rule: &Rule) -> Result<Object> {
    let services = ctx.services();
    let mut object = rules::to_api(services, rule, ctx.show_secrets()?).await?;
    let trigger_type = object.get("trigger").and_then(|trigger| trigger.get("type")).and_then(Value::as_str);
    let trigger_type = match trigger_type {
        Some(reference) => services.catalog.trigger_type(reference).await?,
        None => None,
    };
    let action = services.catalog.action(&rule.action.reference).await?;
    let descriptions = [
        ("trigger", trigger_type.and_then(|found| found.description.clone())),
        ("action", action.and_then(|found| found.description.clone())),
    ];
    for (name, description) in descriptions {
        if let (Some(Value::Object(part)), Some(text)) = (object.get_mut(name), description) {
            part.insert("description".to_owned(), text.into());
        }
    }
    Ok(object)
}

pub async fn views(ctx: RequestContext) -> Result<Reply> {
    let mut list = List::parse(&ctx)?;
    list.only_own(&ctx);
    list.answer(ctx, View::each(|ctx, rule: Versioned<Rule>| async move { view(&ctx, &rule).await })).await
}

pub async fn view_one(ctx: RequestContext) -> Result<Reply> {
    let rule = ctx.by_ref::<Rule>().await?;
    Reply::json(&view(&ctx, &rule).await?)
}

/// Returns the two built-in rule types; their ids are derived from their names.
fn rule_types() -> Vec<Value> {
    [
        ("standard", "Fires for every trigger instance that meets its criteria."),
        ("backstop", "Fires only for trigger instances that no standard rule has matched."),
    ]
    .into_iter()
    .map(|(name, description)| {
        let id = Id::of_content(format!("rule_type:{name}").as_bytes());
        json!({"id": id, "name": name, "description": description, "enabled": true, "parameters": {}})
    })
    .collect()
}

pub async fn types(_: RequestContext) -> Result<Reply> {
    Reply::json(&rule_types())
}

pub async fn one_type(ctx: RequestContext) -> Result<Reply> {
    let text = ctx.params.get("id");
    let found = rule_types().into_iter().find(|rule_type| rule_type["id"] == text || rule_type["name"] == text);
    Reply::json(&found.ok_or_else(|| ApiError::unknown_id(text))?)
}
