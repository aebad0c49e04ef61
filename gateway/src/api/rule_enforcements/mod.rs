//! Rule enforcements and their views.

mod activity;
mod related;

use std::sync::Arc;

use api::executions::Verbatim;
use api::rule_enforcements::{
    EnforcedAction, EnforcedExecution, EnforcedInstance, EnforcedRunner, GetRuleEnforcement, GetRuleEnforcementView,
    GetRulesActivity, ListRuleEnforcementViews, ListRuleEnforcements, RuleEnforcement, RuleEnforcementListQuery,
    RuleEnforcementView,
};
use auth::Permission;
use domain::Services;
use domain::executions::show::view::{self, ViewOptions};
use model::{Execution, Object, Resource, Versioned};
use store::{Condition, Order, Query as Find};

use self::related::Related;
use super::executions::visibility;
use super::trigger_instances::{self, EventFilter};
use crate::http::{
    ApiError, Attributes, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec, View,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        ListRuleEnforcements,
        ListRuleEnforcementViews,
        GetRuleEnforcementView,
        GetRuleEnforcement,
        GetRulesActivity
    ]
}

/// Maximum number of the rules of a pack whose enforcements a member of its team sees.
const MAX_RULES: u64 = 10_000;

const LIST: ListSpec = ListSpec {
    page_size: Some(50),
    sortable: &[
        ("rule_ref", "rule_ref"),
        ("rule_id", "rule_id"),
        ("execution", "execution"),
        ("trigger_instance", "trigger_instance"),
        ("enforced_at", "enforced_at"),
        ("enforced_at_gt", "enforced_at"),
        ("enforced_at_lt", "enforced_at"),
    ],
    order: &[Order::Desc("enforced_at"), Order::Asc("rule_ref")],
    attributes: Attributes { also_accepted: &["trigger_instance", "execution"], ..Attributes::DEFAULT },
    ..ListSpec::DEFAULT
};

impl Handler for ListRuleEnforcements {
    const SPEC: Spec = Spec::requires("List rule enforcements.", Permission::RuleEnforcementList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<RuleEnforcement>>> {
        list(&ctx, &Self::query(&ctx)?).await?.answer(ctx, View::<model::RuleEnforcement, _>::plain()).await
    }
}

impl Handler for GetRuleEnforcement {
    const SPEC: Spec = Spec::requires("Get a rule enforcement.", Permission::RuleEnforcementView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<RuleEnforcement>> {
        Response::json(&ctx.by_id::<model::RuleEnforcement>().await?.doc.into())
    }
}

impl Handler for ListRuleEnforcementViews {
    const SPEC: Spec = Spec::requires(
        "List rule enforcements with their executions and trigger instances.",
        Permission::RuleEnforcementList,
    )
    .list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<RuleEnforcementView>>> {
        let query = Self::query(&ctx)?;
        let shows_secrets = ctx.shows_secrets(query.secrets);
        let show = move |ctx: Arc<RequestContext>, rows| async move { views(&ctx, rows, shows_secrets).await };
        list(&ctx, &query.enforcements).await?.answer(ctx, View::new(show)).await
    }
}

impl Handler for GetRuleEnforcementView {
    const SPEC: Spec = Spec::requires(
        "Get a rule enforcement with its execution and trigger instance.",
        Permission::RuleEnforcementView,
    );

    async fn handle(self, ctx: RequestContext) -> Result<Response<RuleEnforcementView>> {
        let row = ctx.by_id::<model::RuleEnforcement>().await?;
        let views = views(&ctx, vec![row], ctx.shows_secrets(Self::query(&ctx)?)).await?;
        Response::json(views.first().ok_or_else(ApiError::no_route)?)
    }
}

async fn list(ctx: &RequestContext, query: &RuleEnforcementListQuery) -> Result<List> {
    let filters = [
        (Filter::After("enforced_at"), &query.enforced_at_gt),
        (Filter::Before("enforced_at"), &query.enforced_at_lt),
        (Filter::Text("execution"), &query.execution),
        (Filter::Text("rule_id"), &query.rule_id),
        (Filter::Text("rule_ref"), &query.rule_ref),
        (Filter::Text("status"), &query.status),
        (Filter::Text("trigger_instance"), &query.trigger_instance),
    ];
    let mut list = List::new(ctx, &query.list, &filters)?;
    list.find.conds.extend(visible(ctx).await?.conds);
    Ok(list)
}

/// Returns the query for the enforcements that the caller sees. It lists the rules, because the index has the enforcements
/// of each one in order.
async fn visible(ctx: &RequestContext) -> Result<Find> {
    let Some(scope) = ctx.scope() else { return Ok(Find::all()) };
    let mut rules = Vec::new();
    for pack in &scope.packs {
        let find = Find::filter(Condition::Prefix("rule_ref", format!("{pack}.")));
        rules.extend(
            ctx.services().store.distinct(model::RuleEnforcement::COLLECTION, "rule_ref", &find, MAX_RULES).await?,
        );
    }
    Ok(Find::filter(Condition::In("rule_ref", rules)))
}

/// Adds the trigger instances and executions that the caller may see. If those are large, only the first rows are
/// returned. `shows_secrets` only applies to the instances.
async fn views(
    ctx: &RequestContext,
    mut rows: Vec<Versioned<model::RuleEnforcement>>,
    shows_secrets: bool,
) -> Result<Vec<RuleEnforcementView>> {
    let services = ctx.services();
    let events = EventFilter::new(ctx).await?;
    let related = Related::read(services, &mut rows).await?;
    let mut views = Vec::with_capacity(rows.len());
    for row in rows {
        let trigger_instance = match related.instance(&row).filter(|instance| events.shows(instance)) {
            Some(instance) => EnforcedInstance::Shown(trigger_instances::show(services, instance, shows_secrets)),
            None => EnforcedInstance::Absent {},
        };
        let execution = match related.execution(&row).filter(|execution| visibility::shows(ctx, execution)) {
            Some(execution) => show_execution(services, &execution).await?,
            None => EnforcedExecution::default(),
        };
        views.push(RuleEnforcementView { enforcement: row.doc.into(), trigger_instance, execution });
    }
    Ok(views)
}

async fn show_execution(services: &Services, execution: &Execution) -> Result<EnforcedExecution> {
    let wants = |name: &str| matches!(name, "action" | "runner" | "parameters");
    let shown = view::execution_parts(services, execution, ViewOptions::default(), &wants).await?;
    Ok(EnforcedExecution {
        id: Some(shown.id),
        status: Some(shown.status),
        start_timestamp: Some(shown.start_timestamp),
        action: shown.action.map(|action| EnforcedAction {
            reference: text(&action, "ref"),
            parameters: object(&action, "parameters"),
        }),
        runner: shown.runner.map(|runner| EnforcedRunner {
            name: text(&runner, "name"),
            runner_parameters: object(&runner, "runner_parameters"),
        }),
        parameters: shown.parameters,
    })
}

fn text<T>(snapshot: &Verbatim<T>, name: &str) -> Option<String> {
    snapshot.get(name)?.as_str().map(str::to_owned)
}

fn object<T>(snapshot: &Verbatim<T>, name: &str) -> Option<Object> {
    snapshot.get(name)?.as_object().cloned()
}
