//! Rendering of the parameters of a request, with the rights of the users who wrote them.

use std::borrow::Cow;

use expr::params::{GivenParameters, LiveParameters, ParamError, needs_context, render_request, render_templates};
use model::schema::is_verbatim;
use model::{JsonMap, Object, OwnedPrincipal, Principal};

use super::request::{ExecutionRequest, Origin};
use crate::access::rights;
use crate::datastore::DatastoreCaller;
use crate::executions::basis::deferred_defaults::DeferredDefaults;
use crate::executions::record::mask;
use crate::rendering::authorship::limited_authors_of_defaults;
use crate::rendering::pack_config::{
    config_for, config_secrets, is_hidden_from, limited_config_context, remove_dynamic,
};
use crate::rendering::token_keys::with_token_keys;
use crate::rendering::{self, plain_data};
use crate::secrets::masking::{Masker, SecretTexts};
use crate::services::catalog::{Plan, mentions_config};
use crate::{Result, Services};

const ACTION_CONTEXT: &str = "action_context";
const CONFIG_CONTEXT: &str = "config_context";

/// Writer of the parameters of a request.
#[derive(Debug, Clone, Default)]
pub enum ParameterSource {
    /// The user of the request wrote them.
    #[default]
    Caller,
    /// The authors of a rule or workflow wrote them. What a pack has installed has none.
    Authors(Vec<OwnedPrincipal>),
}

/// A request whose parameters are being rendered.
struct Rendering<'a> {
    services: &'a Services,
    plan: &'a Plan,
    /// The action's parameters, except those whose defaults need an external secret.
    action_schemas: &'a Object,
    request: &'a ExecutionRequest,
    user: Principal<'a>,
    /// Reads keys for the given parameters.
    reader: DatastoreCaller<'a>,
    /// The team that the execution acts as, which reads keys for the defaults.
    team: Option<Principal<'a>>,
    wants_config: bool,
}

/// Renders the parameters, and adds to the request's secrets and untrusted parts.
///
/// The templates of limited tokens, and of users whom roles limit, are rendered first, by themselves. What they yield is
/// untrusted from then on: a workflow or a re-run would otherwise evaluate it with more rights.
pub(super) async fn live_parameters(
    services: &Services,
    plan: &Plan,
    deferred: &DeferredDefaults,
    request: &mut ExecutionRequest,
) -> Result<Result<Object, ParamError>> {
    let mut vars = std::mem::take(&mut request.vars);
    let wants_config = plan.wants_config || request.parameters.values().any(mentions_config);
    let plain = take_plain_data(plan, request);
    let (user, team) = (request.requester(services), request.context.acting_team());
    let key_user = request.requesting_team().or(request.context.datastore_user().map(Principal::parse));
    let reader = DatastoreCaller { user: key_user.unwrap_or(user), trusted: false };
    let (is_limited, authors) = match &request.source {
        ParameterSource::Caller => {
            (request.is_from_limited_token() || rights::is_limited(services, user).await?, Vec::new())
        }
        ParameterSource::Authors(authors) => {
            let authors = rights::limited(services, authors).await?;
            (!authors.is_empty(), authors)
        }
    };
    // A team's defaults don't get the rights of an administrator, nor another writer's templates those of the team.
    let is_limited = is_limited || team != request.requesting_team();
    let has_marks = !services.settings.evaluate_untrusted_text;
    let own_variables: Vec<String> = vars.keys().filter(|_| has_marks).cloned().collect();
    let mut untrusted = request.untrusted.clone();
    untrusted.in_context |= has_marks && is_limited && matches!(request.source, ParameterSource::Caller);
    let untrusted_variables =
        own_variables.iter().map(String::as_str).chain(untrusted.in_context.then_some(ACTION_CONTEXT));
    let untrusted_variables: Vec<&str> = untrusted_variables.collect();
    let action_schemas = &*deferred.other_schemas(plan);
    let rendering = Rendering { services, plan, action_schemas, request, user, reader, team, wants_config };
    let durations = plan.durations();
    let marks = request.marks.of_variables();
    let given = GivenParameters {
        durations: &durations,
        untrusted_variables: &untrusted_variables,
        marks: &marks,
        ..given_in(request)
    };
    if needs_context(rendering.schemas(), given) {
        vars.insert(ACTION_CONTEXT.to_owned(), request.context.to_object().into());
    }
    let mut secrets = SecretTexts::default();
    let mut live = match is_limited {
        // Boxed, so that other requests don't carry its large future.
        true => Box::pin(rendering.limited(given, &authors, &mut vars, &mut secrets)).await?,
        false => rendering.all(given, &mut vars, &mut secrets).await?,
    };
    let (values, rendered_marks) = match &mut live {
        Ok(live) => (&mut live.values, &mut live.origins.marks),
        Err(_) => (&mut request.parameters, &mut request.marks.parameters),
    };
    plain_data::restore(plain, [action_schemas, &plan.runner.runner_parameters], &marks, values, rendered_marks);
    secrets.extend(&crate::secrets::former_secrets::in_parameters(services, &plan.action.reference, values).await?);
    request.secrets.extend(&secrets);
    Ok(live.map(|live| {
        if request.origin == Origin::Rule {
            vars.shift_remove(CONFIG_CONTEXT);
            request.warning = super::null_texts::describe(&request.parameters, &live.values, &vars);
        }
        // The parent workflow has marked none of them, so it doesn't expect an untrusted result.
        let has_untrusted = !live.origins.untrusted.is_empty() || (untrusted.in_context && !deferred.is_empty());
        let is_unexpected = request.parent.is_some() && untrusted.parameters.is_empty() && has_untrusted;
        untrusted.in_result |= is_unexpected && (!is_limited || untrusted.in_context || plan.is_workflow());
        untrusted.parameters = live.origins.untrusted;
        request.marks.parameters = live.origins.marks;
        if has_marks && plan.is_workflow() && !deferred.is_empty() && matches!(request.source, ParameterSource::Caller)
        {
            // The workflow would evaluate a caller's expressions, with its external secrets in the context.
            untrusted.parameters.extend(request.parameters.keys().cloned());
        }
        deferred.mark_untrusted(plan, &mut untrusted);
        request.untrusted = untrusted;
        live.values
    }))
}

/// Keeps a caller's text for `verbatim` parameters from being evaluated. In rules and tasks, templates are how authors
/// pass values, and clients may send a default back.
pub(super) fn mark_verbatim(plan: &Plan, request: &mut ExecutionRequest) {
    if !matches!(request.origin, Origin::Api | Origin::Rerun { .. }) {
        return;
    }
    for (name, value) in &request.parameters {
        if plan.action.parameters.get(name).is_some_and(|schema| is_verbatim(schema) && schema["default"] != *value) {
            request.untrusted.parameters.insert(name.clone());
        }
    }
}

fn given_in(request: &ExecutionRequest) -> GivenParameters<'_> {
    GivenParameters {
        untrusted: &request.untrusted.parameters,
        fragments: &request.fragments,
        requires_keys: request.caller_behavior.unwrap_or(request.behavior).requires_keys,
        ..GivenParameters::new(&request.parameters, matches!(request.origin, Origin::ChainNode { .. }))
    }
}

fn take_plain_data(plan: &Plan, request: &mut ExecutionRequest) -> Object {
    let schemas = [&plan.action.parameters, &plan.runner.runner_parameters];
    plain_data::take(plain_data::names(schemas, given_in(request)), &mut request.parameters)
}

impl Rendering<'_> {
    fn schemas(&self) -> [&Object; 2] {
        [self.action_schemas, &self.plan.runner.runner_parameters]
    }

    /// Renders the parameters of users whom roles limit: first their templates, then the defaults.
    async fn limited(
        &self,
        given: GivenParameters<'_>,
        authors: &[OwnedPrincipal],
        vars: &mut JsonMap,
        secrets: &mut SecretTexts,
    ) -> Result<Result<LiveParameters, ParamError>> {
        let mut values = Cow::Borrowed(given.values);
        let mut marks = Cow::Borrowed(given.marks);
        if given.templates().next().is_some() {
            match self.own_templates(given, authors, vars, secrets).await? {
                Ok(rendered) => {
                    marks.to_mut().retain(|name, _| !rendered.values.contains_key(name));
                    marks.to_mut().extend(rendered.origins.marks);
                    values.to_mut().extend(rendered.values);
                }
                Err(error) => return Ok(Err(error)),
            }
        }
        let untrusted = values.keys().filter(|_| !self.services.settings.evaluate_untrusted_text).cloned().collect();
        let rendered =
            GivenParameters { values: &values, is_rendered: true, untrusted: &untrusted, marks: &marks, ..given };
        self.all(rendered, vars, secrets).await
    }

    /// Renders only the given templates, with what `authors` and the user may read.
    async fn own_templates(
        &self,
        given: GivenParameters<'_>,
        authors: &[OwnedPrincipal],
        vars: &mut JsonMap,
        secrets: &mut SecretTexts,
    ) -> Result<Result<LiveParameters, ParamError>> {
        let pack = &self.plan.action.pack;
        let caller = matches!(self.request.source, ParameterSource::Caller).then_some(self.user);
        let mut writers = Vec::from_iter(authors.iter().map(OwnedPrincipal::as_principal));
        writers.extend(caller.into_iter().chain(self.request.requesting_team()));
        let mut config = match self.wants_config && !is_hidden_from(self.services, pack, &writers).await? {
            true if !authors.is_empty() => {
                config_for(self.services, self.request.settings.of(pack), self.user, authors).await?
            }
            true => limited_config_context(self.services, self.request.settings.of(pack), self.user, authors).await?,
            false => Object::new(),
        };
        let can_view_keys = self.request.can_view_keys();
        if !can_view_keys {
            remove_dynamic(self.services, self.request.settings.of(pack), &mut config).await?;
        }
        if !config.is_empty() {
            secrets.extend(&config_secrets(self.services, pack, &config).await?);
        }
        vars.insert(CONFIG_CONTEXT.to_owned(), config.into());
        let visible = self.without_inherited_secrets(given);
        let render = |context: &expr::Context<'_>| {
            let given = GivenParameters { values: &visible, ..given };
            context.requiring_keys(self.request.behavior.requires_keys, |context| {
                with_token_keys(context, can_view_keys, |context| render_templates(self.schemas(), given, context))
            })
        };
        let (rendered, decrypted) =
            rendering::render_limited(self.services, self.reader, authors, &*vars, render).await?;
        secrets.extend(&decrypted);
        Ok(rendered)
    }

    fn without_inherited_secrets(&self, given: GivenParameters<'_>) -> Object {
        let mut visible = given.values.clone();
        if self.request.inherited.is_empty() {
            return visible;
        }
        let hidden = mask::hide(&self.request.action, self.schemas().map(Some), given.values);
        let (masker, templates) = (Masker::new(&self.request.secrets), Vec::from_iter(given.templates()));
        visible.retain(|name, value| {
            let shown = || masker.mask(hidden.as_ref().and_then(|hidden| hidden.get(name)).unwrap_or(value).clone());
            let is_template = templates.contains(&name) && !given.untrusted.contains(name);
            !self.request.inherited.contains(name) || is_template || shown() == *value
        });
        visible
    }

    /// Renders the defaults, and the templates that are left. They get the whole configuration, unless roles limit the
    /// author of the defaults.
    async fn all(
        &self,
        given: GivenParameters<'_>,
        vars: &mut JsonMap,
        secrets: &mut SecretTexts,
    ) -> Result<Result<LiveParameters, ParamError>> {
        let (services, pack) = (self.services, &self.plan.action.pack);
        let authors = limited_authors_of_defaults(services, &self.plan.action).await?;
        let mut config = Object::new();
        if self.wants_config {
            config =
                config_for(services, self.request.settings.of(pack), self.team.unwrap_or(self.user), &authors).await?;
            secrets.extend(&config_secrets(services, pack, &config).await?);
        }
        vars.insert(CONFIG_CONTEXT.to_owned(), config.into());
        let render = |context: &expr::Context<'_>| {
            context.requiring_keys(self.request.behavior.requires_keys, |context| {
                render_request(self.schemas(), given, context)
            })
        };
        let reader = DatastoreCaller { user: self.team.unwrap_or(self.reader.user), ..self.reader };
        let (live, decrypted) = Box::pin(rendering::render_for(services, reader, &authors, &*vars, render)).await?;
        secrets.extend(&decrypted);
        Ok(live)
    }
}
