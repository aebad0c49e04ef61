//! Parameters of the action, turned into a request.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use expr::params::FinalParameters;
use http::Method;
use http::header::{
    ACCEPT, ACCEPT_ENCODING, AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue,
};
use model::{Action, Object};
use percent_encoding::percent_decode_str;
use pycompat::to_str;
use serde_json::Value;
use url::Url;

use super::body::{self, Body};
use super::connect::{ConnectOptions, host_of};
use super::cookies::CookieJar;
use super::redirect::PendingRequest;
use crate::runner::AttemptError;

const DEFAULT_TIMEOUT: f64 = 60.0;

/// User agent of the StackStorm version that Squall is compatible with.
const USER_AGENT: &str = "st2/v3.9.0";

/// First request of an execution, and how to send it.
pub struct Call {
    pub pending: PendingRequest,
    pub options: ConnectOptions,
    pub hosts: Hosts,
    pub allow_redirects: bool,
}

fn text(object: &Object, name: &str) -> Option<String> {
    match object.get(name)? {
        Value::Null => None,
        Value::String(text) if text.is_empty() => None,
        value => Some(to_str(value)),
    }
}

fn texts(object: &Object, name: &str) -> Vec<String> {
    object.get(name).and_then(Value::as_array).map(|items| items.iter().map(to_str).collect()).unwrap_or_default()
}

impl Call {
    pub fn from(parameters: &FinalParameters, definition: &Action) -> Result<Self, AttemptError> {
        let (runner, action) = (&parameters.runner, &parameters.action);
        let raw = text(runner, "url").ok_or_else(|| AttemptError::new("url is required"))?;
        let hosts =
            Hosts { blacklist: texts(runner, "url_hosts_blacklist"), whitelist: texts(runner, "url_hosts_whitelist") };
        hosts.check(&raw)?;
        let mut url: Url = raw.parse().map_err(|error| AttemptError(format!("Invalid URL '{raw}': {error}")))?;
        check_scheme(&url)?;
        add_query(&mut url, action.get("params"));
        let mut headers = headers(runner, &definition.name)?;
        if let Some(authorization) = authorization(runner, action, &url)? {
            headers.insert(AUTHORIZATION, authorization);
        }
        let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let body = make_body(definition, action, content_type)?;
        let method = text(action, "method").unwrap_or_else(|| if body.is_some() { "POST" } else { "GET" }.to_owned());
        let method: Method = method.parse().map_err(|_| AttemptError(format!("invalid method {method:?}")))?;
        if let Some(kind) = body.as_ref().and_then(|body| body.content_type.as_deref()) {
            headers.insert(CONTENT_TYPE, header_value("content-type", kind)?);
        }
        let mut cookies = CookieJar::default();
        if let Some(Value::Object(given)) = runner.get("cookies") {
            for (name, value) in given.iter().filter(|(_, value)| !value.is_null()) {
                cookies.insert(name, to_str(value), &url);
            }
        }
        let flag = |name: &str, default| runner.get(name).and_then(Value::as_bool).unwrap_or(default);
        let timeout = action.get("timeout").and_then(Value::as_f64).unwrap_or(DEFAULT_TIMEOUT);
        let options = ConnectOptions {
            verify: flag("verify_ssl_cert", true),
            is_direct: false,
            http_proxy: text(runner, "http_proxy"),
            https_proxy: text(runner, "https_proxy"),
            timeout: Duration::try_from_secs_f64(timeout)
                .map_err(|_| AttemptError(format!("invalid timeout {timeout}")))?,
        };
        let body = body.map(|body| body.bytes.into()).unwrap_or_default();
        let pending = PendingRequest { method, url, headers, body, cookies };
        Ok(Self { pending, options, hosts, allow_redirects: flag("allow_redirects", false) })
    }
}

pub fn check_scheme(url: &Url) -> Result<(), AttemptError> {
    match url.scheme() {
        "http" | "https" if url.has_host() => Ok(()),
        other => Err(AttemptError(format!("Invalid URL: only http and https can be requested, not {other:?}"))),
    }
}

fn make_body(definition: &Action, action: &Object, content_type: Option<&str>) -> Result<Option<Body>, AttemptError> {
    if let (Some(name), Some(content)) = (text(action, "file_name"), text(action, "file_content")) {
        return Ok(Some(body::from_file(&name, &content, text(action, "file_content_type").as_deref())));
    }
    // Other actions send a mapping as a form by default, as in StackStorm.
    let is_json = content_type == Some(body::JSON)
        || (definition.reference == "core.http" && !content_type.is_some_and(|kind| kind.starts_with(body::FORM)));
    match action.get("body") {
        Some(value @ (Value::Object(_) | Value::Array(_))) if is_json => {
            let content_type = content_type.is_none().then(|| body::JSON.to_owned());
            Ok(Some(Body { bytes: value.to_string().into_bytes(), content_type }))
        }
        Some(Value::Object(fields)) if !fields.is_empty() => Ok(Some(body::from_fields(fields, content_type))),
        _ => text(action, "body").map(|given| body::from_text(&given, content_type)).transpose(),
    }
}

fn header_value(name: &str, value: &str) -> Result<HeaderValue, AttemptError> {
    HeaderValue::from_bytes(value.as_bytes()).map_err(|_| AttemptError(format!("invalid header {name:?}")))
}

/// Builds the headers: the defaults, those of the action, and those that always override. `Content-Length` is left to
/// the client, because StackStorm counts characters where HTTP requires bytes.
fn headers(runner: &Object, action_name: &str) -> Result<HeaderMap, AttemptError> {
    let mut headers = HeaderMap::new();
    headers.insert(ACCEPT, HeaderValue::from_static("*/*"));
    headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("gzip, deflate"));
    let mut put = |name: &str, value: &str| {
        let known = HeaderName::from_bytes(name.as_bytes());
        let known = known.map_err(|_| AttemptError(format!("invalid header {name:?}")))?;
        headers.insert(known, header_value(name, value)?);
        Ok::<(), AttemptError>(())
    };
    if let Some(Value::Object(given)) = runner.get("headers") {
        for (name, value) in given.iter().filter(|(_, value)| !value.is_null()) {
            put(name, &to_str(value))?;
        }
    }
    put("user-agent", USER_AGENT)?;
    put("x-stanley-action", action_name)?;
    headers.remove(CONTENT_LENGTH);
    Ok(headers)
}

/// Builds the `Authorization` header from `username` and `password`, or else `auth`, or else the URL.
fn authorization(runner: &Object, action: &Object, url: &Url) -> Result<Option<HeaderValue>, AttemptError> {
    let (name, password) = (text(runner, "username"), text(runner, "password"));
    let (name, password) = if name.is_some() || password.is_some() {
        (name.unwrap_or_default(), password.unwrap_or_default())
    } else if let Some(pair) = pair(action.get("auth"))? {
        pair
    } else if let Some(pair) = credentials(url) {
        pair
    } else {
        return Ok(None);
    };
    basic_authorization(&name, &password).map(Some)
}

/// Returns the user name and password in a URL.
pub fn credentials(url: &Url) -> Option<(String, String)> {
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let has_any = !url.username().is_empty() || url.password().is_some();
    has_any.then(|| (decoded(url.username()), decoded(url.password().unwrap_or_default())))
}

pub fn basic_authorization(name: &str, password: &str) -> Result<HeaderValue, AttemptError> {
    let credentials = STANDARD.encode(to_latin1(&format!("{name}:{password}")));
    let mut value = header_value("authorization", &format!("Basic {credentials}"))?;
    value.set_sensitive(true);
    Ok(value)
}

/// Encodes credentials in Latin-1 like Python's `requests`, or in UTF-8 if a character doesn't fit.
fn to_latin1(text: &str) -> Vec<u8> {
    let bytes: Result<Vec<u8>, _> = text.chars().map(u8::try_from).collect();
    bytes.unwrap_or_else(|_| text.as_bytes().to_vec())
}

fn add_query(url: &mut Url, params: Option<&Value>) {
    match params {
        Some(Value::String(text)) if !text.is_empty() => {
            let query = match url.query() {
                Some(old) => format!("{old}&{text}"),
                None => text.clone(),
            };
            url.set_query(Some(&query));
        }
        Some(Value::Object(fields)) if !fields.is_empty() => {
            url.query_pairs_mut().extend_pairs(body::pairs(fields));
        }
        _ => {}
    }
}

/// Parses `auth`, a list of name and password. As in StackStorm, the string that its core action declares is no use.
fn pair(auth: Option<&Value>) -> Result<Option<(String, String)>, AttemptError> {
    match auth {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) if text.is_empty() => Ok(None),
        Some(Value::Array(items)) if items.len() == 2 => Ok(Some((to_str(&items[0]), to_str(&items[1])))),
        Some(_) => Err(AttemptError::new("auth must be a list of a name and a password; or use username and password")),
    }
}

/// Hosts that must not be requested, or the only ones that may be.
#[derive(Debug, Clone, Default)]
pub struct Hosts {
    pub blacklist: Vec<String>,
    pub whitelist: Vec<String>,
}

impl Hosts {
    pub fn check(&self, url: &str) -> Result<(), AttemptError> {
        let Self { blacklist, whitelist } = self;
        if !blacklist.is_empty() && !whitelist.is_empty() {
            return Err(AttemptError::new(
                "\"url_hosts_blacklist\" and \"url_hosts_whitelist\" parameters are mutually exclusive. Only one \
                 should be provided.",
            ));
        }
        if blacklist.is_empty() && whitelist.is_empty() {
            return Ok(());
        }
        // Only the host is compared. StackStorm keeps the credentials, so that `user@host` evades its lists.
        let host = Url::parse(url).map(|url| host_of(&url)).unwrap_or_default();
        if blacklist.contains(&host) {
            return Err(AttemptError(format!("URL \"{url}\" is blacklisted")));
        }
        if !whitelist.is_empty() && !whitelist.contains(&host) {
            return Err(AttemptError(format!("URL \"{url}\" is not whitelisted")));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn hosts_are_checked_against_either_list() {
        let list = |host: &str| vec![host.to_owned()];
        let check_host = |url: &str, blacklist: &[String], whitelist: &[String]| {
            Hosts { blacklist: blacklist.to_vec(), whitelist: whitelist.to_vec() }.check(url)
        };
        assert!(check_host("http://a.example:80/x", &list("a.example"), &[]).is_err());
        assert!(check_host("http://u:p@a.example/x", &list("a.example"), &[]).is_err());
        assert!(check_host("http://[::1]:8/", &list("::1"), &[]).is_err());
        assert!(check_host("http://b.example/", &list("a.example"), &[]).is_ok());
        assert!(check_host("http://a.example/", &[], &list("a.example")).is_ok());
        assert!(check_host("http://b.example/", &[], &list("a.example")).is_err());
        assert!(check_host("http://b.example/", &list("a"), &list("b")).is_err());
    }

    #[test]
    fn credentials_are_latin1_where_they_fit() {
        assert_eq!(to_latin1("jürgen:x"), b"j\xfcrgen:x");
        assert_eq!(to_latin1("ł:ü"), "ł:ü".as_bytes());
    }

    #[test]
    fn queries_are_appended() {
        let mut url: Url = "http://h/p?a=1".parse().unwrap();
        add_query(&mut url, Some(&json!({"b": "x y", "c": [1, 2], "d": null})));
        assert_eq!(url.as_str(), "http://h/p?a=1&b=x+y&c=1&c=2");
        let mut url: Url = "http://h/p".parse().unwrap();
        add_query(&mut url, Some(&json!("q=city")));
        assert_eq!(url.as_str(), "http://h/p?q=city");
    }
}
