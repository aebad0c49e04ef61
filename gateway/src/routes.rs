//! The route table: every endpoint that the gateway serves.

use std::sync::LazyLock;

use http::Method;

use crate::api::{
    actions, aliases, apikeys, apply, audit, callbacks, chat, cluster, configs, executions, file_schemas, files, hosts,
    inquiries, keys, outbox, pack_setup, packs, policies, pools, purge, rbac, root, routes, rule_enforcements,
    rule_trials, rules, runner_types, secret_references, sensor_types, service_registry, ssh_keys, teams, traces,
    trigger_instances, triggers, upgrade_review, users, webhooks, workflow_tests, workflows,
};
use crate::auth::{session, sign_out, sso, tokens, user_sessions};
use crate::http::Route;
use crate::{openapi, stream};

/// Returns the rows for these endpoints.
macro_rules! routes_of {
    ($($endpoint:ty),+ $(,)?) => { vec![$($crate::http::Route::of::<$endpoint>()),+] };
}
pub(crate) use routes_of;

pub static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    let modules = [
        tokens::routes,
        sign_out::routes,
        session::routes,
        sso::routes,
        stream::routes,
        root::routes,
        openapi::routes,
        file_schemas::routes,
        users::routes,
        user_sessions::routes,
        rbac::routes,
        teams::routes,
        service_registry::routes,
        cluster::routes,
        outbox::routes,
        pools::routes,
        hosts::routes,
        ssh_keys::routes,
        audit::routes,
        purge::routes,
        actions::routes,
        packs::routes,
        pack_setup::routes,
        runner_types::routes,
        aliases::routes,
        sensor_types::routes,
        configs::routes,
        secret_references::routes,
        upgrade_review::routes,
        apply::routes,
        policies::routes,
        rules::routes,
        rule_trials::routes,
        rule_enforcements::routes,
        triggers::routes,
        trigger_instances::routes,
        webhooks::routes,
        routes::routes,
        executions::routes,
        files::routes,
        traces::routes,
        callbacks::routes,
        chat::routes,
        workflows::routes,
        workflow_tests::routes,
        inquiries::routes,
        keys::routes,
        apikeys::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
});

pub fn is_webhook(route: &Route) -> bool {
    route.method == Method::POST && route.pattern == "/webhooks/{hook...}"
}

pub fn is_callback(route: &Route) -> bool {
    route.pattern == "/callbacks/{id}/{token}"
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use model::AuditEvent;

    use super::*;
    use crate::http::route::{Callers, RouteAccess};

    /// Kinds of resources that a path's first parameter can name.
    const IN_PATHS: &str = "action action_alias api_key execution host inquiry pack policy policy_type rule \
                            rule_enforcement runner_type sensor_type timer trace trigger webhook stream";

    /// Routes that need no login.
    const OPEN: [&str; 13] = [
        "GET /session",
        "POST /session",
        "POST /tokens",
        "POST /password_link/check",
        "POST /password_link/redeem",
        "GET /sso",
        "GET /sso/request",
        "GET /sso/callback",
        "GET /openapi.json",
        "GET /schemas",
        "GET /schemas/{kind}",
        "POST /chat",
        "POST /callbacks/{id}/{token}",
    ];

    /// Routes that need a login, but no permission, or only concern the caller's own data.
    const LOGIN: [&str; 29] = [
        "DELETE /tokens/{token}",
        "DELETE /users/{name}/tokens",
        "GET /users/{name}/sessions",
        "DELETE /users/{name}/sessions/{id}",
        "GET /users/{name}/account",
        "PUT /user/password",
        "PUT /session",
        "DELETE /session",
        "POST /workflows/inspect",
        "POST /tokens/validate",
        "GET /",
        "GET /user",
        "GET /user/overview",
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
        "GET /cluster/redundancy",
        "GET /hosts",
        "GET /host_choices",
        "GET /teams",
        "GET /teams/{name}",
    ];

    #[test]
    fn every_route_is_guarded() {
        let mut unguarded = BTreeSet::new();
        for route in ROUTES.iter() {
            let shown = format!("{} {}", route.method, route.pattern);
            match route.spec.access {
                RouteAccess::Public => assert!(OPEN.contains(&shown.as_str()), "{shown} is open to everybody"),
                RouteAccess::Login if LOGIN.contains(&shown.as_str()) => {}
                RouteAccess::Login => drop(unguarded.insert(shown)),
                RouteAccess::Admin | RouteAccess::Maintainer | RouteAccess::CheckedByHandler(_) => {}
                RouteAccess::Permission(permission) => {
                    let is_found = route.pattern.contains('{')
                        && IN_PATHS.split(' ').any(|name| name == permission.kind().as_str());
                    assert!(permission.is_global() || is_found, "{shown}: nothing names the resource of {permission}");
                }
            }
        }
        assert!(unguarded.is_empty(), "no permission: {unguarded:?}");
    }

    #[test]
    fn routes_for_people_exist() {
        assert_eq!(ROUTES.iter().filter(|route| route.spec.callers == Callers::People).count(), 34);
        assert_eq!(ROUTES.iter().filter(|route| is_webhook(route)).count(), 1);
        let sign_ins = ROUTES.iter().filter(|route| route.audit_event() == AuditEvent::SignIn);
        assert_eq!(sign_ins.count(), 3);
        let reads =
            ROUTES.iter().filter(|route| route.audit_event() == AuditEvent::Read && route.method != Method::GET);
        assert_eq!(reads.count(), 19);
    }
}
