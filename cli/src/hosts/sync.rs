//! `st2 host sync`: has a node read an Ansible inventory, and applies its hosts as a manifest.

use std::collections::BTreeMap;

use api::apply::Manifest;
use api::executions::{CreateExecution, NewExecution};
use api::hosts::{Host, HostSettings};
use api_client::IntoRequest;
use model::Object;

use crate::args::{argument, flag, option, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{execution, value};
use crate::terminal::print_warning;
use crate::waiting::{UPDATED, until_completed, wait_until};

pub fn command() -> Command {
    let args = [
        argument("source", "A name for this inventory, such as prod; only its own hosts are changed")
            .value_parser(resource_name),
        option("--inventory", "Absolute path of the inventory on the node [default: Ansible's]"),
        option("--pattern", "Only the hosts that match this Ansible pattern"),
        option("--key", "Stored SSH key for all of the hosts [default: each keeps its key]"),
        option("--pool", "Pool of the nodes that have the inventory"),
        flag("--dry-run", "Show the plan, and change nothing"),
        flag("--yes", "Apply the plan without asking"),
        flag("--prune", "Remove the source's hosts that the inventory no longer has"),
    ];
    Command::new("sync", "Add and update hosts and groups from an Ansible inventory", args, sync)
}

async fn read_inventory(context: &Context) -> Result<BTreeMap<String, HostSettings>> {
    let mut parameters = Object::from_iter([("include_settings".to_owned(), true.into())]);
    for name in ["inventory", "pattern"] {
        parameters.extend(context.matches.text(name).map(|text| (name.to_owned(), text.into())));
    }
    let (action, pool) = ("core.inventory".to_owned(), context.matches.text("pool"));
    let request = NewExecution { action, parameters: Some(parameters), pool, ..NewExecution::default() };
    let started = context.client.document(CreateExecution.body(&request)).await?;
    crate::wait_reason::explain(context, &started).await;
    let id = value::text(&started, "id");
    let is_over = |status: &str| model::Status::parse(status).is_some_and(|status| status.is_completed());
    let ended = wait_until(context, id, &until_completed(id, UPDATED), is_over, |_| {}).await?;
    let (result, stderr) = (&ended["result"], value::text(&ended["result"], "stderr").trim());
    if execution::status(&ended) != "succeeded" {
        let reason =
            crate::output::control::escape(if stderr.is_empty() { value::text(result, "error") } else { stderr });
        return Err(Error::failed(format!(
            "Nothing was changed. Reading the inventory on the node failed (execution {id}):\n{reason}"
        )));
    }
    stderr.lines().for_each(print_warning);
    model::input::read(&result["result"]["settings"])
        .map_err(|error| Error::failed(format!("Execution {id} has no hosts: {error}")))
}

async fn sync(context: &Context) -> Result<()> {
    let name = format!("{}{}", Host::INVENTORY_PREFIX, context.argument("source")?);
    let mut manifest = Manifest { name: Some(name.clone()), ..Manifest::default() };
    for (host, mut settings) in read_inventory(context).await? {
        for group in settings.groups.extract_if(.., |group| !model::host::is_name(group)) {
            print_warning(&format!(
                "Host {host:?}: the group {group:?} is left out, because no selector could name it."
            ));
        }
        match settings.check(&host) {
            Ok(()) => {
                drop(manifest.hosts.insert(host, Some(HostSettings { key: context.matches.text("key"), ..settings })))
            }
            Err(error) => print_warning(&format!("Host {host:?} is left out: {error}")),
        }
    }
    if manifest.hosts.is_empty() {
        return Err(Error::failed(
            "Nothing was changed, because the inventory has no hosts that are reached over SSH.",
        ));
    }
    crate::apply::carry_out(context, manifest, &name).await
}
