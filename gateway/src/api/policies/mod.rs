//! Policies.

pub(crate) mod on_hosts;
mod permits;
mod types;

use api::Empty;
use api::definitions::PolicyDefinition;
use api::file_schemas::FileKind;
use api::policies::{
    CreatePolicy, DeletePolicy, GetPolicy, GetPolicyPermits, GetPolicyType, ListPolicies, ListPolicyTypes, Policy,
    UpdatePolicy,
};
use auth::{Permission, Target};
use content::checks;
use content::lint::host_policies::Surroundings;
use domain::executions::wait::window;
use domain::rendering::authorship::SavedContent;
use http::StatusCode;
use model::{OwnedPrincipal, Versioned};
use store::Order;

use super::refuse_system_pack;
use crate::api::definition_warnings::{findings, with_findings};
use crate::auth::authorization;
use crate::http::{
    ApiError, Attributes, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, RouteAccess, Spec,
    View,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        ListPolicyTypes,
        GetPolicyType,
        ListPolicies,
        GetPolicy,
        CreatePolicy,
        UpdatePolicy,
        DeletePolicy,
        GetPolicyPermits,
    ]
}

const LIST: ListSpec = ListSpec {
    order: &[Order::Asc("pack"), Order::Asc("name")],
    attributes: Attributes::WITH_REF,
    ..ListSpec::DEFAULT
};

impl Handler for ListPolicies {
    const SPEC: Spec = Spec::requires("List policies.", Permission::PolicyList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Policy>>> {
        let query = Self::query(&ctx)?;
        let filters = [(Filter::Text("name"), &query.name), (Filter::Text("pack"), &query.pack)];
        let list = List::new(&ctx, &query.list, &filters)?.in_scope(&ctx);
        list.answer(ctx, View::<Policy, _>::plain()).await
    }
}

impl Handler for GetPolicy {
    const SPEC: Spec = Spec::requires("Get a policy.", Permission::PolicyView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Policy>> {
        let policy = ctx.by_ref::<Policy>().await?;
        Response::versioned(&policy.doc, &policy)
    }
}

impl Handler for CreatePolicy {
    const SPEC: Spec = Spec::new("Create a policy.", RouteAccess::CheckedByHandler(Permission::PolicyCreate));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Policy>> {
        let policy = parse(&ctx, &Self::body(&ctx)?, "default")?;
        ctx.require(Permission::PolicyCreate, Target::in_pack("policy", &policy.pack, &policy.name))?;
        on_hosts::require_right(&ctx, &policy)?;
        require_action(&ctx, &policy.resource_ref)?;
        super::teams::check_limits(&ctx, &policy.pack, |limits| limits.check_policy(&policy)).await?;
        window::require_support(ctx.services(), &policy).await?;
        SavedContent::from_policy(&policy).record_author(ctx.services(), &ctx.identity.user).await?;
        ctx.insert(&policy).await?;
        let response = Response::created(&policy)?;
        with_warnings(response, &ctx, &policy).await
    }
}

impl Handler for UpdatePolicy {
    const SPEC: Spec = Spec::requires("Replace a policy.", Permission::PolicyModify).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Policy>> {
        let old = ctx.check_preconditions(ctx.by_ref::<Policy>().await?)?;
        refuse_system_pack(&old.pack)?;
        let doc = Policy { id: old.id, ..parse(&ctx, &Self::body(&ctx)?, &old.pack)? };
        on_hosts::require_right(&ctx, &old)?;
        on_hosts::require_right(&ctx, &doc)?;
        // The route's permission covers the stored policy. Its new name needs the permission as well, and a policy for
        // another action counts as a new one.
        ctx.require(Permission::PolicyModify, Target::in_pack("policy", &doc.pack, &doc.name))?;
        if doc.resource_ref != old.resource_ref {
            ctx.require(Permission::PolicyCreate, Target::in_pack("policy", &doc.pack, &doc.name))?;
        }
        // A grant that names the policy is enough to adjust its parameters.
        if (&doc.resource_ref, &doc.policy_type) != (&old.resource_ref, &old.policy_type) {
            require_action(&ctx, &doc.resource_ref)?;
        }
        super::teams::check_limits(&ctx, &doc.pack, |limits| limits.check_policy(&doc)).await?;
        window::require_support(ctx.services(), &doc).await?;
        if SavedContent::from_policy(&old).author(ctx.services()).await?
            == Some(OwnedPrincipal::parse(&ctx.identity.user))
        {
            SavedContent::from_policy(&doc).record_author(ctx.services(), &ctx.identity.user).await?;
        }
        let policy = ctx.update(Versioned { rev: old.rev, doc }).await?;
        let response = Response::versioned(&policy.doc, &policy)?;
        with_warnings(response, &ctx, &policy).await
    }
}

/// Adds the findings of validation. Tells an administrator who can get around a policy on hosts, and which alerts a freeze
/// would hold.
async fn with_warnings<T>(response: Response<T>, ctx: &RequestContext, policy: &Policy) -> Result<Response<T>> {
    let mut lines = findings(ctx, FileKind::Policy, &policy.pack).await;
    if policy.host_target().is_some() {
        lines.splice(..0, Box::pin(Surroundings::read(ctx.services())).await?.warnings(policy));
    }
    if ctx.identity.is_admin() {
        let rules = domain::executions::wait::freeze::held_alerts(ctx.services(), policy).await?;
        lines.extend(rules.iter().map(|rule| {
            format!(
                "This window holds the action of the rule {rule}. If it only alerts people, list it under \"exempt\"."
            )
        }));
    }
    Ok(with_findings(response, lines))
}

impl Handler for DeletePolicy {
    const SPEC: Spec = Spec::requires("Delete a policy.", Permission::PolicyDelete).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let policy = ctx.check_preconditions(ctx.by_ref::<Policy>().await?)?;
        refuse_system_pack(&policy.pack)?;
        on_hosts::require_right(&ctx, &policy)?;
        ctx.remove(&policy).await?;
        Ok(Response::no_content())
    }
}

/// Returns 403 unless the caller may put a policy on this action. A policy can block or repeat everybody's executions, so
/// permission to run the action isn't enough. A pattern needs the permission on its pack, or else an administrator.
pub(super) fn require_action(ctx: &RequestContext, action: &str) -> Result<()> {
    if action.ends_with('*') && !action.contains('.') && !ctx.identity.is_admin() {
        let fault = "Only an administrator can put a policy on the actions of several packs.";
        return Err(ApiError::new(StatusCode::FORBIDDEN, fault));
    }
    authorization::require_on(&ctx.identity, Permission::ActionModify, &Target::action(action))
}

/// Returns the policy of a request body, checked against its type.
fn parse(ctx: &RequestContext, definition: &PolicyDefinition, default_pack: &str) -> Result<Policy> {
    let policy = checks::policy(&definition.0, default_pack, ctx.services().now())?;
    refuse_system_pack(&policy.pack)?;
    domain::executions::admit::require_enforceable(ctx.services(), &policy)?;
    Ok(policy)
}
