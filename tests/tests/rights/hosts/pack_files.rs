//! A step gets the files of its pack that it names with constants, from the revision that runs.

use anyhow::{Context, Result};
use e2e::eventually;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::assert_has;

fn draft(file: &str) -> Value {
    let show = json!({"name": "show", "files": {"PINS": file}, "run": "cat \"$PINS\""});
    let output = json!({"pins": "{{ steps.show.stdout }}"});
    json!({"name": "pin", "parameters": {"path": {"default": "files/pins"}}, "steps": [show], "output": output})
}

#[tokio::test(flavor = "multi_thread")]
async fn pack_file_comes_from_the_revision_that_runs_and_only_for_a_constant() -> Result<()> {
    let Some(mut fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let gate = fleet.path("gate");
    let copy = format!("cat \"$PINS\" >>{}", fleet.path("log"));
    let files = json!({"PINS": "files/pins"});
    let slow = format!("echo >{gate}; while [ -e {gate} ]; do sleep 0.1; done; {copy}");
    let nested = json!([{"name": "inner", "host": "{{ item }}", "files": files, "run": copy}]);
    let steps = json!([
        {"name": "ask", "approve": {"title": "Go?"}},
        {"name": "adopted", "host": "host:web1", "files": files, "run": slow},
        {"name": "each", "for_each": "host:web2", "steps": nested},
        {"name": "last", "files": {"pins": "./files/pins"}, "run": format!("PINS=$pins; {copy}; grep -q 2 \"$PINS\"")},
    ]);
    fleet.steps("pin", json!({"parameters": draft("")["parameters"], "steps": steps}))?;
    let invalid = fleet.squall("pack validate ops").unwrap_err();
    assert_has(invalid, "The pack's file \"files/pins\" can't be used: it doesn't exist. [missing-file]");
    fleet.write("ops/files/pins", "1")?;
    fleet.write("log", "")?;
    std::fs::set_permissions(fleet.path("log"), std::os::unix::fs::PermissionsExt::from_mode(0o666))?;
    fleet.st2("pack install ./ops")?;

    let first = fleet.admin.run("ops.pin", json!({})).await?;
    fleet.approve().await?;
    eventually("the script runs", TEST_TIMEOUT, || async { std::fs::metadata(&gate).ok() }).await;
    fleet.write("ops/files/pins", "2")?;
    fleet.st2("pack install ./ops")?;
    fleet.site.node.kill();
    fleet.site.node.restart().await?;
    fleet.site.admin = fleet.node.admin().await?;
    std::fs::remove_file(&gate)?;
    let ended = fleet.admin.finished(&first, TEST_TIMEOUT).await;
    assert_eq!((&ended["status"], fleet.reached()), (&json!("failed"), "111".to_owned()), "{ended}");

    // Like a corrected script, the changed file applies to a re-run, which the earlier approval doesn't cover.
    let edit = json!({"tasks": ["last"], "input": {"last": {"env_pins": "pack.yaml"}}});
    let edited = fleet.admin.post(&format!("/v1/executions/{first}/re_run"), &edit).await.unwrap_err();
    assert_has(edited, "It is a file of the pack");
    let rerun = fleet.admin.post(&format!("/v1/executions/{first}/re_run"), &json!({"tasks": ["last"]})).await?;
    assert_has(fleet.approve().await?, "has changed since the approval");
    let ended = fleet.admin.finished(rerun["id"].as_str().context("id")?, TEST_TIMEOUT).await;
    assert_eq!((&ended["status"], fleet.reached()), (&json!("succeeded"), "2".to_owned()), "{ended}");

    for (file, expected) in [
        ("files/pins", r#""pins":"2""#),
        ("{{ path }}", "can't come from a template"),
        ("{{ 'files/pins' }}", "can't come from a template"),
        ("/etc/passwd", "isn't a path in the pack"),
        ("../core/pack.yaml", "isn't a path in the pack"),
    ] {
        let trial = json!({"action": "ops.pin", "definition": draft(file).to_string()});
        let tried = fleet.admin.post("/v1/workflows/try", &trial).await?;
        assert_has(&fleet.admin.finished(tried["id"].as_str().context("id")?, TEST_TIMEOUT).await["result"], expected);
    }
    Ok(())
}
