//! All endpoints. Literal paths come before those with parameters. `http/operations.json` describes each: its bodies,
//! its query parameters, and what it answers.

use std::sync::LazyLock;

use http::Method;
use model::{Action, AuditEntry, ConfigSchema, Pack, Policy, RuleEnforcement, RunnerType, SensorType};

use crate::api::aliases::execute::match_and_execute;
use crate::api::executions::change;
use crate::api::{
    actions, aliases, apikeys, audit, chat, cluster, configs, executions, inquiries, keys, packs, policies, purge,
    rbac, root, rule_enforcements, rule_trials, rules, runner_types, sensor_types, service_registry, traces,
    trigger_instances, triggers, users, webhooks, workflows,
};
use crate::auth::{session, sign_out, sso, tokens, user_sessions};
use crate::http::list_all;
use crate::http::list_reply::{get_by_id, get_by_ref};
use crate::http::route::{Callers, Route, RouteAccess, Service};
use crate::openapi;
use crate::stream::{events, output};

macro_rules! routes {
    ($(
        $service:ident $method:ident $pattern:literal [$($access:tt)+] $({$callers:ident})?
        $($handler:ident)::+ $(($($argument:expr),+))?;
    )*) => {
        vec![$(Route::new(
            Service::$service,
            Method::$method,
            $pattern,
            RouteAccess::$($access)+,
            |ctx| Box::pin($($handler)::+(ctx $(, $($argument),+)?)),
        )$(.only_for(Callers::$callers))?),*]
    };
}

/// All rows: service, method, path, required access, the callers if not all may use it, handler.
pub static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    routes! {
        Auth POST "/tokens" [Public] tokens::create;
        Auth POST "/tokens/validate" [Login] tokens::validate;
        Auth DELETE "/tokens/{token}" [Login] sign_out::end_token;
        Auth DELETE "/users/{name}/tokens" [Login] sign_out::end_all;
        Auth GET "/session" [Public] session::get;
        Auth POST "/session" [Public] session::create;
        Auth PUT "/session" [Login] {People} session::renew;
        Auth DELETE "/session" [Login] session::delete;
        Auth GET "/sso" [Public] sso::enabled;
        Auth GET "/sso/request" [Public] sso::request;
        Auth GET "/sso/callback" [Public] sso::callback;

        Stream GET "/stream" [Permission("stream_view")] events::follow;
        Stream GET "/executions/{id}/output" [Permission("stream_view")] output::follow;

        Api GET "/" [Login] root::version;
        Api GET "/user" [Login] root::user;
        Api POST "/user/may" [Login] rbac::check;
        Api GET "/openapi.json" [Public] openapi::get;

        Api GET "/users" [Admin] users::list;
        Api POST "/users/{name}/may" [Admin] users::may;
        Api GET "/users/{name}/sessions" [Login] user_sessions::list;
        Api DELETE "/users/{name}/sessions/{id}" [Login] user_sessions::end;

        Api GET "/rbac/permission_types" [Admin] rbac::permission_types;
        Api GET "/rbac/permission_types/{type}" [Admin] rbac::permission_types_of;
        Api GET "/rbac/roles" [Admin] rbac::roles;
        Api GET "/rbac/roles/{name}" [Admin] rbac::role;
        Api GET "/rbac/role_assignments" [Login] rbac::assignments;
        Api GET "/rbac/role_assignments/{id}" [Login] rbac::assignment;
        Api GET "/rbac/definitions" [Admin] rbac::definitions;
        Api POST "/rbac/definitions/check" [Admin] rbac::check_definitions;
        Api PUT "/rbac/definitions" [Admin] {People} rbac::apply;

        Api GET "/service_registry/groups" [Admin] service_registry::groups;
        Api GET "/service_registry/groups/{id}/members" [Admin] service_registry::members;

        Api GET "/cluster/status" [Login] cluster::status;
        Api GET "/cluster/nodes" [Login] cluster::nodes;
        Api GET "/cluster/work" [Permission("execution_list")] cluster::work;
        Api DELETE "/cluster/members/{name}" [Admin] {People} cluster::remove;
        Api PUT "/cluster/members/{name}/cordon" [Admin] {People} cluster::cordon;
        Api DELETE "/cluster/members/{name}/cordon" [Admin] {People} cluster::uncordon;
        Api POST "/cluster/transfer" [Admin] {People} cluster::transfer;

        Api GET "/audit" [Permission("audit_view")] audit::list;
        Api GET "/audit/{id}" [Permission("audit_view")] get_by_id(AuditEntry::to_api);

        Api POST "/purge" [Admin] {People} purge::purge;
        Api POST "/secrets/rotate" [Admin] {People} keys::rotate;

        Api GET "/actions" [Permission("action_list")] actions::list;
        Api GET "/actions/views/overview" [Permission("action_list")] actions::overviews;
        Api GET "/actions/views/overview/{ref}" [Permission("action_view")] actions::overview;
        Api GET "/actions/views/parameters/{ref}" [Permission("action_view")] actions::parameters;
        Api GET "/actions/views/entry_point/{ref}" [Permission("action_view")] actions::entry_point;
        Api GET "/actions/{ref}" [Permission("action_view")] get_by_ref(Action::to_api);
        Api POST "/actions" [CheckedByHandler("action_create")] actions::change::create;
        Api PUT "/actions/{ref}" [Permission("action_modify")] actions::change::update;
        Api DELETE "/actions/{ref}" [Permission("action_delete")] actions::change::delete;
        Api POST "/actions/{ref}/clone" [CheckedByHandler("action_create")] actions::clone::clone;

        Api GET "/packs" [Permission("pack_list")] list_all(Pack::to_api);
        Api GET "/packs/index" [Permission("pack_search")] packs::index::all;
        Api POST "/packs/index/search" [Permission("pack_search")] packs::index::search;
        Api GET "/packs/index/health" [Permission("pack_views_index_health")] packs::index::health;
        Api GET "/packs/{ref}/nodes" [Permission("pack_view")] packs::nodes::nodes;
        Api GET "/packs/{ref}/dependents" [Permission("pack_uninstall")] packs::dependents::get;
        Api GET "/packs/{ref}/tree" [Permission("pack_view")] packs::files::tree;
        Api PUT "/packs/{ref}/files" [Permission("pack_install")] packs::update::update;
        Api GET "/packs/{ref}/revisions" [Permission("pack_view")] packs::revisions::list;
        Api GET "/packs/{ref}/revisions/{id}/diff" [Permission("pack_view")] packs::revisions::diff;
        Api GET "/packs/views/states" [Permission("pack_list")] packs::nodes::states;
        Api GET "/packs/views/files/{ref}" [Permission("pack_view")] packs::files::all;
        Api GET "/packs/views/file/{ref}/{path...}" [Permission("pack_view")] packs::files::one;
        Api POST "/packs/register" [Permission("pack_register")] packs::install::register;
        Api POST "/packs/install" [Permission("pack_install")] packs::install::install;
        Api POST "/packs/uninstall" [Permission("pack_uninstall")] packs::install::uninstall;
        Api GET "/packs/{ref}" [Permission("pack_view")] packs::get;

        Api GET "/runnertypes" [Permission("runner_type_list")] list_all(RunnerType::to_api);
        Api GET "/runnertypes/{name}" [Permission("runner_type_view")] runner_types::get;
        Api PUT "/runnertypes/{name}" [Permission("runner_type_modify")] runner_types::update;

        Api GET "/actionalias" [Permission("action_alias_list")] aliases::list;
        Api POST "/actionalias" [CheckedByHandler("action_alias_create")] aliases::create;
        Api POST "/actionalias/match" [Permission("action_alias_match")] aliases::execute::find;
        Api GET "/actionalias/help" [Permission("action_alias_help")] aliases::execute::help;
        Api GET "/actionalias/{ref}" [Permission("action_alias_view")] aliases::get;
        Api PUT "/actionalias/{id}" [Permission("action_alias_modify")] aliases::update;
        Api DELETE "/actionalias/{ref}" [Permission("action_alias_delete")] aliases::delete;
        Api GET "/sensortypes" [Permission("sensor_type_list")] sensor_types::list;
        Api GET "/sensortypes/{ref}" [Permission("sensor_type_view")] get_by_ref(SensorType::to_api);
        Api GET "/sensortypes/{ref}/state" [Permission("sensor_type_view")] sensor_types::state;
        Api GET "/sensor_states" [Permission("sensor_type_list")] sensor_types::states;
        Api PUT "/sensortypes/{ref}" [Permission("sensor_type_modify")] sensor_types::update;
        Api POST "/sensortypes/{ref}/restart" [Permission("sensor_type_modify")] sensor_types::restart;
        Api GET "/sensortypes/{ref}/output" [Permission("sensor_type_view")] sensor_types::output;
        Api GET "/timers" [Permission("timer_list")] triggers::timers;
        Api GET "/timers/{ref}" [Permission("timer_view")] triggers::timer;
        Api GET "/configs" [Permission("pack_list")] configs::list;
        Api GET "/configs/{pack}" [Permission("pack_view")] configs::get;
        Api PUT "/configs/{pack}" [Permission("pack_config")] configs::replace;
        Api GET "/config_schemas" [Permission("pack_list")] list_all(ConfigSchema::to_api);
        Api GET "/config_schemas/{pack}" [Permission("pack_view")] configs::schema;

        Api GET "/policytypes" [Permission("policy_type_list")] policies::list_types;
        Api GET "/policytypes/{ref}" [Permission("policy_type_view")] policies::get_type;
        Api GET "/policies" [Permission("policy_list")] list_all(Policy::to_api);
        Api GET "/policies/{ref}" [Permission("policy_view")] get_by_ref(Policy::to_api);
        Api POST "/policies" [Permission("policy_create")] policies::create;
        Api PUT "/policies/{ref}" [Permission("policy_modify")] policies::update;
        Api DELETE "/policies/{ref}" [Permission("policy_delete")] policies::delete;
        Api GET "/policies/{ref}/permits" [Permission("policy_view")] policies::permits;

        Api GET "/rules" [Permission("rule_list")] rules::list;
        Api POST "/rules" [CheckedByHandler("rule_create")] rules::create;
        Api GET "/rules/views" [Permission("rule_list")] rules::views;
        Api GET "/rules/views/activity" [Permission("rule_enforcement_list")] rule_enforcements::activity;
        Api GET "/rules/views/{ref}" [Permission("rule_view")] rules::view_one;
        Api POST "/rules/try" [Permission("trigger_list")] rule_trials::run;
        Api GET "/rules/{ref}" [Permission("rule_view")] rules::get;
        Api PUT "/rules/{id}" [Permission("rule_modify")] rules::update;
        Api DELETE "/rules/{ref}" [Permission("rule_delete")] rules::delete;
        Api GET "/ruletypes" [Login] rules::types;
        Api GET "/ruletypes/{id}" [Login] rules::one_type;

        Api GET "/ruleenforcements" [Permission("rule_enforcement_list")] list_all(RuleEnforcement::to_api);
        Api GET "/ruleenforcements/views" [Permission("rule_enforcement_list")] rule_enforcements::views;
        Api GET "/ruleenforcements/views/{id}" [Permission("rule_enforcement_view")] rule_enforcements::view_one;
        Api GET "/ruleenforcements/{id}" [Permission("rule_enforcement_view")] get_by_id(RuleEnforcement::to_api);

        Api GET "/triggertypes" [Login] list_all(triggers::show);
        Api POST "/triggertypes" [Admin] triggers::create_type;
        Api GET "/triggertypes/{ref}" [Login] get_by_ref(triggers::show);
        Api PUT "/triggertypes/{ref}" [Admin] triggers::update_type;
        Api DELETE "/triggertypes/{ref}" [Admin] triggers::delete_type;
        Api GET "/triggers" [Login] triggers::list;
        Api POST "/triggers" [Admin] triggers::create;
        Api GET "/triggers/{id}" [Login] triggers::get;
        Api PUT "/triggers/{id}" [Admin] triggers::update;
        Api DELETE "/triggers/{id}" [Admin] triggers::delete;

        Api GET "/triggerinstances" [Permission("trigger_list")] trigger_instances::list;
        Api POST "/triggerinstances" [Admin] trigger_instances::create;
        Api GET "/triggerinstances/{id}" [Permission("trigger_list")] trigger_instances::get;
        Api POST "/triggerinstances/{id}/re_emit" [Admin] trigger_instances::re_emit;

        Api GET "/webhooks" [Permission("webhook_list")] webhooks::list;
        Api GET "/webhooks/{url}" [Permission("webhook_view")] webhooks::get;
        Api POST "/webhooks/{hook...}" [Permission("webhook_send")] webhooks::post;

        Api GET "/executions" [Permission("execution_list")] executions::read::list;
        Api POST "/executions" [CheckedByHandler("action_execute")] change::create;
        Api GET "/executions/views/filters" [Permission("execution_views_filters_list")] executions::read::filters;
        Api GET "/executions/views/histogram" [Permission("execution_list")] executions::histogram::get;
        Api GET "/executions/views/waits" [Permission("execution_list")] executions::wait::list;
        Api POST "/executions/bulk" [Permission("execution_list")] executions::bulk::create;
        Api POST "/executions/bulk/count" [Permission("execution_list")] executions::bulk::count;
        Api GET "/executions/bulk/{id}" [Permission("execution_list")] executions::bulk::get;
        Api DELETE "/executions/bulk/{id}" [Permission("execution_list")] executions::bulk::stop;
        Api GET "/executions/{id}" [Permission("execution_view")] executions::read::get;
        Api PUT "/executions/{id}" [Permission("execution_stop")] change::update;
        Api DELETE "/executions/{id}" [Permission("execution_stop")] change::cancel;
        Api GET "/executions/{id}/output" [Permission("execution_view")] executions::output_text::get;
        Api GET "/executions/{id}/output/lines" [Permission("execution_view")] executions::output_lines::get;
        Api GET "/executions/{id}/result" [Permission("execution_view")] executions::output_text::result;
        Api GET "/executions/{id}/definition" [Permission("execution_view")] executions::definition::get;
        Api GET "/executions/{id}/attribute/{attribute}" [Permission("execution_view")] executions::read::attribute;
        Api GET "/executions/{id}/children" [Permission("execution_view")] executions::read::children;
        Api GET "/executions/{id}/wait" [Permission("execution_view")] executions::wait::get;
        Api GET "/executions/{id}/workflow" [Permission("execution_view")] workflows::picture;
        Api POST "/executions/{id}/re_run" [Permission("execution_view")] change::rerun;

        Api GET "/traces" [Permission("trace_list")] traces::list;
        Api GET "/traces/{id}" [Permission("trace_view")] traces::get;

        Api POST "/aliasexecution" [CheckedByHandler("action_execute")] aliases::execute::execute;
        Api POST "/aliasexecution/match_and_execute" [CheckedByHandler("action_execute")] match_and_execute;

        Api POST "/chat" [Public] chat::receive;

        Api POST "/workflows/inspect" [Login] workflows::inspect;
        Api POST "/workflows/try" [CheckedByHandler("action_execute")] workflows::run_draft;
        Api POST "/expressions/evaluate" [CheckedByHandler("execution_view")] workflows::evaluate;

        Api GET "/inquiries" [Permission("inquiry_list")] inquiries::list;
        Api GET "/inquiries/{id}" [Permission("inquiry_view")] inquiries::get;
        Api PUT "/inquiries/{id}" [Permission("inquiry_respond")] inquiries::respond;

        Api GET "/keys" [CheckedByHandler("key_value_pair_list")] keys::list;
        Api GET "/keys/{name}" [CheckedByHandler("key_value_pair_view")] keys::get;
        Api PUT "/keys/{name}" [CheckedByHandler("key_value_pair_set")] keys::set;
        Api DELETE "/keys/{name}" [CheckedByHandler("key_value_pair_delete")] keys::delete;

        Api GET "/apikeys" [Permission("api_key_list")] apikeys::list;
        Api POST "/apikeys" [Permission("api_key_create")] {People} apikeys::create;
        Api GET "/apikeys/{id}" [Permission("api_key_view")] apikeys::get;
        Api PUT "/apikeys/{id}" [Permission("api_key_modify")] {People} apikeys::update;
        Api DELETE "/apikeys/{id}" [Permission("api_key_delete")] {People} apikeys::delete;
    }
});

pub fn is_webhook(route: &Route) -> bool {
    route.method == Method::POST && route.pattern == "/webhooks/{hook...}"
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use auth::rbac::permissions::{is_global, kind_of};
    use model::AuditEvent;

    use super::*;

    /// Kinds of resources that a path's first parameter can name.
    const IN_PATHS: &str = "action action_alias api_key execution inquiry pack policy policy_type rule \
                            rule_enforcement runner_type sensor_type timer trace trigger webhook stream";

    /// Routes that need no login.
    const OPEN: [&str; 8] = [
        "GET /session",
        "POST /session",
        "POST /tokens",
        "GET /sso",
        "GET /sso/request",
        "GET /sso/callback",
        "GET /openapi.json",
        "POST /chat",
    ];

    /// Routes that need a login, but no permission, or only concern the caller's own data.
    const LOGIN: [&str; 21] = [
        "DELETE /tokens/{token}",
        "DELETE /users/{name}/tokens",
        "GET /users/{name}/sessions",
        "DELETE /users/{name}/sessions/{id}",
        "PUT /session",
        "DELETE /session",
        "POST /workflows/inspect",
        "POST /tokens/validate",
        "GET /",
        "GET /user",
        "POST /user/may",
        "GET /ruletypes",
        "GET /ruletypes/{id}",
        "GET /triggertypes",
        "GET /triggertypes/{ref}",
        "GET /triggers",
        "GET /triggers/{id}",
        "GET /rbac/role_assignments",
        "GET /rbac/role_assignments/{id}",
        "GET /cluster/status",
        "GET /cluster/nodes",
    ];

    #[test]
    fn every_route_is_guarded() {
        let mut unguarded = BTreeSet::new();
        for route in ROUTES.iter() {
            let shown = format!("{} {}", route.method, route.pattern);
            match route.access {
                RouteAccess::Public => assert!(OPEN.contains(&shown.as_str()), "{shown} is open to everybody"),
                RouteAccess::Login if LOGIN.contains(&shown.as_str()) => {}
                RouteAccess::Login => drop(unguarded.insert(shown)),
                RouteAccess::Admin => {}
                RouteAccess::CheckedByHandler(permission) => {
                    assert!(kind_of(permission).is_some(), "{shown}: {permission}")
                }
                RouteAccess::Permission(permission) => {
                    let kind = kind_of(permission).unwrap_or_else(|| panic!("{shown}: there is no {permission}"));
                    let is_found = route.pattern.contains('{') && IN_PATHS.split(' ').any(|name| name == kind.name);
                    assert!(is_global(permission) || is_found, "{shown}: nothing names the resource of {permission}");
                }
            }
        }
        assert!(unguarded.is_empty(), "no permission: {unguarded:?}");
    }

    #[test]
    fn routes_for_people_exist() {
        assert_eq!(ROUTES.iter().filter(|route| route.callers == Callers::People).count(), 11);
        assert_eq!(ROUTES.iter().filter(|route| is_webhook(route)).count(), 1);
        let sign_ins = ROUTES.iter().filter(|route| route.audit_event() == AuditEvent::SignIn);
        assert_eq!(sign_ins.count(), 3);
        let reads =
            ROUTES.iter().filter(|route| route.audit_event() == AuditEvent::Read && route.method != Method::GET);
        assert_eq!(reads.count(), 11);
    }
}
