//! `st2 host sync`: has a node read an Ansible inventory, and applies its hosts as a manifest.

use std::collections::{BTreeMap, BTreeSet};

use api::apply::Manifest;
use api::executions::{CreateExecution, NewExecution};
use api::hosts::{Host, HostListQuery, HostSettings, ListHosts};
use api_client::IntoRequest;
use model::Object;

use super::inventory::{Inventory, Kind, Names};
use super::takeovers;
use crate::args::{argument, flag, option, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::control::escape;
use crate::output::{execution, value};
use crate::terminal::{print_line_to_stderr, print_warning};
use crate::waiting::{UPDATED, until_completed, wait_until};

const MAX_NAMED_HOSTS: usize = 20;

type Hosts = BTreeMap<String, Option<HostSettings>>;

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

async fn read_inventory(context: &Context) -> Result<Inventory> {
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
        let reason = escape(if stderr.is_empty() { value::text(result, "error") } else { stderr });
        return Err(Error::failed(format!(
            "Nothing was changed. Reading the inventory on the node failed (execution {id}):\n{reason}"
        )));
    }
    stderr.lines().for_each(print_warning);
    model::input::read(&result["result"])
        .map_err(|error| Error::failed(format!("Execution {id} has no hosts: {error}")))
}

async fn sync(context: &Context) -> Result<()> {
    let name = format!("{}{}", Host::INVENTORY_PREFIX, context.argument("source")?);
    let Inventory { settings, listed } = read_inventory(context).await?;
    if listed.is_none() && context.matches.has("prune") {
        return Err(Error::failed(
            "Nothing was changed. The node is too old to say which hosts the inventory has besides the selected ones. \
             Upgrade it, or leave out --prune.",
        ));
    }
    let hosts = Names::new(Kind::Host, listed.iter().flat_map(|listed| &listed.hosts).chain(settings.keys()));
    let selected_groups = settings.values().flat_map(|settings| &settings.groups);
    let groups = Names::new(Kind::Group, listed.iter().flat_map(|listed| &listed.groups).chain(selected_groups));
    let registered = hosts_of_source(context, &name).await?;
    takeovers::check(&settings, &registered, &hosts, &groups)
        .map_err(|reason| Error::failed(format!("Nothing was changed. {reason}")))?;
    let mut selected = translate(settings, &hosts, &groups, context.matches.text("key").as_deref());
    if selected.is_empty() {
        return Err(Error::failed(
            "Nothing was changed, because the inventory has no hosts that are reached over SSH.",
        ));
    }
    keep_left_out(registered, &hosts, &mut selected);
    let manifest = Manifest { name: Some(name.clone()), hosts: selected, ..Manifest::default() };
    crate::apply::carry_out(context, manifest, &name).await
}

/// Returns the hosts that can be registered, and prints the names that differ from the inventory's.
fn translate(found: BTreeMap<String, HostSettings>, hosts: &Names, groups: &Names, key: Option<&str>) -> Hosts {
    let mut selected = Hosts::new();
    let mut renamed = BTreeSet::new();
    let mut warnings = BTreeSet::new();
    for (host, mut settings) in found {
        let mut changes = Vec::new();
        for group in std::mem::take(&mut settings.groups) {
            match groups.translate(&group) {
                Ok(name) => {
                    changes.extend((name != group).then(|| format!("group {group:?} is {name}")));
                    settings.groups.push(name);
                }
                Err(error) => drop(warnings.insert(format!("Group {group:?} is left out: {error}"))),
            }
        }
        let name = hosts.translate(&host).and_then(|name| {
            if name != host {
                changes.push(format!("host {host:?} is {name}"));
                settings.address.get_or_insert_with(|| host.clone());
            }
            settings.check(&name).map(|()| name).map_err(|error| error.to_string())
        });
        match name {
            Ok(name) => {
                renamed.extend(changes);
                selected.insert(name, Some(HostSettings { key: key.map(str::to_owned), ..settings }));
            }
            Err(error) => drop(warnings.insert(format!("Host {host:?} is left out: {error}"))),
        }
    }
    warnings.iter().for_each(|warning| print_warning(warning));
    if !renamed.is_empty() {
        print_line_to_stderr(&escape(&format!("Names in Squall:\n  {}\n", Vec::from_iter(renamed).join("\n  "))));
    }
    selected
}

async fn hosts_of_source(context: &Context, source: &str) -> Result<Vec<Host>> {
    let listed = context.client.call(ListHosts.query(&HostListQuery::default())).await?;
    Ok(listed.into_iter().map(|listed| listed.host).filter(|host| host.source.as_deref() == Some(source)).collect())
}

/// Adds to `selected` the source's other registered hosts that the inventory still lists, so that they aren't pruned.
/// They keep their current settings.
fn keep_left_out(mut kept: Vec<Host>, listed: &Names, selected: &mut Hosts) {
    kept.retain(|host| listed.contains(&host.name) && !selected.contains_key(&host.name));
    if kept.is_empty() {
        return;
    }
    let mut names = Vec::from_iter(kept.iter().take(MAX_NAMED_HOSTS).map(|host| host.name.as_str())).join(", ");
    if kept.len() > MAX_NAMED_HOSTS {
        names = format!("{names} and {} more", kept.len() - MAX_NAMED_HOSTS);
    }
    print_warning(&format!(
        "The inventory still lists hosts that this sync leaves out, so they keep their settings and groups: {names}. \
         To remove one, run `st2 host delete NAME`."
    ));
    selected.extend(kept.iter().map(|host| (host.name.clone(), Some(host.settings()))));
}
