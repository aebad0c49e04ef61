//! `st2 ssh-key`: generates SSH keys, and shows their public halves.

use api::ssh_keys::{CreateSshKey, DeleteSshKey, GetSshKey, ListSshKeys, NewSshKey, SshKey};
use api_client::IntoRequest;
use serde_json::json;

use crate::args::{argument, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::Result;
use crate::terminal::{print_advice, print_line};

pub fn commands() -> Vec<Command> {
    let name = || argument("name", "Name of the key").value_parser(resource_name);
    vec![
        Command::new("list", "List SSH keys", [columns(), width()], list),
        Command::new("get", "Print the public half of a key", [name()], get),
        Command::new("create", "Generate a key, and print its public half", [name()], create),
        Command::new("delete", "Delete a key that no host uses", [name()], delete),
    ]
}

fn show(context: &Context, key: SshKey) {
    print_line(&context.style.format.data(&json!(key)).unwrap_or(key.public_key));
}

async fn list(context: &Context) -> Result<()> {
    let keys = context.client.send(ListSshKeys).await?.documents();
    context.show_list(&keys, &context.columns(&keys, &["name", "fingerprint", "hosts"]));
    Ok(())
}

async fn get(context: &Context) -> Result<()> {
    show(context, context.client.call(GetSshKey { name: context.argument("name")?.to_owned() }).await?);
    Ok(())
}

async fn create(context: &Context) -> Result<()> {
    let name = context.argument("name")?;
    show(context, context.client.call(CreateSshKey.body(&NewSshKey { name: name.to_owned() })).await?);
    print_advice(&format!(
        "Add this line to ~/.ssh/authorized_keys on each host. Then run: st2 host set HOST --key {name}"
    ));
    Ok(())
}

async fn delete(context: &Context) -> Result<()> {
    let name = context.argument("name")?;
    context.client.send(DeleteSshKey { name: name.to_owned() }).await?;
    print_line(&format!(
        "SSH key \"{name}\" was deleted. Backups still contain it, so remove it from authorized_keys too."
    ));
    Ok(())
}
