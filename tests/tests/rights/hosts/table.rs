//! The table of a run says where each host stands.

use anyhow::{Context, Result};
use e2e::table::{columns, lines, table};
use e2e::{Api, eventually};
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::assert_has;

impl Fleet {
    /// Returns a command that fails on the server whose number follows this name in a file's, as in `check-2`.
    fn breakable(&self, name: &str) -> String {
        format!("if test -e {}-$(cat ~/name); then echo {name} is broken >&2; exit 3; fi", self.path(name))
    }

    fn breakable_step(&self, name: &str) -> Value {
        json!({"name": name, "host": "{{ item }}", "run": self.breakable(name)})
    }

    async fn completed(&self, action: &str, parameters: Value) -> Result<String> {
        let id = self.admin.run(action, parameters).await?;
        self.admin.finished(&id, TEST_TIMEOUT).await;
        Ok(id)
    }

    async fn completed_rerun(&self, id: &str, options: Value) -> Result<String> {
        let rerun = self.admin.post(&format!("/v1/executions/{id}/re_run"), &options).await?;
        let id = rerun["id"].as_str().context("id")?;
        self.admin.finished(id, TEST_TIMEOUT).await;
        Ok(id.to_owned())
    }

    async fn lines(&self, id: &str) -> Result<Vec<String>> {
        Ok(lines(&table(&self.admin, id).await?))
    }
}

async fn until_lines(api: &Api, id: &str, expected: &[&str]) -> Value {
    let has_them = || async { table(api, id).await.ok().filter(|table| lines(table) == expected) };
    eventually(&format!("the table has {expected:?}"), TEST_TIMEOUT, has_them).await
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_shows_each_host_through_its_rollback_and_its_reruns() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let ask = json!({"name": "ask", "approve": {"title": "Go?", "allow_requester": true}});
    let patch = json!({"name": "patch", "for_each": "{{ hosts }}", "steps": [fleet.breakable_step("install"), fleet.breakable_step("check")]});
    let mut undo = fleet.breakable_step("undo");
    undo["for_each"] = json!("{{ steps.patch.succeeded + steps.patch.failed }}");
    let parameters = json!({"hosts": {"type": "array", "format": "host"}});
    fleet.steps("roll", json!({"parameters": parameters, "steps": [ask, patch], "on_failure": [undo]}))?;
    fleet.st2("pack install ./ops")?;
    fleet.write("check-2", "")?;
    let first = fleet.admin.run("ops.roll", json!({"hosts": ["group:web"]})).await?;
    fleet.question().await?;
    let asking = table(&fleet.admin, &first).await?;
    assert_eq!(lines(&asking), ["web1 not_started _.._", "web2 not_started _.._", "web3 not_started _.._"]);
    assert_eq!(columns(&asking), "ask=waiting patch.install patch.check undo");
    fleet.approve().await?;
    fleet.admin.finished(&first, TEST_TIMEOUT).await;

    let failed = table(&fleet.admin, &first).await?;
    assert_eq!(lines(&failed), ["web2 failed _+x+", "web1 rolled_back _+++", "web3 not_started _.._"]);
    let broken = &failed["rows"][0];
    assert_eq!(
        json!([broken["step"], broken["cause"], broken["rollback"]]),
        json!(["patch.check", "check is broken", "succeeded"])
    );
    assert!(broken["cells"][2]["elapsed_seconds"].is_f64(), "{broken}");
    let log = format!("/v1/executions/{}/output", broken["cells"][2]["execution"].as_str().context("execution")?);
    assert_has(fleet.admin.text(&log).await?, "check is broken");
    assert_eq!(fleet.admin.get("/v1/executions?host=web3").await?, json!([]));
    let second_page = fleet.admin.get(&format!("/v1/executions/{first}/table?limit=1&offset=1")).await?;
    assert_eq!(lines(&second_page), ["web1 rolled_back _+++"]);
    assert_eq!(second_page["counts"], json!({"failed": 1, "rolled_back": 1, "not_started": 1}));
    let chosen = fleet.admin.get(&format!("/v1/executions/{first}/table?state=not_started&q=WEB")).await?;
    assert_eq!(lines(&chosen), ["web3 not_started _.._"]);
    assert_eq!(fleet.admin.get_raw(&format!("/v1/executions/{first}/table?limit=1001")).await?.status, 400);

    std::fs::remove_file(fleet.path("check-2"))?;
    let kept = fleet.completed_rerun(&first, json!({"failed_only": true, "after_rollback": "keep"})).await?;
    assert_eq!(fleet.lines(&kept).await?, ["web1 rolled_back _+++", "web2 rolled_back _+++", "web3 succeeded _++_"]);
    let whole_step = json!({"tasks": ["patch"], "reset": ["patch"]});
    let redone = fleet.admin.post(&format!("/v1/executions/{kept}/re_run"), &whole_step).await?;
    let redone = redone["id"].as_str().context("id")?;
    fleet.approve().await?;
    fleet.admin.finished(redone, TEST_TIMEOUT).await;
    let good = table(&fleet.admin, redone).await?;
    assert_eq!(lines(&good), ["web1 succeeded _++_", "web2 succeeded _++_", "web3 succeeded _++_"]);
    assert_eq!(good["rerun_of"]["id"], kept);
    let old = table(&fleet.admin, &first).await?;
    assert_eq!(old["rows"], failed["rows"]);
    assert_eq!(json!([old["reruns"][0]["id"], old["reruns"][1]["id"]]), json!([kept, redone]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn timeout_has_its_limit_and_a_failed_restore_is_not_a_rollback() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let script = r#"test "$(cat ~/name)" != 3 || sleep 600"#;
    let install = json!({"name": "install", "host": "{{ item }}", "run": script, "timeout": "4s"});
    let patch = json!({"name": "patch", "for_each": "group:web", "steps": [install]});
    let mut restore = fleet.breakable_step("restore");
    restore["allow_failure"] = true.into();
    let undo = json!({"name": "undo", "for_each": "group:web", "steps": [fleet.breakable_step("drain"), restore]});
    let ask = json!({"name": "ask", "action": "core.http", "input": {"url": "http://127.0.0.1:1/"}});
    fleet.steps("roll", json!({"steps": [patch], "on_failure": [undo, ask]}))?;
    fleet.st2("pack install ./ops")?;
    fleet.write("restore-2", "")?;
    let shown = table(&fleet.admin, &fleet.completed("ops.roll", json!({})).await?).await?;
    assert_eq!(lines(&shown), ["web2 failed ++x_", "web3 failed x++_", "web1 rolled_back +++_"]);
    assert_eq!(shown["rows"][1]["cause"], "The step timed out after 4s.");
    assert_eq!(shown["failures"], json!({"rolled_back": 1, "rollback_failed": 1, "unreached": 0}));
    assert_eq!(json!([shown["columns"][2]["is_rollback"], shown["columns"][3]["is_rollback"]]), json!([true, null]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn command_on_several_hosts_shows_each_while_it_runs() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.st2("host set down --address 127.0.0.1 --port 1 --key web")?;
    fleet.write("patch-2", "")?;
    fleet.write("slow-3", "")?;
    let cmd =
        format!("while test -e {}-$(cat ~/name); do sleep 0.1; done; {}", fleet.path("slow"), fleet.breakable("patch"));
    let id = fleet.admin.run("core.remote", json!({"hosts": "group:web,host:down", "cmd": cmd})).await?;
    let running =
        until_lines(&fleet.admin, &id, &["web2 failed x", "down failed x", "web3 running >", "web1 succeeded +"]).await;
    assert_eq!(running["rows"][0]["cause"], "patch is broken");
    std::fs::remove_file(fleet.path("slow-3"))?;
    fleet.admin.finished(&id, TEST_TIMEOUT).await;
    let ended = table(&fleet.admin, &id).await?;
    assert_eq!(lines(&ended), ["web2 failed x", "down failed x", "web1 succeeded +", "web3 succeeded +"]);
    assert_has(&ended["rows"][1]["cause"], "Connection refused");
    assert_eq!(ended["failures"], json!({"rolled_back": 0, "rollback_failed": 0, "unreached": 1}));

    std::fs::remove_file(fleet.path("patch-2"))?;
    let again = fleet.completed_rerun(&id, json!({"failed_only": true})).await?;
    let after = table(&fleet.admin, &again).await?;
    assert_eq!(lines(&after), ["down failed x", "web1 succeeded +", "web2 succeeded +", "web3 succeeded +"]);
    assert_eq!(
        json!([after["rows"][1]["cells"][0]["execution"], after["rows"][2]["cells"][0]["execution"]]),
        json!([id, again])
    );

    let unreached = fleet.completed("core.remote", json!({"hosts": "box:1,box:2", "cmd": "true"})).await?;
    assert_eq!(fleet.lines(&unreached).await?, ["box:1 failed x", "box:2 failed x"]);
    fleet.st2("host maintenance web1 --reason disks")?;
    let partial = fleet.completed("core.remote", json!({"hosts": "group:web", "cmd": "true"})).await?;
    assert_eq!(fleet.lines(&partial).await?, ["web2 succeeded +", "web3 succeeded +", "web1 skipped _"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn orquesta_items_batches_and_child_workflows_have_rows() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let remote = |name: &str, hosts: &str| json!({"action": "core.remote", "input": {"hosts": hosts, "cmd": fleet.breakable(name)}});
    let mut install = remote("install", "host:<% item(site).name %>");
    install["with"] = json!({"items": "site in <% ctx(x) %>", "batch": 1});
    install["next"] = json!([{"when": "<% succeeded() %>", "do": "check"}, {"when": "<% failed() %>", "do": "undo"}]);
    let tasks = json!({"install": install, "check": remote("check", "group:web"), "undo": remote("undo", "host:web2")});
    fleet.workflow("items", json!({"tasks": tasks}))?;
    let mut waves = remote("install", "<% item().join(',') %>");
    waves["with"] = json!({"items": "<% ctx(x) %>", "batch": 1});
    fleet.workflow("waves", json!({"tasks": {"install": waves}}))?;
    let own =
        ["install", "check"].map(|name| json!({"name": name, "host": "{{ host }}", "run": fleet.breakable(name)}));
    fleet.steps("one", json!({"parameters": {"host": {"type": "string", "format": "host"}}, "steps": own}))?;
    let each = json!({"name": "each", "for_each": "group:web", "action": "ops.one", "input": {"host": "{{ item }}"}});
    fleet.steps("all", json!({"steps": [each]}))?;
    fleet.steps("outer", json!({"steps": [{"name": "call", "action": "ops.all"}]}))?;
    fleet.st2("pack install ./ops")?;
    fleet.write("install-2", "")?;

    let sites = json!([{"name": "web1"}, {"name": "web2"}, {"name": "web3"}]);
    let items = table(&fleet.admin, &fleet.completed("ops.items", json!({"x": sites})).await?).await?;
    assert_eq!(lines(&items), ["web2 failed x.+", "web1 incomplete +._", "web3 not_started .._"]);
    assert_eq!(items["columns"][2]["cleanup"], "on_failure");
    let waves = fleet.completed("ops.waves", json!({"x": [["host:web1", "host:web2"], ["host:web3"]]})).await?;
    assert_eq!(fleet.lines(&waves).await?, ["web2 failed x", "web1 succeeded +", "web3 not_started ."]);
    let outer = table(&fleet.admin, &fleet.completed("ops.outer", json!({})).await?).await?;
    assert_eq!(lines(&outer), ["web2 failed x.", "web1 succeeded ++", "web3 not_started .."]);
    assert_eq!(columns(&outer), "call.each.install call.each.check");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn table_needs_the_right_to_view_its_run_and_has_no_secrets() -> Result<()> {
    const SECRET: &str = "first-secret/second-secret";
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let parameters = json!({"names": {"type": "array"}, "token": {"type": "string", "secret": true}});
    let script = r#"test "$NAME" != b || { echo "$TOKEN was refused" >&2; exit 1; }"#;
    let env = json!({"NAME": "{{ item }}", "TOKEN": "{{ token }}"});
    let each = json!({"name": "each", "for_each": "{{ names + token.split('/') }}", "env": env, "run": script});
    fleet.steps("items", json!({"parameters": parameters, "steps": [each]}))?;
    fleet.st2("pack install ./ops")?;
    let id = fleet.completed("ops.items", json!({"names": ["a", "b", "c"], "token": SECRET})).await?;
    assert_eq!(fleet.ana.call(Method::GET, &format!("/v1/executions/{id}/table"), None).await?.status, 403);
    fleet.share("ops.items").await?;
    let shown = table(&fleet.ana, &id).await?;
    let expected = ["b failed x", "a succeeded +", "c not_started .", "each[3] not_started .", "each[4] not_started ."];
    assert_eq!(lines(&shown), expected);
    assert_eq!(shown["rows"][0]["cause"], "******** was refused");
    assert!(!shown.to_string().contains("-secret") && shown["has_only_hosts"] == false, "{shown}");
    Ok(())
}
