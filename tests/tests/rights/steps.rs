//! Workflows with steps, against sshd.

use anyhow::{Context, Result};
use e2e::eventually;
use e2e::repo::manifest;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::{Site, assert_has};

const BACKUP: &str = include_str!("backup.yaml");

fn install(site: &Site, name: &str, text: &str) -> Result<String> {
    site.write("ops/pack.yaml", manifest("ops", "1.0.0", "edition: 2\n"))?;
    site.write(&format!("ops/actions/{name}.yaml"), text)?;
    site.st2("pack install ./ops")
}

async fn ended(site: &Site, id: &str, status: &str) -> Value {
    let mut run = site.admin.finished(id, TEST_TIMEOUT).await;
    assert_eq!(run["status"], status, "{}", run["result"]);
    run["result"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn shared_backup_keeps_its_scripts_through_a_deployment() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    install(&site, "backup", BACKUP)?;
    site.squall("pack validate ops --strict")?;
    site.share("ops.backup").await?;
    let dir = "it's {{ 1 }} $(id) <% 2 %>";
    for old in ["shop-2001 a.gz", "shop-2002.gz"] {
        site.write(&format!("{dir}/{old}"), "")?;
    }
    let id = site.ana.run("ops.backup", json!({"dir": site.path(dir)})).await?;
    let inquiry = eventually("the approval", TEST_TIMEOUT, || async {
        let run = site.admin.get(&format!("/v1/executions/{id}")).await.ok()?;
        assert_ne!(run["status"], "failed", "{}", run["result"]);
        site.admin.get("/v1/inquiries").await.ok()?.get(0).cloned()
    })
    .await;
    assert_has(&inquiry, "The backup has 3 rows");
    install(&site, "backup", &BACKUP.replace("rm -v --", "false"))?;
    site.admin.post(&format!("/v1/inquiries/{}/approve", inquiry["id"].as_str().context("id")?), &json!({})).await?;
    ended(&site, &id, "succeeded").await;
    assert_eq!(std::fs::read_dir(site.path(dir))?.count(), 2);

    let children = site.ana.get(&format!("/v1/executions/{id}/children")).await?.to_string();
    assert!(children.contains("ops.backup/prune") && !children.contains("xargs"), "{children}");
    assert_eq!(site.admin.get("/v1/actions?pack=ops").await?.as_array().map(Vec::len), Some(1));
    assert_has(site.outcome(&site.admin, "ops.backup/prune", json!({})).await?, "cannot be found");
    site.st2("pack rollback ops")?;
    site.st2("action clone ops.backup ops copy")?;
    site.st2("pack register ops")?;
    assert_eq!(
        site.admin.text("/v1/actions/views/entry_point/ops.copy").await?,
        BACKUP.replace("name: backup", "name: copy")
    );
    Ok(())
}

const ROLLOUT: &str = r##"name: roll
parameters: {hosts: {type: array}}
steps:
  - {name: build, run: 'echo 1.10 | tee "$SQUALL_OUTPUT_DIR/v"; test -z "${ST2_ACTION_AUTH_TOKEN-}"'}
  - {name: never, if: "{{ steps.build.stdout == '1.1' }}", for_each: "{{ 1 // 0 }}", run: exit 1}
  - {name: none, for_each: [], run: exit 1}
  - {name: probe, allow_failure: true, run: "false | cat; echo unreachable"}
  - name: patch
    for_each: "{{ hosts }}"
    steps:
      - {name: install, host: "{{ item }}", files: {V: "{{ steps.build.files.v }}"}, run: cat "$V"}
      - {name: check, env: {V: "{{ steps.install.stdout }}"}, run: "#!/usr/bin/env python3\nimport os\nassert os.environ['V'] == '1.10'"}
on_failure:
  - {name: undo, for_each: "{{ steps.patch.succeeded + steps.patch.failed }}", batch: 100%, env: {H: "{{ item }}"}, run: echo "$H"}
finally:
  - name: report
    env: {TEXT: "{{ outcome().status }} {{ steps.undo.results | default([]) | map(attribute='stdout') | join(',') }}"}
    run: echo "$TEXT"
output:
  statuses: "{{ steps.never.status }} {{ steps.none.status }} {{ steps.probe.status }} {{ steps.probe.return_code }}"
"##;

#[tokio::test(flavor = "multi_thread")]
async fn rollout_of_a_team_skips_nests_and_rolls_back() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    install(&site, "roll", ROLLOUT)?;
    site.write("ops.yaml", "{name: ops, packs: [ops], operators: [ana]}")?;
    site.st2("team set ops.yaml")?;
    for (hosts, status, report) in [
        (json!(["box"]), "succeeded", "succeeded "),
        (json!(["box", "127.0.0.1:1", "later"]), "failed", "failed box,127.0.0.1:1"),
    ] {
        let id = site.ana.run("ops.roll", json!({"hosts": hosts})).await?;
        let result = ended(&site, &id, status).await;
        assert_eq!(result["output"]["statuses"], "skipped skipped failed 1");
        let errors = result["errors"].as_array().into_iter().flatten();
        assert!(errors.filter(|error| error["recovered"] != true).all(|error| error["task_id"] == "patch"), "{result}");
        assert_eq!(site.admin.get("/v1/executions?action=ops.roll/report").await?[0]["result"]["stdout"], report);
    }
    let test = "workflow: actions/roll.yaml\ninputs: {hosts: [a]}\nexpected_task_sequence: [build, probe, patch, report]\n\
                expected_task_inputs: {report: {env: {TEXT: 'succeeded '}}}";
    site.write("ops/tests/workflows/roll.yaml", test)?;
    site.squall("pack test ops").map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_name_their_line_and_a_rerun_takes_the_corrected_script() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let text = |step: &str| {
        format!("name: a\nsteps:\n  - {{name: off, if: false, run: date}}\n  - {{name: b, {step}}}\n")
            .replace("off", "idle")
    };
    assert_has(install(&site, "a", &text("run: date, hots: box")).unwrap_err(), "actions/a.yaml:4: Unknown field");
    for (step, expected) in [
        ("run: date, env: {A: '{{ steps.idle.stdout }}'}", "didn't run"),
        ("run: date, host: '{{ none }}'", "exactly one host"),
        ("run: date, if: '{{ 1 }}'", "true or false"),
        ("run: sleep 600, timeout: 1s", "within its timeout"),
        ("action: core.nope", "not registered"),
    ] {
        install(&site, "a", &text(step))?;
        let errors = site.outcome(&site.admin, "ops.a", json!({})).await?["errors"].take();
        assert_has(&errors, expected);
        assert_has(&errors, "actions/a.yaml:4: ");
    }
    install(&site, "a", &text("action: core.local, timeout: 2h, allow_failure: true, input: {cmd: exit 1}"))?;
    ended(&site, &site.admin.run("ops.a", json!({})).await?, "succeeded").await;
    assert_eq!(site.admin.get("/v1/executions?action=core.local").await?[0]["parameters"]["timeout"], 7200);

    install(&site, "a", &text("run: exit 1"))?;
    let id = site.admin.run("ops.a", json!({})).await?;
    ended(&site, &id, "failed").await;
    install(&site, "a", &text("run: exit 0"))?;
    let again = site.admin.post(&format!("/v1/executions/{id}/re_run"), &json!({"tasks": ["b"]})).await?;
    ended(&site, again["id"].as_str().context("id")?, "succeeded").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn author_can_run_own_scripts_but_no_other_action() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    install(&site, "backup", BACKUP)?;
    let grants = json!([{"resource_uid": "action:ops:own", "permission_types": ["action_all"]}]);
    site.write("data/rbac/roles/author.yaml", json!({"name": "author", "permission_grants": grants}))?;
    site.write("data/rbac/assignments/ana.yaml", json!({"username": "ana", "roles": ["author"]}))?;
    site.node.apply_rbac()?;
    let nested =
        json!([{"name": "own", "run": "date"}, {"name": "other", "action": "core.local", "input": {"cmd": "date"}}]);
    site.ana
        .post("/v1/actions", &json!({"pack": "ops", "name": "own", "steps": [{"name": "all", "steps": nested}]}))
        .await?;
    let result = site.outcome(&site.admin, "ops.own", json!({})).await?;
    let error = &result["errors"][0]["result"]["errors"][0];
    assert_eq!(error["task_id"], "other", "{result}");
    assert_has(error, "ana");
    let old = site.admin.post("/v1/actions", &json!({"name": "old", "steps": nested})).await;
    assert_has(old.unwrap_err(), "edition 2");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn authors_of_orquesta_are_warned_and_can_add_lists() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let remote = json!({"action": "core.remote hosts='a' cmd='b'", "timeout": "30m", "next": [{"when": "<% result().stdout %>", "do": "noop"}]});
    site.workflow("traps", json!({"tasks": {"ask": {"action": "core.approve title='a'"}, "prune": {"action": "core.local cmd='date'"}, "dump": remote}}))?;
    let report = site.squall("pack validate ops")?;
    ["times out after 60 seconds", "No task waits for this approval", "an entry for each host"]
        .iter()
        .for_each(|text| assert_has(&report, text));
    site.workflow("sum", json!({"tasks": {"each": {"with": "{{ ctx('x') + ctx('x') }}", "action": "core.noop"}}}))?;
    site.action("versions", "local-shell-cmd", "", json!({"cmd": {"default": "echo 1.10"}}))?;
    site.action("pick", "noop", "", json!({"version": {"type": "string", "choices": {"action": "ops.versions"}}}))?;
    site.st2("pack install ./ops")?;
    ended(&site, &site.admin.run("ops.sum", json!({"x": [1]})).await?, "succeeded").await;
    ended(&site, &site.admin.run("ops.pick", json!({"version": "1.10"})).await?, "succeeded").await;
    Ok(())
}
