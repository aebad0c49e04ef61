//! Approvals and windows on hosts. `web1` and `web2` are in the group `prod`, and `web3` isn't.

use anyhow::{Context, Result};
use e2e::eventually;
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::{assert_has, fixed, one_task};

pub(super) const APPROVAL: &str = "action.approval";

pub(super) struct Production(Fleet);

impl std::ops::Deref for Production {
    type Target = Fleet;

    fn deref(&self) -> &Fleet {
        &self.0
    }
}

impl Production {
    pub(super) async fn start() -> Result<Option<Self>> {
        let Some(fleet) = Fleet::start(&[]).await? else { return Ok(None) };
        for name in ["web1", "web2"] {
            fleet.st2(&format!("host set {name} --groups web,prod"))?;
        }
        fleet.action("health", "remote-shell-cmd", "", json!({"cmd": fixed(fleet.mark())}))?;
        Ok(Some(Self(fleet)))
    }

    pub(super) async fn protect(&self, name: &str, target: &str, kind: &str, parameters: Value) -> Result<()> {
        let policy = json!({"name": name, "resource_ref": target, "policy_type": kind, "parameters": parameters});
        self.admin.post("/v1/policies", &policy).await.map(drop)
    }

    pub(super) async fn mark_on(&self, hosts: &str) -> Result<String> {
        self.admin.run("core.remote", json!({"hosts": hosts, "cmd": self.mark()})).await
    }

    pub(super) fn step(&self, name: &str, host: &str) -> Value {
        json!({"name": name, "host": host, "run": self.mark()})
    }

    pub(super) fn each(&self, name: &str, list: &str) -> Value {
        json!({"name": name, "for_each": list, "host": "{{ item }}", "run": self.mark()})
    }

    /// Waits until this many approvals are open, and returns them.
    pub(super) async fn open(&self, count: usize) -> Vec<Value> {
        let all = || async { self.admin.get("/v1/inquiries").await.ok()?.as_array().cloned() };
        eventually("the approvals are open", TEST_TIMEOUT, || async { all().await.filter(|all| all.len() == count) })
            .await
    }

    /// Decides the only open approval, which must be about these hosts. `done` has the hosts that were reached before.
    pub(super) async fn decide(&self, decision: &str, hosts: &[&str], done: &str) -> Result<Value> {
        let asked = self.open(1).await.remove(0);
        assert_eq!(asked["protection"]["hosts"], json!(hosts), "{asked}");
        assert_eq!(self.reached(), done, "{asked}");
        self.admin.post(&format!("/v1/inquiries/{}/{decision}", id_of(&asked)?), &json!({})).await?;
        Ok(asked)
    }

    /// Waits for the end of a run, and checks its status and the hosts that it has reached since the last check.
    pub(super) async fn ends(&self, id: &str, status: &str, reached: &str) -> Value {
        let ended = self.admin.finished(id, TEST_TIMEOUT).await;
        assert_eq!((ended["status"].as_str(), &*self.reached()), (Some(status), reached), "{ended}");
        ended
    }

    pub(super) async fn try_draft(&self, action: &str, definition: Value) -> Result<String> {
        let trial = json!({"action": action, "definition": definition.to_string()});
        id_of(&self.admin.post("/v1/workflows/try", &trial).await?)
    }

    pub(super) async fn rerun(&self, id: &str, options: Value) -> Result<String> {
        id_of(&self.admin.post(&format!("/v1/executions/{id}/re_run"), &options).await?)
    }

    fn assert_no_login_to_production(&self) {
        assert_eq!([self.servers[0].logins(), self.servers[1].logins()], [0, 0]);
    }
}

pub(super) fn id_of(document: &Value) -> Result<String> {
    Ok(document["id"].as_str().with_context(|| document.to_string())?.to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn no_action_logs_in_to_a_protected_host_without_consent() -> Result<()> {
    let Some(site) = Production::start().await? else { return Ok(()) };
    site.action("guarded", "remote-shell-cmd", "", json!({"cmd": fixed(site.mark())}))?;
    site.policy("guarded", APPROVAL)?;
    site.st2("pack install ./ops")?;
    site.protect("prod", "group:prod", APPROVAL, json!({"exempt": ["ops.health"]})).await?;

    site.ends(&site.mark_on("host:web3").await?, "succeeded", "3").await;
    let address = format!("127.0.0.1:{}", site.servers[0].port);
    let padded = Vec::from_iter((0..1100).map(|port| format!("127.0.0.0:{port}"))).join(",") + "," + &address;
    for mut parameters in [
        json!({"hosts": "host:web1,host:web3"}),
        json!({"hosts": address}),
        json!({"hosts": padded}),
        json!({"hosts": address.replace("127.0.0.1", "127.1")}),
        json!({"hosts": address.replace("127.0.0.1", "[::ffff:127.0.0.1]")}),
        json!({"hosts": "127.0.0.1", "port": site.servers[0].port}),
        json!({"hosts": "box", "bastion_host": address}),
    ] {
        parameters["cmd"] = site.mark().into();
        let id = site.admin.run("core.remote", parameters).await?;
        site.open(1).await;
        let wait = site.admin.get(&format!("/v1/executions/{id}/wait")).await?;
        assert_eq!(wait["protections"][0]["hosts"], json!(["web1"]), "{wait}");
        site.decide("reject", &["web1"], "").await?;
        assert_has(&site.ends(&id, "failed", "").await["result"], "Not approved. Rejected by st2admin");
    }
    let playbook = json!({"playbook": site.path("site.yml"), "hosts": "group:web"});
    let id = site.admin.run("core.playbook", playbook).await?;
    site.decide("reject", &["web1", "web2"], "").await?;
    site.ends(&id, "failed", "").await;
    // One approval expires, and the other is withdrawn.
    site.protect("brief", "host:web2", APPROVAL, json!({"ttl": 0.005})).await?;
    assert_has(&site.ends(&site.mark_on("host:web2").await?, "failed", "").await["result"], "Not approved. Expired");
    site.open(0).await;
    site.st2("policy delete default.brief")?;
    let canceled = site.mark_on("group:prod").await?;
    site.open(1).await;
    site.st2(&format!("execution cancel {canceled}"))?;
    site.open(0).await;
    site.assert_no_login_to_production();

    site.st2("host test web1")?;
    site.ends(&site.admin.run("ops.health", json!({"hosts": "group:prod"})).await?, "succeeded", "12").await;
    let id = site.mark_on("group:web").await?;
    let asked = site.decide("approve", &["web1", "web2"], "").await?;
    assert_has(&asked["approval"]["details"], "Protected hosts (2): web1, web2");
    assert_eq!(site.ends(&id, "succeeded", "123").await["approved_by"], json!(["st2admin"]));
    let again = site.rerun(&id, json!({})).await?;
    site.decide("reject", &["web1", "web2"], "").await?;
    site.ends(&again, "failed", "").await;

    // A host joins the group while the run waits for the approval of its action.
    let id = site.admin.run("ops.guarded", json!({"hosts": "host:web3"})).await?;
    site.open(1).await;
    site.st2("host set web3 --groups web,prod")?;
    site.approve().await?;
    site.decide("approve", &["web3"], "").await?;
    site.ends(&id, "succeeded", "3").await;

    // Three policies apply, and the requester may not decide one of them.
    site.protect("second", "host:web1", APPROVAL, json!({"allow_requester": false})).await?;
    let id = site.admin.run("ops.guarded", json!({"hosts": "host:web1"})).await?;
    let mut refused = Vec::new();
    for asked in site.open(3).await {
        let path = format!("/v1/inquiries/{}/approve", id_of(&asked)?);
        if site.admin.call(Method::POST, &path, Some(&json!({}))).await?.text.contains("someone else has to decide") {
            refused.push((asked["protection"]["policy"].clone(), path));
        }
    }
    assert_eq!((refused.len(), &refused[0].0, &*site.reached()), (1, &json!("default.second"), ""));
    site.share("ops.guarded").await?;
    let role = json!({"name": "decider", "permission_grants": [{"permission_types": ["inquiry_respond"]}]});
    site.apply(json!({"roles": [role], "assignments": {"ana": ["decider"]}}), "")?;
    site.ana.post(&refused[0].1, &json!({})).await?;
    site.ends(&id, "succeeded", "1").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_ticks_of_an_exempt_schedule_reach_protected_hosts() -> Result<()> {
    let Some(site) = Production::start().await? else { return Ok(()) };
    site.steps("nightly", json!({"steps": [site.step("a", "host:web1")]}))?;
    site.st2("pack install ./ops")?;
    site.protect("prod", "group:prod", APPROVAL, json!({"exempt_schedules": ["ops.rare", "ops.often"]})).await?;
    let rule = |name: &str, unit: &str| {
        let trigger = json!({"type": "core.st2.IntervalTimer", "parameters": {"unit": unit, "delta": 1}});
        json!({"pack": "ops", "name": name, "enabled": true, "trigger": trigger, "action": {"ref": "ops.nightly"}})
    };
    site.admin.post("/v1/rules", &rule("rare", "weeks")).await?;
    site.admin.post("/v1/schedules/ops.rare/run", &json!({})).await?;
    site.decide("reject", &["web1"], "").await?;
    site.assert_no_login_to_production();
    site.admin.post("/v1/rules", &rule("often", "seconds")).await?;
    let succeeded =
        || async { site.admin.get("/v1/executions?rule=often&status=succeeded").await.ok()?.get(0).cloned() };
    eventually("a tick has run", TEST_TIMEOUT, succeeded).await;
    assert_has(site.reached(), "1");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_asks_once_for_its_protected_hosts() -> Result<()> {
    let Some(site) = Production::start().await? else { return Ok(()) };
    let hosts = json!({"hosts": {"type": "string", "format": "host"}});
    site.steps("given", json!({"parameters": hosts, "steps": [site.each("a", "{{ hosts }}")]}))?;
    let first = site.step("first", "host:web3");
    site.steps("literal", json!({"steps": [first, site.each("a", "group:prod"), site.each("b", "group:prod")]}))?;
    let nested = json!({"name": "each", "for_each": "group:web", "steps": [site.step("a", "{{ item }}")]});
    site.steps("nested", json!({"steps": [nested]}))?;
    site.steps("further", json!({"steps": [site.step("a", "host:web1"), site.step("b", "host:web{{ 1 + 1 }}")]}))?;
    let second = site.step("b", "host:web2");
    site.steps("constant", json!({"steps": [site.step("a", "host:web1"), second]}))?;
    site.steps("mixed", json!({"parameters": hosts, "steps": [site.each("a", "{{ hosts }}"), second]}))?;
    site.steps("callee", json!({"steps": [{"name": "list", "steps": [second]}]}))?;
    site.steps("caller", json!({"steps": [site.step("a", "host:web1"), {"name": "b", "action": "ops.callee"}]}))?;
    let on = |hosts: &str| json!({"action": "core.remote", "input": {"hosts": hosts, "cmd": site.mark()}});
    let mut items = on("host:web<% item() %>");
    items["with"] = json!({"items": "<% ctx(x) %>", "concurrency": 1});
    site.workflow("items", json!({"tasks": {"a": items}}))?;
    site.workflow("parallel", json!({"tasks": {"a": on("host:web1"), "b": on("host:web2")}}))?;
    let mut leading = on("host:web1");
    leading["next"] = json!([{"do": "b"}]);
    site.workflow("serial", json!({"tasks": {"a": leading, "b": on("host:web2")}}))?;
    site.workflow("exempt", json!({"tasks": {"a": on("host:web1")}}))?;
    let input = json!({"hosts": "host:web1", "cmd": site.mark()});
    let chain = json!({"chain": [{"name": "a", "ref": "core.remote", "parameters": input}]});
    let mistral = json!({"version": "2.0", "old.mistral": {"type": "direct", "tasks": {"a": on("host:web1")}}});
    site.write("old/pack.yaml", e2e::repo::manifest("old", "1.0.0", ""))?;
    for (name, runner, definition) in [("chain", "action-chain", chain), ("mistral", "mistral-v2", mistral)] {
        let file = format!("workflows/{name}.yaml");
        site.write(&format!("old/actions/{file}"), format!("{definition:#}"))?;
        let action = json!({"name": name, "runner_type": runner, "entry_point": file});
        site.write(&format!("old/actions/{name}.yaml"), action)?;
    }
    site.st2("pack install ./ops ./old")?;
    site.protect("prod", "group:prod", APPROVAL, json!({"exempt": ["ops.exempt"]})).await?;

    // A draft only has the name of the exempt workflow.
    let script = json!({"name": "exempt", "steps": [site.step("a", "host:web1")]});
    for definition in [json!({"version": 1.0, "input": ["x"], "tasks": {"a": on("host:web1")}}), script] {
        let id = site.try_draft("ops.exempt", definition).await?;
        assert_has(&site.decide("reject", &["web1"], "").await?["approval"]["details"], "It runs a draft");
        assert_has(&site.ends(&id, "failed", "").await["result"], "Not approved. Rejected by st2admin");
    }
    let canceled = site.admin.run("ops.parallel", json!({})).await?;
    let asked = site.open(1).await.remove(0);
    assert_eq!(site.admin.get(&format!("/v1/executions/{canceled}/wait")).await?["inquiry"], asked["id"]);
    site.st2(&format!("execution cancel {canceled}"))?;
    site.ends(&canceled, "canceled", "").await;
    site.open(0).await;
    site.assert_no_login_to_production();

    for (action, parameters, before, after) in [
        ("ops.given", json!({"hosts": "host:web3,group:prod"}), "", "123"),
        ("ops.literal", json!({}), "3", "1122"),
        ("ops.nested", json!({}), "", "123"),
        ("ops.items", json!({"x": [3, 1, 2]}), "3", "12"),
        ("ops.parallel", json!({}), "", "12"),
        ("ops.constant", json!({}), "", "12"),
        ("ops.mixed", json!({"hosts": "host:web1"}), "", "12"),
        ("ops.caller", json!({}), "", "12"),
        ("ops.serial", json!({}), "", "12"),
    ] {
        let request = json!({"action": action, "parameters": parameters});
        let preview = site.admin.post("/v1/executions/preview", &request).await?;
        let foreseen = if action == "ops.items" { Value::Null } else { json!(["web1", "web2"]) };
        assert_eq!(preview["protections"][0]["hosts"], foreseen, "{action}: {preview}");
        let id = site.admin.run(action, parameters).await?;
        site.decide("approve", &["web1", "web2"], before).await?;
        site.ends(&id, "succeeded", after).await;
    }
    for action in ["old.chain", "old.mistral"] {
        let id = site.admin.run(action, json!({})).await?;
        site.decide("approve", &["web1"], "").await?;
        site.ends(&id, "succeeded", "1").await;
    }
    let id = site.admin.run("ops.further", json!({})).await?;
    site.decide("approve", &["web1"], "").await?;
    site.decide("reject", &["web2"], "1").await?;
    site.ends(&id, "failed", "").await;
    let again = site.rerun(&id, json!({"failed_only": true})).await?;
    site.decide("approve", &["web1", "web2"], "").await?;
    site.ends(&again, "succeeded", "2").await;

    assert_has(site.st2("run ops.constant --dry-run")?, "The policy default.prod protects web1, web2.");
    assert!(!site.st2("run ops.exempt --dry-run")?.contains("approval"));
    let id = site.admin.run("ops.exempt", json!({})).await?;
    site.ends(&id, "succeeded", "1").await;
    site.ends(&site.rerun(&id, json!({})).await?, "succeeded", "1").await;
    let edited = site.rerun(&id, json!({"tasks": ["a"], "input": {"a": {"hosts": "host:web2"}}})).await?;
    site.decide("reject", &["web2"], "").await?;
    site.ends(&edited, "failed", "").await;

    // The consent is for the machine that the host's name stood for.
    let id = site.admin.run("ops.further", json!({})).await?;
    site.open(1).await;
    site.st2("host set web1 --address localhost")?;
    site.decide("approve", &["web1"], "").await?;
    let renewal = site.open(1).await.remove(0);
    assert_has(&renewal["approval"]["details"], "@localhost:");
    site.st2(&format!("inquiry reject {}", id_of(&renewal)?))?;
    site.ends(&id, "failed", "").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cleanup_reaches_only_the_protected_hosts_that_its_run_has_used() -> Result<()> {
    let Some(site) = Production::start().await? else { return Ok(()) };
    let remote =
        |hosts: &str| json!({"name": "all", "action": "core.remote", "input": {"hosts": hosts, "cmd": site.mark()}});
    let fail = json!({"name": "verify", "run": "false"});
    let undo = json!([site.each("undo", "group:web"), remote("group:web")]);
    let ask = json!({"name": "ask", "approve": {"title": "Go on?"}});
    site.steps("roll", json!({"steps": [site.step("a", "host:web1"), fail], "on_failure": undo}))?;
    site.steps("only_loop", json!({"steps": [fail], "on_failure": [undo[0]]}))?;
    site.steps(
        "late",
        json!({"steps": [site.step("a", "host:web1"), ask, site.step("b", "host:web2")], "on_failure": undo}),
    )?;
    let check = json!({"name": "check", "action": "ops.health", "input": {"hosts": "host:web1"}});
    site.steps("sneak", json!({"steps": [check], "finally": [remote("host:web1")]}))?;
    site.action(
        "stored",
        "remote-shell-cmd",
        "",
        json!({"cmd": fixed("true"), "hosts": fixed("{{ st2kv.system.at }}")}),
    )?;
    let steps = json!([{"name": "a", "action": "ops.stored"}, ask]);
    site.steps("switch", json!({"steps": steps, "finally": [remote("host:web1,host:web3,box")]}))?;
    site.st2("pack install ./ops")?;

    // The policy is created while a run is under way.
    let id = site.admin.run("ops.late", json!({})).await?;
    site.open(1).await;
    site.protect("prod", "group:prod", APPROVAL, json!({"exempt": ["ops.health"]})).await?;
    site.approve().await?;
    site.decide("reject", &["web2"], "1").await?;
    site.ends(&id, "failed", "1133").await;

    let id = site.admin.run("ops.roll", json!({})).await?;
    site.decide("reject", &["web1"], "").await?;
    site.ends(&id, "failed", "33").await;
    // A re-run reaches the host that the cleanup has skipped.
    let again = site.rerun(&id, json!({"tasks": ["a"], "after_rollback": "restart"})).await?;
    site.decide("approve", &["web1"], "").await?;
    assert_eq!(site.ends(&again, "failed", "11133").await["skipped_by_cleanup"]["web1"], Value::Null);
    let id = site.admin.run("ops.roll", json!({})).await?;
    site.decide("approve", &["web1"], "").await?;
    let ended = site.ends(&id, "failed", "11133").await;
    let reason = ended["skipped_by_cleanup"]["web2"].as_str().context("a reason")?;
    assert!(reason.starts_with("protected by policy ") && ended["skipped_by_cleanup"]["web1"].is_null(), "{ended}");
    assert_has(site.st2(&format!("execution get {id}"))?, &format!("The cleanup skipped web2. Each is {reason}."));
    let again = site.rerun(&id, json!({"tasks": ["verify"], "after_rollback": "keep"})).await?;
    site.decide("approve", &["web1"], "").await?;
    site.ends(&again, "failed", "1133").await;

    let id = site.admin.run("ops.only_loop", json!({})).await?;
    site.ends(&id, "failed", "3").await;
    let table = site.admin.get(&format!("/v1/executions/{id}/table")).await?;
    assert_has(table, &format!(r#""state":"not_started","cause":"The cleanup skipped it. It is {reason}.""#));

    let ended = site.ends(&site.admin.run("ops.sneak", json!({})).await?, "failed", "1").await;
    assert_has(&ended["result"], "A cleanup can reach only the protected hosts that its run has used.");

    // The default of an earlier task changes after that task has run.
    site.st2("key set at box")?;
    let id = site.admin.run("ops.switch", json!({})).await?;
    site.open(1).await;
    site.st2(&format!("key set at 127.0.0.1:{}", site.servers[0].port))?;
    std::fs::write(site.sshd.at("name"), "b")?;
    site.approve().await?;
    assert_has(&site.ends(&id, "failed", "3b").await["result"], "The cleanup skipped web1.");
    assert_eq!(site.servers[1].logins(), 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_fails_if_its_cleanup_has_left_out_protected_hosts() -> Result<()> {
    let Some(site) = Production::start().await? else { return Ok(()) };
    let first = site.step("a", "host:web3");
    let last = site.step("last", "host:web3");
    let each = site.each("reload", "group:web");
    site.steps("looping", json!({"steps": [first], "finally": [each, last]}))?;
    let list = json!({"name": "list", "steps": [each]});
    site.steps("deep", json!({"steps": [first], "finally": [list, last]}))?;
    let item = json!({"name": "item", "steps": [first], "finally": [each, last], "allow_failure": true});
    site.steps("listed", json!({"steps": [item]}))?;
    site.steps("complete", json!({"steps": [site.each("a", "group:web")], "finally": [each]}))?;
    site.st2("pack install ./ops")?;
    site.protect("prod", "group:prod", APPROVAL, json!({})).await?;

    let error =
        "The cleanup skipped web1, web2. Each is protected by policy default.prod, and this run hasn't used it.";
    let mut id = String::new();
    for action in ["ops.listed", "ops.deep", "ops.looping"] {
        id = site.admin.run(action, json!({})).await?;
        assert_has(&site.ends(&id, "failed", "333").await["result"], error);
    }
    let again = site.rerun(&id, json!({"tasks": ["last"]})).await?;
    assert_has(&site.ends(&again, "failed", "3").await["result"], error);
    // As in StackStorm, the tasks are printed as a second JSON document. The output has neither the table nor the
    // warning.
    for (options, count) in [(&["-j"][..], 2), (&["-j", "--raw"], 1)] {
        let printed = site.admin.st2(site.dir.path()).args(["execution", "get", &id]).args(options).output()?.stdout;
        let documents = serde_json::Deserializer::from_slice(&printed).into_iter::<Value>();
        assert_eq!(documents.collect::<Result<Vec<_>, _>>()?.len(), count);
    }

    let complete = site.admin.run("ops.complete", json!({})).await?;
    site.decide("approve", &["web1", "web2"], "").await?;
    site.ends(&complete, "succeeded", "112233").await;
    // After a main step, the whole cleanup runs again.
    site.st2("policy delete default.prod")?;
    site.ends(&site.rerun(&again, json!({"tasks": ["a"]})).await?, "succeeded", "12333").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn protected_hosts_without_a_usable_key_are_reported_early() -> Result<()> {
    let Some(site) = Production::start().await? else { return Ok(()) };
    let team = json!({"name": "ops", "packs": ["ops"], "hosts": ["group:web"], "maintainers": ["ana"]});
    site.apply(json!({"teams": [team]}), "")?;
    let hosts = json!({"hosts": {"type": "array", "format": "host"}});
    site.steps("given", json!({"parameters": hosts, "steps": [site.each("a", "{{ hosts }}")]}))?;
    site.st2("pack install ./ops")?;
    site.st2("host set keyless --address box --groups prod")?;
    site.write("prod.yaml", json!({"name": "prod", "resource_ref": "group:prod", "policy_type": APPROVAL}))?;
    assert_has(site.st2("policy create prod.yaml")?, "These hosts have no stored key: keyless.");
    assert_has(site.st2("host test keyless")?, "Any run that has that key can get around the policy default.prod");
    assert!(!site.st2("host test web1")?.contains("get around"));

    // A plain name never gets the stored key, so nobody is asked.
    let hint = "Did you mean host:web1?";
    let request = json!({"action": "ops.health", "parameters": {"hosts": "web1"}});
    let refused = site.ana.call(Method::POST, "/v1/executions", Some(&request)).await?;
    assert!(refused.text.contains("faultstring") && refused.text.contains(hint), "{}", refused.text);
    let id = site.ana.run("ops.given", json!({"hosts": ["web1"]})).await?;
    assert_has(&site.ends(&id, "failed", "").await["result"], hint);
    assert_eq!(site.admin.get("/v1/executions?action=core.approve").await?, json!([]));

    // The host itself is registered under an unusual spelling.
    site.st2("host set web2 --address 0x7f.1")?;
    let id = site.mark_on(&format!("127.0.0.1:{}", site.servers[1].port)).await?;
    site.decide("reject", &["web2"], "").await?;
    site.ends(&id, "failed", "").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_window_on_hosts_holds_whatever_reaches_them() -> Result<()> {
    let Some(site) = Production::start().await? else { return Ok(()) };
    site.workflow("computed", one_task("core.remote", json!({"hosts": "host:web<% ctx(x) %>", "cmd": site.mark()})))?;
    site.st2("pack install ./ops")?;
    let closed =
        json!({"timezone": "UTC", "except": [{"from": "2020-01-01", "to": "2040-01-01"}], "exempt": ["ops.health"]});
    site.protect("freeze", "host:web1", "action.window", closed.clone()).await?;
    let mut canceling = closed;
    canceling["action"] = "cancel".into();
    site.protect("never", "host:web2", "action.window", canceling).await?;
    let waits = async |id: &str| {
        let path = format!("/v1/executions/{id}/wait");
        let message = || async { Some(site.admin.get(&path).await.ok()?["message"].as_str()?.to_owned()) };
        assert_has(eventually("it waits", TEST_TIMEOUT, message).await, "window of policy default.freeze");
    };

    site.ends(&site.mark_on("host:web3").await?, "succeeded", "3").await;
    assert_has(&site.ends(&site.mark_on("host:web2").await?, "canceled", "").await["result"], "default.never");
    // People are asked before the window opens.
    site.protect("prod", "group:prod", APPROVAL, json!({"exempt": ["ops.health"]})).await?;
    let direct = site.mark_on("host:web1,host:web3").await?;
    let workflow = site.admin.run("ops.computed", json!({"x": 1})).await?;
    for asked in site.open(2).await {
        site.admin.post(&format!("/v1/inquiries/{}/approve", id_of(&asked)?), &json!({})).await?;
    }
    waits(&direct).await;
    waits(&workflow).await;
    site.assert_no_login_to_production();

    site.ends(&site.admin.run("ops.health", json!({"hosts": "group:prod"})).await?, "succeeded", "12").await;
    site.st2(&format!("execution override-window {workflow} --reason outage"))?;
    site.ends(&workflow, "succeeded", "1").await;
    site.st2("policy delete default.freeze")?;
    site.ends(&direct, "succeeded", "13").await;
    Ok(())
}
