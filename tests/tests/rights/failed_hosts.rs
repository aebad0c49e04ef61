//! A user with a share repeats a command on the fixed hosts that have failed.

use anyhow::{Context, Result};
use serde_json::json;
use test_support::TEST_TIMEOUT;

use super::{Site, assert_has, fixed};

#[tokio::test(flavor = "multi_thread")]
async fn healthy_hosts_are_left_out() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let cmd = format!("echo ran >>{}", site.path("log"));
    site.action("both", "remote-shell-cmd", "", json!({"cmd": fixed(cmd), "hosts": fixed("box,127.0.0.1:1")}))?;
    site.workflow("flow", json!({"tasks": {"t": {"action": "ops.both"}}}))?;
    site.st2("pack install ./ops")?;
    for action in ["ops.both", "ops.flow"] {
        site.share(action).await?;
        let mut run = site.ana.post("/v1/executions", &json!({"action": action})).await?;
        for _ in 0..2 {
            let id = run["id"].as_str().context("id")?;
            assert_eq!(site.admin.finished(id, TEST_TIMEOUT).await["status"], "failed");
            assert_has(site.st2(&format!("execution re-run {id} --failed-only --dry-run"))?, "ops.both on 127.0.0.1\n");
            run = site.ana.post(&format!("/v1/executions/{id}/re_run"), &json!({"failed_only": true})).await?;
        }
        assert_has(site.admin.finished(run["id"].as_str().context("id")?, TEST_TIMEOUT).await, "ran_in");
    }
    assert_eq!(std::fs::read_to_string(site.path("log"))?, "ran\nran\n");
    Ok(())
}
