//! The choice of the pool of an execution or a sensor.

use expr::params::has_template;
use model::{Json, JsonMap, Object, OwnedPrincipal, PoolName, Principal};
use serde_json::Value;

use super::{ExecutionRequest, Origin, ParameterSource};
use crate::access::rights;
use crate::executions::pools::template::PoolTemplate;
use crate::executions::pools::{parse, require_known, require_support};
use crate::executions::record::mask;
use crate::rendering::authorship::author_of_action;
use crate::secrets::masking::Masker;
use crate::services::catalog::Plan;
use crate::{Denial, Result, Services};

/// The part of a request that decides its pool.
#[derive(Debug, Clone, Default)]
pub struct PoolRequest {
    /// The name or template that the request, task or rule gives.
    pub named: Option<String>,
    /// The pool of the parent, or of the execution that is repeated. It applies unless the action or its pack has one.
    pub inherited: PoolName,
}

impl PoolRequest {
    pub fn new(named: Option<String>) -> Self {
        Self { named, inherited: PoolName::default() }
    }

    /// Returns the request of a retry or re-run.
    pub fn repeat(original: &model::Execution) -> Self {
        Self { named: original.is_pool_requested.then(|| original.pool.to_string()), inherited: original.pool.clone() }
    }

    pub(crate) fn is_template(&self) -> bool {
        self.named.as_deref().is_some_and(expr::is_template)
    }
}

/// Returns the pool of a request whose parameters are rendered. Fails if the pool doesn't exist or isn't permitted. `vars`
/// are those of the request.
pub(crate) async fn choose(
    services: &Services,
    plan: &Plan,
    request: &ExecutionRequest,
    parameters: &Object,
    vars: JsonMap,
) -> Result<PoolName> {
    let setting = match request.pool.named.as_ref().or(plan.action.pool.as_ref()) {
        _ if request.origin == Origin::Retry => return Ok(request.pool.inherited.clone()),
        Some(setting) => Some(setting.clone()),
        None => services.catalog.pack_pool(&plan.action.pack).await?,
    };
    if setting.is_none() && request.pool.inherited.is_default() {
        return Ok(PoolName::default());
    }
    // Boxed, so that other requests don't carry its large future.

    Box::pin(Choice { services, plan, request, team: request.context.acting_team() }.resolve(setting, parameters, vars))
        .await
}

struct Choice<'a> {
    services: &'a Services,
    plan: &'a Plan,
    request: &'a ExecutionRequest,
    /// The team that the execution acts as.
    team: Option<Principal<'a>>,
}

impl Choice<'_> {
    async fn resolve(self, setting: Option<String>, parameters: &Object, vars: JsonMap) -> Result<PoolName> {
        let Self { services, plan, request, .. } = self;
        let mut authors = author_of_action(services, &plan.action).await?;
        if let (ParameterSource::Authors(of_request), None) = (&request.source, self.deciding_team()) {
            authors.extend_from_slice(of_request);
        }
        authors.extend(request.context.acting_team().map(OwnedPrincipal::from));
        let authors = rights::limited(services, &authors).await?;
        // A workflow has evaluated the pool of its task, and the outcome stays text.
        let is_evaluated = request.pool.named.is_some() && request.parent.is_some();
        let pool = match setting.as_deref() {
            Some(text) if expr::is_template(text) && !is_evaluated => {
                let of_writer = request.caller_behavior.filter(|_| request.pool.named.is_some());
                let requires_keys = of_writer.unwrap_or(request.behavior).requires_keys;
                let template = PoolTemplate {
                    text,
                    settings: request.settings.of(&plan.action.pack),
                    user: self.user(),
                    requires_keys,
                    can_view_keys: request.pool.named.is_none() || request.can_view_keys(),
                    authors: &authors,
                };
                template.render(services, self.variables(parameters, vars)).await?
            }
            Some(name) => parse(&Masker::new(&request.secrets).mask_text(name))?,
            None => self.inherited().await?,
        };
        if pool.is_default() && request.pool.named.is_some() {
            self.require_free_choice().await?;
        }
        if !pool.is_default() {
            require_support(services, true)?;
            require_known(services, &pool).await?;
            self.require_permission(&pool, authors).await?;
        }
        Ok(pool)
    }

    /// Returns the team whose rights alone apply, because the request names no pool.
    fn deciding_team(&self) -> Option<Principal<'_>> {
        self.team.filter(|_| self.request.pool.named.is_none())
    }

    fn user(&self) -> Principal<'_> {
        self.deciding_team().unwrap_or_else(|| self.request.requester(self.services))
    }

    /// Returns the inherited pool. A team's action doesn't follow another workflow to nodes that the team may not use.
    async fn inherited(&self) -> Result<PoolName> {
        let (request, pool) = (self.request, &self.request.pool.inherited);
        if let (Some(rights), Some(team)) = (self.services.rbac.rights(), self.team)
            && request.parent.is_some()
            && request.requesting_team() != Some(team)
            && !rights.can_use_pool(team, pool).await?
        {
            return Ok(PoolName::default());
        }
        Ok(pool.clone())
    }

    /// Fails if the request takes a team's action out of its pool, unless it comes from the team or a maintainer.
    async fn require_free_choice(&self) -> Result<()> {
        let (action, team) = (&self.plan.action, self.request.context.server.acting_team.get());
        let (Some(rights), Some(team)) = (self.services.rbac.rights(), team) else { return Ok(()) };
        let has_pool = action.pool.is_some() || self.services.catalog.pack_pool(&action.pack).await?.is_some();
        if !has_pool || self.team == Some(self.user()) || rights.can_modify(self.user(), &action.reference).await? {
            return Ok(());
        }
        Err(Denial::TeamParameter {
            team: team.clone(),
            action: action.reference.clone(),
            parameter: "pool".to_owned(),
        }
        .into())
    }

    /// Returns the parameters with their defaults and with secrets masked, the context, and the request's own variables.
    fn variables(&self, parameters: &Object, own: JsonMap) -> JsonMap {
        let Self { plan, request, .. } = self;
        let defaults = plan.parameters.iter().filter_map(|(name, schema)| Some((name, schema.get("default")?)));
        let values = defaults.filter(|(_, default)| !has_template(default)).chain(parameters);
        let values: Object = values.map(|(name, value)| (name.clone(), value.clone())).collect();
        let schemas = [Some(&plan.action.parameters), Some(&plan.runner.runner_parameters)];
        let mut vars = mask::hide(&request.action, schemas, &values).unwrap_or(values);
        let masker = Masker::new(&request.secrets);
        vars.values_mut().for_each(|value| *value = masker.mask(value.take()));
        vars.insert("action_context".to_owned(), Value::Object(request.context.to_object()));
        let mut vars = Json::fields_of(vars);
        vars.extend(own);
        vars
    }

    /// Fails unless the execution's user and the authors may use the pool.
    async fn require_permission(&self, pool: &PoolName, mut users: Vec<OwnedPrincipal>) -> Result<()> {
        let Some(rights) = self.services.rbac.rights() else { return Ok(()) };
        // Rules and their workflows run as the system user, whatever its roles are.
        let is_caller = matches!(self.request.source, ParameterSource::Caller);
        if is_caller || self.user() != self.services.system_user() {
            users.insert(0, self.user().into());
        }
        for user in users {
            if !rights.can_use_pool(user.as_principal(), pool).await? {
                return Err(Denial::Pool { user: user.to_string(), pool: pool.clone() }.into());
            }
        }
        Ok(())
    }
}
