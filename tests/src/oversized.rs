//! Requests that are within the limit on bodies, and would take gigabytes of memory to parse or render.

use serde_json::{Value, json};

/// A template whose value has 10 GB as JSON.
pub const TEMPLATE: &str = "{{ (['x' * 10000000] * 1000)|to_json_string|length }}";

pub struct OversizedInput {
    pub name: &'static str,
    /// Path to which it is posted.
    pub path: &'static str,
    /// The body as a string, for [`Api::raw`](crate::Api::raw).
    pub body: Value,
}

/// Returns a YAML document of less than 1 MB that has 18 GB once its aliases are replaced.
pub fn aliases() -> String {
    format!("a: &a {}\nb: [{}]\n", "x".repeat(900_000), "*a,".repeat(20_000))
}

pub fn inputs() -> [OversizedInput; 4] {
    let input = |name, path, body: String| OversizedInput { name, path, body: body.into() };
    let execution = json!({"action": "core.echo", "parameters": {"message": TEMPLATE}});
    [
        input("many small objects", "/v1/webhooks/st2", format!("[{}0]", r#"{"a":0},"#.repeat(1_000_000))),
        input("deep nesting", "/v1/webhooks/st2", "[".repeat(125) + &"]".repeat(125)),
        input("YAML aliases", "/v1/workflows/inspect", aliases()),
        input("a repeated text", "/v1/executions", execution.to_string()),
    ]
}
