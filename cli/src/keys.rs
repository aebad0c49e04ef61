//! `st2 key`: commands for key-value pairs of the datastore.

use std::collections::HashSet;

use api::keys::{DeleteKey, GetKey, KeyListQuery, KeyQuery, KeyScopeQuery, KeyValuePairInput, ListKeys, SetKey};
use api_client::IntoRequest;
use serde_json::{Value, json};

use crate::args::{argument, duration, flag, option, resource_name};
use crate::command::{Command, attributes};
use crate::context::{Context, load_file_with_texts};
use crate::error::{Error, Result, if_found};
use crate::output::value;
use crate::resource_commands::{named, report_not_found};
use crate::resources::KEY;
use crate::terminal::{self, print_line, print_now};

pub fn commands() -> Vec<Command> {
    let scope = || option("-s --scope", "Scope of the key: system or user [default: system]");
    let user = || option("-u --user", "Owner of the key (administrators only)");
    let name = || argument("name", "Name of the key").value_parser(resource_name);
    let get_args = [attributes(), flag("-d --decrypt", "Decrypt encrypted values"), scope(), name().num_args(1..)];
    let set_args = [
        flag("-e --encrypt", "Encrypt the value"),
        flag("--encrypted", "Store a value that is already encrypted"),
        option("-l --ttl", "Delete the key after this many seconds, or a time such as 1h").value_parser(duration),
        scope(),
        user(),
        name(),
        argument("value", "Value; prompted for if omitted").required(false),
    ];
    let load_args = [
        flag("-c --convert", "Convert values that aren't strings to JSON"),
        argument("file", "JSON or YAML file with key-value pairs"),
    ];
    let prefix = option("-p --prefix", "Prefix of the names");
    vec![
        Command::new("get", "Show key-value pairs", get_args, get),
        Command::new("set", "Set the value of a key", set_args, set),
        Command::new("delete", "Remove a key from the datastore", [scope(), user(), name()], delete),
        Command::new("load", "Set the keys in a file", load_args, load),
        Command::new("delete_by_prefix", "Delete all keys with a prefix", [prefix], delete_by_prefix),
    ]
}

/// Returns the scope and the user that the options name.
fn scope(context: &Context) -> KeyScopeQuery {
    let scope = context.matches.one("scope").unwrap_or("system");
    KeyScopeQuery { scope: Some(scope.to_owned()), user: context.matches.text("user") }
}

async fn get(context: &Context) -> Result<()> {
    let query = KeyQuery { scope: scope(context), decrypt: context.matches.has("decrypt") };
    for document in named(context, &KEY, |name| GetKey { name }.query(&query).into()).await? {
        context.show(&document, KEY.order, true);
    }
    Ok(())
}

async fn set(context: &Context) -> Result<()> {
    let matches = &context.matches;
    let name = context.argument("name")?;
    let value = match matches.one("value") {
        Some(value) => value.to_owned(),
        None => {
            print_now("Please insert value for key: ");
            terminal::read_line()?
        }
    };
    let KeyScopeQuery { scope, user } = scope(context);
    let input = KeyValuePairInput {
        name: name.to_owned(),
        value,
        scope,
        user,
        secret: matches.has("encrypt").then_some(true),
        encrypted: matches.has("encrypted").then_some(true),
        ttl: context.duration("ttl", model::ConfigDuration::secs(1))?,
        ..KeyValuePairInput::default()
    };
    let answer = context.client.document(SetKey { name: name.to_owned() }.body(&input)).await?;
    context.show(&answer, &["name", "value", "scope", "expire_timestamp"], true);
    Ok(())
}

async fn delete(context: &Context) -> Result<()> {
    let name = context.argument("name")?;
    if if_found(context.client.send(DeleteKey { name: name.to_owned() }.query(&scope(context))).await)?.is_none() {
        report_not_found(&KEY, name);
        return Err(Error::Exit(2));
    }
    print_line(&format!("Resource with id \"{name}\" has been successfully deleted."));
    Ok(())
}

async fn delete_by_prefix(context: &Context) -> Result<()> {
    let Some(prefix) = context.matches.one("prefix").filter(|prefix| !prefix.is_empty()) else {
        return Err(Error::Operation("the following arguments are required: -p/--prefix".to_owned()));
    };
    let mut deleted = Vec::new();
    let done = delete_all(context, prefix, &mut deleted).await;
    print_line(&format!("Deleted {} keys", deleted.len()));
    print_line(&format!("Deleted key ids: {}", deleted.join(", ")));
    done
}

/// Deletes keys until none is left, because the server only lists a hundred at a time.
async fn delete_all(context: &Context, prefix: &str, deleted: &mut Vec<String>) -> Result<()> {
    let mut gone: HashSet<String> = HashSet::new();
    let query = KeyListQuery { prefix: Some(prefix.to_owned()), ..KeyListQuery::default() };
    loop {
        let found = context.client.send(ListKeys.query(&query)).await?.documents();
        let mut names: Vec<&str> = found.iter().filter_map(|key| key.get("name")?.as_str()).collect();
        if names.is_empty() {
            return Ok(());
        }
        let listed = names.join(", ");
        names.retain(|name| gone.insert((*name).to_owned()));
        if names.is_empty() {
            return Err(Error::failed(format!("These keys were deleted but have been created again: {listed}")));
        }
        for name in names {
            // it is fine if the key was deleted in the meantime
            if_found(context.client.send(DeleteKey { name: name.to_owned() }).await)?;
            deleted.push(name.to_owned());
        }
    }
}

async fn load(context: &Context) -> Result<()> {
    let file = context.argument("file")?;
    let loaded = load_file_with_texts(file, |found| found.path.last().is_some_and(|field| field == "value"))?;
    let items = match loaded {
        // an empty file has no keys, which is fine
        Value::Null => Vec::new(),
        Value::Array(items) => items,
        item => vec![item],
    };
    let mut bodies = Vec::new();
    for (index, item) in items.iter().enumerate() {
        let place = |error| Error::failed(format!("{file}, entry {}: {error}", index + 1));
        bodies.push(body(item, context.matches.has("convert")).map_err(place)?);
    }
    for (index, body) in bodies.iter().enumerate() {
        let request = SetKey { name: value::text(body, "name").to_owned() }.into_any().with_document(body);
        let stored = context.client.send(request).await;
        stored.map_err(|error| match error {
            Error::Http { status, fault, text } if index > 0 => {
                let place = format!("{file}, entry {}; those before it were stored", index + 1);
                Error::Http { status, fault, text: format!("{text} ({place})") }
            }
            other => other,
        })?;
    }
    context.show_list(&bodies, &["name", "value", "secret", "scope", "user", "ttl"]);
    Ok(())
}

/// Converts an entry of a file to the body of a request. All entries are checked before the first one is sent.
fn body(item: &Value, convert: bool) -> Result<Value> {
    let Some(name) = item.get("name").and_then(Value::as_str) else {
        return Err(Error::failed("a key needs a \"name\" that is a string"));
    };
    if name.is_empty() {
        return Err(Error::failed("the key's \"name\" is empty"));
    }
    // Other unknown fields are harmless, and exported keys have some.
    let is_misspelled = |field: &&String| {
        !["secret", "encrypted"].contains(&field.as_str())
            && ["secret", "crypt"].iter().any(|part| field.to_lowercase().contains(part))
    };
    if let Some(field) = item.as_object().into_iter().flat_map(|fields| fields.keys()).find(is_misspelled) {
        let field = pycompat::str_repr(field);
        return Err(Error::failed(format!("unknown field {field}: write `secret: true` to encrypt the value")));
    }
    let value = match item.get("value") {
        Some(Value::String(text)) => text.clone(),
        Some(other) if convert => pycompat::json::dumps(other),
        Some(_) => {
            return Err(Error::failed(format!(
                "Item \"{name}\" has a value that isn't a string; use -c/--convert to turn it into JSON"
            )));
        }
        None => return Err(Error::failed(format!("key \"{name}\" has no \"value\""))),
    };
    let scope = item.get("scope").cloned().unwrap_or_else(|| json!("system"));
    let mut body = json!({"name": name, "value": value, "scope": scope});
    for key in ["user", "secret", "encrypted", "ttl"] {
        if let Some(value) = item.get(key).filter(|value| pycompat::is_truthy(value)) {
            body[key] = value.clone();
        }
    }
    Ok(body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_checked_and_converted() {
        let item = json!({"name": "k", "value": {"a": [1, "\u{e9}"]}, "secret": true, "ttl": 5});
        assert!(body(&item, false).unwrap_err().to_string().contains("\"k\""));
        let sent = body(&item, true).unwrap();
        assert_eq!(
            sent,
            json!({"name": "k", "value": "{\"a\": [1, \"\\u00e9\"]}", "scope": "system", "secret": true, "ttl": 5})
        );
        assert!(body(&json!({"value": "x"}), true).is_err());
        for field in ["encrypt", "Secret", "secret\u{a0}"] {
            let error = body(&json!({"name": "k", "value": "x", field: true}), true).unwrap_err();
            assert!(error.to_string().contains("write `secret: true`"), "{field}");
        }
        assert!(body(&json!({"name": "", "value": "x"}), true).unwrap_err().to_string().contains("is empty"));
    }
}
