//! An approval doesn't cover the scripts that are edited afterwards, in a pack that is a directory of the node.

use anyhow::{Context, Result, ensure};
use e2e::eventually;
use e2e::repo::manifest;
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::{Site, assert_has};

const EDITED: &str = r#"Files of pack \"ops\" were edited."#;

/// Starts a site with the script `ops.job`, and with workflows that run it after an approval.
async fn start(script: &str) -> Result<Option<Site>> {
    let Some(site) = Site::start(&[]).await? else { return Ok(None) };
    let write = |name: &str, text: String| site.write(&format!("data/packs/ops/{name}"), text);
    write("pack.yaml", manifest("ops", "1.0.0", "edition: 2\n"))?;
    write("actions/job.sh", format!("#!/bin/sh\n{script}\n"))?;
    let (ask, job) = (json!({"name": "ask", "approve": {"title": "Go?"}}), json!({"name": "job", "action": "ops.job"}));
    for action in [
        json!({"name": "job", "runner_type": "local-shell-script", "entry_point": "job.sh"}),
        json!({"name": "inner", "steps": [job]}),
        json!({"name": "guarded", "steps": [job]}),
        json!({"name": "asking", "steps": [ask, job]}),
        json!({"name": "outer", "steps": [ask, {"name": "inner", "action": "ops.inner"}]}),
    ] {
        write(&format!("actions/{}.yaml", action["name"].as_str().unwrap()), action.to_string())?;
    }
    write("policies/ask.yaml", "{name: ask, resource_ref: ops.guarded, policy_type: action.approval}".to_owned())?;
    site.st2("pack register ops")?;
    Ok(Some(site))
}

async fn put(site: &Site, path: &str, body: &Value) -> Result<()> {
    let reply = site.admin.call(Method::PUT, path, Some(body)).await?;
    ensure!(reply.status == 200, "{}", reply.text);
    Ok(())
}

async fn edit(site: &Site, script: &str) -> Result<()> {
    let mut action = site.admin.get("/v1/actions/ops.job").await?;
    action["data_files"] = json!([{"file_path": "job.sh", "content": format!("#!/bin/sh\n{script}\n")}]);
    put(site, "/v1/actions/ops.job", &action).await
}

/// Returns the approval that an execution waits for; `None` if it completes without one.
async fn question(site: &Site, execution: &str) -> Option<Value> {
    let path = format!("/v1/executions/{execution}");
    let outcome = || async {
        match site.admin.get("/v1/inquiries").await.ok()?.get(0) {
            Some(open) => site.admin.get(&format!("/v1/inquiries/{}", open["id"].as_str()?)).await.ok().map(Some),
            None => site.admin.get(&path).await.ok()?["end_timestamp"].is_string().then_some(None),
        }
    };
    eventually("the execution asks or completes", TEST_TIMEOUT, outcome).await
}

async fn approve(site: &Site, execution: &str) -> Result<Value> {
    let open = question(site, execution).await.context("nobody was asked")?;
    site.st2(&format!("inquiry approve {}", open["id"].as_str().context("id")?))?;
    Ok(open)
}

#[tokio::test(flavor = "multi_thread")]
async fn edited_script_needs_another_approval() -> Result<()> {
    let Some(site) = start("true").await? else { return Ok(()) };
    for name in ["guarded", "asking", "outer"] {
        let id = site.admin.run(&format!("ops.{name}"), json!({})).await?;
        question(&site, &id).await.context(name)?;
        edit(&site, &format!("touch {}", site.path(name))).await?;
        approve(&site, &id).await?;
        let again = question(&site, &id).await.with_context(|| format!("{name} didn't ask again"))?;
        assert_has(again, EDITED);
        assert!(!std::fs::exists(site.path(name))?);
        approve(&site, &id).await?;
        assert_eq!(question(&site, &id).await, None, "{name}");
        assert!(std::fs::exists(site.path(name))?, "{name}");
    }

    // Neither a rule nor the same script changes what runs.
    let id = site.admin.run("ops.guarded", json!({})).await?;
    question(&site, &id).await.context("the policy asks")?;
    edit(&site, &format!("touch {}", site.path("outer"))).await?;
    let rule = "{name: r, enabled: false, trigger: {type: core.st2.execution.failed}, action: {ref: core.noop}}";
    put(&site, "/v1/packs/ops/files", &json!({"files": {"rules/r.yaml": rule}})).await?;
    approve(&site, &id).await?;
    assert_eq!(question(&site, &id).await, None);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rerun_of_the_failures_asks_about_an_edited_script() -> Result<()> {
    let Some(site) = start("false").await? else { return Ok(()) };
    let id = site.admin.run("ops.asking", json!({})).await?;
    approve(&site, &id).await?;
    assert_eq!(site.admin.finished(&id, TEST_TIMEOUT).await["status"], "failed");
    put(&site, "/v1/packs/ops/files", &json!({"files": {"actions/job.sh": "#!/bin/sh\ntrue\n"}})).await?;
    let rerun = site.admin.post(&format!("/v1/executions/{id}/re_run"), &json!({"failed_only": true})).await?;
    let rerun = rerun["id"].as_str().context("id")?;
    assert_has(approve(&site, rerun).await?, EDITED);
    assert_eq!(question(&site, rerun).await, None);
    assert_eq!(site.admin.finished(rerun, TEST_TIMEOUT).await["status"], "succeeded");
    Ok(())
}
