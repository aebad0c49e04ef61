//! Credentials in HTTP requests and responses, which no schema marks: `Authorization` headers and OAuth's tokens.

use model::{Json, Object, PackBehavior};
use serde_json::Value;

use super::masking::SecretTexts;
use crate::services::catalog::Plan;

pub const RUNNER: &str = "http-request";

const HEADERS: [&str; 2] = ["authorization", "proxy-authorization"];
const TOKENS: [&str; 8] = [
    "access_token",
    "refresh_token",
    "id_token",
    "client_secret",
    "accessToken",
    "refreshToken",
    "idToken",
    "clientSecret",
];

/// Length of the longest body that is read as a form or as JSON.
const MAX_TEXT_BYTES: usize = 64 << 10;

/// Returns the credentials to mask in the parameters of an execution.
pub fn in_request(plan: &Plan, behavior: PackBehavior, parameters: &Object) -> SecretTexts {
    let mut found = SecretTexts::default();
    if applies(plan, behavior) {
        let parts = ["url", "headers", "params", "body"].into_iter().filter_map(|name| parameters.get(name));
        parts.for_each(|part| add_part(part, &mut found));
    }
    found
}

/// Returns the credentials to mask in a result. Of a large body, only the members at the top are read.
pub fn in_response(plan: &Plan, behavior: PackBehavior, result: &Json) -> SecretTexts {
    let mut found = SecretTexts::default();
    if applies(plan, behavior) {
        for part in ["headers", "body"].into_iter().filter_map(|name| result.get(name)) {
            if part.is_large() {
                let tokens = TOKENS.into_iter().filter_map(|name| part.get(name)).filter(|token| !token.is_large());
                tokens.for_each(|token| found.add_value(&token.value()));
            } else {
                add_part(&part.value(), &mut found);
            }
        }
    }
    found
}

fn applies(plan: &Plan, behavior: PackBehavior) -> bool {
    behavior.masks_http_credentials && plan.runner.name == RUNNER
}

/// Searches a mapping, or a text with JSON, a form or a URL.
fn add_part(part: &Value, found: &mut SecretTexts) {
    let Some(text) = part.as_str().filter(|text| text.len() <= MAX_TEXT_BYTES) else { return add_members(part, found) };
    if let Ok(parsed) = serde_json::from_str(text) {
        return add_members(&parsed, found);
    }
    for (name, value) in text.split(['?', '&', '#']).filter_map(|pair| pair.split_once('=')) {
        add_field(name, value, found);
    }
}

fn add_members(value: &Value, found: &mut SecretTexts) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| add_members(item, found)),
        Value::Object(fields) => fields.iter().for_each(|(name, field)| match field {
            Value::String(text) => add_field(name, text, found),
            other => add_members(other, found),
        }),
        _ => {}
    }
}

fn add_field(name: &str, value: &str, found: &mut SecretTexts) {
    if HEADERS.iter().any(|header| header.eq_ignore_ascii_case(name)) {
        // The scheme, such as `Bearer`, stays readable.
        found.add(value.trim_start().split_once(' ').map_or(value, |(_, credentials)| credentials));
    } else if TOKENS.contains(&name) {
        found.add(value);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::secrets::masking::Masker;

    #[test]
    fn credentials_are_found_in_each_form() {
        for part in [
            json!({"AUTHORIZATION": "Bearer t0k3n-1"}),
            json!({"Authorization": "t0k3n-1"}),
            json!({"data": [{"refreshToken": "t0k3n-1", "token_type": "Bearer"}]}),
            json!(r#"{"id_token": "t0k3n-1"}"#),
            json!("access_token=t0k3n-1&token_type=Bearer"),
            json!("https://example.org/?access_token=t0k3n-1"),
        ] {
            let mut found = SecretTexts::default();
            add_part(&part, &mut found);
            assert_eq!(Masker::new(&found).mask_text("Bearer t0k3n-1"), "Bearer ********", "{part}");
        }
    }
}
