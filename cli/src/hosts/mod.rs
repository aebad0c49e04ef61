//! `st2 host`: manages registered hosts.

mod inventory;
mod login_test;
mod sync;
mod takeovers;
mod view;

use api::executions::ReleaseExecutionLocks;
use api::hosts::{
    DeleteHost, EndMaintenance, GetHost, HostSettings, NewMaintenance, ReleaseHostLock, SetHost, StartMaintenance,
    TrustHostKey, TrustedKey,
};
use api_client::IntoRequest;
use model::host::selector::Selector;

use crate::args::{argument, flag, option, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::{Error, Result};
use crate::terminal::{print_advice, print_line, print_warning};

pub fn commands() -> Vec<Command> {
    let name = || argument("name", "Name of the host").value_parser(resource_name);
    let settings = [
        name(),
        option("--address", "DNS name, IP address, or alias in the ssh configuration [default: the host's name]"),
        option("--port", "Port of its SSH server"),
        option("--user", "User to log in as"),
        option("--groups", "All of its groups, separated by commas").action(clap::ArgAction::Append),
        option("--key", "Stored SSH key to log in with"),
    ];
    let period = [
        name(),
        option("--reason", "Why the host is out of service").required_unless_present("end"),
        option("--for", "Length of the maintenance, such as 30m, 2h or 1d [default: until --end]"),
        flag("--end", "Put the host back into service").conflicts_with_all(["reason", "for"]),
    ];
    let locks = [
        name().required(false).required_unless_present("execution"),
        option("--execution", "Release all hosts of this execution, including plain addresses").conflicts_with("name"),
    ];
    let fingerprint = argument("fingerprint", "Fingerprint of the host's key, which starts with SHA256:");
    vec![
        Command::new(
            "list",
            "List hosts",
            [option("--group", "Only the hosts of this group"), columns(), width()],
            view::list,
        ),
        Command::new("get", "Show a host, and who may use it", [columns(), name()], view::get),
        Command::new("set", "Add a host, or change the given settings; an empty value removes one", settings, set),
        Command::new(
            "test",
            "Test the login to a host, step by step",
            [name(), option("--pool", "Pool to connect from")],
            login_test::test,
        ),
        Command::new("trust", "Replace the trusted key of a host", [name(), fingerprint], trust),
        Command::new("maintenance", "Take a host out of service, or put it back", period, maintenance),
        Command::new(
            "release",
            "Release a host on which the work of an ended run may still be running",
            locks,
            release,
        ),
        sync::command(),
        Command::new("delete", "Delete a host", [name()], delete),
    ]
}

/// Also accepts `host:NAME`.
fn name(context: &Context) -> Result<String> {
    let text = context.argument("name")?;
    Ok(Selector::host_in(text).unwrap_or(text).to_owned())
}

async fn set(context: &Context) -> Result<()> {
    let (name, matches) = (name(context)?, &context.matches);
    let old = match context.client.call(GetHost { name: name.clone() }).await {
        Err(Error::Http { status: 404, .. }) => HostSettings::default(),
        found => found?.host.settings(),
    };
    let text = |key, old: Option<String>| matches.text(key).or(old).filter(|text| !text.is_empty());
    let port = text("port", old.port.map(|port| port.to_string())).map(|port| port.parse()).transpose();
    let groups =
        matches.all("groups").iter().flat_map(|list| list.split(',')).map(str::trim).filter(|group| !group.is_empty());
    let settings = HostSettings {
        address: text("address", old.address),
        port: port.map_err(|_| Error::failed("--port must be a number from 1 to 65535."))?,
        user: text("user", old.user),
        groups: if matches.has("groups") { groups.map(str::to_owned).collect() } else { old.groups },
        key: text("key", old.key),
    };
    settings.check(&name).map_err(|error| Error::failed(error.to_string()))?;
    let answer = context.client.send(SetHost { name: name.clone() }.body(&settings)).await?;
    answer.warnings().iter().for_each(|warning| print_warning(warning));
    view::get(context).await?;
    print_advice(&format!("To check the login, run: st2 host test {name}"));
    Ok(())
}

async fn trust(context: &Context) -> Result<()> {
    let key = TrustedKey { fingerprint: context.argument("fingerprint")?.to_owned() };
    let host = context.client.call(TrustHostKey { name: name(context)? }.body(&key)).await?;
    if let Some(other) = &host.rejected_key {
        print_warning(&format!("At the last connection, the host presented another key: {}", other.fingerprint));
    }
    view::get(context).await
}

async fn maintenance(context: &Context) -> Result<()> {
    let name = name(context)?;
    let host = match context.matches.text("reason") {
        Some(reason) => {
            let period = NewMaintenance { reason, duration: context.matches.text("for") };
            context.client.call(StartMaintenance { name }.body(&period)).await?
        }
        None => context.client.call(EndMaintenance { name }).await?,
    };
    let text = match &host.maintenance {
        Some(maintenance) => {
            format!("Host {} is {maintenance}. Running commands and their cleanups continue.", host.name)
        }
        None => format!("Host {} is in service.", host.name),
    };
    print_line(&context.style.format.data(&serde_json::json!(host)).unwrap_or(text));
    Ok(())
}

async fn release(context: &Context) -> Result<()> {
    let subject = if let Some(id) = context.matches.text("execution") {
        context.client.send(ReleaseExecutionLocks { id: id.clone() }).await?;
        format!("the hosts of execution {id}")
    } else {
        let name = name(context)?;
        context.client.send(ReleaseHostLock { name: name.clone() }).await?;
        format!("host {name}")
    };
    print_line(&format!("Released {subject}. Waiting work can start, and nothing was stopped."));
    Ok(())
}

async fn delete(context: &Context) -> Result<()> {
    let name = name(context)?;
    let answer = context.client.send(DeleteHost { name: name.clone() }).await?;
    answer.warnings().iter().for_each(|warning| print_warning(warning));
    print_line(&format!("Host \"{name}\" was deleted. Waiting executions that have selected it will fail."));
    Ok(())
}
