//! A run of a team's action is that team's, inside another team's workflow and after a renaming.

use anyhow::{Context, Result};
use e2e::Api;
use serde_json::{Value, json};

use super::boundaries::{approve, change_db, create, refused, wait_until};
use super::{DEADLINE, Teams, expect, first_id, pack_manifest, st2};

/// Installs the workflow `run`, which has one task and `finally`, and the action `step`.
async fn install(api: &Api, pack: &str, task: Value) -> Result<()> {
    let tasks = json!({"work": task, "last": {"action": format!("{pack}.step")}});
    let files = json!({
        "pack/pack.yaml": pack_manifest(pack, "1.0.0"),
        "pack/actions/step.yaml": {"name": "step", "runner_type": "noop"},
        "pack/actions/run.yaml": {"name": "run", "runner_type": "orquesta", "entry_point": "workflows/run.yaml"},
        "pack/actions/workflows/run.yaml": {"version": 1.0, "tasks": tasks, "finally": ["last"]},
    });
    st2(api, "pack install ./pack", &files).await.map(drop)
}

/// Returns teams where `zebra.run` calls `db.run`, which waits for an approval.
async fn with_offer() -> Result<Teams> {
    let teams = Teams::start().await?;
    change_db(&teams.admin, "offers", json!({"db.run": ["zebra"], "db.step": ["zebra"]})).await?;
    install(&teams.ana, "db", json!({"action": "core.approve", "input": {"title": "Restore?"}})).await?;
    install(&teams.zoe, "zebra", json!({"action": "db.run"})).await?;
    Ok(teams)
}

/// Returns the caller's execution, and the nested one as its owner finds it.
async fn start(teams: &Teams) -> Result<(String, String)> {
    let outer = teams.zoe.run("zebra.run", json!({})).await?;
    wait_until(&teams.zoe, &format!("/executions/{outer}"), |run| run["status"] == "paused").await;
    Ok((outer, first_id(&teams.ana, "/executions?status=paused").await))
}

async fn has_cleaned_up(api: &Api, id: &str) -> Result<bool> {
    api.finished(id, DEADLINE).await;
    let tasks = api.get(&format!("/v1/executions?parent={id}&status=succeeded")).await?;
    Ok(tasks.as_array().context("a list")?.iter().any(|task| task["action"]["name"] == "step"))
}

#[tokio::test]
async fn forced_cancellation_skips_only_the_cleanup_that_its_user_controls() -> Result<()> {
    let teams = with_offer().await?;
    let Teams { admin, ana, zoe, .. } = &teams;
    for (api, is_nested, expected) in
        [(zoe, false, [false, true]), (ana, true, [true, false]), (admin, false, [false; 2])]
    {
        let (outer, nested) = start(&teams).await?;
        let request = format!("PUT /executions/{}", if is_nested { &nested } else { &outer });
        expect(api, 200, &request, json!({"status": "canceled", "force": true})).await?;
        assert_eq!([has_cleaned_up(zoe, &outer).await?, has_cleaned_up(ana, &nested).await?], expected);
    }
    let (outer, nested) = start(&teams).await?;
    expect(zoe, 200, &format!("PUT /executions/{outer}"), json!({"status": "abandoned"})).await?;
    assert!(has_cleaned_up(ana, &nested).await?);
    Ok(())
}

#[tokio::test]
async fn timeout_of_the_caller_lets_running_actions_finish() -> Result<()> {
    let teams = with_offer().await?;
    let Teams { admin, ana, zoe, .. } = &teams;
    let dir = tempfile::tempdir()?;
    let gate = dir.path().join("gate");
    change_db(admin, "uses", json!(["core.local"])).await?;
    std::fs::set_permissions(dir.path(), std::os::unix::fs::PermissionsExt::from_mode(0o755))?;
    let cmd = format!("until [ -e {} ]; do sleep 0.1; done", gate.display());
    install(ana, "db", json!({"action": "core.local", "input": {"cmd": cmd}})).await?;
    install(zoe, "zebra", json!({"action": "db.run", "timeout": "4s"})).await?;
    let outer = zoe.run("zebra.run", json!({})).await?;
    first_id(ana, "/executions?action=db.run&status=canceling").await;
    std::fs::write(gate, "")?;
    assert_eq!(zoe.finished(&outer, DEADLINE).await["status"], "failed");
    assert_eq!(ana.get("/v1/executions?action=core.local").await?[0]["status"], "succeeded");
    Ok(())
}

#[tokio::test]
async fn owner_sees_a_nested_run_and_is_alerted() -> Result<()> {
    let teams = with_offer().await?;
    let Teams { admin, ana, zoe, .. } = &teams;
    for pack in ["db", "zebra", "default"] {
        let (trigger, action) = (json!({"type": "core.st2.execution.failed"}), json!({"ref": "core.noop"}));
        let rule = json!({"pack": pack, "name": "alert", "enabled": true, "trigger": trigger, "action": action});
        create(admin, "/rules", rule).await?;
    }
    let (outer, nested) = start(&teams).await?;
    expect(ana, 403, &format!("GET /executions/{outer}"), Value::Null).await?;
    expect(ana, 200, &format!("GET /executions/{nested}/files"), Value::Null).await?;
    expect(ana, 200, &format!("POST /inquiries/{}/reject", first_id(ana, "/inquiries").await), json!({})).await?;
    let are_processed = |events: &Value| events[1].is_object();
    wait_until(admin, "/triggerinstances?trigger=core.st2.execution.failed&status=processed", are_processed).await;
    assert_eq!(admin.get("/v1/ruleenforcements").await?.as_array().map(Vec::len), Some(3));
    let events = ana.get("/v1/triggerinstances?trigger=core.st2.execution.failed").await?;
    assert_eq!(events[0]["payload"]["execution_id"], nested);

    let evaluation = json!({"execution": nested, "expressions": ["<% ctx() %>"]});
    let export = format!("GET /executions/{nested}/test");
    for (request, body) in [("POST /expressions/evaluate", evaluation), (export.as_str(), Value::Null)] {
        refused(zoe, 403, request, body.clone(), "variables and settings").await?;
        expect(ana, 200, request, body).await?;
    }

    install(zoe, "zebra", json!({"action": "db.step"})).await?;
    let outer = zoe.run("zebra.run", json!({})).await?;
    zoe.finished(&outer, DEADLINE).await;
    let tasks = ana.get(&format!("/v1/executions?parent={outer}")).await?;
    assert_eq!([&tasks[0]["action"]["ref"], &tasks[1]], [&json!("db.step"), &Value::Null]);
    Ok(())
}

#[tokio::test]
async fn work_follows_its_pack_to_a_renamed_team() -> Result<()> {
    let teams = with_offer().await?;
    let Teams { admin, ana, .. } = &teams;
    let run = ana.run("db.run", json!({})).await?;
    first_id(ana, "/inquiries").await;
    let delayed = create(ana, "/executions", json!({"action": "db.step", "delay": 3_000})).await?;
    let mut team = admin.get("/v1/teams/db").await?;
    team["name"] = json!("data");
    expect(admin, 204, "DELETE /teams/db", Value::Null).await?;
    expect(admin, 200, "PUT /teams/data", team).await?;
    approve(admin).await?;
    assert!(has_cleaned_up(ana, &run).await?);
    let again = create(ana, &format!("/executions/{run}/re_run"), json!({"tasks": ["last"]})).await?;
    approve(admin).await?;
    for id in [again, delayed] {
        let ended = ana.finished(&id, DEADLINE).await;
        assert_eq!([&ended["status"], &ended["context"]["acting_team"]], ["succeeded", "data"], "{ended}");
    }
    Ok(())
}

#[tokio::test]
async fn cancellation_by_the_caller_alerts_the_owner_and_notifies_the_caller() -> Result<()> {
    let teams = with_offer().await?;
    let Teams { admin, ana, zoe, .. } = &teams;
    let mut action = admin.get("/v1/actions/db.run").await?;
    action["notify"] = json!({"on-complete": {"routes": ["chat"]}});
    expect(admin, 200, "PUT /actions/db.run", action).await?;
    let receivers = [
        ("db", ana, "execution.failed"),
        ("zebra", zoe, "generic.actiontrigger"),
        ("zebra", zoe, "generic.notifytrigger"),
    ];
    for (number, (pack, _, trigger)) in receivers.iter().enumerate() {
        let rule = json!({
            "pack": pack, "name": format!("r{number}"), "enabled": true, "trigger": {"type": format!("core.st2.{trigger}")},
            "criteria": {"trigger.action_ref": {"type": "equals", "pattern": "db.run"}}, "action": {"ref": "core.noop"},
        });
        create(admin, "/rules", rule).await?;
    }
    let outer = zoe.run("zebra.run", json!({"notify": ["work"]})).await?;
    first_id(ana, "/inquiries").await;
    expect(zoe, 200, &format!("DELETE /executions/{outer}"), Value::Null).await?;
    for (number, (pack, api, _)) in receivers.iter().enumerate() {
        first_id(api, &format!("/ruleenforcements?rule_ref={pack}.r{number}")).await;
    }
    Ok(())
}

#[tokio::test]
async fn owner_is_alerted_of_a_cancellation_whoever_has_started_the_caller() -> Result<()> {
    let teams = with_offer().await?;
    let Teams { admin, ana, zoe, .. } = &teams;
    let (trigger, action) = (json!({"type": "core.st2.execution.failed"}), json!({"ref": "core.noop"}));
    let rule = json!({"pack": "db", "name": "alert", "enabled": true, "trigger": trigger, "action": action});
    create(admin, "/rules", rule).await?;
    let outer = admin.run("zebra.run", json!({})).await?;
    first_id(ana, "/inquiries").await;
    expect(zoe, 200, &format!("DELETE /executions/{outer}"), Value::Null).await?;
    let alert = first_id(ana, "/triggerinstances?trigger=core.st2.execution.failed").await;
    let cause = &ana.get(&format!("/v1/triggerinstances/{alert}")).await?["payload"]["cause"];
    assert_eq!(cause, "Canceled by the calling team zebra after it had started");
    Ok(())
}

#[tokio::test]
async fn pause_of_the_owner_outlasts_that_of_the_caller() -> Result<()> {
    let teams = with_offer().await?;
    let Teams { ana, zoe, node, .. } = &teams;
    let (outer, nested) = start(&teams).await?;
    let is_paused = |run: &Value| run["status"] == "paused";
    for (api, id) in [(ana, &nested), (zoe, &outer)] {
        expect(api, 200, &format!("PUT /executions/{id}"), json!({"status": "pausing"})).await?;
        wait_until(api, &format!("/executions/{id}"), is_paused).await;
    }
    approve(ana).await?;
    expect(zoe, 200, &format!("PUT /executions/{outer}"), json!({"status": "resuming"})).await?;
    wait_until(zoe, &format!("/executions/{outer}"), |run| run["status"] != "resuming").await;

    let renamed = json!({"name": "data", "packs": ["db"], "maintainers": ["ana"], "offers": {"db.run": ["zebra"]}});
    super::write(&node.data_dir.join("rbac"), &json!({"teams/db.yaml": renamed}))?;
    let mut apply = tokio::process::Command::new(e2e::binary("squall"));
    let output =
        apply.args(["rbac", "apply", "--data-dir"]).arg(&node.data_dir).env_remove("ST2_API_URL").output().await?;
    let warning = String::from_utf8(output.stderr)?;
    assert!(warning.contains(&nested) && warning.contains("a role of team db"), "{warning}");

    assert_eq!(ana.get(&format!("/v1/executions/{nested}/wait")).await?["paused_by"], "ana");
    expect(ana, 200, &format!("PUT /executions/{nested}"), json!({"status": "resuming"})).await?;
    assert!(has_cleaned_up(zoe, &outer).await?);
    Ok(())
}

#[tokio::test]
async fn only_the_owner_sees_the_values_of_a_changed_setting() -> Result<()> {
    let teams = with_offer().await?;
    let Teams { ana, zoe, .. } = &teams;
    let (outer, nested) = {
        let tasks = json!({
            "ok": {"action": "core.approve", "input": {"title": "Go?"}, "next": [{"do": "go"}]}, "go": {"action": "core.noop"},
        });
        let files = json!({
            "pack/pack.yaml": pack_manifest("db", "1.0.0"),
            "pack/config.schema.yaml": {"target": {"type": "string", "default": "staging"}},
            "pack/actions/run.yaml": {"name": "run", "runner_type": "orquesta", "entry_point": "workflows/run.yaml"},
            "pack/actions/workflows/run.yaml": {"version": 1.0, "tasks": tasks},
        });
        st2(ana, "pack install ./pack", &files).await?;
        start(&teams).await?
    };
    expect(ana, 200, "PUT /configs/db", json!({"target": "production"})).await?;
    approve(ana).await?;
    let renewal = format!("/v1/inquiries/{}", first_id(ana, "/inquiries").await);
    let shown = ana.get_raw(&renewal).await?.text;
    assert!(shown.contains("staging") && shown.contains("production"), "{shown}");
    let mut seen = String::new();
    for path in [
        renewal,
        "/v1/inquiries".to_owned(),
        format!("/v1/executions?parent={nested}"),
        format!("/v1/executions/{outer}"),
    ] {
        seen += &zoe.get_raw(&path).await?.text;
    }
    assert!(seen.contains("Setting") && !seen.contains("staging") && !seen.contains("production"), "{seen}");
    Ok(())
}
