//! Hosts as tables for people.

use api::hosts::{GetHost, HostAccess, HostAccessKind, HostListQuery, LastLoginTest, ListHosts, ListedHost};
use api_client::IntoRequest;
use serde_json::{Value, json};

use crate::context::Context;
use crate::error::Result;
use crate::output::{Format, value};

const COLUMNS: [&str; 6] = ["name", "login", "groups", "key", "state", "last_test"];

/// Returns `true` if the fields of the API are wanted.
fn is_for_programs(context: &Context) -> bool {
    context.style.format != Format::Human || context.everything() || context.attributes().is_some()
}

fn row(ListedHost { host, last_test, has_kept_lock }: &ListedHost) -> Value {
    let states = [
        host.maintenance.as_ref().map(ToString::to_string),
        has_kept_lock.then(|| "locked, because work may still be running".to_owned()),
        host.rejected_key.as_ref().map(|_| "host key rejected".to_owned()),
        last_test.as_ref().and_then(|test| test.failed_step).map(|_| "login test failed".to_owned()),
    ];
    let states = Vec::from_iter(states.into_iter().flatten());
    json!({
        "name": host.name,
        "login": host.login.describe(&host.name),
        "groups": host.settings().groups.join(", "),
        "key": host.key.as_deref().unwrap_or_default(),
        "state": if states.is_empty() { "in service".to_owned() } else { states.join("\n") },
        "last_test": last_test.as_ref().map(describe_test).unwrap_or_default(),
    })
}

fn describe_test(test: &LastLoginTest) -> String {
    let outcome = test.failed_step.map_or("ok".to_owned(), |step| format!("FAILED ({})", step.label()));
    format!("{outcome}, {}", test.at.to_datetime().format("%Y-%m-%d %H:%M UTC"))
}

fn describe(HostAccess { kind, name, through, permissions, users }: &HostAccess) -> String {
    let users = if users.is_empty() { "no users".to_owned() } else { users.join(", ") };
    match kind {
        HostAccessKind::Team => format!("actions of team {name} ({users}), through {through}"),
        HostAccessKind::Role => format!("role {name} ({users}): {}, through {through}", permissions.join(", ")),
    }
}

pub async fn list(context: &Context) -> Result<()> {
    let request = ListHosts.query(&HostListQuery { group: context.matches.text("group"), ..HostListQuery::default() });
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
    let has_kept_lock = details.lock.as_ref().is_some_and(|lock| lock.is_kept);
    let listed = ListedHost { host: details.host, last_test: details.last_test, has_kept_lock };
    let host = &listed.host;
    let mut shown = row(&listed);
    let access = match &details.access {
        Some(entries) => Vec::from_iter(entries.iter().map(describe).chain(["administrators".to_owned()])).join("\n"),
        None => "all users, because RBAC is off".to_owned(),
    };
    let trusted = Vec::from_iter(host.host_keys.iter().map(|key| key.fingerprint.as_str())).join("\n");
    let rejected = host.rejected_key.as_ref().map(|key| key.fingerprint.clone());
    for (name, text) in [
        ("lock", details.lock.as_ref().map(|lock| lock.message.clone())),
        ("test_failure", listed.last_test.as_ref().and_then(|test| test.cause.clone())),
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
