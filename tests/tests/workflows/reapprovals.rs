//! Re-runs and small mistakes get past neither roles nor approvals.

use anyhow::{Result, ensure};
use e2e::Api;
use reqwest::Method;
use serde_json::{Value, json};

use super::approvals::{RUNNERS, assert_not_approvable, guarded, pending};
use super::bed::{Bed, text};
use super::rights::with_ana;

/// Returns a workflow that asks in the task `ok`, and then runs the task `go`.
fn deployment(approval: &Value, action: &str, input: &Value) -> String {
    let ok = json!({"action": "core.approve", "input": approval, "next": [{"when": "<% succeeded() %>", "do": "go"}]});
    json!({"version": 1.0, "tasks": {"ok": ok, "go": {"action": action, "input": input}}}).to_string()
}

fn ship(description: &str) -> Value {
    let parameters = json!({"to": {"type": "string"}, "key": {"type": "string", "secret": true}});
    json!({"pack": "default", "name": "ship", "runner_type": "noop", "description": description, "parameters": parameters})
}

/// Runs a deployment to staging with an approval, and returns its id.
async fn approved_for_staging(bed: &Bed) -> Result<String> {
    bed.api.post("/v1/actions", &ship("first")).await?;
    let approval = json!({"title": "Staging?", "users": ["st2admin"]});
    bed.workflow("deploy", "orquesta", json!({}), &deployment(&approval, "default.ship", &json!({"to": "staging"})))
        .await?;
    let id = bed.api.run("default.deploy", json!({})).await?;
    decide(bed, "approve").await?;
    bed.becomes(&id, "succeeded").await;
    Ok(id)
}

/// Decides the one pending approval, and returns it as it was asked.
pub(super) async fn decide(bed: &Bed, decision: &str) -> Result<Value> {
    let [id] = pending(bed).await;
    let asked = bed.api.get(&format!("/v1/inquiries/{id}")).await?;
    bed.api.post(&format!("/v1/inquiries/{id}/{decision}"), &json!({})).await?;
    Ok(asked)
}

pub(super) async fn rerun(api: &Api, id: &str, body: &Value) -> Result<String> {
    Ok(text(&api.post(&format!("/v1/executions/{id}/re_run"), body).await?["id"]))
}

pub(super) async fn assert_refused(api: &Api, id: &str, body: &Value, status: u16, reason: &str) -> Result<()> {
    let reply = api.call(Method::POST, &format!("/v1/executions/{id}/re_run"), Some(body)).await?;
    ensure!(reply.status == status && reply.text.contains(reason), "{reply:?}");
    Ok(())
}

fn edit(task: &str, input: Value) -> Value {
    json!({"tasks": [task], "input": {task: input}})
}

/// Returns where `default.ship` has shipped to, oldest first.
async fn targets(bed: &Bed) -> Result<Vec<String>> {
    let list = bed.api.get("/v1/executions?action=default.ship").await?;
    Ok(list.as_array().into_iter().flatten().rev().map(|one| text(&one["parameters"]["to"])).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn editing_a_task_needs_the_rights_of_an_author() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    let definition = "version: 1.0\ntasks: {t: {action: core.local, input: {cmd: echo a}}}";
    let action = "{name: w, runner_type: orquesta, entry_point: workflows/w.yaml, parameters: {to: {enum: [test]}}}";
    bed.older_pack(&[("actions/w.yaml", action), ("actions/workflows/w.yaml", definition)]).await?;
    bed.workflow("w", "orquesta", json!({"to": {"enum": ["test"]}}), definition).await?;
    for (workflow, missing) in [("older.w", "action_modify"), ("default.w", "action_execute")] {
        let id = ana.run(workflow, json!({})).await?;
        bed.becomes(&id, "succeeded").await;
        assert_refused(&ana, &id, &edit("t", json!({"cmd": "echo b"})), 403, missing).await?;
        assert_refused(&ana, &id, &json!({"parameters": {"to": "production"}}), 400, "is not one of").await?;
        for (api, word) in [(&ana, "a"), (&bed.api, "b")] {
            let again = rerun(api, &id, &edit("t", json!({"cmd": format!("echo {word}")}))).await?;
            bed.becomes(&again, "succeeded").await;
            assert_eq!(bed.children(&again).await?[0]["result"]["stdout"], word);
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn token_of_the_host_reruns_without_a_role() -> Result<()> {
    let (bed, _) = with_ana().await?;
    let id = text(&bed.ends("core.noop", json!({})).await?["id"]);
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", r#"eval "$("$1" env --data-dir "$3")" && "$2" execution re-run -a "$0""#, &id]);
    let done = shell.arg(e2e::binary("squall")).arg(e2e::binary("st2")).arg(&bed.node.data_dir).output()?;
    ensure!(done.status.success(), "{done:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rerun_keeps_who_decides() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    let approval = json!({"title": "Go?", "allow_requester": false});
    bed.workflow("deploy", "orquesta", json!({}), &deployment(&approval, "core.echo", &json!({"message": "a"})))
        .await?;
    let id = ana.run("default.deploy", json!({})).await?;
    decide(&bed, "reject").await?;
    bed.becomes(&id, "failed").await;
    for input in [json!({"users": ["ana"]}), json!({"roles": ["author"]}), json!({"allow_requester": true})] {
        assert_refused(&bed.api, &id, &edit("ok", input), 403, "can't change who decides").await?;
    }
    rerun(&bed.api, &id, &json!({"tasks": ["ok"]})).await?;
    let [asked] = pending(&bed).await;
    assert_not_approvable(&ana, &asked, 403, "someone else has to decide").await
}

#[tokio::test(flavor = "multi_thread")]
async fn edited_input_is_approved_again() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let id = approved_for_staging(&bed).await?;
    let unchanged = rerun(&bed.api, &id, &json!({"tasks": ["go"]})).await?;
    assert!(decide(&bed, "approve").await?.to_string().contains("has already succeeded"));
    bed.becomes(&unchanged, "succeeded").await;
    let body = edit("go", json!({"to": "production", "key": "hunter2222"}));

    let rejected = rerun(&bed.api, &id, &body).await?;
    let asked = decide(&bed, "reject").await?;
    assert_eq!(asked["users"], json!(["st2admin"]));
    assert_eq!(asked["approval"]["title"], "Re-run with changes: Staging?");
    assert!(text(&asked["approval"]["details"]).contains(r#""to" of task "go" is now "production""#), "{asked}");
    assert!(!asked.to_string().contains("hunter2222"), "{asked}");
    let failed = bed.becomes(&rejected, "failed").await;
    assert!(failed["result"].to_string().contains("Rejected by st2admin"), "{failed}");

    let canceled = rerun(&bed.api, &id, &body).await?;
    let [asked] = pending(&bed).await;
    assert_eq!(bed.api.get(&format!("/v1/executions/{canceled}/wait")).await?["inquiry"], asked);
    bed.set(&canceled, "canceled").await?;
    bed.becomes(&asked, "canceled").await;
    assert_eq!(targets(&bed).await?, ["staging", "staging"]);

    let approved = rerun(&bed.api, &rejected, &body).await?;
    decide(&bed, "approve").await?;
    bed.becomes(&approved, "succeeded").await;
    assert_eq!(targets(&bed).await?, ["staging", "staging", "production"]);

    let repeated = rerun(&bed.api, &approved, &json!({"tasks": ["go"]})).await?;
    decide(&bed, "approve").await?;
    bed.becomes(&repeated, "succeeded").await;
    assert_eq!(targets(&bed).await?[3], "production");
    assert_refused(&bed.api, &id, &edit("go", json!({"ot": "x"})), 400, "has no parameter").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn approvals_of_items_are_one_question_whose_rejection_is_final() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    approved_for_staging(&bed).await?;
    let each = json!({"with": "<% [1, 2] %>", "action": "default.deploy"});
    bed.workflow("all", "orquesta", json!({}), &json!({"version": 1.0, "tasks": {"each": each}}).to_string()).await?;
    let policy = json!({
        "pack": "default", "name": "again", "resource_ref": "default.all", "policy_type": "action.retry",
        "parameters": {"retry_on": "failure"},
    });
    bed.api.post("/v1/policies", &policy).await?;
    let id = bed.api.run("default.all", json!({})).await?;
    for asked in pending::<2>(&bed).await {
        bed.api.post(&format!("/v1/inquiries/{asked}/approve"), &json!({})).await?;
    }
    bed.becomes(&id, "succeeded").await;
    for (decision, status) in [("reject", "failed"), ("approve", "succeeded")] {
        let again = rerun(&bed.api, &id, &edit("each.go", json!({"to": "production"}))).await?;
        assert_eq!(decide(&bed, decision).await?["approval"]["title"], "Re-run with changes: Continue default.all?");
        bed.becomes(&again, status).await;
    }
    assert_eq!(targets(&bed).await?[3..], ["production", "production"]);
    assert_eq!(bed.api.get("/v1/executions?action=default.all").await?.as_array().map(Vec::len), Some(3));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_action_and_later_rejection_ask_again() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let (id, go) = (approved_for_staging(&bed).await?, json!({"tasks": ["go"]}));
    assert_eq!(bed.api.call(Method::PUT, "/v1/actions/default.ship", Some(&ship("second"))).await?.status, 200);
    let again = rerun(&bed.api, &id, &go).await?;
    let asked = decide(&bed, "approve").await?;
    assert!(text(&asked["approval"]["details"]).contains("\"default.ship\" has changed"), "{asked}");
    bed.becomes(&again, "succeeded").await;
    // The new approval has covered the new action, but success has used it up.
    let again = rerun(&bed.api, &id, &go).await?;
    assert!(!decide(&bed, "approve").await?.to_string().contains("has changed"));
    bed.becomes(&again, "succeeded").await;

    for body in [json!({"tasks": ["ok"]}), go] {
        let again = rerun(&bed.api, &id, &body).await?;
        decide(&bed, "reject").await?;
        bed.becomes(&again, "failed").await;
    }
    assert_eq!(targets(&bed).await?.len(), 3);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn expression_that_yields_nobody_fails_the_approval() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    for runner in RUNNERS {
        let nothing = if runner == "action-chain" { "{{ [] }}" } else { "<% null %>" };
        for (list, expression) in [("users", nothing), ("roles", "{{ [] }}")] {
            let input = json!({"title": "Go?", list: expression});
            let workflow = guarded(&bed, &format!("{list}-{runner}"), runner, "core.approve", input).await?;
            let ended = bed.ends(&workflow, json!({})).await?;
            assert_eq!(ended["status"], "failed", "{ended}");
            let gate = bed.children(&text(&ended["id"])).await?.remove(0);
            assert!(text(&gate["result"]["error"]).contains(&format!("\"{list}\" is empty")), "{gate}");
        }
        let open = guarded(&bed, runner, runner, "core.approve", json!({"title": "Go?", "users": []})).await?;
        let id = bed.api.run(&open, json!({})).await?;
        decide(&bed, "approve").await?;
        bed.becomes(&id, "succeeded").await;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn fraction_of_a_minute_expires() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    for (action, input) in [("core.approve", json!({"title": "Go?", "ttl": 0.01})), ("core.ask", json!({"ttl": 0.01}))]
    {
        let ended = bed.ends(action, input).await?;
        assert_eq!((&ended["status"], &ended["result"]["ttl"]), (&json!("timeout"), &json!(0.01)));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_runs_a_schedule_now_is_not_the_second_person() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    let second_person = json!({"title": "Go?", "allow_requester": false});
    let action = guarded(&bed, "job", "orquesta", "core.approve", second_person.clone()).await?;
    let policy = json!({"pack": "default", "name": "two", "resource_ref": action, "policy_type": "action.approval", "parameters": second_person});
    bed.api.post("/v1/policies", &policy).await?;
    let trigger = json!({"type": "core.st2.CronTimer", "parameters": {"crontab": "0 0 30 2 *"}});
    bed.api
        .post(
            "/v1/rules",
            &json!({"pack": "default", "name": "job", "enabled": true, "trigger": trigger, "action": {"ref": action}}),
        )
        .await?;
    let started = bed.api.post("/v1/schedules/default.job/run", &json!({})).await?;
    for _ in ["policy", "task"] {
        let [asked] = pending(&bed).await;
        assert_not_approvable(&bed.api, &asked, 403, "someone else has to decide").await?;
        ana.post(&format!("/v1/inquiries/{asked}/approve"), &json!({})).await?;
    }
    bed.becomes(&text(&started["execution"]), "succeeded").await;
    Ok(())
}
