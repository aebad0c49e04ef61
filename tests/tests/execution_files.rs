//! Files pass through real actions and workflows. On a node that runs as root, the actions run as another user.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use e2e::repo::{manifest, write};
use e2e::{Api, Node, NodeOptions, eventually};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(60);

const PACK: [(&str, &str); 10] = [
    (
        "actions/upper.yaml",
        r#"{name: upper, runner_type: local-shell-cmd, parameters: {data: {type: file}, cmd: {immutable: true,
            default: 'tr a-z A-Z <{{ data }} >"$SQUALL_OUTPUT_DIR/upper-{{ data | basename }}"'}}}"#,
    ),
    (
        "actions/join.yaml",
        "{name: join, runner_type: python-script, entry_point: join.py,
          parameters: {parts: {type: array, items: {type: file}}}}",
    ),
    (
        "actions/join.py",
        "import os
from pathlib import Path
from st2common.runners.base_action import Action

class Join(Action):
    def run(self, parts):
        Path(os.environ['SQUALL_OUTPUT_DIR'], 'joined').write_text(''.join(Path(part).read_text() for part in parts))
",
    ),
    (
        "actions/fail.yaml",
        "{name: fail, runner_type: local-shell-cmd,
          parameters: {data: {type: file}, cmd: {immutable: true, default: 'cat {{ data }}; false'}}}",
    ),
    (
        "policies/again.yaml",
        "{name: again, resource_ref: f.fail, policy_type: action.retry, parameters: {retry_on: failure, max_retry_count: 1}}",
    ),
    (
        "rules/hook.yaml",
        "{name: hook, enabled: true, trigger: {type: core.st2.webhook, parameters: {url: f}},
          action: {ref: f.fail, parameters: {data: '{{ trigger.body }}'}}}",
    ),
    (
        "actions/chain.yaml",
        "{name: chain, runner_type: action-chain, entry_point: chains/chain.yaml, parameters: {data: {type: file}}}",
    ),
    ("actions/chains/chain.yaml", "chain: [{name: upper, ref: f.upper, parameters: {data: '{{ data }}'}}]"),
    (
        "actions/flow.yaml",
        "{name: flow, runner_type: orquesta, entry_point: workflows/flow.yaml,
          parameters: {data: {type: file}, gate: {type: string}}}",
    ),
    (
        "actions/workflows/flow.yaml",
        "version: 1.0
input: [data, gate]
vars: [joined: null]
tasks:
  upper:
    action: f.chain data=<% ctx().data %>
    next:
      - publish:
          - upper: <% result().tasks[0].result.files['upper-a.txt'] %>
        do: gate
  gate:
    action: core.local
    input: {cmd: test -e <% ctx().gate %>}
    next: [{when: <% succeeded() %>, do: both}]
  both:
    action: f.join
    input: {parts: [<% ctx().data %>, <% ctx().upper %>]}
    next: [{when: <% succeeded() %>, publish: joined=<% result().files.joined %>}]
output: [joined: <% ctx().joined %>]
",
    ),
];

#[tokio::test(flavor = "multi_thread")]
async fn files_pass_through_actions_and_workflows() -> Result<()> {
    let dir = tempfile::tempdir()?;
    std::fs::set_permissions(dir.path(), PermissionsExt::from_mode(0o755))?;
    let pack = dir.path().join("packs/f");
    write(&pack, "pack.yaml", &manifest("f", "1.0.0", ""))?;
    PACK.iter().try_for_each(|(path, text)| write(&pack, path, text))?;
    let mut options = NodeOptions::default();
    if nix::unistd::geteuid().is_root() {
        // Other interpreters may be in directories that only root can read.
        let variables = [("SQUALL_SYSTEM__USER", "nobody"), ("SQUALL_RUNNERS__PYTHON", "/usr/bin/python3")];
        options.env.extend(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    let node = Node::start_in(dir.path(), options).await?;
    let api = node.admin().await?;
    api.post("/v1/packs/register", &json!({"packs": ["f"], "types": ["all"]})).await?;
    // The file contains the body as it is sent: `true`.
    let file = api.post("/v1/files?action=f.flow&name=a.txt", &json!(true)).await?;

    continued_workflow_has_earlier_files(&api, &file, &dir.path().join("gate")).await?;
    retries_get_files_and_rules_do_not(&api, &file).await?;
    only_regular_files_within_the_limits_are_stored(&api).await?;
    names_keep_their_marks(&api).await?;

    let own = std::fs::read_dir(dir.path().join("action-files"))?.next().context("the node's directory")??.path();
    eventually("no copies are left", TIMEOUT, || async { (own.read_dir().ok()?.count() == 0).then_some(()) }).await;
    Ok(())
}

async fn continued_workflow_has_earlier_files(api: &Api, file: &Value, gate: &Path) -> Result<()> {
    let first = api.run("f.flow", json!({"data": file, "gate": gate})).await?;
    let failed = api.finished(&first, TIMEOUT).await;
    assert_eq!(failed["result"]["errors"][0]["task_id"], "gate", "{failed}");
    std::fs::write(gate, "")?;
    let rerun = api.post(&format!("/v1/executions/{first}/re_run"), &json!({"tasks": ["gate"]})).await?;
    let id = rerun["id"].as_str().context("an ID")?;
    let done = api.finished(id, TIMEOUT).await;
    let joined = done["result"]["output"]["joined"]["$file"].as_str().with_context(|| done.to_string())?;
    assert_eq!(
        api.call(reqwest::Method::GET, &format!("/v1/executions/{id}/files/{joined}"), None).await?.text,
        "trueTRUE"
    );
    let listed = api.get(&format!("/v1/executions/{id}/files")).await?;
    let listed: Value =
        listed.as_array().into_iter().flatten().map(|file| json!([file["name"], file["kind"]])).collect();
    assert_eq!(listed, json!([["a.txt", "input"], ["upper-a.txt", "output"], ["joined", "output"]]));
    Ok(())
}

async fn retries_get_files_and_rules_do_not(api: &Api, file: &Value) -> Result<()> {
    api.run("f.fail", json!({"data": file})).await?;
    let entry = async |path, index: usize| api.get(path).await.ok()?.get(index).cloned();
    let retry = eventually("the retry", TIMEOUT, || entry("/v1/executions?action=f.fail&sort_asc=true", 1)).await;
    assert_eq!(api.finished(retry["id"].as_str().context("an ID")?, TIMEOUT).await["result"]["stdout"], true);
    api.post("/v1/webhooks/f", file).await?;
    let refused = eventually("the rule", TIMEOUT, || entry("/v1/ruleenforcements?rule_ref=f.hook", 0)).await;
    assert!(refused["failure_reason"].to_string().contains("can't pass files"), "{refused}");
    Ok(())
}

async fn only_regular_files_within_the_limits_are_stored(api: &Api) -> Result<()> {
    let run = async |command: &str| {
        let id = api.run("core.local", json!({"cmd": format!("cd \"${{SQUALL_OUTPUT_DIR:?}}\" && {command}")})).await?;
        anyhow::Ok(api.finished(&id, TIMEOUT).await)
    };
    let done =
        run("mkdir sub; touch 'a b' sub/c; ln sub/c hard; ln -s ../../../packs/f/pack.yaml soft; mkfifo pipe; false")
            .await?;
    let names = |key: &str| done["result"][key].as_object().map(|found| found.keys().cloned().collect::<Value>());
    assert_eq!(names("files"), Some(json!(["a_b"])), "{done}");
    assert_eq!(names("skipped_files"), Some(json!(["hard", "pipe", "soft", "sub"])));
    assert_eq!(run("true").await?["result"].get("files"), None);
    for (command, error) in
        [("truncate -s 257M a", "256 MiB"), ("touch $(seq 101)", "100 files"), ("touch a_b a+b", "Two files")]
    {
        let done = run(command).await?;
        assert!(done["status"] == "failed" && done["result"]["error"].to_string().contains(error), "{done}");
    }
    Ok(())
}

async fn names_keep_their_marks(api: &Api) -> Result<()> {
    let (home, name) = (tempfile::tempdir()?, "U\u{308}ber-हिन्दी-ข้อมูล.csv");
    let st2 = |arguments: &[&str]| {
        let output = api.st2(home.path()).current_dir(home.path()).args(arguments).output()?;
        anyhow::ensure!(output.status.success(), "{output:?}");
        anyhow::Ok(())
    };
    write(home.path(), name, "a")?;
    st2(&["run", "f.upper", &format!("data={name}")])?;
    // Keyboards produce the composed letter.
    st2(&["execution", "download", "last", "upper-Über-हिन्दी-ข้อมูล.csv"])?;
    assert_eq!(std::fs::read_to_string(home.path().join(format!("upper-{name}")))?, "A");
    Ok(())
}
