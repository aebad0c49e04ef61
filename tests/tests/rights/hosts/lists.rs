//! Pages and searches of the hosts, and of the choices of forms.

use anyhow::{Context, Result};
use e2e::Api;
use serde_json::{Map, Value, json};

use crate::rights::Site;

/// Returns the names or selectors in a list.
pub(super) async fn names(user: &Api, path: &str) -> Result<Vec<String>> {
    let name = |entry: &Value| entry["name"].as_str().or(entry["selector"].as_str()).unwrap_or_default().to_owned();
    Ok(user.get(path).await?.as_array().context("not a list")?.iter().map(name).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_and_searches_have_only_the_callers_hosts() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let host = |number: usize| {
        let group = if number.is_multiple_of(2) { "even" } else { "odd" };
        (format!("web{number:03}"), json!({"address": format!("192.0.2.{number}"), "groups": ["all", group]}))
    };
    let team = json!({"name": "ops", "packs": ["ops"], "hosts": ["group:odd"], "operators": ["ana"]});
    site.write("squall.yaml", json!({"hosts": Map::from_iter((0..120).map(host)), "teams": [team]}))?;
    site.st2("apply --yes")?;

    for (user, list, count) in [
        (&site.admin, "hosts?", 120),
        (&site.ana, "hosts?", 60),
        (&site.admin, "hosts?group=even&", 60),
        (&site.admin, "host_choices?", 123),
        (&site.ana, "host_choices?action=ops.any&", 61),
    ] {
        let mut paged = Vec::new();
        for offset in [0, 50, 100] {
            let page = names(user, &format!("/v1/{list}limit=50&offset={offset}")).await?;
            assert_eq!(page.len(), usize::saturating_sub(count, offset).min(50), "{list} {offset}");
            paged.extend(page);
        }
        assert_eq!(paged, names(user, &format!("/v1/{list}")).await?, "{list}");
    }

    site.st2("host maintenance web011 --reason Disk")?;
    site.st2("host set added --groups odd")?;
    for (list, expected) in [
        ("hosts?q=WEB11+group:odd", &["web111", "web113"][..]),
        ("hosts?q=192.0.2.119", &["web119"]),
        ("hosts?q=maintenance+disk", &["web011"]),
        ("hosts?q=web010", &[]),
        ("hosts?q=+", &["added", "web001"]),
        ("host_choices?action=ops.any&q=group:", &["group:odd"]),
        ("host_choices?action=ops.any&q=web01", &["host:web011", "host:web013"]),
    ] {
        assert_eq!(names(&site.ana, &format!("/v1/{list}&limit=2")).await?, expected, "{list}");
    }
    let group = site.admin.get("/v1/host_choices?q=odd&limit=1").await?;
    assert_eq!(group, json!([{"selector": "group:odd", "hosts": 61, "in_maintenance": 1}]));
    site.st2("host delete added")?;
    assert_eq!(names(&site.admin, "/v1/hosts?limit=1").await?, ["web000"]);
    Ok(())
}
