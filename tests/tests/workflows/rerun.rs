//! Failed tasks run again.

use anyhow::{Context, Result};
use serde_json::json;

use super::approvals::pending;
use super::reapprovals::{assert_refused, decide, rerun};
use crate::workflows::bed::{Bed, TEST_TIMEOUT, is_workflow, path, text};

#[tokio::test(flavor = "multi_thread")]
async fn failed_tasks_run_again_in_the_same_workflow() -> Result<()> {
    let bed = Bed::new().await?;
    let file = bed.file("verdict", "1")?;
    let parameters = json!({"tempfile": path(&file)});
    // Number of child executions of the re-run: only the failed tasks and those after them, with all items if reset.
    let cases = [
        ("orquesta-test-rerun", json!({"tasks": ["check"]}), 2),
        ("orquesta-test-rerun-with-items", json!({"tasks": ["check"]}), 2),
        ("orquesta-test-rerun-with-items", json!({"tasks": ["check"], "reset": ["check"]}), 4),
    ];
    for (action, body, expected) in cases {
        std::fs::write(&file, "1")?;
        let failed = bed.ends(&format!("examples.{action}"), parameters.clone()).await?;
        assert_eq!(failed["status"], "failed");
        let id = text(&failed["id"]);
        let again = async |id: &str| {
            let rerun = bed.api.post(&format!("/v1/executions/{id}/re_run"), &body).await?;
            anyhow::Ok(bed.api.finished(&text(&rerun["id"]), TEST_TIMEOUT).await)
        };
        let still = again(&id).await?;
        assert_eq!(still["context"]["re-run"]["ref"], id);
        assert_eq!(still["status"], "failed", "{still:#}");
        std::fs::write(&file, "0")?;
        // A re-run can be re-run again, too.
        let ended = again(&text(&still["id"])).await?;
        assert_eq!(ended["status"], "succeeded", "{ended:#}");
        assert_eq!(bed.children(&text(&ended["id"])).await?.len(), expected, "{action} {body}");
        let picture = bed.api.get(&format!("/v1/executions/{id}/workflow")).await?;
        assert_eq!((&picture["status"], &picture["continued_by"]), (&json!("failed"), &still["id"]), "{picture:#}");
        assert_refused(&bed.api, &id, &json!({"tasks": ["nope"]}), 400, "because it doesn't exist").await?;
    }
    Ok(())
}

/// A workflow around one of the examples that fail while a file says so.
const AROUND: &str = "version: 1.0
input: [tempfile]
tasks:
  before:
    action: core.noop
    next:
      - when: <% succeeded() %>
        do: sub
  sub:
    action: examples.orquesta-test-rerun-with-items tempfile=<% ctx(tempfile) %>
    next:
      - when: <% succeeded() %>
        do: after
  after:
    action: core.noop
output:
  - by: <% ctx(st2).action_execution_id %>
";

#[tokio::test(flavor = "multi_thread")]
async fn failed_tasks_of_workflows_below_run_again() -> Result<()> {
    let bed = Bed::new().await?;
    let pack = bed.node.data_dir.join("packs/nested");
    std::fs::create_dir_all(pack.join("actions/workflows"))?;
    std::fs::write(
        pack.join("pack.yaml"),
        "name: nested\nref: nested\ndescription: Around\nversion: 1.0.0\nauthor: a\nemail: a@b.cc\n",
    )?;
    std::fs::write(pack.join("actions/workflows/around.yaml"), AROUND)?;
    std::fs::write(
        pack.join("actions/around.yaml"),
        "name: around\nrunner_type: orquesta\nentry_point: workflows/around.yaml\n\
         parameters: {tempfile: {type: string, required: true}}\n",
    )?;
    bed.api.post("/v1/packs/register", &json!({"packs": ["nested"], "types": ["actions"]})).await?;
    let file = bed.file("verdict", "1")?;
    // Number of child executions of the nested workflow: the failed item or all items, and the tasks after them.
    for (reset, expected) in [(json!([]), 2), (json!(["sub.check"]), 4)] {
        std::fs::write(&file, "1")?;
        let failed = bed.ends("nested.around", json!({"tempfile": path(&file)})).await?;
        assert_eq!(failed["status"], "failed", "{failed:#}");
        std::fs::write(&file, "0")?;
        let body = json!({"tasks": ["sub.check"], "reset": reset});
        let rerun = bed.api.post(&format!("/v1/executions/{}/re_run", text(&failed["id"])), &body).await?;
        let ended = bed.api.finished(&text(&rerun["id"]), TEST_TIMEOUT).await;
        assert_eq!(ended["status"], "succeeded", "{ended:#}");
        assert_eq!(ended["result"]["output"]["by"], rerun["id"], "expressions see the execution that runs it again");
        let all = bed.children(&text(&ended["id"])).await?;
        let own: Vec<_> = all.iter().filter(|child| child["parent"] == ended["id"]).collect();
        assert_eq!(own.len(), 2, "the workflow below and what follows it: {own:#?}");
        let sub = own.iter().find(|child| is_workflow(child)).context("the workflow below")?;
        assert_eq!(sub["context"]["re-run"]["tasks"], json!(["check"]));
        assert_eq!(all.iter().filter(|child| child["parent"] == sub["id"]).count(), expected);
        for (task, reason) in [("before.nothing", "ran no workflow"), ("sub.nope", "because it doesn't exist")] {
            assert_refused(&bed.api, &text(&failed["id"]), &json!({"tasks": [task]}), 400, reason).await?;
        }
    }
    // With another command, the task succeeds although the file still says that it fails.
    std::fs::write(&file, "1")?;
    let failed = bed.ends("nested.around", json!({"tempfile": path(&file)})).await?;
    let input = json!({"sub.check": {"cmd": "echo changed"}});
    let body = json!({"tasks": ["sub.check"], "reset": ["sub.check"], "input": input});
    let rerun = bed.api.post(&format!("/v1/executions/{}/re_run", text(&failed["id"])), &body).await?;
    let ended = bed.api.finished(&text(&rerun["id"]), TEST_TIMEOUT).await;
    assert_eq!(ended["status"], "succeeded", "{ended:#}");
    assert!(!ended["context"].to_string().contains("echo changed"), "{ended:#}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_rerun_leaves_no_execution() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let definition = "version: 1.0
tasks:
  ok: {action: core.approve title=\"Go?\", next: [do: pick]}
  pick: {next: [{publish: [run: <% ctx(st2).action_execution_id %>], do: use}]}
  use: {action: core.echo message=<% ctx(run) %>}";
    bed.workflow("job", "orquesta", json!({"note": {"type": "string"}}), definition).await?;
    let (first, from) = (bed.api.run("default.job", json!({})).await?, |task: &str| json!({"tasks": [task]}));
    pending::<1>(&bed).await;
    assert_refused(&bed.api, &first, &from("ok"), 400, "not in a completed state").await?;
    decide(&bed, "approve").await?;
    bed.becomes(&first, "succeeded").await;
    assert_refused(&bed.api, &first, &from("ues"), 400, "doesn't exist").await?;
    assert_refused(&bed.api, &first, &json!({"parameters": {"note": "{{ nope }}"}}), 400, "nope").await?;

    let second = rerun(&bed.api, &first, &from("pick")).await?;
    decide(&bed, "approve").await?;
    bed.becomes(&second, "succeeded").await;
    assert_refused(&bed.api, &first, &from("use"), 400, &format!("Re-run execution {second}")).await?;
    let third = rerun(&bed.api, &second, &from("use")).await?;
    decide(&bed, "approve").await?;
    bed.becomes(&third, "succeeded").await;
    assert_eq!(bed.api.get("/v1/executions?action=default.job").await?.as_array().map(Vec::len), Some(3));
    Ok(())
}

/// Runs `renew` and `reload` in a child workflow for each of three hosts. A step fails while its file exists.
async fn failed_rollout(bed: &Bed, failing: &[&str]) -> Result<String> {
    let files = failing.iter().map(|name| bed.file(name, "")).collect::<Result<Vec<_>>>()?;
    let step = |name: &str| {
        let cmd = format!("test ! -e {}{name}-<% ctx(host) %>", path(&files[0].with_file_name("")));
        json!({"action": "core.local", "input": {"cmd": cmd}})
    };
    let mut tasks = json!({"renew": step("renew"), "reload": step("reload")});
    tasks["renew"]["next"] = json!([{"when": "<% succeeded() %>", "do": "reload"}]);
    let one = json!({"version": 1.0, "input": ["host"], "tasks": tasks});
    bed.workflow("one", "orquesta", json!({"host": {"type": "string"}}), &one.to_string()).await?;
    let each = json!({"with": "<% [a, b, c] %>", "action": "default.one host=<% item() %>"});
    bed.workflow("all", "orquesta", json!({}), &json!({"version": 1.0, "tasks": {"each": each}}).to_string()).await?;
    let failed = bed.ends("default.all", json!({})).await?;
    assert_eq!(failed["status"], "failed");
    files.iter().try_for_each(std::fs::remove_file)?;
    Ok(text(&failed["id"]))
}

/// Returns the steps and hosts of a re-run of [`failed_rollout`].
async fn repeated_steps(bed: &Bed, id: &str, body: serde_json::Value) -> Result<Vec<String>> {
    let again = rerun(&bed.api, id, &body).await?;
    bed.becomes(&again, "succeeded").await;
    let children = bed.children(&again).await?;
    let mut steps = Vec::from_iter(
        children.iter().filter_map(|child| Some(child["parameters"]["cmd"].as_str()?.rsplit('/').next()?.to_owned())),
    );
    steps.sort();
    Ok(steps)
}

#[tokio::test(flavor = "multi_thread")]
async fn one_items_value_reaches_no_other() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let id = failed_rollout(&bed, &["reload-b", "reload-c"]).await?;
    let children = bed.children(&id).await?;
    let shown =
        children.iter().find(|child| child["status"] == "failed" && !is_workflow(child)).context("a failed step")?;
    let edit = |input| json!({"tasks": ["each.reload"], "input": {"each.reload": input}});
    assert_refused(
        &bed.api,
        &id,
        &edit(json!({"cmd": shown["parameters"]["cmd"], "timeout": 90})),
        400,
        "belongs to one item",
    )
    .await?;
    assert_eq!(repeated_steps(&bed, &id, edit(json!({"timeout": 90}))).await?, ["reload-b", "reload-c"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn item_that_failed_earlier_continues_from_its_own_failure() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let id = failed_rollout(&bed, &["reload-b", "renew-c"]).await?;
    assert_eq!(
        repeated_steps(&bed, &id, json!({"tasks": ["each.reload"]})).await?,
        ["reload-b", "reload-c", "renew-c"]
    );
    Ok(())
}

async fn previewed(bed: &Bed, id: &str, body: &serde_json::Value) -> Result<Vec<String>> {
    let preview = bed.api.post(&format!("/v1/executions/{id}/re_run/preview"), body).await?;
    Ok(preview["starts"].as_array().context("starts")?.iter().map(|start| text(&start["task"])).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn each_failure_continues_where_it_happened() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let (id, body) = (failed_rollout(&bed, &["reload-b", "renew-c"]).await?, json!({"failed_only": true}));
    assert_eq!(previewed(&bed, &id, &body).await?, ["each[1].reload", "each[2].renew"]);
    assert_eq!(repeated_steps(&bed, &id, body.clone()).await?, ["reload-b", "reload-c", "renew-c"]);
    assert_refused(&bed.api, &id, &body, 400, "no failed task").await
}

#[tokio::test(flavor = "multi_thread")]
async fn named_item_runs_alone_and_keeps_its_edit() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let id = failed_rollout(&bed, &["reload-b"]).await?;
    assert_refused(&bed.api, &id, &json!({"tasks": ["each[3].reload"]}), 400, "each[3]").await?;
    let body = json!({"tasks": ["each[0].reload"], "input": {"each[0].reload": {"cmd": "true edited"}}});
    assert_eq!(previewed(&bed, &id, &body).await?, ["each[0].reload"]);
    let again = rerun(&bed.api, &id, &body).await?;
    bed.becomes(&again, "failed").await;
    let children = bed.children(&again).await?;
    assert_eq!(
        Vec::from_iter(children.iter().filter_map(|child| child["parameters"]["cmd"].as_str())),
        ["true edited"]
    );
    assert_eq!(repeated_steps(&bed, &again, json!({"tasks": ["each.reload"]})).await?, ["reload-b"]);
    Ok(())
}
