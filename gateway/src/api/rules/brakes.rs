//! Mutes and suspensions of rules.

use api::Empty;
use api::rule_brakes::{CreateRuleMute, DeleteRuleMute, ListRuleMutes, ListRuleSuspensions, ResumeRule, RuleMuteInput};
use auth::{Permission, Target};
use domain::rules::flow_control::brakes::{self, Brakes};
use model::rule::flow_control::check_window;
use model::{ConfigDuration, Rule, RuleMute, RuleSuspension};
use store::{Query, StoreExt};

use super::is_own;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListRuleMutes, CreateRuleMute, DeleteRuleMute, ListRuleSuspensions, ResumeRule]
}

/// Maximum size of a mute's key and of its reason.
const MAX_TEXT_BYTES: usize = 256;

impl Handler for ListRuleMutes {
    const SPEC: Spec = Spec::requires("List the mutes of rules that are in effect.", Permission::RuleList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<RuleMute>>> {
        let mut shown = Vec::new();
        for mute in Brakes::read(&*ctx.services().store).await?.mutes {
            // A mute of all rules concerns every team.
            let is_in_scope = mute.rule.as_ref().or(mute.pack.as_ref()).is_none_or(|name| ctx.shows_ref(name));
            if is_in_scope && ctx.services().now() < mute.until && is_visible(&ctx, mute.rule.as_deref()).await? {
                shown.push(mute);
            }
        }
        Response::json(&shown)
    }
}

impl Handler for CreateRuleMute {
    const SPEC: Spec = Spec::new(
        "Mute a rule, the rules of a pack, or all rules for some time.",
        RouteAccess::CheckedByHandler(Permission::RuleMute),
    );

    async fn handle(self, ctx: RequestContext) -> Result<Response<RuleMute>> {
        let RuleMuteInput { rule, pack, all, key, duration, reason } = Self::body(&ctx)?;
        let services = ctx.services();
        let rule = match (rule, &pack, all.unwrap_or(false)) {
            (Some(name), None, false) => {
                Some(lookup::by_ref::<Rule>(services, &name).await?.ok_or_else(|| ApiError::unknown_ref(&name))?.doc)
            }
            (None, Some(_), false) | (None, None, true) => None,
            _ => return Err(ApiError::bad_request("Specify exactly one of a rule, a pack, and all rules.")),
        };
        let reference = rule.as_ref().map(|rule| rule.reference.clone());
        require_scope(&ctx, reference.as_deref(), pack.as_deref()).await?;
        if key.is_some() && rule.is_some_and(|rule| rule.flow.key.is_none()) {
            return Err(ApiError::bad_request("The rule has no key, so it can only be muted as a whole.").field("key"));
        }
        if let Some(pack) = pack.as_deref()
            && services.store.count_all::<Rule>(&Query::eq("pack", pack)).await? == 0
        {
            return Err(ApiError::not_found(format!("There are no rules in a pack named \"{pack}\".")));
        }
        let invalid = |error: &dyn std::error::Error| {
            ApiError::bad_request(format!("Invalid duration: {error}")).field("duration")
        };
        let length: ConfigDuration = duration.parse().map_err(|error| invalid(&error))?;
        check_window(length).map_err(|error| invalid(&error))?;
        let duration = length.0;
        let (key, now) =
            (key.map(|key| line("key", &expr::criteria::stored_key(key.trim()))).transpose()?, services.now());
        let mute = RuleMute {
            id: RuleMute::id_of(reference.as_deref(), pack.as_deref(), key.as_deref()),
            rule: reference,
            pack,
            key,
            reason: line("reason", &reason)?,
            author: ctx.identity.user.clone(),
            created_at: now,
            until: now.saturating_add(duration),
        };
        brakes::mute(services, &mute).await?;
        Response::created(&mute)
    }
}

impl Handler for DeleteRuleMute {
    const SPEC: Spec = Spec::new("End a mute.", RouteAccess::CheckedByHandler(Permission::RuleMute));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let mute = ctx.by_id::<RuleMute>().await?;
        require_scope(&ctx, mute.rule.as_deref(), mute.pack.as_deref()).await?;
        ctx.delete(mute).await
    }
}

impl Handler for ListRuleSuspensions {
    const SPEC: Spec =
        Spec::requires("List the rules that are suspended for exceeding their rate.", Permission::RuleList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<RuleSuspension>>> {
        let mut shown = Vec::new();
        for (id, suspension) in Brakes::read(&*ctx.services().store).await?.suspensions {
            // The rule may have been renamed since.
            let rule = ctx
                .services()
                .store
                .read::<Rule>(id)
                .await?
                .filter(|rule| is_own(&ctx, rule) && ctx.shows_pack(&rule.pack));
            shown.extend(rule.map(|rule| RuleSuspension { rule: rule.doc.reference, ..suspension }));
        }
        shown.sort_by_key(|suspension| suspension.since);
        Response::json(&shown)
    }
}

impl Handler for ResumeRule {
    const SPEC: Spec = Spec::requires("Resume a suspended rule.", Permission::RuleMute);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        brakes::resume(ctx.services(), &ctx.by_ref::<Rule>().await?.doc).await?;
        Ok(Response::no_content())
    }
}

/// Returns 403 unless the caller may mute all rules that a mute covers.
async fn require_scope(ctx: &RequestContext, rule: Option<&str>, pack: Option<&str>) -> Result<()> {
    let (target, stored) = match (rule, pack) {
        (Some(reference), _) => {
            let (pack, name) = reference.split_once('.').unwrap_or_default();
            (Target::in_pack("rule", pack, name), lookup::by_ref::<Rule>(ctx.services(), reference).await?)
        }
        (None, Some(pack)) => (Target::pack(pack), None),
        (None, None) if ctx.identity.is_admin() => (Target::plain("rule"), None),
        (None, None) => return Err(ApiError::forbidden("Only administrators can mute and unmute all rules.")),
    };
    let owner = stored.map(|rule| rule.user().to_owned()).unwrap_or_default();
    ctx.require(Permission::RuleMute, Target { owner: Some(owner), ..target })
}

/// Returns `true` unless a mute names a rule that isolation hides from the caller.
async fn is_visible(ctx: &RequestContext, rule: Option<&str>) -> Result<bool> {
    let Some(reference) = rule.filter(|_| ctx.isolated_user().is_some()) else { return Ok(true) };
    Ok(lookup::by_ref::<Rule>(ctx.services(), reference).await?.is_some_and(|rule| is_own(ctx, &rule)))
}

fn line(field: &'static str, text: &str) -> Result<String> {
    let text = text.trim();
    if text.is_empty() || text.len() > MAX_TEXT_BYTES || text.contains(char::is_control) {
        return Err(
            ApiError::bad_request(format!("The {field} must be one line of 1 to {MAX_TEXT_BYTES} bytes.")).field(field)
        );
    }
    Ok(text.to_owned())
}
