//! The OpenAPI 3.1 document: `GET /openapi.json` returns it, and `GET /docs` shows it.

mod document;
mod parameters;

use std::sync::LazyLock;

use api::openapi::GetOpenApi;
use bytes::Bytes;
use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY};
use model::Object;

pub use self::document::document;
use crate::http::{Handler, Reply, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![GetOpenApi]
}

impl Handler for GetOpenApi {
    const SPEC: Spec = Spec::new("Get this OpenAPI document.", RouteAccess::Public);

    async fn handle(self, _: RequestContext) -> Result<Response<Object>> {
        static TEXT: LazyLock<Bytes> = LazyLock::new(|| Bytes::from(document().to_string()));
        Ok(Response::rendered(Reply::json_text(TEXT.clone())))
    }
}

/// Policy of the page that shows the description: style and script are in the page itself, which loads nothing else from
/// other servers and shows nothing that others wrote.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; connect-src 'self'; \
                      form-action 'none'; base-uri 'none'; frame-ancestors 'none'";

/// `GET /docs`.
pub fn page() -> Reply {
    let reply = Reply::raw("text/html; charset=UTF-8", include_str!("page.html")).header(CACHE_CONTROL, "no-cache");
    reply.header(CONTENT_SECURITY_POLICY, POLICY)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::{Value, json};

    use super::*;
    use crate::routes::ROUTES;

    #[test]
    fn every_route_is_described_once() {
        let document = document();
        let operations: Vec<&Value> = document["paths"]
            .as_object()
            .unwrap()
            .values()
            .flat_map(|path| path.as_object().unwrap().values())
            .collect();
        assert_eq!(operations.len(), ROUTES.len());
        assert!(ROUTES.iter().all(|route| !route.spec.summary.is_empty()));
        let ids: BTreeSet<&str> = operations.iter().map(|one| one["operationId"].as_str().unwrap()).collect();
        assert_eq!(ids.len(), operations.len(), "operation ids are unique");
    }

    #[test]
    fn openapi_describes_request_parameters() {
        let document = document();
        let operation = |path: &str, method: &str| document["paths"][path][method].clone();
        let body = |path: &str, method: &str| {
            operation(path, method)["requestBody"]["content"]["application/json"]["schema"].clone()
        };
        let action = body("/api/v1/actions", "post");
        assert_eq!(operation("/api/v1/actions", "post")["requestBody"]["required"], true);
        assert_eq!(action["required"], json!(["name", "runner_type"]));
        assert_eq!(action["properties"]["name"], json!({"type": "string"}));
        assert_eq!(action["properties"]["data_files"]["items"]["required"], json!(["content", "file_path"]));
        assert!(body("/api/v1/rules/{ref}", "put")["properties"]["trigger"]["properties"]["type"].is_object());
        let names = |path: &str, method: &str| -> BTreeSet<String> {
            let all = operation(path, method)["parameters"].as_array().cloned().unwrap_or_default();
            all.iter().map(|one| one["name"].as_str().unwrap().to_owned()).collect()
        };
        for (path, method, name) in [
            ("/api/v1/rules/{ref}", "put", "If-Match"),
            ("/api/v1/configs/{pack}", "get", "If-None-Match"),
            ("/api/v1/executions", "post", "Idempotency-Key"),
            ("/api/v1/triggerinstances", "get", "trigger_type"),
            ("/api/v1/policytypes", "get", "resource_type"),
            ("/api/v1/configs", "get", "show_secrets"),
        ] {
            assert!(names(path, method).contains(name), "{method} {path}: {name}");
        }
    }

    #[test]
    fn streams_are_described_as_events() {
        let document = document();
        for path in ["/stream/v1/stream", "/stream/v1/executions/{id}/output"] {
            let answer = &document["paths"][path]["get"]["responses"]["200"];
            assert!(answer["content"]["text/event-stream"].is_object(), "{path}: {answer}");
        }
    }

    /// The generator numbers types that have the same name.
    #[test]
    fn schemas_have_names_of_their_own() {
        let document = document();
        let names = document["components"]["schemas"].as_object().unwrap().keys();
        let numbered: Vec<&String> = names.filter(|name| name.ends_with(|last: char| last.is_ascii_digit())).collect();
        assert!(numbered.is_empty(), "{numbered:?}");
    }

    #[test]
    fn only_users_data_and_this_document_have_no_type() {
        let is_untyped = |schema: &Value| {
            let entry = schema.get("items").unwrap_or(schema);
            let has_values = entry["additionalProperties"].is_object();
            !has_values
                && ["$ref", "properties", "anyOf", "oneOf"].iter().all(|keyword| entry.get(keyword).is_none())
                && entry["type"] != "string"
        };
        let untyped: Vec<&str> = ROUTES
            .iter()
            .filter(|route| api::schema::of_request(route.response.schema).is_some_and(|schema| is_untyped(&schema)))
            .map(|route| route.pattern)
            .collect();
        assert!(untyped.len() <= 5, "{untyped:?}");
    }

    #[test]
    fn references_lead_somewhere() {
        let document = document();
        let text = document.to_string();
        for part in text.split("#/components/schemas/").skip(1) {
            let name = part.split('"').next().unwrap();
            assert!(document["components"]["schemas"].get(name).is_some(), "no schema {name}");
        }
    }
}
