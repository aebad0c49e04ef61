//! The approvals that a policy on hosts requests: who decides them, and what they tell the approvers.

use anyhow::{Context, Result};
use reqwest::Method;
use serde_json::{Value, json};

use super::protection::{APPROVAL, Production, id_of};
use crate::rights::{assert_has, fixed};

impl Production {
    fn ana_runs(&self, line: &str) -> Result<String> {
        self.output(self.ana.st2(self.dir.path()), line)
    }

    async fn status_for_ana(&self, method: Method, path: &str) -> Result<u16> {
        let body = (method == Method::POST).then(|| json!({}));
        Ok(self.ana.call(method, &format!("/v1/{path}"), body.as_ref()).await?.status)
    }

    async fn set_approvers(&self, parameters: Value) -> Result<()> {
        let policy =
            json!({"name": "prod", "resource_ref": "group:prod", "policy_type": APPROVAL, "parameters": parameters});
        self.write("prod.yaml", policy)?;
        self.st2("policy update default.prod prod.yaml").map(drop)
    }

    /// Decides the only open approval, and returns its title and details.
    async fn read_and(&self, decision: &str) -> Result<String> {
        let asked = self.open(1).await.remove(0);
        self.st2(&format!("inquiry {decision} {}", id_of(&asked)?))?;
        let text = |name: &str| asked["approval"][name].as_str().context("a text");
        Ok(format!("{}\n{}", text("title")?, text("details")?))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn those_whom_a_policy_on_hosts_names_decide_without_other_rights() -> Result<()> {
    let Some(site) = Production::start().await? else { return Ok(()) };
    site.protect("prod", "group:prod", APPROVAL, json!({})).await?;
    assert_eq!(site.status_for_ana(Method::GET, "inquiries").await?, 403);
    site.set_approvers(json!({"users": ["ana"], "allow_requester": false})).await?;
    site.protect("other", "host:web3", APPROVAL, json!({})).await?;

    // Ana has no role. An ordinary approval names her too.
    let ordinary = site.admin.run("core.approve", json!({"title": "Go?", "users": ["ana"]})).await?;
    let run = site.mark_on("group:web").await?;
    let mut open = site.open(3).await;
    open.sort_by_key(|asked| asked["protection"]["policy"] != "default.prod");
    let own = id_of(&open[0])?;
    let listed = site.ana.get("/v1/inquiries?view=row").await?;
    assert_eq!(listed.as_array().map(Vec::len), Some(1), "{listed}");
    assert_eq!([&listed[0]["id"], &listed[0]["may_answer"]], [&json!(own), &json!(true)]);
    assert_eq!(listed[0]["subject"], Value::Null);
    assert_eq!(site.ana.get("/v1/user/overview").await?["inquiries"][0]["id"], own);
    let checks = json!({"checks": [{"permission": "inquiry_list"}]});
    assert_eq!(site.ana.post("/v1/user/may", &checks).await?["allowed"], json!([true]));
    let shown = site.ana_runs(&format!("inquiry get {own}"))?;
    assert!(shown.lines().any(|line| line.contains("| protected_hosts ") && line.contains("web1, web2")), "{shown}");
    for other in &open[1..] {
        let other = id_of(other)?;
        assert_eq!(site.status_for_ana(Method::GET, &format!("inquiries/{other}")).await?, 403);
        assert_eq!(site.status_for_ana(Method::POST, &format!("inquiries/{other}/approve")).await?, 403);
    }
    for (method, path) in [
        (Method::GET, format!("executions/{run}")),
        (Method::GET, format!("executions/{run}/output")),
        (Method::GET, format!("executions/{run}/files")),
        (Method::GET, format!("executions/{own}")),
        (Method::DELETE, format!("executions/{run}")),
        (Method::DELETE, format!("executions/{own}")),
    ] {
        assert_eq!(site.status_for_ana(method, &path).await?, 403, "{path}");
    }
    assert_eq!(site.status_for_ana(Method::GET, &format!("executions/{own}/files")).await?, 200);
    site.ana_runs(&format!("inquiry approve {own}"))?;
    assert_eq!(site.ana.get("/v1/inquiries?state=completed").await?[0]["id"], own);
    site.st2(&format!("execution cancel {ordinary}"))?;
    site.decide("approve", &["web3"], "").await?;
    site.ends(&run, "succeeded", "123").await;

    // She is named by her team, and also decides the question about a changed address.
    site.write("team.yaml", json!({"name": "db", "packs": ["db"], "maintainers": ["ana"]}))?;
    site.st2("team set team.yaml")?;
    site.set_approvers(json!({"roles": ["team:db:operator"]})).await?;
    let run = site.mark_on("host:web1").await?;
    let first = id_of(&site.open(1).await[0])?;
    site.st2("host set web1 --address localhost")?;
    site.ana_runs(&format!("inquiry approve {first}"))?;
    let renewal = id_of(&site.open(1).await[0])?;
    assert_has(site.ana_runs("inquiry list")?, &renewal);
    site.ana_runs(&format!("inquiry reject {renewal}"))?;
    site.ends(&run, "failed", "").await;

    // The right ends when the policy no longer names her.
    site.mark_on("host:web2").await?;
    let last = id_of(&site.open(1).await[0])?;
    for (parameters, reason) in [
        (json!({"users": ["st2admin"], "allow_requester": false}), "st2admin is the requester"),
        (json!({"roles": ["admin"], "allow_requester": false}), "st2admin is the requester"),
        (json!({"roles": ["team:db:nobody"]}), "nobody has the role team:db:nobody"),
        (json!({"users": ["ana"], "roles": ["admin"]}), "ana doesn't have the role admin"),
    ] {
        site.set_approvers(parameters).await?;
        assert_eq!(site.status_for_ana(Method::POST, &format!("inquiries/{last}/approve")).await?, 403);
        for option in ["--dry-run", "--async"] {
            let refusal = site.refusal(&format!("run core.remote hosts=host:web2 cmd=true {option}"));
            assert_has(refusal, &format!("protects web2, and nobody can approve this run: {reason}."));
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_question_of_a_policy_on_hosts_says_what_will_run() -> Result<()> {
    let Some(site) = Production::start().await? else { return Ok(()) };
    let fails_on_two = "test $(cat ~/name) != 2";
    let hosts = json!({"hosts": {"type": "string", "format": "host", "default": "group:web"}});
    let roll = json!({"name": "a", "for_each": "{{ hosts }}", "host": "{{ item }}", "run": fails_on_two});
    site.steps("roll", json!({"parameters": hosts, "steps": [roll]}))?;
    site.action("flaky", "remote-shell-cmd", "", json!({"cmd": fixed("false")}))?;
    site.st2("pack install ./ops")?;
    site.protect("prod", "group:prod", APPROVAL, json!({})).await?;

    for (action, parameters, others) in [
        ("ops.roll", json!({"hosts": "group:prod"}), "that a later step or the cleanup may reach"),
        ("core.remote", json!({"hosts": "group:web", "cmd": fails_on_two}), "that have already succeeded"),
    ] {
        let id = site.admin.run(action, parameters).await?;
        site.read_and("approve").await?;
        site.ends(&id, "failed", "").await;
        site.rerun(&id, json!({"failed_only": true})).await?;
        let text = site.read_and("reject").await?;
        let expected = format!(
            "Re-run {action} on protected hosts?\nThis is a re-run of only what has failed in execution {id}.\n\
             Protected hosts (1): web2\nStarts again on (1): web2\nProtected hosts {others} (1): web1\n"
        );
        assert!(text.starts_with(&expected) && !text.contains("\nHosts ("), "{text}");
    }

    site.protect("again", "ops.flaky", "action.retry", json!({"retry_on": "failure", "max_retry_count": 1})).await?;
    let id = site.admin.run("ops.flaky", json!({"hosts": "host:web1"})).await?;
    site.read_and("approve").await?;
    let expected = format!("Retry ops.flaky on protected hosts?\nThis is retry 1 of execution {id}, which the policy");
    assert_has(site.read_and("reject").await?, &expected);

    // The first draft asks before it starts, and the second when its step reaches the host.
    for default in ["host:web1", "host:web3"] {
        let hosts = json!({"hosts": {"type": "string", "format": "host", "default": default}});
        let step = json!({"name": "a", "host": "host:web1", "run": "echo unsaved"});
        site.steps("roll", json!({"parameters": hosts, "steps": [roll]}))?;
        site.st2("pack install ./ops --force")?;
        site.try_draft("ops.roll", json!({"name": "roll", "parameters": hosts, "steps": [step]})).await?;
        let text = site.read_and("reject").await?;
        assert!(text.starts_with("Run a draft of ops.roll on protected hosts?\nIt runs a draft"), "{text}");
        assert_has(text.split_once("\nThe draft:\n    ").context("the code")?.1, "echo unsaved");
        assert!(text.contains("Protected hosts (1): web1") && !text.contains("Hosts (1): web3"), "{text}");
    }

    let labeled = format!("root@127.0.0.1:{} as x", site.servers[0].port);
    site.mark_on(&labeled).await?;
    assert_has(site.read_and("reject").await?, &format!("\nHosts (1): the address \"{labeled}\"\n"));
    Ok(())
}
