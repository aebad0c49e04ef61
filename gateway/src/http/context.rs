//! Context of a request, as handlers get it.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api::Empty;
use api::list::SecretsQuery;
use auth::{Permission, Target};
use bytes::Bytes;
use domain::Services;
use http::header::IF_MATCH;
use http::{HeaderMap, HeaderValue};
use model::{Execution, Id, Resource, Versioned};
use serde_json::Value;
use store::{Batch, StoreError, StoreExt};

use crate::audit::AuditedCall;
use crate::auth::Identity;
use crate::auth::authorization;
use crate::auth::signatures::SignedDelivery;
use crate::http::body;
use crate::http::query::Params;
use crate::http::route::{Route, RouteAccess};
use crate::http::streamed_body::StreamedBody;
use crate::http::{ApiError, Query, Response, Result, etag};
use crate::lookup;
use crate::shared::Shared;

/// Origin of a request.
#[derive(Debug, Clone, Default)]
pub struct Caller {
    /// Other end of the connection.
    pub peer: Option<SocketAddr>,
    /// The client, which may be behind a trusted proxy.
    pub client: Option<IpAddr>,
    /// `X-Request-ID`: the client's or a new one.
    pub request_id: Option<HeaderValue>,
}

/// One request, after routing, authentication and reading of its body.
#[derive(Debug, Clone)]
pub struct RequestContext {
    pub gateway: Arc<Shared>,
    pub route: &'static Route,
    pub params: Params,
    pub query: Query,
    pub headers: HeaderMap,
    pub body: Bytes,
    /// Replaces `body` for an endpoint that takes [`api::Raw`] content.
    pub streamed_body: Option<StreamedBody>,
    pub identity: Identity,
    /// Set if a webhook's signature has replaced the login.
    pub signed: Option<SignedDelivery>,
    /// Id for the resource that the request creates, derived from its idempotency key. A resource that exists under
    /// this id was created by the same request.
    pub derived_id: Option<Id>,
    /// Origin of the request, and notes for the audit log.
    pub audit: Arc<AuditedCall>,
    /// Set once the caller is known to have the permission that the route leaves to its handler.
    pub is_permitted: Arc<AtomicBool>,
}

impl RequestContext {
    pub fn services(&self) -> &Services {
        &self.gateway.options.services
    }

    /// Like `derived_id`, but for one of several resources that the request creates: `part` tells them apart.
    pub fn derived_part(&self, part: &str) -> Option<Id> {
        self.derived_id.map(|id| Id::derive("named-part", id.time(), &[&id.to_string(), part]))
    }

    /// Parses the body by its content type.
    pub fn parsed_body(&self) -> Result<Value> {
        body::parse(&self.headers, &self.body)
    }

    /// Returns the maximum size of the body in bytes, and the name of that limit for errors.
    pub fn body_limit(&self) -> (usize, &'static str) {
        let configured = self.gateway.options.limits.max_body_size;
        match self.route.spec.access {
            RouteAccess::Public => (body::MAX_PUBLIC_BODY_BYTES.min(configured), "requests that need no login"),
            _ => (configured, "api.max_body_size"),
        }
    }

    /// Returns 403 unless the caller has the permission on this resource.
    pub fn require(&self, permission: Permission, target: Target) -> Result<()> {
        self.audit.set_checked(&target.uid);
        authorization::require_on(&self.identity, permission, &target)?;
        self.note_permitted(permission);
        Ok(())
    }

    /// Notes that the caller has a permission, or doesn't need it for what the request is about. A route with
    /// [`RouteAccess::CheckedByHandler`] answers with success only after this.
    pub fn note_permitted(&self, permission: Permission) {
        if matches!(self.route.spec.access, RouteAccess::CheckedByHandler(own) if own == permission) {
            self.is_permitted.store(true, Ordering::Relaxed);
        }
    }

    /// Returns 403 unless the caller has the permission on this execution, and isolation doesn't hide it.
    pub async fn require_execution(&self, permission: Permission, execution: &Execution) -> Result<()> {
        let target = authorization::find_target(self.services(), execution).await?;
        authorization::require_on(&self.identity, permission, &target)?;
        self.note_permitted(permission);
        Ok(())
    }

    /// Returns `true` if the caller may view an execution, judging by its own document.
    pub fn can_view(&self, execution: &Execution) -> bool {
        let target = authorization::target_of(execution);
        authorization::require_on(&self.identity, Permission::ExecutionView, &target).is_ok()
    }

    /// Returns the only user whose data may be shown, if isolation applies.
    pub fn isolated_user(&self) -> Option<&str> {
        self.identity.isolated.then_some(self.identity.user.as_str())
    }

    /// Returns `true` if an administrator asks for `show_secrets=true`.
    pub fn shows_secrets(&self, query: SecretsQuery) -> bool {
        query.show_secrets && self.identity.is_admin()
    }

    /// Returns the user that a request is for, by default the caller. Only administrators may name another one; 403 for
    /// others.
    pub fn user_of(&self, given: Option<String>) -> Result<String> {
        match given.filter(|user| !user.is_empty()) {
            Some(user) if user != self.identity.user && !self.identity.is_admin() => {
                Err(ApiError::forbidden("\"user\" attribute can only be provided by admins"))
            }
            Some(user) => Ok(user),
            None => Ok(self.identity.user.clone()),
        }
    }

    /// Returns a header's value, if it is text.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// Returns `found` if its version satisfies `If-Match` and `If-None-Match`; 412 otherwise.
    pub fn check_preconditions<T: Resource>(&self, found: Versioned<T>) -> Result<Versioned<T>> {
        let version = etag::etag(&found);
        let is_wanted = self.header("if-match").is_none_or(|wanted| etag::names(wanted, &version));
        let is_unwanted = self.header("if-none-match").is_some_and(|unwanted| etag::names(unwanted, &version));
        if is_wanted && !is_unwanted { Ok(found) } else { Err(etag::precondition_failed()) }
    }

    /// Returns the revision that must still be stored when the change is written, if the request has `If-Match`.
    pub fn expected<T>(&self, found: &Versioned<T>) -> Option<u64> {
        self.headers.contains_key(IF_MATCH).then_some(found.rev)
    }

    pub async fn insert<T: Resource>(&self, doc: &T) -> Result<(), StoreError> {
        self.services().store.insert(doc).await?;
        self.publish_change::<T>(doc.id());
        Ok(())
    }

    /// Replaces a resource, and returns it with its new revision.
    pub async fn update<T: Resource>(&self, doc: Versioned<T>) -> Result<Versioned<T>, StoreError> {
        let doc = self.services().store.update(doc).await?;
        self.publish_change::<T>(doc.doc.id());
        Ok(doc)
    }

    /// Deletes a resource; with `If-Match`, only in the revision that was found.
    pub async fn remove<T: Resource>(&self, found: &Versioned<T>) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        batch.delete::<T>(found.doc.id(), self.expected(found));
        self.services().store.commit(batch).await?;
        self.publish_change::<T>(found.doc.id());
        Ok(())
    }

    /// Deletes the resource that the request names, in the version that it asks for, and answers 204.
    pub async fn delete<T: Resource>(&self, found: Versioned<T>) -> Result<Response<Empty>> {
        self.remove(&self.check_preconditions(found)?).await?;
        Ok(Response::no_content())
    }

    /// Like [`Shared::publish_change`], for the change that the request asks for.
    pub fn publish_change<T: Resource>(&self, id: Id) {
        self.audit.set_resource(&id.to_string());
        self.gateway.publish_change::<T>(id);
    }

    /// Returns the resource that the path names by ref or id; 404 if there is none.
    pub async fn by_ref<T: Resource>(&self) -> Result<Versioned<T>> {
        let text = self.params.first().unwrap_or_default();
        lookup::by_ref(self.services(), text).await?.ok_or_else(|| ApiError::unknown_ref(text))
    }

    /// Returns the resource that the path names by this unique field or by id; 404 if there is none.
    pub async fn by_field<T: Resource>(&self, field: &'static str) -> Result<Versioned<T>> {
        let text = self.params.first().unwrap_or_default();
        let found = lookup::by_field(self.services(), field, text).await?;
        found.ok_or_else(|| ApiError::not_found(format!("Resource with a {field} or id \"{text}\" not found")))
    }

    /// Returns the resource that the path names by id; 404 if there is none.
    pub async fn by_id<T: Resource>(&self) -> Result<Versioned<T>> {
        let text = self.params.first().unwrap_or_default();
        lookup::by_id(self.services(), text).await?.ok_or_else(|| ApiError::unknown_id(text))
    }
}
