//! Parameters of an operation: those of its path and its query, and headers.

use http::Method;
use serde_json::{Value, json};

use crate::http::query::QueryParameter;
use crate::http::route::{Route, RouteAccess};

/// `path` is the operation's path in the document.
pub fn parameters(route: &Route, path: &str) -> Vec<Value> {
    let segments = path.split('/').skip(3).zip(route.pattern.split('/').skip(1));
    let in_path = segments.filter_map(|(segment, own)| in_path(segment, own));
    let in_query = route.query_parameters().iter().filter_map(|parameter| in_query(route, parameter));
    in_path.chain(in_query).chain(headers(route)).collect()
}

fn in_path(segment: &str, own: &str) -> Option<Value> {
    let name = segment.strip_prefix('{')?.strip_suffix('}')?;
    let mut parameter =
        json!({"name": name, "in": "path", "required": true, "schema": {"type": "string", "minLength": 1}});
    let own = own.trim_matches(['{', '}', '.']);
    if own != name {
        // The path has the name from another method's row.
        parameter["description"] = format!("Here: {own}.").into();
    }
    Some(parameter)
}

/// Returns `None` for a parameter of all lists that this one ignores.
fn in_query(route: &Route, parameter: &QueryParameter) -> Option<Value> {
    let mut schema = parameter.schema.as_object().cloned().unwrap_or_default();
    let mut described = json!({"name": parameter.name, "in": "query"});
    if parameter.schema["type"] == "array" {
        described["explode"] = false.into();
    }
    for keyword in ["description", "explode", "allowEmptyValue"] {
        if let Some(value) = schema.shift_remove(keyword) {
            described[keyword] = value;
        }
    }
    schema.shift_remove("default");
    described["schema"] = schema.into();
    match (parameter.name.as_str(), route.spec.list) {
        ("offset", Some(list)) if !list.has_offset => return None,
        ("sort", Some(list)) if list.sortable.is_empty() => return None,
        ("sort", Some(list)) => {
            let names: Vec<&str> = list.sortable.iter().map(|(name, _)| *name).collect();
            described["description"] =
                format!("Sort by {}. Prefix a name with `-` to reverse the order.", names.join(", ")).into();
        }
        _ => {}
    }
    Some(described)
}

fn headers(route: &Route) -> Vec<Value> {
    let header = |name: &str, text: &str| json!({"name": name, "in": "header", "description": text, "schema": {"type": "string"}});
    match route.method {
        Method::GET if route.spec.is_versioned => {
            vec![header("If-None-Match", "The client's cached `ETag`: 304 if it is unchanged.")]
        }
        Method::PUT | Method::DELETE if route.spec.is_versioned => vec![
            header("If-Match", "The expected `ETag`: 412 if the resource has changed."),
            header("If-None-Match", "`*`: 412 if the resource exists."),
        ],
        Method::POST if route.spec.access != RouteAccess::Public => {
            let mut key =
                header("Idempotency-Key", "Identifies the request, so that repeating it takes effect only once.");
            key["schema"] = json!({"type": "string", "minLength": 1, "maxLength": 255});
            let prefer = header("Prefer", "`wait=N`: respond once the execution has completed, or after N seconds.");
            if matches!(route.pattern, "/executions" | "/executions/{id}/re_run") {
                vec![key, prefer]
            } else {
                vec![key]
            }
        }
        _ => Vec::new(),
    }
}
