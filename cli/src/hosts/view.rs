//! Hosts as tables for people.

use api::executions::ProtectionKind;
use api::hosts::{
    GetHost, HostAccess, HostAccessKind, HostListQuery, HostPolicy, LastLoginTest, ListHosts, ListedHost,
};
use api_client::IntoRequest;
use serde_json::{Value, json};

use crate::context::Context;
use crate::error::Result;
use crate::output::{Format, value};

const COLUMNS: [&str; 6] = ["name", "login", "groups", "key", "state", "last_test"];
/// Name of the column that is added if a policy protects any of the hosts.
const PROTECTION: &str = "protection";

/// Returns `true` if the fields of the API are wanted.
fn is_for_programs(context: &Context) -> bool {
    context.style.format != Format::Human || context.everything() || context.attributes().is_some()
}

fn row(ListedHost { host, last_test, has_kept_lock, .. }: &ListedHost) -> Value {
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

fn name_protection(HostPolicy { kind, through, .. }: &HostPolicy) -> String {
    match kind {
        ProtectionKind::Approval => format!("approval ({through})"),
        ProtectionKind::Window => format!("window ({through})"),
    }
}

fn describe_protection(HostPolicy { policy, through, description, .. }: &HostPolicy) -> String {
    format!("policy {policy}, through {through}: {description}")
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
        let hosts = context.client.call(request).await?;
        let with_protection = |host: &ListedHost| {
            let mut shown = row(host);
            shown[PROTECTION] = Vec::from_iter(host.protection.iter().map(name_protection)).join("\n").into();
            shown
        };
        let has_protection = hosts.iter().any(|host| !host.protection.is_empty());
        let columns = Vec::from_iter(COLUMNS.into_iter().chain(has_protection.then_some(PROTECTION)));
        context.show_list(&Vec::from_iter(hosts.iter().map(with_protection)), &columns);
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
    let protection = Vec::from_iter(details.protection.iter().map(describe_protection)).join("\n");
    let listed =
        ListedHost { host: details.host, last_test: details.last_test, has_kept_lock, protection: details.protection };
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
        (PROTECTION, Some(protection).filter(|text| !text.is_empty())),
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
