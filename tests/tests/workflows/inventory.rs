//! `core.inventory`, with the real `ansible-inventory`.

use anyhow::Result;
use serde_json::json;

use super::bed::{Bed, text};

const INVENTORY: &str = "[web]
web2 ansible_host=127.0.0.2 ansible_port=2222 ansible_password=hunter2222
web[3:4]
[canary]
web3
[db]
db1
";

#[tokio::test(flavor = "multi_thread")]
async fn inventory_returns_the_hosts_of_a_pattern() -> Result<()> {
    let Some(programs) = e2e::programs("inventory-venv", &["ansible-core==2.19.15"])? else { return Ok(()) };
    let bed = Bed::with_settings(&[]).await?;
    let (file, path) = (bed.file("hosts.ini", INVENTORY)?, format!("{}:/usr/bin:/bin", programs.display()));
    let input = |pattern: &str| json!({"inventory": file, "pattern": pattern, "env": {"PATH": path}});
    let found = bed.ends("core.inventory", input("web:!canary")).await?;
    let expected = json!({"hosts": ["web2", "web4"], "addresses": ["127.0.0.2:2222", "web4"]});
    assert_eq!(found["result"]["result"], expected, "{found}");
    let misspelled = bed.ends("core.inventory", input("web:!canery")).await?;
    assert!(
        misspelled["status"] == "failed" && text(&misspelled["result"]["stderr"]).contains("canery"),
        "{misspelled}"
    );
    Ok(())
}
