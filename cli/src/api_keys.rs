//! `st2 apikey create` and `st2 apikey load`.

use api::apikeys::{ApiKeyInput, CreateApiKey, UpdateApiKey};
use api_client::IntoRequest;
use serde_json::{Value, json};

use crate::args::{argument, flag, option};
use crate::command::{Command, width};
use crate::context::{Context, json_object, load_file};
use crate::error::{Error, Result};
use crate::output::value;
use crate::resource_commands::CHANGED;
use crate::terminal::print_line;

pub fn commands() -> Vec<Command> {
    let create = [
        option("-u --user", "User whose permissions the key has"),
        option("-m --metadata", "Notes about the key, as a JSON object"),
        option("-w --webhook", "Only allow sending to these webhooks, such as github").num_args(1..),
        flag("-k --only-key", "Print only the key"),
    ];
    let load = [width(), argument("file", "JSON or YAML file with API keys")];
    vec![
        Command::new("create", "Create an API key", create, create_key),
        Command::new("load", "Create or replace the API keys in a file", load, load_keys),
    ]
}

async fn create_key(context: &Context) -> Result<()> {
    let metadata = json_object("--metadata", context.matches.one("metadata").unwrap_or("{}"));
    let webhooks = context.matches.all("webhook");
    let input = ApiKeyInput {
        metadata: Some(metadata.map_err(Error::into_operation)?),
        user: context.matches.text("user"),
        webhooks: (!webhooks.is_empty()).then(|| webhooks.to_vec()),
        ..ApiKeyInput::default()
    };
    let answer = context.client.document(CreateApiKey.body(&input)).await.map_err(Error::into_operation)?;
    if context.matches.has("only-key") {
        print_line(value::text(&answer, "key"));
    } else {
        context.show(&answer, CHANGED, false);
    }
    Ok(())
}

/// Updates the keys that exist, and creates the others.
async fn load_keys(context: &Context) -> Result<()> {
    let items = match load_file(context.argument("file")?)? {
        Value::Array(items) => items,
        item => vec![item],
    };
    let mut loaded = Vec::new();
    for mut item in items {
        if let Value::Object(map) = &mut item {
            map.entry("enabled").or_insert(json!(false));
        }
        let id = item.get("id").and_then(Value::as_str).map(str::to_owned);
        let updated = match id {
            Some(id) => context.client.find(UpdateApiKey { id }.into_any().with_document(&item)).await?,
            None => None,
        };
        let answer = match updated {
            Some(answer) => answer,
            None => context.client.document(CreateApiKey.into_any().with_document(&item)).await?,
        };
        loaded.push(answer);
    }
    context.show_list(&loaded, &["id", "user", "metadata"]);
    Ok(())
}
