//! Approvals: decisions, who may make them, and cancellations.

use std::process::Command;

use anyhow::{Result, ensure};
use e2e::{Api, binary, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::bed::{Bed, TEST_TIMEOUT, text};
use super::rights::with_ana;

pub(super) const RUNNERS: [&str; 3] = ["orquesta", "action-chain", "mistral-v2"];

/// Creates the workflow `default.<name>`, which runs `core.noop` if `action` succeeds.
pub(super) async fn guarded(bed: &Bed, name: &str, runner: &str, action: &str, input: Value) -> Result<String> {
    let act = json!({"action": "core.noop"});
    let definition = match runner {
        "orquesta" => {
            let next = json!([{"when": "<% succeeded() %>", "do": "act"}]);
            json!({"version": 1.0, "tasks": {"gate": {"action": action, "input": input, "next": next}, "act": act}})
        }
        "action-chain" => json!({"chain": [
            {"name": "gate", "ref": action, "parameters": input, "on-success": "act"},
            {"name": "act", "ref": "core.noop"},
        ]}),
        _ => json!({"version": "2.0", format!("default.{name}"): {
            "tasks": {"gate": {"action": action, "input": input, "on-success": ["act"]}, "act": act},
        }}),
    };
    bed.workflow(name, runner, json!({}), &definition.to_string().replace(r#""input":{},"#, "")).await?;
    Ok(format!("default.{name}"))
}

/// Creates a workflow whose child workflow asks for an approval.
pub async fn nested(bed: &Bed, runner: &str) -> Result<String> {
    let inner = guarded(bed, &format!("inner-{runner}"), runner, "core.approve", json!({"title": "Go?"})).await?;
    guarded(bed, &format!("outer-{runner}"), runner, &inner, json!({})).await
}

/// Returns the ids of the pending inquiries, once there are `N`.
pub(super) async fn pending<const N: usize>(bed: &Bed) -> [String; N] {
    eventually(&format!("{N} inquiries wait"), TEST_TIMEOUT, || async {
        let list = bed.api.get("/v1/inquiries").await.ok()?;
        list.as_array()?.iter().map(|inquiry| text(&inquiry["id"])).collect::<Vec<_>>().try_into().ok()
    })
    .await
}

pub(super) async fn assert_not_approvable(api: &Api, id: &str, status: u16, reason: &str) -> Result<()> {
    let reply = api.call(Method::POST, &format!("/v1/inquiries/{id}/approve"), Some(&json!({}))).await?;
    ensure!(reply.status == status && reply.text.contains(reason), "{reply:?}");
    Ok(())
}

pub async fn count_acts(bed: &Bed) -> Result<usize> {
    Ok(bed.api.get("/v1/executions?action=core.noop").await?.as_array().map_or(0, Vec::len))
}

fn st2_inquiry(bed: &Bed, arguments: &[&str]) -> Result<String> {
    let output = Command::new(binary("st2"))
        .env("HOME", bed.dir.path())
        .env("ST2_API_URL", format!("{}/api/v1", bed.node.base))
        .env("ST2_AUTH_TOKEN", &bed.api.token)
        .arg("inquiry")
        .args(arguments)
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

#[tokio::test(flavor = "multi_thread")]
async fn next_task_runs_only_after_approval() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    for runner in RUNNERS {
        let action = nested(&bed, runner).await?;
        for (verb, status, acts) in [("reject", "failed", 0), ("approve", "succeeded", 2)] {
            let before = count_acts(&bed).await?;
            let root = bed.api.run(&action, json!({})).await?;
            let [id] = pending(&bed).await;
            bed.becomes(&root, "paused").await;
            let resumed = bed.set(&root, "resuming").await;
            assert!(resumed.is_err_and(|error| error.to_string().contains(&format!("waiting for inquiry {id}"))));
            assert_eq!(bed.get(&root).await["status"], "paused");
            let list = st2_inquiry(&bed, &["list", "--json"])?;
            assert!(list.contains("Go?") && list.contains(&format!("default.inner-{runner}")), "{list}");

            assert!(st2_inquiry(&bed, &[verb, &id, "--comment", "{{ 1 + 1 }}"])?.ends_with("ed: Go?\n"));
            assert_eq!(bed.api.finished(&root, TEST_TIMEOUT).await["status"], status, "{runner}");
            assert_eq!(count_acts(&bed).await? - before, acts, "{runner}");
            let result = bed.becomes(&id, status).await["result"].take();
            let decision = json!([result["approved"], result["decided_by"], result["comment"]]);
            assert_eq!(decision, json!([acts > 0, "st2admin", "{{ 1 + 1 }}"]));
            let history = bed.api.get("/v1/inquiries?view=row&state=completed").await?;
            assert_eq!(history[0]["approval"]["decided_at"], text(&result["decided_at"]));
            assert_not_approvable(&bed.api, &id, 400, "ed by st2admin").await?;
        }
    }

    // An expired approval ends like any task that times out, but takes at least a minute.
    let slow = guarded(&bed, "slow", "orquesta", "core.local", json!({"cmd": "sleep 600", "timeout": 1})).await?;
    let error = bed.ends(&slow, json!({})).await?["result"]["errors"][0].take();
    assert!(error["task_id"] == "gate" && text(&error["message"]).contains("timed out"), "{error}");

    // Clients that only know inquiries decide with a response.
    let id = bed.api.run("core.approve", json!({"title": "Go?"})).await?;
    bed.becomes(&id, "pending").await;
    assert!(bed.set(&id, "succeeded").await.is_err());
    assert!(st2_inquiry(&bed, &["approve", &id, "--comment", &"x".repeat(2_001)]).is_err());
    st2_inquiry(&bed, &["respond", &id, "-r", r#"{"approved": false}"#])?;
    assert_eq!(bed.becomes(&id, "failed").await["result"]["error"], "Rejected by st2admin");

    let ask = bed.api.run("core.ask", json!({})).await?;
    bed.becomes(&ask, "pending").await;
    assert_not_approvable(&bed.api, &ask, 400, "is not an approval").await?;
    for (parameters, reason) in [
        (json!({"title": " "}), "is empty"),
        (json!({"title": "x".repeat(301)}), "longer than the limit"),
        (json!({"title": "Go?", "roles": ["ops"]}), "needs role-based access control"),
        (json!({"title": "Go?", "users": ["st2admin"], "allow_requester": false}), "Nobody can decide"),
    ] {
        let ended = bed.ends("core.approve", parameters).await?;
        assert!(ended["status"] == "failed" && text(&ended["result"]["error"]).contains(reason), "{ended}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn canceled_workflow_completes_and_cannot_be_approved() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let cancel = async |id: &str| bed.set(id, "canceling").await;
    for runner in RUNNERS {
        let action = nested(&bed, runner).await?;
        // The approval, its workflow, and the root.
        for level in 0..3 {
            let root = bed.api.run(&action, json!({})).await?;
            let [id] = pending(&bed).await;
            cancel([&id, &text(&bed.get(&id).await["parent"]), &root][level]).await?;
            assert_not_approvable(&bed.api, &id, 400, "was canceled").await?;
            assert_eq!(bed.api.finished(&root, TEST_TIMEOUT).await["status"], "canceled", "{runner} {level}");
        }
    }
    let gate = json!({"with": "<% range(5).toList() %>", "action": "core.approve", "input": {"title": "Go?"}});
    bed.workflow("items", "orquesta", json!({}), &json!({"version": 1.0, "tasks": {"gate": gate}}).to_string()).await?;
    let root = bed.api.run("default.items", json!({})).await?;
    pending::<5>(&bed).await;
    cancel(&root).await?;
    bed.becomes(&root, "canceled").await;
    // The cancellation arrives at different points of the approvals' start.
    for reads in 0..12 {
        let root = bed.api.run(["default.items", "default.outer-orquesta"][reads % 2], json!({})).await?;
        for _ in 0..reads {
            bed.get(&root).await;
        }
        cancel(&root).await?;
        bed.becomes(&root, "canceled").await;
    }
    let alone = bed.api.run("core.approve", json!({"title": "Go?"})).await?;
    bed.becomes(&alone, "pending").await;
    cancel(&alone).await?;
    pending::<0>(&bed).await;
    assert_eq!(count_acts(&bed).await?, 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_named_people_decide() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    for (name, input, excluded, reason, allowed) in [
        ("second", json!({"title": "Go?", "allow_requester": false}), &bed.api, "someone else has to decide", &ana),
        ("users", json!({"title": "Go?", "users": ["ana"]}), &bed.api, "does not have permission", &ana),
        ("roles", json!({"title": "Go?", "roles": ["admin"]}), &ana, "does not have permission", &bed.api),
    ] {
        let root = bed.api.run(&guarded(&bed, name, "orquesta", "core.approve", input).await?, json!({})).await?;
        let [id] = pending(&bed).await;
        assert_not_approvable(excluded, &id, 403, reason).await?;
        let response = json!({"id": id, "response": {"approved": true}});
        assert_eq!(excluded.call(Method::PUT, &format!("/v1/inquiries/{id}"), Some(&response)).await?.status, 403);
        allowed.post(&format!("/v1/inquiries/{id}/approve"), &json!({})).await?;
        bed.becomes(&root, "succeeded").await;
    }

    // The permission to stop executions gets nobody past an inquiry, or past a workflow that may yet ask for an approval.
    let cmd = format!("while [ -e {} ]; do sleep 0.1; done", bed.file("wait", "")?.display());
    let ask = json!({"name": "ask", "runner_type": "inquirer", "parameters": {"users": {"default": ["st2admin"]}}});
    bed.api.post("/v1/actions", &ask).await?;
    let mut gates = vec![("default.ask".to_owned(), "pending")];
    for runner in RUNNERS {
        gates
            .push((guarded(&bed, runner, runner, "core.local", json!({"cmd": cmd, "timeout": 600})).await?, "running"));
    }
    for (number, (gate, status)) in gates.iter().enumerate() {
        let outer = guarded(&bed, &format!("outer{number}"), "orquesta", gate, json!({})).await?;
        let root = ana.run(&outer, json!({})).await?;
        let started = || async { bed.get(&root).await["children"].get(0).map(text) };
        let id = eventually("the gate starts", TEST_TIMEOUT, started).await;
        bed.becomes(&id, status).await;
        let path = format!("/v1/executions/{id}");
        for change in [json!({"status": "succeeded"}), json!({"status": status, "result": {"users": []}})] {
            let reply = ana.call(Method::PUT, &path, Some(&change)).await?;
            assert!(reply.status == 403 && reply.text.contains("set its result"), "{gate}: {reply:?}");
        }
        let (caller, end) = if number % 2 == 0 { (&bed.api, "succeeded") } else { (&ana, "failed") };
        assert_eq!(caller.call(Method::PUT, &path, Some(&json!({"status": end}))).await?.status, 200, "{gate}");
        bed.becomes(&root, end).await;
    }

    // Neither the people who decide nor the rules that notify them see secrets.
    let gate = json!({"action": "core.approve", "input": {"title": "Use <% ctx(key) %>?"}});
    let definition = json!({"version": 1.0, "input": ["key"], "tasks": {"gate": gate}}).to_string();
    bed.workflow("secret", "orquesta", json!({"key": {"type": "string", "secret": true}}), &definition).await?;
    bed.api.run("default.secret", json!({"key": "correct-horse"})).await?;
    pending::<1>(&bed).await;
    for path in ["/v1/inquiries?view=row", "/v1/triggerinstances?trigger=core.st2.generic.inquiry"] {
        let shown = bed.api.get(path).await?.to_string();
        assert!(shown.contains("Use ********?") && !shown.contains("correct-horse"), "{shown}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_list_is_accepted_only_while_the_other_restricts() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    let input =
        json!({"title": "Go?", "users": "<% ctx(users) %>", "roles": "<% ctx(roles) %>", "allow_requester": false});
    let tasks = json!({"gate": {"action": "core.approve", "input": input}});
    let definition = json!({"version": 1.0, "input": ["users", "roles"], "tasks": tasks}).to_string();
    let list = json!({"type": "array", "default": []});
    bed.workflow("gate", "orquesta", json!({"users": list, "roles": list}), &definition).await?;
    for (list, hers, other) in [("users", "ana", "zoe"), ("roles", "author", "admin")] {
        let root = bed.api.run("default.gate", json!({ list: [hers] })).await?;
        let [id] = pending(&bed).await;
        ana.post(&format!("/v1/inquiries/{id}/approve"), &json!({})).await?;
        bed.becomes(&root, "succeeded").await;

        let root = bed.api.run("default.gate", json!({ list: [other] })).await?;
        let [id] = pending(&bed).await;
        assert_not_approvable(&ana, &id, 403, "does not have permission").await?;
        bed.set(&root, "canceling").await?;
        pending::<0>(&bed).await;
    }
    for nobody in [json!({}), json!({"users": [""]}), json!({"users": ["ana"], "roles": [" "]})] {
        let ended = bed.ends("default.gate", nobody).await?;
        assert!(ended["status"] == "failed" && ended["result"].to_string().contains("Nobody can decide"), "{ended}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn long_details_become_a_masked_file() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    let start = "ü".repeat(9_995);
    let gate =
        json!({"action": "core.approve", "input": {"title": "Go?", "details": format!("{start} <% ctx(key) %> end")}});
    let definition = json!({"version": 1.0, "input": ["key"], "tasks": {"gate": gate}}).to_string();
    bed.workflow("long", "orquesta", json!({"key": {"type": "string", "secret": true}}), &definition).await?;
    let root = bed.api.run("default.long", json!({"key": "correct-horse"})).await?;
    let [id] = pending(&bed).await;
    let file = text(&bed.get(&id).await["result"]["files"]["details.txt"]["$file"]);
    let shown = text(&ana.get(&format!("/v1/inquiries/{id}")).await?["approval"]["details"]);
    assert!(shown.starts_with("Only the first 10000 of 10008 characters"), "{shown}");
    assert!(shown.ends_with(&format!("download {id} {file}\n\n{start} ****\n\n[Continued in details.txt]")), "{shown}");
    for holder in [&id, &root] {
        let whole = ana.get_raw(&format!("/v1/executions/{holder}/files/{file}")).await?.text;
        assert_eq!(whole, format!("{start} ******** end"));
    }
    ana.post(&format!("/v1/inquiries/{id}/approve"), &json!({})).await?;
    bed.becomes(&root, "succeeded").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn approver_downloads_files_until_the_decision() -> Result<()> {
    let (bed, _) = super::rights::with_ana().await?;
    let role = "name: author\npermission_grants: [{permission_types: [inquiry_respond]}]\n";
    e2e::repo::write(&bed.node.data_dir, "rbac/roles/author.yaml", role)?;
    bed.node.apply_rbac()?;
    let ana = Api::login(&bed.node.base, "ana", bed.node.password()).await?;
    for (user, api, status) in [("st2admin", &bed.api, 403), ("ana", &ana, 200)] {
        let input = json!({"title": "Go?", "users": [user], "details": "x".repeat(10_001)});
        let root = bed.api.run(&guarded(&bed, user, "orquesta", "core.approve", input).await?, json!({})).await?;
        let [id] = pending(&bed).await;
        let file = text(&bed.get(&id).await["result"]["files"]["details.txt"]["$file"]);
        let paths = [format!("{id}/files/{file}"), format!("{root}/files/{file}"), format!("{root}/files")];
        for path in &paths {
            assert_eq!(ana.get_raw(&format!("/v1/executions/{path}")).await?.status, status, "{path}");
        }
        let shown = ana.st2(bed.dir.path()).args(["inquiry", "get", &id]).output()?;
        assert_eq!(String::from_utf8(shown.stderr)?.contains("File details.txt"), status == 200);
        assert_eq!(ana.get_raw(&format!("/v1/executions/{root}")).await?.status, 403);
        api.post(&format!("/v1/inquiries/{id}/approve"), &json!({})).await?;
        for path in &paths {
            assert_eq!(ana.get_raw(&format!("/v1/executions/{path}")).await?.status, 403, "{path}");
        }
    }
    Ok(())
}
