//! The headers and query parameters of a delivery as rules see them.

use domain::triggers::is_credential_header;
use model::Object;
use model::schema::MASK;
use serde_json::{Value, json};

use super::TRACE_TAG;
use crate::auth::trusted_proxies;
use crate::http::{Query, RequestContext, media_type};

/// Headers that are left out of the payload.
const SECRET_HEADERS: [&str; 4] = ["x-auth-token", "st2-api-key", "cookie", trusted_proxies::SECRET_HEADER];
/// Names of query parameters that are left out, besides those that suggest a credential in a header too.
const SECRET_PARAMETERS: [&str; 8] = ["auth", "bearer", "hmac", "jwt", "key", "pass", "pwd", "sig"];
/// Parts of such names, without `-` and `_`.
const SECRET_PARAMETER_PARTS: [&str; 10] = [
    "accesskey",
    "apikey",
    "authkey",
    "credential",
    "passwd",
    "privatekey",
    "routingkey",
    "saskey",
    "signature",
    "subscriptionkey",
];
/// Squall's own credentials in a URL, which a proxy may repeat in a header such as `X-Original-Uri`.
const LOGIN_PARAMETERS: [&str; 2] = ["st2-api-key=", "x-auth-token="];

/// Returns a payload without a body.
pub fn of(ctx: &RequestContext) -> Value {
    let (mut headers, mut lower) = (Object::new(), Object::new());
    for (name, value) in &ctx.headers {
        let name = name.as_str();
        let text = media_type::header_text(value.as_bytes());
        let has_login =
            text.contains('=') && LOGIN_PARAMETERS.iter().any(|part| text.to_ascii_lowercase().contains(part));
        if SECRET_HEADERS.contains(&name) || name == TRACE_TAG || has_login {
            continue;
        }
        let value = Value::from(text);
        headers.insert(canonical(name), value.clone());
        lower.insert(name.to_owned(), value);
    }
    Value::from_iter([("headers", headers), ("headers_lower", lower), ("query", parameters(&ctx.query))])
}

/// Returns the query of an event. Leaves out credentials, and parameters that aren't UTF-8.
fn parameters(query: &Query) -> Object {
    let is_text = |text: &str| !text.contains([char::REPLACEMENT_CHARACTER, '\0']);
    let pairs = query.pairs().iter().map(|(name, value)| (name.as_str(), value.as_str()));
    group(pairs.filter(|(name, value)| !has_secret(name, value) && is_text(name) && is_text(value)))
}

/// Returns every parameter of a query, with the mask in place of credentials.
pub fn masked_parameters(query: &Query) -> Object {
    let pairs = query.pairs().iter();
    group(pairs.map(|(name, value)| (name.as_str(), if has_secret(name, value) { MASK } else { value.as_str() })))
}

/// Returns each parameter as a string, or as a list if it is repeated.
fn group<'a>(pairs: impl Iterator<Item = (&'a str, &'a str)>) -> Object {
    let mut parameters = Object::new();
    for (name, value) in pairs {
        match parameters.entry(name).or_insert(Value::Null) {
            Value::Array(values) => values.push(json!(value)),
            absent @ Value::Null => *absent = json!(value),
            first => *first = json!([first.take(), value]),
        }
    }
    parameters
}

fn has_secret(name: &str, value: &str) -> bool {
    // A sender that appends `?a=b` to a URL with a query puts that into the last value.
    let mut appended = value.split(['?', ';', '&']).skip(1).filter_map(|pair| pair.split_once('='));
    is_secret(name) || appended.any(|(name, _)| is_secret(name))
}

fn is_secret(parameter: &str) -> bool {
    let name = parameter.to_lowercase().replace(['-', '_'], "");
    is_credential_header(&name)
        || SECRET_PARAMETERS.contains(&name.as_str())
        || SECRET_PARAMETER_PARTS.iter().any(|part| name.contains(part))
}

/// Capitalizes a header's name: `x-foo-bar` becomes `X-Foo-Bar`, as in StackStorm's payloads. The HTTP library keeps
/// lower case only.
fn canonical(name: &str) -> String {
    let mut is_first = true;
    let capitalize = |letter: char| {
        let is_upper = std::mem::replace(&mut is_first, letter == '-');
        if is_upper { letter.to_ascii_uppercase() } else { letter }
    };
    name.chars().map(capitalize).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn header_names() {
        assert_eq!(canonical("x-github-event"), "X-Github-Event");
        assert_eq!(canonical("host"), "Host");
    }
}
