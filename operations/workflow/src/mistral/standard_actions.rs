//! Standard actions of Mistral, as far as the core pack's actions can do the same.

use model::{Object, texts};
use pycompat::to_str;
use serde_json::{Value, json};

use super::Result;
use crate::orquesta::Status;

const HTTP: &str = "std.http";
const EMAIL: &str = "std.email";
const SSH: &str = "std.ssh";

/// Names of the actions that workflows can use, with their inputs.
const ACTIONS: &[(&str, &str)] = &[
    ("std.async_noop", ""),
    ("std.echo", "output delay"),
    (EMAIL, "from_addr to_addrs cc_addrs smtp_server smtp_password subject body html_body"),
    ("std.fail", "error_data"),
    (HTTP, "url method params body json headers cookies auth timeout allow_redirects proxies verify"),
    ("std.noop", ""),
    ("std.sleep", "seconds"),
    (SSH, "cmd host username password private_key private_key_filename"),
    ("std.ssh_proxied", "cmd host username password private_key private_key_filename gateway_host"),
    ("std.test_dict", "size key_prefix val"),
    ("std.wait_ssh", "host username password"),
];

/// Maximum duration in seconds of a command over SSH. Mistral has no limit.
const SSH_TIMEOUT: u64 = 3_600;
const MAX_TEST_ENTRIES: u64 = 10_000;

/// Replacement for a standard action.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum StandardAction {
    Result(Status, Value),
    /// Returns a value after a delay in milliseconds.
    Delayed(Value, u64),
    /// Runs another action, whose result [`convert_result`] converts.
    Run(&'static str, Object),
    /// Doesn't end by itself.
    Endless,
}

/// Returns `true` if Mistral itself has an action of this name, and no pack.
pub fn is_standard_action(name: &str) -> bool {
    name.starts_with("std.") || matches!(name, "st2.action" | "st2.callback")
}

/// Returns the reasons why a standard action can't run, each with the input that it is about. The name of the input is
/// empty if the action itself isn't supported.
pub(super) fn find_faults<'a>(name: &str, inputs: impl Iterator<Item = &'a String>) -> Vec<(&'a str, String)> {
    let Some((_, known)) = ACTIONS.iter().find(|(known, _)| *known == name) else {
        return vec![("", format!("The standard action \"{name}\" is not supported."))];
    };
    let unknown = inputs.filter(|input| !known.split(' ').any(|known| known == *input));
    unknown.map(|input| (&**input, format!("The input \"{input}\" of \"{name}\" is not supported."))).collect()
}

impl StandardAction {
    pub fn new(name: &str, mut input: Object) -> Result<Self> {
        if let Some((_, reason)) = find_faults(name, input.keys()).pop() {
            return Err(reason);
        }
        input.retain(|_, value| !value.is_null());
        let mut take = |name: &str| input.remove(name);
        Ok(match name {
            "std.async_noop" => Self::Endless,
            "std.fail" => Self::Result(Status::Failed, take("error_data").unwrap_or_default()),
            "std.echo" => Self::delayed(take("output").unwrap_or_default(), take("delay").unwrap_or_default()),
            "std.sleep" => Self::delayed(Value::Null, take("seconds").unwrap_or_else(|| json!(1))),
            "std.test_dict" => {
                let size = take("size").and_then(|size| size.as_u64()).unwrap_or(0);
                if size > MAX_TEST_ENTRIES {
                    return Err(format!("The size {size} is over the limit of {MAX_TEST_ENTRIES}."));
                }
                let prefix = take("key_prefix").map(|prefix| to_str(&prefix)).unwrap_or_default();
                let value = take("val").unwrap_or_else(|| json!(""));
                let entries = (0..size).map(|number| (format!("{prefix}{number}"), value.clone()));
                Self::Result(Status::Succeeded, entries.collect())
            }
            EMAIL => Self::Run("core.sendmail", email_input(input)),
            HTTP => Self::Run("core.http", http_input(input)?),
            "std.wait_ssh" => {
                input.insert("cmd".to_owned(), json!("ls -la"));
                Self::Run("core.remote", ssh_input(input))
            }
            SSH | "std.ssh_proxied" => Self::Run("core.remote", ssh_input(input)),
            _ => Self::Result(Status::Succeeded, Value::Null),
        })
    }

    /// Delays a result. As in Mistral, a delay that is no number counts as 0.
    fn delayed(output: Value, seconds: Value) -> Self {
        let seconds: f64 = to_str(&seconds).trim().parse().unwrap_or(0.0);
        match (seconds * 1000.0) as u64 {
            0 => Self::Result(Status::Succeeded, output),
            delay => Self::Delayed(output, delay),
        }
    }
}

/// Converts the result of the action that a standard action has run. After a failure, all of it is kept.
pub(super) fn convert_result(name: &str, status: Status, mut result: Value) -> Value {
    match (name, &mut result) {
        (HTTP, Value::Object(fields)) => {
            for (name, translated) in [("status_code", "status"), ("body", "content")] {
                if let Some(value) = fields.remove(name) {
                    fields.insert(translated.to_owned(), value);
                }
            }
        }
        (EMAIL, _) if status == Status::Succeeded => return Value::Null,
        (SSH | "std.ssh_proxied" | "std.wait_ssh", Value::Object(hosts)) if status == Status::Succeeded => {
            let output = |host: &mut Value| host.get_mut("stdout").map(Value::take).unwrap_or_default();
            let mut outputs: Vec<Value> = hosts.values_mut().map(output).collect();
            return if outputs.len() == 1 { outputs.remove(0) } else { Value::Array(outputs) };
        }
        _ => {}
    }
    result
}

/// Returns the input of `core.sendmail`. The node's mail program delivers the message, not `smtp_server`.
fn email_input(mut input: Object) -> Object {
    let html = input.remove("html_body");
    let content_type = if html.is_some() { "text/html" } else { "text/plain" };
    let recipients = ["to_addrs", "cc_addrs"].map(|name| match input.remove(name) {
        Some(Value::String(address)) => vec![address],
        addresses => texts(addresses.as_ref()),
    });
    let mut translated = Object::from_iter([
        ("to".to_owned(), recipients.concat().join(", ").into()),
        ("subject".to_owned(), input.remove("subject").unwrap_or_else(|| json!("<No subject>"))),
        ("body".to_owned(), html.or_else(|| input.remove("body")).unwrap_or_else(|| json!("<No body>"))),
        ("content_type".to_owned(), content_type.into()),
    ]);
    translated.extend(input.remove("from_addr").map(|address| ("from".to_owned(), address)));
    translated
}

/// Returns the input of `core.http`.
fn http_input(input: Object) -> Result<Object> {
    let is_json = input.contains_key("json");
    let mut translated = Object::from_iter([("method".to_owned(), json!("GET"))]);
    for (name, value) in input {
        let (name, value) = match name.as_str() {
            "verify" => ("verify_ssl_cert".to_owned(), value),
            "json" => ("body".to_owned(), value.to_string().into()),
            "body" if !value.is_string() => (name, value.to_string().into()),
            "auth" => {
                let credentials = value.as_str().and_then(|text| text.split_once(':'));
                let (user, password) = credentials
                    .ok_or_else(|| format!("The input \"auth\" of \"{HTTP}\" has the form \"user:password\"."))?;
                translated.insert("username".to_owned(), user.into());
                ("password".to_owned(), password.into())
            }
            "proxies" => {
                for scheme in ["http", "https"] {
                    let proxy = value.get(scheme).cloned();
                    translated.extend(proxy.map(|proxy| (format!("{scheme}_proxy"), proxy)));
                }
                continue;
            }
            _ => (name, value),
        };
        translated.insert(name, value);
    }
    if is_json && let Value::Object(headers) = translated.entry("headers").or_insert_with(|| json!({})) {
        let has_type = headers.keys().any(|name| name.eq_ignore_ascii_case("content-type"));
        headers.extend((!has_type).then(|| ("content-type".to_owned(), json!("application/json"))));
    }
    Ok(translated)
}

/// Returns the input of `core.remote`.
fn ssh_input(input: Object) -> Object {
    let mut translated =
        Object::from_iter([("cwd".to_owned(), json!("~")), ("timeout".to_owned(), json!(SSH_TIMEOUT))]);
    for (name, value) in input {
        let (name, value) = match (name.as_str(), value) {
            ("host", Value::Array(hosts)) => {
                ("hosts", hosts.iter().map(to_str).collect::<Vec<String>>().join(",").into())
            }
            ("host", host) => ("hosts", host),
            ("gateway_host", host) => ("bastion_host", host),
            ("private_key_filename", Value::String(file)) if !file.is_empty() && !file.starts_with('/') => {
                ("private_key", format!("~/.ssh/{file}").into())
            }
            ("private_key_filename", file) => ("private_key", file),
            (name, value) => (name, value),
        };
        translated.insert(name.to_owned(), value);
    }
    translated
}

#[cfg(test)]
mod tests {
    use super::*;

    fn new(name: &str, input: Value) -> Result<StandardAction> {
        StandardAction::new(name, input.as_object().cloned().unwrap_or_default())
    }

    #[test]
    fn standard_actions_become_those_of_the_core_pack() {
        for (name, input, action, expected) in [
            (
                HTTP,
                json!({"url": "http://a", "json": {"b": 1}, "auth": "ana:x:y", "verify": false, "timeout": null}),
                "core.http",
                json!({"method": "GET", "url": "http://a", "body": "{\"b\":1}", "username": "ana", "password": "x:y",
                    "verify_ssl_cert": false, "headers": {"content-type": "application/json"}}),
            ),
            (
                SSH,
                json!({"cmd": "date", "host": ["a", "b"], "username": "ana", "private_key_filename": "key"}),
                "core.remote",
                json!({"cmd": "date", "cwd": "~", "timeout": 3600, "hosts": "a,b", "username": "ana",
                    "private_key": "~/.ssh/key"}),
            ),
            (
                "std.wait_ssh",
                json!({"host": "a", "username": "ana", "password": "x"}),
                "core.remote",
                json!({"cmd": "ls -la", "cwd": "~", "timeout": 3600, "hosts": "a", "username": "ana", "password": "x"}),
            ),
            (
                EMAIL,
                json!({"from_addr": "a@x", "to_addrs": ["b@x"], "cc_addrs": ["c@x"], "smtp_server": "x", "body": "hi"}),
                "core.sendmail",
                json!({"to": "b@x, c@x", "subject": "<No subject>", "body": "hi", "content_type": "text/plain",
                    "from": "a@x"}),
            ),
        ] {
            let Ok(StandardAction::Run(found, translated)) = new(name, input) else { panic!("{name}") };
            assert_eq!((found, Value::Object(translated)), (action, expected), "{name}");
        }
    }

    #[test]
    fn simple_actions_have_their_results_at_once() {
        let succeeded = |value| Ok(StandardAction::Result(Status::Succeeded, value));
        assert_eq!(new("std.noop", json!({})), succeeded(Value::Null));
        assert_eq!(new("std.echo", json!({"output": [1], "delay": "x"})), succeeded(json!([1])));
        assert_eq!(new("std.echo", json!({"output": 1, "delay": 0.5})), Ok(StandardAction::Delayed(json!(1), 500)));
        assert_eq!(new("std.sleep", json!({})), Ok(StandardAction::Delayed(Value::Null, 1000)));
        let entries = json!({"size": 2, "key_prefix": "k", "val": 3});
        assert_eq!(new("std.test_dict", entries), succeeded(json!({"k0": 3, "k1": 3})));
        assert!(new("std.test_dict", json!({"size": 1_000_000})).is_err());
        assert!(new("std.javascript", json!({"script": "1"})).is_err());
        assert!(new("std.ssh", json!({"color": "red"})).is_err());
    }

    #[test]
    fn results_of_commands_are_their_output() {
        let host = |text: &str| json!({"stdout": text, "return_code": 0});
        let convert = |status, result| convert_result(SSH, status, result);
        assert_eq!(convert(Status::Succeeded, json!({"a": host("x")})), json!("x"));
        assert_eq!(convert(Status::Succeeded, json!({"a": host("x"), "b": host("y")})), json!(["x", "y"]));
        assert_eq!(convert(Status::Failed, json!({"a": host("x")})), json!({"a": host("x")}));
    }
}
