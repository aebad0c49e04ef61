//! A user with a share has no event stream, and still follows a run.

use std::fs::File;

use anyhow::Result;
use e2e::eventually;
use serde_json::json;
use test_support::TEST_TIMEOUT;

use super::{Site, assert_has, fixed, one_task};

#[tokio::test(flavor = "multi_thread")]
async fn shared_workflow_is_tailed_whole() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let script = format!("seq 12000; until [ -e {} ]; do sleep 0.1; done; seq 12001 24000", site.path("gate"));
    site.action("count", "local-shell-cmd", "", json!({"cmd": fixed(script)}))?;
    site.workflow("flow", one_task("ops.count", json!({"timeout": 300})))?;
    site.st2("pack install ./ops")?;
    site.share("ops.flow").await?;
    let id = site.ana.run("ops.flow", json!({})).await?;
    let stored = format!("/v1/executions/{id}/output/lines?below=true&limit=1");
    let has_written =
        || async { site.ana.get(&stored).await.ok().filter(|page| page.to_string().contains("12000\\n")) };
    eventually("the first half is stored", TEST_TIMEOUT, has_written).await;

    let mut command = tokio::process::Command::from(site.ana.st2(site.dir.path()));
    command.args(["execution", "tail", &id]).stdout(File::create(site.path("printed"))?).kill_on_drop(true);
    let mut tail = command.spawn()?;
    let printed = || std::fs::read_to_string(site.path("printed"));
    eventually("the first half is printed", TEST_TIMEOUT, || async { printed().ok()?.find("12000\n") }).await;
    site.write("gate", "")?;
    assert!(tokio::time::timeout(TEST_TIMEOUT, tail.wait()).await??.success());

    let printed = printed()?;
    assert!(printed.lines().filter_map(|line| line.parse::<u32>().ok()).eq(1..=24_000), "{printed}");
    assert_has(&printed, "has finished (status=succeeded).\n\nExecution");
    Ok(())
}
