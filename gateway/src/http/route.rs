//! Handlers of the API's endpoints, and the rows of the route table that are made from them.

use std::sync::OnceLock;

pub use api::Service;
use api::{Endpoint, Media, Payload};
use auth::Permission;
use futures::future::BoxFuture;
use http::{Method, StatusCode};
use model::AuditEvent;
use schemars::{Schema, SchemaGenerator};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::list::ListSpec;
use super::query::QueryParameter;
use super::{Reply, RequestContext, Response, Result, body, unsupported};

/// The server's side of an endpoint.
pub trait Handler: Endpoint {
    const SPEC: Spec;

    /// Serves a request whose caller has the access that [`Self::SPEC`] requires.
    fn handle(self, ctx: RequestContext) -> impl Future<Output = Result<Response<Self::Response>>> + Send;

    /// Returns the request's query; 400 for a value of the wrong type.
    fn query(ctx: &RequestContext) -> Result<Self::Query> {
        ctx.query.read(ctx.route.query_parameters())
    }

    /// Returns the request's body; 400 unless it fits the type's schema.
    fn body(ctx: &RequestContext) -> Result<Self::Body>
    where
        Self::Body: DeserializeOwned,
    {
        Self::checked_body(ctx, ctx.parsed_body()?)
    }

    /// Like [`Self::body`], for a body that the handler has parsed.
    fn checked_body(ctx: &RequestContext, body: serde_json::Value) -> Result<Self::Body>
    where
        Self::Body: DeserializeOwned,
    {
        unsupported::check_body(ctx.route, &body)?;
        body::read_as(ctx.route.body_schema(), body)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RouteAccess {
    /// None: the route is public.
    Public,
    /// A valid token or API key.
    Login,
    /// A login as administrator.
    Admin,
    /// A login as administrator, or as maintainer of a team, to which the handler limits the request.
    Maintainer,
    /// A login with this permission: a global one, or on the resource that the path's first parameter names.
    Permission(Permission),
    /// A login with this permission on what the body or the query names: the handler calls `RequestContext::require`.
    CheckedByHandler(Permission),
}

/// The callers who may use a route, if they have its access.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Callers {
    All,
    /// Rejects the tokens of actions and sensors, whoever the user is: the route creates credentials which would outlast
    /// the token, or changes permissions or the cluster.
    People,
    /// Rejects users who have only shares, or were added and have no role: the route describes the installation.
    Insiders,
}

/// Description of an endpoint, apart from its types.
#[derive(Debug, Clone, Copy)]
pub struct Spec {
    /// One sentence for the OpenAPI document.
    pub summary: &'static str,
    pub access: RouteAccess,
    pub callers: Callers,
    event: Option<AuditEvent>,
    /// The resource has versions. Elsewhere a condition on them fails, as nothing would check it.
    pub is_versioned: bool,
    pub list: Option<&'static ListSpec>,
    /// Unknown parameters and fields are rejected, because the request may destroy more without them.
    pub is_strict: bool,
    /// `Idempotency-Key` is ignored, because neither a fast hash of the request nor the response may be stored.
    pub is_confidential: bool,
}

impl Spec {
    pub const fn new(summary: &'static str, access: RouteAccess) -> Self {
        Self {
            summary,
            access,
            callers: Callers::All,
            event: None,
            is_versioned: false,
            list: None,
            is_strict: false,
            is_confidential: false,
        }
    }

    /// Short for [`RouteAccess::Permission`], which most endpoints have.
    pub const fn requires(summary: &'static str, permission: Permission) -> Self {
        Self::new(summary, RouteAccess::Permission(permission))
    }

    #[must_use]
    pub const fn only_for_people(self) -> Self {
        Self { callers: Callers::People, ..self }
    }

    #[must_use]
    pub const fn only_for_insiders(self) -> Self {
        Self { callers: Callers::Insiders, ..self }
    }

    /// Sets the kind of request for the audit log. By default a GET is a read, and anything else a change.
    #[must_use]
    pub const fn audited_as(self, event: AuditEvent) -> Self {
        Self { event: Some(event), ..self }
    }

    #[must_use]
    pub const fn confidential(self) -> Self {
        Self { is_confidential: true, ..self }
    }

    #[must_use]
    pub const fn strict(self) -> Self {
        Self { is_strict: true, ..self }
    }

    #[must_use]
    pub const fn versioned(self) -> Self {
        Self { is_versioned: true, ..self }
    }

    #[must_use]
    pub const fn list(self, list: &'static ListSpec) -> Self {
        Self { list: Some(list), ..self }
    }
}

/// A body's type, without the type.
#[derive(Debug, Clone, Copy)]
pub struct Content {
    pub media: Media,
    pub schema: fn(&mut SchemaGenerator) -> Option<Schema>,
}

impl Content {
    const fn of<T: Payload>() -> Self {
        Self { media: T::MEDIA, schema: T::schema }
    }
}

/// A row of the route table. Schemas are generated when a request first needs them.
#[derive(Debug)]
pub struct Route {
    pub service: Service,
    pub method: Method,
    /// `/actions/{ref}`; `{name...}` takes the rest of the path.
    pub pattern: &'static str,
    pub spec: Spec,
    pub status: StatusCode,
    pub body: Content,
    pub response: Content,
    pub handler: fn(RequestContext) -> BoxFuture<'static, Result<Reply>>,
    query: fn(&mut SchemaGenerator) -> Option<Schema>,
    query_parameters: OnceLock<Vec<QueryParameter>>,
    body_schema: OnceLock<Value>,
    attributes: OnceLock<Vec<String>>,
}

impl Route {
    pub fn of<E: Handler>() -> Self {
        Self {
            service: E::SERVICE,
            method: E::METHOD,
            pattern: E::PATH,
            spec: E::SPEC,
            status: E::STATUS,
            body: Content::of::<E::Body>(),
            response: Content::of::<E::Response>(),
            handler: |ctx| {
                let endpoint = E::from_parameters(ctx.params.values());
                Box::pin(async move { endpoint.handle(ctx).await.map(Reply::from) })
            },
            query: |generator| Some(generator.subschema_for::<E::Query>()),
            query_parameters: OnceLock::new(),
            body_schema: OnceLock::new(),
            attributes: OnceLock::new(),
        }
    }

    pub fn audit_event(&self) -> AuditEvent {
        let by_method = if self.method == Method::GET { AuditEvent::Read } else { AuditEvent::Change };
        self.spec.event.unwrap_or(by_method)
    }

    pub fn query_parameters(&self) -> &[QueryParameter] {
        let read = || QueryParameter::all_of(&api::schema::of_request(self.query).unwrap_or_default());
        self.query_parameters.get_or_init(read)
    }

    /// Returns the schema of the request's body, in the dialect of [`model::schema`].
    pub fn body_schema(&self) -> &Value {
        let convert = || api::schema::to_dialect(&api::schema::of_request(self.body.schema).unwrap_or_default());
        self.body_schema.get_or_init(convert)
    }

    /// Returns the names of the attributes of the response, or of its entries if it is a list.
    pub fn attributes(&self) -> &[String] {
        self.attributes
            .get_or_init(|| property_names(&api::schema::of_request(self.response.schema).unwrap_or_default()))
    }
}

fn property_names(schema: &Value) -> Vec<String> {
    let own = schema["properties"].as_object().into_iter().flat_map(|properties| properties.keys().cloned());
    let choices = ["anyOf", "oneOf"].into_iter().filter_map(|keyword| schema[keyword].as_array()).flatten();
    own.chain(schema.get("items").into_iter().chain(choices).flat_map(property_names)).collect()
}
