//! Deployment of packs with `st2`: uploads, pins, history, rollback and export, and workflows that outlast a revision.

use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::repo::{Repo, echo_action, manifest};
use e2e::{Api, Node, NodeOptions, binary, eventually};
use reqwest::Method;
use serde_json::{Value, json};

const DEADLINE: Duration = Duration::from_secs(120);

/// A node, and a repository with the pack `shop` in a folder.
struct Bed {
    node: Node,
    api: Api,
    repo: Repo,
    _dir: tempfile::TempDir,
}

impl Bed {
    async fn new() -> Result<Self> {
        Self::with(NodeOptions::default()).await
    }

    async fn with(options: NodeOptions) -> Result<Self> {
        let (node, dir) = (Node::start_with(options).await?, tempfile::tempdir()?);
        let bed = Self { api: node.admin().await?, node, repo: Repo::new(dir.path().join("repo"))?, _dir: dir };
        bed.repo.write("shop/pack.yaml", &manifest("shop", "1.0.0", ""))?;
        bed.repo.write("shop/actions/say.yaml", &echo_action("one"))?;
        bed.repo.write("shop/rules/order.yaml", &rule("old"))?;
        Ok(bed)
    }

    async fn pack(&self, arguments: &str) -> Result<String> {
        self.st2(&format!("pack {arguments}")).await
    }

    /// Runs `st2` in the repository. Returns its output with single spaces, as an error if it fails.
    async fn st2(&self, arguments: &str) -> Result<String> {
        let mut command = tokio::process::Command::new(binary("st2"));
        for (name, path) in [("API", "api/v1"), ("STREAM", "stream/v1"), ("AUTH", "auth")] {
            command.env(format!("ST2_{name}_URL"), format!("{}/{path}", self.node.base));
        }
        command.env("ST2_AUTH_TOKEN", &self.api.token).env("HOME", &self.node.data_dir).current_dir(&self.repo.path);
        let done = command.args(arguments.split(' ')).output().await?;
        let text = Vec::from_iter(String::from_utf8([done.stdout, done.stderr].concat())?.split_whitespace()).join(" ");
        ensure!(done.status.success(), "{text}");
        Ok(text)
    }

    async fn prints(&self, arguments: &str, expected: &[&str]) -> Result<()> {
        let text = self.pack(arguments).await?;
        ensure!(expected.iter().all(|part| text.contains(part)), "{arguments}: {text}");
        Ok(())
    }

    async fn fails(&self, arguments: &str, expected: &str) {
        let text = self.pack(arguments).await.unwrap_err().to_string();
        assert!(text.contains(expected), "{arguments}: {text}");
    }

    async fn column(&self, path: &str, field: &str) -> Result<Value> {
        Ok(self.api.get(path).await?.as_array().into_iter().flatten().map(|row| row[field].clone()).collect())
    }

    async fn edit(&self, files: Value) -> Result<()> {
        let reply = self.api.call(Method::PUT, "/v1/packs/shop/files", Some(&json!({"files": files}))).await?;
        ensure!(reply.status == 200, "{}", reply.text);
        Ok(())
    }

    /// Writes a revision whose workflow calls an action that no other has. Its script fails with other metadata.
    fn numbered(&self, number: u32) -> Result<()> {
        let rest = format!(
            "runner_type: local-shell-script\nentry_point: s.sh\nparameters: {{n: {{type: integer, position: 0, default: {number}}}}}"
        );
        self.repo.write("shop/actions/s.yaml", &format!("name: s{number}\n{rest}"))?;
        self.repo.write("shop/actions/steady.yaml", &format!("name: steady\n{rest}"))?;
        self.repo.write("shop/actions/s.sh", &format!("#!/bin/sh\n[ $1 = {number} ]\n"))?;
        let last = format!("  b: {{action: shop.s{number}, next: [publish: [said: x]]}}");
        self.workflow("f", &format!("  a: {{action: shop.steady, next: [{{when: <% succeeded() %>, do: b}}]}}\n{last}"))
    }

    fn workflow(&self, name: &str, tasks: &str) -> Result<()> {
        let metadata = format!("name: {name}\nrunner_type: orquesta\nentry_point: workflows/{name}.yaml\n");
        self.repo.write(&format!("shop/actions/{name}.yaml"), &metadata)?;
        let definition = format!("version: 1.0\noutput: [said: <% ctx().said %>]\ntasks:\n{tasks}");
        self.repo.write(&format!("shop/actions/workflows/{name}.yaml"), &definition)
    }
}

fn rule(name: &str) -> String {
    format!(
        "name: {name}\nenabled: true\naction: {{ref: shop.say}}\ntrigger: {{type: core.st2.webhook, parameters: {{url: o}}}}\n"
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn pinned_folder_is_updated_and_rolled_back() -> Result<()> {
    let bed = Bed::new().await?;
    bed.repo.commit("one")?;
    bed.repo.git(&["tag", "v1"])?;
    let commit = bed.repo.git(&["rev-parse", "HEAD"])?;
    bed.repo.write("shop/pack.yaml", &manifest("shop", "2.0.0", ""))?;
    bed.repo.write("shop/rules/order.yaml", &rule("new"))?;
    bed.repo.commit("two")?;
    let rules = async || bed.column("/v1/rules?pack=shop", "name").await;

    bed.fails(&format!("install --dry-run {}//shoq", bed.repo.source()), "has no folder").await;
    bed.prints(&format!("install {}//shop=v1", bed.repo.source()), &["added rule shop.old"]).await?;
    bed.fails("rollback shop", "no previous revision").await;
    bed.prints("update shop", &["pinned to v1: no changes"]).await?;
    let changes = ["shop 1.0.0 -> 2.0.0", "added rule shop.new", "removed rule shop.old", "no longer pinned"];
    bed.prints("update shop --latest --dry-run", &changes).await?;
    assert_eq!(rules().await?, json!(["old"]));
    bed.prints("update shop --latest", &changes).await?;
    assert_eq!(rules().await?, json!(["new"]));
    bed.prints("diff shop", &["+++ b/rules/order.yaml", "-name: old +name: new"]).await?;
    bed.prints("rollback shop", &["removed rule shop.new", "pinned to v1"]).await?;
    assert_eq!(rules().await?, json!(["old"]));
    bed.prints("history shop", &[&format!("| 1.0.0 | v1 | {} | rollback | st2admin |", &commit[..8])]).await?;

    bed.repo.write("shop/pack.yaml", &manifest("shop", "3.0.0", ""))?;
    bed.repo.write("shop/rules/bad.yaml", "name: [")?;
    bed.repo.write("shop/rules/worse.yaml", "name: [")?;
    let text = bed.pack("install ./shop").await.unwrap_err().to_string();
    let parts = ["ERROR: Can't install shop: ", "rules/bad.yaml", "rules/worse.yaml", "st2 execution get"];
    assert!(parts.iter().all(|part| text.contains(part)) && !text.contains("status: failed"), "{text}");
    assert_eq!(bed.column("/v1/audit?resource=shop&outcome=failed", "version").await?, json!(["3.0.0"]));
    let succeeded = bed.column("/v1/audit?resource=shop&outcome=succeeded", "version").await?;
    assert_eq!(succeeded, json!(["1.0.0", "2.0.0", "1.0.0", "1.0.0"]));

    // The web UI installs the commit of its plan, although the branch has moved on.
    bed.pack("update shop --latest").await?;
    bed.pack(&format!("install squall://packs/shop@{}", commit.trim())).await?;
    assert_eq!(rules().await?, json!(["old"]));
    assert_eq!(bed.column("/v1/packs/shop/revisions", "pin").await?[0], Value::Null);

    for status in [201, 409] {
        let reply = bed.api.call(Method::POST, "/v1/packs", Some(&json!({"ref": "fresh"}))).await?;
        assert_eq!(reply.status, status, "{}", reply.text);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_are_reported_recoverable_and_exported() -> Result<()> {
    let bed = Bed::new().await?;
    bed.repo.write(".gitignore", ".env\n")?;
    bed.repo.write("shop/.env", "TOKEN=1")?;
    bed.fails("install .", "no pack.yaml").await;
    let guard = "diff shop ./shop --edits --exit-code";
    bed.pack(guard).await?;
    bed.pack("install ./shop").await?;
    assert_eq!(
        bed.api.get("/v1/packs/shop").await?["files"],
        json!(["actions/say.yaml", "pack.yaml", "rules/order.yaml"])
    );
    bed.pack("diff shop ./shop --exit-code").await?;
    let mut updated = bed.api.get("/v1/rules/shop.old").await?;
    updated["description"] = "without its file".into();
    bed.api.call(Method::PUT, &format!("/v1/rules/{}", updated["id"].as_str().unwrap()), Some(&updated)).await?;
    bed.fails(guard, "through the API: rule shop.old.").await;
    let (edited, added) = (echo_action("edited"), echo_action("added").replace("say", "mine"));
    bed.edit(json!({"actions/say.yaml": edited, "actions/mine.yaml": added, "rules/order.yaml": null})).await?;
    assert_eq!(bed.column("/v1/rules?pack=shop", "name").await?, json!([]));
    let drift = async || bed.column("/v1/packs/shop/drift", "change").await;
    assert_eq!(drift().await?, json!(["added", "changed", "removed"]));

    bed.fails(guard, "actions/say.yaml").await;
    let warnings = ["actions/say.yaml, rules/order.yaml. To get them back", "API: actions/mine.yaml. To add"];
    bed.prints("install ./shop", &warnings).await?;
    assert_eq!(drift().await?, json!(["added"]));
    bed.api.get("/v1/actions/shop.mine").await?;
    bed.pack("rollback shop").await?;

    bed.repo.write("shop/actions/say.yaml", &echo_action("local"))?;
    bed.fails("export shop shop", "doesn't have: actions/say.yaml.").await;
    bed.repo.write("shop/actions/say.yaml", &echo_action("one"))?;
    bed.repo.write("shop/pack.yaml", &manifest("shop", "1.1.0", ""))?;
    bed.prints("export shop shop", &["added actions/mine.yaml changed actions/say.yaml removed rules/order.yaml"])
        .await?;
    bed.pack(guard).await?;
    bed.pack("export shop copy").await?;
    bed.pack("diff shop ./copy --exit-code").await?;
    let text = bed.pack("install ./shop").await?;
    assert!(text.ends_with("shop 1.0.0 -> 1.1.0 changed file pack.yaml"), "{text}");
    assert_eq!(drift().await?, json!([]));

    bed.prints(&format!("install --dry-run {}/shop=v9", bed.repo.source()), &["\"v9\" can't be checked out"]).await?;
    bed.repo.write("shop/model.bin", &"x".repeat(7 << 20))?;
    bed.fails("install ./shop", "the largest is model.bin").await;
    std::fs::remove_dir_all(bed.repo.path.join(".git"))?;
    bed.repo.write("shop/.gitignore", "*.bin\n")?;
    bed.pack("install ./shop --dry-run").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn running_workflow_finishes_with_its_revision() -> Result<()> {
    let mut bed = Bed::new().await?;
    bed.repo.write("other/pack.yaml", &manifest("other", "1.0.0", ""))?;
    for pack in ["shop", "other"] {
        let metadata = "name: gone\nrunner_type: local-shell-script\nentry_point: gone.sh\n";
        bed.repo.write(&format!("{pack}/actions/gone.yaml"), metadata)?;
        bed.repo.write(&format!("{pack}/actions/gone.sh"), &format!("#!/bin/sh\necho {pack}\n"))?;
    }
    let outer = "  a: {action: core.ask, next: [do: b]}
  b: {action: shop.inner, next: [publish: [said: <% result().output.said %>]]}";
    bed.workflow("outer", outer)?;
    let inner = "  a: {action: shop.say, next: [do: b]}
  b: {action: shop.gone, next: [do: c]}
  c:
    action: other.gone
    next: [publish: [said: <% task(a).result.stdout %> <% task(b).result.stdout %> <% result().stdout %>]]";
    bed.workflow("inner", inner)?;
    bed.pack("install ./shop ./other").await?;
    let id = bed.api.run("shop.outer", json!({})).await?;
    let asked = || async { Some(bed.api.get("/v1/inquiries").await.ok()?[0]["id"].as_str()?.to_owned()) };
    let inquiry = eventually("the inquiry", DEADLINE, asked).await;

    for pack in ["shop", "other"] {
        std::fs::remove_dir_all(bed.repo.path.join(pack).join("actions"))?;
    }
    bed.repo.write("shop/actions/say.yaml", &echo_action("two"))?;
    bed.prints("install ./shop ./other", &["removed action shop.inner", "removed action other.gone"]).await?;
    assert!(bed.api.run("shop.gone", json!({})).await.is_err());
    // More revisions than the history keeps follow, and the node has to fetch the first one again.
    let first = bed.column("/v1/packs/shop/revisions", "id").await?[1].as_str().unwrap().to_owned();
    for number in 0..12 {
        bed.edit(json!({"README.md": number.to_string()})).await?;
    }
    bed.node.stop(DEADLINE).await?;
    std::fs::remove_dir_all(bed.node.data_dir.join("packs/.content/shop").join(first))?;
    bed.node.restart().await?;
    let api = bed.node.admin().await?;
    let response = json!({"id": inquiry, "response": {"continue": true}});
    assert_eq!(api.call(Method::PUT, &format!("/v1/inquiries/{inquiry}"), Some(&response)).await?.status, 200);
    let done = api.finished(&id, DEADLINE).await;
    assert_eq!(done["result"]["output"]["said"], "one shop other", "{done}");
    let later = api.run("shop.say", json!({})).await?;
    assert_eq!(api.finished(&later, DEADLINE).await["result"]["stdout"], "two");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn work_that_starts_during_a_deployment_sees_one_revision() -> Result<()> {
    let (bed, mut started) = (Bed::new().await?, Vec::new());
    bed.numbered(1)?;
    bed.pack("install ./shop").await?;
    for number in 2..=4 {
        bed.numbered(number)?;
        let is_installed = std::sync::OnceLock::new();
        let installing = async { bed.pack("install ./shop").await.map(|_| is_installed.set(()).is_ok()) };
        let starting = async {
            while is_installed.get().is_none() && started.len() < 60 * number as usize {
                started.push(bed.api.run("shop.f", json!({})).await?);
                started.push(bed.api.run("shop.steady", json!({})).await?);
            }
            anyhow::Ok(())
        };
        tokio::try_join!(installing, starting)?;
    }
    for id in started {
        let done = bed.api.finished(&id, DEADLINE).await;
        assert_eq!(done["status"], "succeeded", "{done}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rerun_that_would_reach_a_dropped_action_is_refused() -> Result<()> {
    let bed = Bed::new().await?;
    bed.numbered(1)?;
    bed.repo.write("shop/actions/s.sh", "#!/bin/sh\nfalse\n")?;
    bed.pack("install ./shop").await?;
    let id = bed.api.run("shop.f", json!({})).await?;
    assert_eq!(bed.api.finished(&id, DEADLINE).await["status"], "failed");
    let (path, body) = (format!("/v1/executions/{id}/re_run"), json!({"tasks": ["a"]}));
    bed.numbered(2)?;
    bed.pack("install ./shop").await?;
    let refused = bed.api.call(Method::POST, &path, Some(&body)).await?;
    assert_eq!(refused.status, 400);
    assert!(refused.text.contains("Re-run the whole workflow"), "{refused:?}");
    // This revision only fixes the script.
    bed.numbered(1)?;
    bed.pack("install ./shop").await?;
    let rerun = bed.api.post(&path, &body).await?;
    assert_eq!(bed.api.finished(rerun["id"].as_str().unwrap(), DEADLINE).await["status"], "succeeded");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn installation_succeeds_without_the_permission_to_view_the_pack() -> Result<()> {
    let bed = Bed::with(NodeOptions { env: vec![("SQUALL_RBAC__ENABLE".into(), "true".into())] }).await?;
    let follow = json!({"resource_uid": "action:packs:install", "permission_types": ["action_view"]});
    let role = json!({"name": "ci", "permission_grants": [{"permission_types": ["pack_install"]}, follow]});
    for (folder, file) in [("roles", role), ("assignments", json!({"username": "st2admin", "roles": ["ci"]}))] {
        bed.repo.write(&format!("rbac/{folder}/ci.yaml"), &file.to_string())?;
    }
    let mut apply = tokio::process::Command::new(binary("squall"));
    apply.args(["rbac", "apply", "--dir"]).arg(bed.repo.path.join("rbac")).arg("--data-dir").arg(&bed.node.data_dir);
    let applied = apply.env_remove("ST2_API_URL").output().await?;
    ensure!(applied.status.success(), "{applied:?}");
    bed.prints("install ./shop", &["shop 1.0.0", "added action shop.say"]).await?;
    bed.fails("get shop", "pack_view").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn each_event_fires_once_while_its_rule_and_action_are_renamed() -> Result<()> {
    let bed = Bed::new().await?;
    bed.pack("install ./shop").await?;
    let mut sent = 0;
    for number in 1..=4 {
        let name = format!("v{number}");
        // Rules with flow control are enforced by other code.
        let flow_control = if number % 2 == 1 { "key: '{{ trigger.body | length }}'\n" } else { "" };
        let mut files = json!({
            "actions/say.yaml": format!("name: {name}\nrunner_type: local-shell-script\nentry_point: {name}.sh\n"),
            "rules/order.yaml": rule(&name).replace("say", &name) + flow_control,
        });
        files[format!("actions/{name}.sh")] = "#!/bin/sh\n".into();
        if number > 1 {
            files[format!("actions/v{}.sh", number - 1)] = Value::Null;
        }
        let is_renamed = std::sync::OnceLock::new();
        let renaming = async { bed.edit(files).await.map(|()| is_renamed.set(()).is_ok()) };
        let sending = async {
            while is_renamed.get().is_none() {
                bed.api.post("/v1/webhooks/o", &json!({})).await?;
                sent += 1;
            }
            anyhow::Ok(())
        };
        tokio::try_join!(renaming, sending)?;
    }
    let succeeded = || async {
        let statuses = bed.column("/v1/ruleenforcements?limit=-1", "status").await.ok()?;
        (statuses.as_array()?.len() >= sent).then_some(statuses)
    };
    assert_eq!(eventually("all events are processed", DEADLINE, succeeded).await, json!(vec!["succeeded"; sent]));
    for id in bed.column("/v1/ruleenforcements?limit=-1", "execution_id").await?.as_array().unwrap() {
        let done = bed.api.finished(id.as_str().unwrap(), DEADLINE).await;
        assert_eq!(done["status"], "succeeded", "{}", done["result"]);
    }
    let events = bed.column("/v1/ruleenforcements?limit=-1", "trigger_instance_id").await?;
    assert_eq!(
        std::collections::BTreeSet::from_iter(events.as_array().into_iter().flatten().map(Value::as_str)).len(),
        sent
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn deployments_warn_of_waiting_events_and_of_disabled_rules() -> Result<()> {
    let bed = Bed::new().await?;
    let flow = "throttle: {once_after: 1h}\ncancel_when: {trigger.body.ok: {type: eq, pattern: 1}}\n";
    let write = |text: String| bed.repo.write("shop/rules/order.yaml", &(text + flow));
    bed.pack("install ./shop").await?;
    write(rule("old"))?;
    bed.pack("install ./shop").await?;
    bed.api.post("/v1/webhooks/o", &json!({"n": 1})).await?;
    eventually("the event waits", DEADLINE, || async {
        (bed.column("/v1/ruleenforcements", "status").await.ok()? == json!(["deferred"])).then_some(())
    })
    .await;
    assert!(!bed.pack("install ./shop --dry-run").await?.contains("waiting events"));
    for (text, change) in [
        (rule("old").replace("true", "false"), "is disabled"),
        (rule("old") + "key: '{{ trigger.body.n }}'\n", "gets another trigger, for_each or key"),
        (rule("new"), "is removed"),
    ] {
        write(text)?;
        let warning = format!("Rule shop.old {change}, and its waiting events are dropped: 1.");
        bed.prints("install ./shop --dry-run", &[&warning]).await?;
    }
    assert!(bed.st2("rule disable shop.old").await?.contains("cancel_when doesn't cancel"));
    bed.prints("rollback shop --dry-run", &["The rollback enables the rule shop.old"]).await?;
    bed.prints("install ./shop", &["Rule shop.old is removed, and its waiting events"]).await
}
