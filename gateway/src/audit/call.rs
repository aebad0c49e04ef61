//! A request as the audit log sees it.

use http::StatusCode;
use model::access::audit::Via;
use model::{AuditEvent, AuditOutcome, AuditedRequest, Id};
use parking_lot::Mutex;

use crate::http::Query;
use crate::http::context::Caller;
use crate::http::query::PathParams;
use crate::http::route::{Route, RouteAccess};

/// Maximum number of characters of a resource's name; longer ones are cut off.
const MAX_NAME_LENGTH: usize = 256;

/// A request to a row of the route table, with what is known of it so far.
#[derive(Debug)]
pub struct AuditedCall {
    route: &'static Route,
    pub caller: Caller,
    notes: Mutex<Notes>,
}

#[derive(Debug, Default)]
struct Notes {
    user: Option<String>,
    resource: Option<String>,
    version: Option<String>,
    override_reason: Option<String>,
    via: Option<Via>,
    is_deferred: bool,
    reads_secrets: bool,
}

impl AuditedCall {
    pub fn new(route: &'static Route, caller: Caller, params: &PathParams) -> Self {
        let named = params.as_ref().ok().and_then(|params| params.iter().next()).map(|(_, value)| value);
        // These paths may contain the credential itself instead of its id.
        let may_be_secret = route.pattern.starts_with("/apikeys") || route.pattern.starts_with("/tokens");
        let named = named.filter(|name| !may_be_secret || name.parse::<Id>().is_ok());
        let notes = Notes { resource: named.map(shorten), ..Notes::default() };
        Self { route, caller, notes: Mutex::new(notes) }
    }

    /// Sets the caller. On routes without login, the handler does this when it knows who signs in.
    pub fn set_user(&self, user: &str) {
        if !user.is_empty() {
            self.notes.lock().user = Some(user.to_owned());
        }
    }

    pub fn user(&self) -> Option<String> {
        self.notes.lock().user.clone()
    }

    /// Names the resource, unless it has a name already. A name replaces an id.
    pub fn set_resource(&self, name: &str) {
        let is_id = |text: &str| text.parse::<Id>().is_ok();
        let mut notes = self.notes.lock();
        if notes.resource.as_deref().is_none_or(|known| is_id(known) && !is_id(name)) {
            notes.resource = Some(shorten(name));
        }
    }

    /// Names a resource of which the path has only a part.
    pub fn replace_resource(&self, name: &str) {
        self.notes.lock().resource = Some(shorten(name));
    }

    /// Like [`AuditedCall::set_resource`], for the uid on which a permission was checked. Uids of other kinds of
    /// resources are ignored: a new rule also needs a permission on its action.
    pub fn set_checked(&self, uid: &str) {
        if let Some(name) = uid.strip_prefix(self.resource_type()).and_then(|rest| rest.strip_prefix(':')) {
            self.set_resource(&name.replacen(':', ".", 1));
        }
    }

    /// Names the version of the pack that the request has changed.
    pub fn set_version(&self, version: &str) {
        self.notes.lock().version = Some(shorten(version));
    }

    /// Notes that the request overrides a window.
    pub fn set_override_reason(&self, reason: &str) {
        self.notes.lock().override_reason = Some(shorten(reason));
    }

    pub fn set_via(&self, via: Option<Via>) {
        self.notes.lock().via = via;
    }

    /// Notes that the request only starts an execution, which records its own outcome.
    pub fn defer_outcome(&self) {
        self.notes.lock().is_deferred = true;
    }

    /// Notes whether the response will contain secrets in clear text: those that the query asks for, as far as the
    /// route has such a parameter.
    pub fn note_secrets(&self, query: &Query, is_admin: bool) {
        let asks = |name: &str| {
            self.route.query_parameters().iter().any(|known| known.name == name) && matches!(query.flag(name), Ok(true))
        };
        if asks("decrypt") || (is_admin && asks("show_secrets")) {
            self.notes.lock().reads_secrets = true;
        }
    }

    /// Returns `true` if the request may change something, or reads secrets.
    pub fn is_sensitive(&self) -> bool {
        self.route.audit_event() != AuditEvent::Read || self.notes.lock().reads_secrets
    }

    /// Returns what the log says of the request; `None` if it needs no entry.
    pub fn describe(&self, status: StatusCode) -> Option<AuditedRequest> {
        let notes = self.notes.lock();
        let outcome = match status {
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN | StatusCode::TOO_MANY_REQUESTS => AuditOutcome::Refused,
            status if status.is_client_error() || status.is_server_error() => AuditOutcome::Failed,
            _ if notes.is_deferred => AuditOutcome::Accepted,
            _ => AuditOutcome::Succeeded,
        };
        let event = self.route.audit_event();
        let is_audited = event != AuditEvent::Read || notes.reads_secrets || outcome == AuditOutcome::Refused;
        is_audited.then(|| AuditedRequest {
            event,
            outcome,
            user: notes.user.clone(),
            address: self.caller.client.map(|client| client.to_string()),
            method: self.route.method.to_string(),
            route: self.route.pattern.to_owned(),
            resource_type: self.resource_type().to_owned(),
            // Anybody can make up names.
            resource: notes.resource.clone().filter(|_| notes.user.is_some()),
            version: notes.version.clone(),
            override_reason: notes.override_reason.clone(),
            via: notes.via,
            status: status.as_u16(),
        })
    }

    /// Returns the kind of resource that the route's permission is about, otherwise the first segment of its path.
    fn resource_type(&self) -> &'static str {
        match self.route.spec.access {
            RouteAccess::Permission(permission) | RouteAccess::CheckedByHandler(permission) => {
                permission.kind().as_str()
            }
            RouteAccess::Public | RouteAccess::Login | RouteAccess::Admin | RouteAccess::Maintainer => {
                self.route.pattern.split('/').nth(1).unwrap_or_default()
            }
        }
    }
}

fn shorten(name: &str) -> String {
    name.chars().take(MAX_NAME_LENGTH).collect()
}

#[cfg(test)]
mod tests {
    use http::Method;

    use super::*;
    use crate::routes;

    fn call(method: &Method, pattern: &str) -> AuditedCall {
        let route = routes::ROUTES.iter().find(|route| route.method == *method && route.pattern == pattern).unwrap();
        AuditedCall { route, caller: Caller::default(), notes: Mutex::default() }
    }

    #[test]
    fn changes_sign_ins_and_refusals_have_entries() {
        for (method, pattern, status, expected) in [
            (Method::POST, "/rules", 201, Some((AuditEvent::Change, AuditOutcome::Succeeded, "rule"))),
            (Method::DELETE, "/rules/{ref}", 404, Some((AuditEvent::Change, AuditOutcome::Failed, "rule"))),
            (Method::POST, "/executions", 403, Some((AuditEvent::Change, AuditOutcome::Refused, "action"))),
            (Method::POST, "/tokens", 401, Some((AuditEvent::SignIn, AuditOutcome::Refused, "tokens"))),
            (Method::PUT, "/rbac/definitions", 200, Some((AuditEvent::Change, AuditOutcome::Succeeded, "rbac"))),
            (Method::GET, "/rules", 403, Some((AuditEvent::Read, AuditOutcome::Refused, "rule"))),
            (Method::GET, "/rules", 200, None),
            (Method::POST, "/user/may", 200, None),
        ] {
            let described = call(&method, pattern).describe(StatusCode::from_u16(status).unwrap());
            let described = described.as_ref().map(|entry| (entry.event, entry.outcome, entry.resource_type.as_str()));
            assert_eq!(described, expected, "{method} {pattern}");
        }
    }

    #[test]
    fn reads_of_secrets_have_entries() {
        for (pattern, query, is_admin, expected) in [
            ("/keys/{name}", "decrypt=true", false, true),
            ("/keys/{name}", "decrypt=false", true, false),
            ("/configs/{pack}", "show_secrets=1", true, true),
            // The response has them masked.
            ("/configs/{pack}", "show_secrets=1", false, false),
            ("/actions/{ref}", "decrypt=true", true, false),
        ] {
            let call = call(&Method::GET, pattern);
            call.note_secrets(&Query::parse(Some(query)), is_admin);
            assert_eq!(call.describe(StatusCode::OK).is_some(), expected, "{pattern} {query}");
        }
    }

    #[test]
    fn resources_are_named_as_people_know_them() {
        let call = call(&Method::PUT, "/rules/{id}");
        call.set_user("ana");
        call.set_resource("6553f1000000000000000000");
        call.set_checked("action:core:local");
        call.set_checked("rule:acme:deploy.now");
        call.set_checked("rule:acme:other");
        let described = call.describe(StatusCode::OK).unwrap();
        assert_eq!(described.resource.as_deref(), Some("acme.deploy.now"));
    }
}
