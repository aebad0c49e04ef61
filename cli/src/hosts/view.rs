//! Hosts as tables for people.

use api::hosts::{GetHost, Host, HostAccess, HostAccessKind, HostListQuery, ListHosts};
use api_client::IntoRequest;
use serde_json::{Value, json};

use crate::context::Context;
use crate::error::Result;
use crate::output::{Format, value};

const COLUMNS: [&str; 5] = ["name", "login", "groups", "key", "state"];

/// Returns `true` if the fields of the API are wanted.
fn is_for_programs(context: &Context) -> bool {
    context.style.format != Format::Human || context.everything() || context.attributes().is_some()
}

fn row(host: &Host) -> Value {
    let state = match (&host.maintenance, &host.rejected_key) {
        (Some(maintenance), _) => maintenance.to_string(),
        (None, Some(_)) => "host key rejected".to_owned(),
        (None, None) => "in service".to_owned(),
    };
    json!({
        "name": host.name,
        "login": host.login.describe(&host.name),
        "groups": host.settings().groups.join(", "),
        "key": host.key.as_deref().unwrap_or_default(),
        "state": state,
    })
}

fn describe(HostAccess { kind, name, through, permissions, users }: &HostAccess) -> String {
    let users = if users.is_empty() { "no users".to_owned() } else { users.join(", ") };
    match kind {
        HostAccessKind::Team => format!("actions of team {name} ({users}), through {through}"),
        HostAccessKind::Role => format!("role {name} ({users}): {}, through {through}", permissions.join(", ")),
    }
}

pub async fn list(context: &Context) -> Result<()> {
    let request = ListHosts.query(&HostListQuery { group: context.matches.text("group") });
    if is_for_programs(context) {
        let documents = context.client.send(request).await?.documents();
        context.show_list(&documents, &context.columns(&documents, &value::union(&documents)));
    } else {
        context.show_list(&Vec::from_iter(context.client.call(request).await?.iter().map(row)), &COLUMNS);
    }
    Ok(())
}

pub async fn get(context: &Context) -> Result<()> {
    let details = context.client.call(GetHost { name: super::name(context)? }).await?;
    if is_for_programs(context) {
        context.show(&json!(details), &["name"], false);
        return Ok(());
    }
    let (host, mut shown) = (&details.host, row(&details.host));
    let access = match &details.access {
        Some(entries) => Vec::from_iter(entries.iter().map(describe).chain(["administrators".to_owned()])).join("\n"),
        None => "all users, because RBAC is off".to_owned(),
    };
    let trusted = Vec::from_iter(host.host_keys.iter().map(|key| key.fingerprint.as_str())).join("\n");
    let rejected = host.rejected_key.as_ref().map(|key| key.fingerprint.clone());
    if details.lock.as_ref().is_some_and(|lock| lock.is_kept) && host.maintenance.is_none() {
        shown["state"] = "locked, because work may still be running".into();
    }
    for (name, text) in [
        ("lock", details.lock.as_ref().map(|lock| lock.message.clone())),
        ("access", Some(access)),
        ("host_keys", Some(trusted)),
        ("rejected_key", rejected),
        ("source", host.source.clone()),
    ] {
        if let Some(text) = text {
            shown[name] = text.into();
        }
    }
    context.show(&shown, &COLUMNS, false);
    Ok(())
}
