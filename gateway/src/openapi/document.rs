//! The document, generated from the route table and the types of the crate `api`.

use std::collections::BTreeMap;

use api::Media;
use api::cluster::NodeReadiness;
use api::fault::Fault;
use api::stream::{AnnouncementEvent, CollectionChangeEvent, LiveActionEvent, OutputBeginEvent, OutputEvent};
use http::Method;
use model::Object;
use schemars::SchemaGenerator;
use serde_json::{Value, json};

use super::parameters::parameters;
use crate::http::route::{Route, RouteAccess, Service};
use crate::routes::ROUTES;

/// Statuses with which any request can fail.
const ERRORS: &[(&str, &str)] = &[
    ("400", "Invalid request."),
    ("401", "Missing or invalid credentials."),
    ("403", "Permission denied."),
    ("404", "Not found."),
    ("408", "The request body timed out."),
    ("409", "Conflict with an existing resource or a concurrent change."),
    ("412", "The resource's version doesn't match `If-Match`."),
    ("413", "The request is too large."),
    ("422", "The idempotency key was used for another request."),
    ("429", "Too many requests: see `Retry-After`."),
    ("503", "A dependency of the node is unavailable: see `Retry-After`."),
    ("507", "No storage space is left."),
];

pub fn document() -> Value {
    let mut generator = api::schema::for_responses();
    let mut paths: BTreeMap<String, Object> = BTreeMap::new();
    for route in ROUTES.iter() {
        let path = format!("/{}/v1{}", route.service.name(), route.pattern.replace("...}", "}"));
        // Rows of one path may name the same segment differently, but a path has one name for it.
        let path = paths.keys().find(|known| shape_of(known) == shape_of(&path)).cloned().unwrap_or(path);
        let operation = operation(route, &path, &mut generator);
        paths.entry(path).or_default().insert(route.method.as_str().to_lowercase(), operation);
    }
    // No operation refers to the data of events, or to the response of `/healthz/ready`.
    generator.subschema_for::<(AnnouncementEvent, CollectionChangeEvent, LiveActionEvent)>();
    generator.subschema_for::<(OutputBeginEvent, OutputEvent, NodeReadiness)>();
    let schemas: BTreeMap<String, Value> = generator.take_definitions(true).into_iter().collect();
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Squall",
            "description": "StackStorm's REST API. Paths are those of the port that serves all services.",
            "version": env!("CARGO_PKG_VERSION"),
        },
        "servers": [{"url": "/"}],
        "security": [{"token": []}, {"api_key": []}, {"bearer": []}],
        "paths": paths,
        "components": {
            "securitySchemes": {
                "token": {"type": "apiKey", "in": "header", "name": "X-Auth-Token"},
                "api_key": {"type": "apiKey", "in": "header", "name": "St2-Api-Key"},
                "bearer": {"type": "http", "scheme": "bearer"},
                "password": {"type": "http", "scheme": "basic"},
            },
            "schemas": schemas,
        },
    })
}

/// Returns the path without the names of its parameters.
fn shape_of(path: &str) -> Vec<&str> {
    path.split('/').map(|part| if part.starts_with('{') { "{}" } else { part }).collect()
}

fn operation(route: &Route, path: &str, generator: &mut SchemaGenerator) -> Value {
    let is_login = route.pattern == "/tokens";
    let needs = match route.spec.access {
        RouteAccess::Public if is_login => "A password.".to_owned(),
        RouteAccess::Public => "No authentication required.".to_owned(),
        RouteAccess::Login => "A login.".to_owned(),
        RouteAccess::Maintainer => "The login of an administrator, or of a team's maintainer.".to_owned(),
        RouteAccess::Admin => "An administrator's login.".to_owned(),
        RouteAccess::Permission(name) | RouteAccess::CheckedByHandler(name) => format!("The permission `{name}`."),
    };
    let mut operation = json!({
        "operationId": operation_id(route),
        "tags": [route.pattern.split('/').nth(1).filter(|tag| !tag.is_empty()).unwrap_or("root")],
        "summary": route.spec.summary,
        "description": format!("Needs: {needs}"),
        "parameters": parameters(route, path),
        "responses": responses(route, generator),
    });
    if route.spec.access == RouteAccess::Public {
        operation["security"] = if is_login { json!([{"password": []}]) } else { json!([]) };
    }
    let body = api::schema::of_request(route.body.schema);
    // An absent body reads as an empty object.
    let is_required =
        route.body.media == Media::Text || body.as_ref().is_some_and(|body| body.get("required").is_some());
    if let Some(content) = content(route.body.media, body) {
        operation["requestBody"] = json!({"required": is_required, "content": content});
    }
    operation
}

fn operation_id(route: &Route) -> String {
    let method = route.method.as_str().to_lowercase();
    let service = (route.service != Service::Api).then(|| route.service.name());
    let words = route.pattern.split(['/', '{', '}', '.']).filter(|word| !word.is_empty());
    [method.as_str()].into_iter().chain(service).chain(words).collect::<Vec<_>>().join("_")
}

/// Describes a body. `schema` is that of a JSON one.
fn content(media: Media, schema: Option<Value>) -> Option<Value> {
    let (content_type, schema) = match media {
        Media::Empty => return None,
        Media::Json => ("application/json", schema.filter(Value::is_object).unwrap_or_else(|| json!({}))),
        Media::Text => ("text/plain", json!({"type": "string"})),
        Media::Raw => ("*/*", json!({})),
        Media::EventStream => ("text/event-stream", json!({"type": "string"})),
    };
    Some(json!({content_type: {"schema": schema}}))
}

fn responses(route: &Route, generator: &mut SchemaGenerator) -> Object {
    let mut success = json!({"description": route.spec.summary});
    if let Some(content) = content(route.response.media, (route.response.schema)(generator).map(Value::from)) {
        success["content"] = content;
    }
    let mut all = Object::from_iter([(route.status.as_str().to_owned(), success)]);
    if route.method == Method::GET {
        all.insert("304".to_owned(), json!({"description": "The version in `If-None-Match` is current."}));
    }
    let fault = content(Media::Json, Some(generator.subschema_for::<Fault>().into()));
    all.extend(
        ERRORS.iter().map(|(status, text)| ((*status).to_owned(), json!({"description": text, "content": fault}))),
    );
    all
}
