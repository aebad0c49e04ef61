//! Locks that outlast their runs, and the turns of a locked workflow's tasks.

use anyhow::{Context, Result};
use e2e::eventually;
use e2e::repo::manifest;
use e2e::smtp::SmtpServer;
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::{assert_has, fixed};

const LOCK: &str = "action.concurrency.host";
const UNCONFIRMED: &str = "may still be running there";

impl Fleet {
    /// Writes the locked action `mark`, and `hold`, whose command logs `(` and `)` around its wait for [`Self::open_gate`].
    fn write_changes(&self, is_hold_locked: bool) -> Result<()> {
        let log = self.path("log");
        let gate = self.path("gate");
        self.write("gate", "")?;
        let cmd = format!("printf '(' >>{log}; while [ -e {gate} ]; do sleep 0.1; done; printf ')' >>{log}");
        self.action("hold", "remote-shell-cmd", "", json!({"cmd": fixed(cmd), "timeout": {"default": 600}}))?;
        self.action("mark", "remote-shell-cmd", "", json!({"cmd": fixed(self.mark())}))?;
        if is_hold_locked {
            self.policy("hold", LOCK)?;
        }
        self.policy("mark", LOCK)
    }

    /// Writes a workflow that locks the hosts in its parameter `hosts`.
    fn locked_steps(&self, name: &str, mut file: Value) -> Result<()> {
        file["parameters"] = json!({"hosts": {"type": "array", "format": "host"}});
        self.steps(name, file)?;
        self.policy(name, LOCK)
    }

    fn mail_failures(&self, smtp: &SmtpServer) -> Result<()> {
        let route = json!({"name": "mail", "mail": smtp.route("ops@example.test"), "events": ["failed"]});
        self.write("ops/routes/mail.yaml", route)
    }

    fn open_gate(&self) -> Result<()> {
        Ok(std::fs::remove_file(self.path("gate"))?)
    }

    async fn kept_locks(&self) -> Result<Vec<String>> {
        super::lists::names(&self.admin, "/v1/hosts?q=locked&limit=9").await
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    async fn until_log(&self, expected: &str) {
        eventually(expected, TEST_TIMEOUT, || async { (self.log() == expected).then_some(()) }).await;
    }

    /// Waits until an execution gives a reason for its wait that has this text, and returns the whole reason.
    async fn until_waiting(&self, id: &str, text: &str) -> String {
        let reason = || async {
            let wait = self.admin.get(&format!("/v1/executions/{id}/wait")).await.ok()?;
            wait["message"].as_str().filter(|message| message.contains(text)).map(str::to_owned)
        };
        eventually(text, TEST_TIMEOUT, reason).await
    }

    async fn status(&self, id: &str) -> Value {
        self.admin.finished(id, TEST_TIMEOUT).await["status"].take()
    }

    async fn latest(&self, action: &str) -> Result<String> {
        let found = self.admin.get(&format!("/v1/executions?action={action}")).await?;
        found[0]["id"].as_str().map(str::to_owned).context("no execution")
    }

    /// Makes web1 refuse logins, and returns the keys that it had accepted.
    fn refuse_logins(&self) -> Result<Vec<u8>> {
        let keys = std::fs::read(self.servers[0].at("authorized"))?;
        std::fs::write(self.servers[0].at("authorized"), "")?;
        Ok(keys)
    }

    pub(super) async fn kill_and_restart(&mut self) -> Result<()> {
        self.site.node.kill();
        self.site.node.restart().await?;
        self.site.admin = self.admin.at(&self.node.base);
        Ok(())
    }
}

fn call(name: &str, action: &str, hosts: &str) -> Value {
    json!({"name": name, "action": format!("ops.{action}"), "input": {"hosts": hosts}})
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_login_is_repeated_before_the_rollback() -> Result<()> {
    let Some(mut fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.write_changes(false)?;
    let change = call("change", "hold", "host:web1");
    let undo = call("undo", "mark", "host:web1");
    fleet.locked_steps("roll", json!({"steps": [change], "on_failure": [undo]}))?;
    fleet.st2("pack install ./ops")?;
    let id = fleet.admin.run("ops.roll", json!({"hosts": ["host:web1"]})).await?;
    fleet.until_log("(").await;
    let keys = fleet.refuse_logins()?;
    fleet.kill_and_restart().await?;
    let is_refused = || async { fleet.servers[0].log().contains("Failed publickey").then_some(()) };
    eventually("a login is refused", TEST_TIMEOUT, is_refused).await;
    std::fs::write(fleet.servers[0].at("authorized"), keys)?;

    assert_eq!(fleet.status(&id).await, "failed");
    let task = fleet.latest("ops.hold").await?;
    let result = &fleet.admin.finished(&task, TEST_TIMEOUT).await["result"];
    assert!(result.get("may_still_run_on").is_none(), "{result}");
    assert_has(&result["web1"]["error"], "no longer running");
    assert_eq!(fleet.log(), "(1");
    assert_eq!(fleet.admin.get("/v1/hosts/web1").await?["lock"], Value::Null);
    // The manual's command.
    assert_has(fleet.st2("execution list --status abandoned --showall")?, &task);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unconfirmed_host_is_reported_and_stays_locked_until_its_command_ends() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let Some(mut fleet) = Fleet::start(&[("SQUALL_RUNNERS__CONFIRMATION_TIMEOUT", "1s")]).await? else { return Ok(()) };
    fleet.write_changes(false)?;
    let change = call("change", "hold", "{{ hosts[0] }}");
    let undo = call("undo", "mark", "{{ hosts | join(',') }}");
    fleet.locked_steps("roll", json!({"steps": [change], "on_failure": [undo]}))?;
    fleet.mail_failures(&smtp)?;
    fleet.st2("pack install ./ops")?;
    // After this failure, the route would send no other for hours.
    fleet.admin.run("ops.roll", json!({"hosts": ["127.0.0.1:1"]})).await?;
    smtp.wait_for("Failed: ops.roll").await;

    let id = fleet.admin.run("ops.roll", json!({"hosts": ["host:web1", "host:web2"]})).await?;
    fleet.until_log("(").await;
    let keys = fleet.refuse_logins()?;
    fleet.kill_and_restart().await?;
    assert_has(fleet.admin.finished(&id, TEST_TIMEOUT).await, "Not started on host web1, where a command of");
    assert_eq!(fleet.log(), "(2");
    let mail = smtp.wait_for("Still failing: ops.roll").await;
    for text in ["Task change was abandoned: The runner on node ", "It may still be running on web1."] {
        assert_has(&mail.text, text);
    }

    let task = fleet.latest("ops.hold").await?;
    let next = fleet.admin.run("ops.mark", json!({"hosts": "host:web1"})).await?;
    assert_has(fleet.until_waiting(&next, UNCONFIRMED).await, &format!("host web1. A command of execution {task}"));
    assert_has(fleet.st2("host get web1")?, "locked, because work may still be running");
    assert_has(fleet.st2("host list --width 200")?, "locked, because work may still be running");
    assert_eq!(fleet.kept_locks().await?, ["web1"]);
    fleet.outcome(&fleet.admin, "ops.mark", json!({"hosts": "host:web2"})).await?;

    // A check that finds the command neither stops it nor releases the host. The second login shows that one has ended.
    let logins = fleet.servers[0].logins();
    std::fs::write(fleet.servers[0].at("authorized"), keys)?;
    let has_checked = || async { (fleet.servers[0].logins() >= logins + 2).then_some(()) };
    eventually("the host is asked twice", 2 * TEST_TIMEOUT, has_checked).await;
    assert_eq!(fleet.log(), "(22");
    fleet.open_gate()?;
    assert_eq!(fleet.status(&next).await, "succeeded");
    assert_eq!(fleet.log(), "(22)1");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_releases_a_host_that_cannot_confirm() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.write_changes(true)?;
    let input = |hosts: &str| json!({"hosts": hosts, "raw": true, "timeout": 1});
    let change = json!({"name": "change", "action": "ops.hold", "input": input("host:web1")});
    fleet.locked_steps("roll", json!({"steps": [change], "on_failure": [call("undo", "mark", "host:web1")]}))?;
    fleet.steps("unlocked", json!({"steps": [change], "on_failure": [call("undo", "mark", "host:web1")]}))?;
    fleet.mail_failures(&smtp)?;
    fleet.st2("pack install ./ops")?;
    let grant = json!({"resource_uid": "host:web1", "permission_types": ["host_view", "host_use"]});
    let role = json!({"name": "user", "permission_grants": [grant]});
    fleet.apply(json!({"roles": [role], "assignments": {"ana": ["user"]}}), "")?;

    // The run's own rollback waits.
    let id = fleet.admin.run("ops.roll", json!({"hosts": ["host:web1"]})).await?;
    assert_has(fleet.until_waiting(&id, UNCONFIRMED).await, "Waiting up to 2m for host web1");
    let lock = &fleet.ana.get("/v1/hosts/web1").await?["lock"];
    assert_eq!(json!([lock["is_kept"], lock["can_release"], lock["execution"]]), json!([true, false, null]), "{lock}");
    assert_eq!(fleet.ana.call(Method::DELETE, "/v1/hosts/web1/lock", None).await?.status, 403);
    assert!(!fleet.log().contains('1'));
    fleet.st2("host release web1")?;
    assert_eq!(fleet.status(&id).await, "failed");
    assert_eq!(fleet.log().matches('1').count(), 1);
    assert_has(fleet.refusal("host release web1"), "no lock to release");
    let is_audited = |entry: &Value| entry["route"].to_string().contains("/lock") && entry["outcome"] == "succeeded";
    let audited =
        || async { fleet.admin.get("/v1/audit").await.ok()?.as_array()?.iter().find(|one| is_audited(one)).cloned() };
    assert_has(eventually("the release is audited", TEST_TIMEOUT, audited).await, "web1");

    // A rollback that needs the lock itself waits without a limit, so people are told at once.
    let id = fleet.admin.run("ops.unlocked", json!({})).await?;
    assert_has(smtp.wait_for("May still be running: ops.unlocked").await.text, "running on web1");
    fleet.until_waiting(&id, "st2 host release web1").await;
    fleet.st2("host release web1")?;
    assert_eq!(fleet.status(&id).await, "failed");

    let first = fleet.admin.run("ops.hold", input("box")).await?;
    assert_eq!(fleet.status(&first).await, "timeout");
    let next = fleet.admin.run("ops.mark", json!({"hosts": "box"})).await?;
    let command = format!("host release --execution {first}");
    fleet.until_waiting(&next, &command).await;
    fleet.st2(&command)?;
    fleet.status(&next).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workflow_that_is_set_to_failed_keeps_its_hosts_while_a_step_runs() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.write_changes(false)?;
    let each = json!({"name": "each", "for_each": "{{ hosts }}", "steps": [call("change", "hold", "{{ item }}")]});
    fleet.locked_steps("roll", json!({"steps": [each]}))?;
    fleet.st2("pack install ./ops")?;
    let id = fleet.admin.run("ops.roll", json!({"hosts": ["host:web1"]})).await?;
    fleet.until_log("(").await;
    assert_has(fleet.refusal("host release web1"), "no lock to release");
    assert_eq!(fleet.kept_locks().await?, [""; 0]);
    let reply =
        fleet.admin.call(Method::PUT, &format!("/v1/executions/{id}"), Some(&json!({"status": "failed"}))).await?;
    assert_eq!(reply.status, 200, "{}", reply.text);
    let next = fleet.admin.run("ops.mark", json!({"hosts": "host:web1"})).await?;
    fleet.until_waiting(&next, "The run that locked it has ended, but execution").await;
    assert_eq!(fleet.kept_locks().await?, ["web1"]);
    fleet.open_gate()?;
    assert_eq!(fleet.status(&next).await, "succeeded");
    assert_eq!(fleet.log(), "()1");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_tasks_of_a_locked_workflow_take_turns() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.write_changes(true)?;
    let twice = |name: &str, action: &str, hosts: &str| {
        let mut step = call(name, action, hosts);
        (step["for_each"], step["batch"]) = (json!([1, 2]), json!(2));
        step
    };
    fleet.locked_steps("inner", json!({"steps": [twice("change", "hold", "host:web1")]}))?;
    let steps = json!([twice("first", "hold", "host:web1"), twice("nested", "inner", "{{ hosts }}")]);
    fleet.locked_steps("roll", json!({"steps": steps, "finally": [twice("last", "inner", "{{ hosts }}")]}))?;
    fleet.st2("pack install ./ops")?;
    let id = fleet.admin.run("ops.roll", json!({"hosts": ["host:web1"]})).await?;
    assert_has(fleet.until_waiting(&id, "(ops.hold) is using").await, "host web1");
    fleet.open_gate()?;
    assert_eq!(fleet.status(&id).await, "succeeded");
    assert_eq!(fleet.log(), "()".repeat(10));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_offered_action_locks_its_own_hosts_unless_runs_would_wait_for_each_other() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let ops = json!({"name": "ops", "packs": ["ops"], "hosts": ["host:web2"], "operators": ["ana"]});
    let db = json!({"name": "db", "packs": ["db"], "hosts": ["group:web"], "offers": {"db.migrate": ["ops"]}});
    fleet.apply(json!({"teams": [ops, db]}), "")?;
    fleet.write("db/pack.yaml", manifest("db", "1.0.0", "edition: 2\n"))?;
    for (name, hosts) in [("migrate", "host:web1"), ("both", "host:web1,host:web2")] {
        let parameters = json!({"cmd": fixed(fleet.mark()), "hosts": fixed(hosts)});
        let action = json!({"name": name, "runner_type": "remote-shell-cmd", "parameters": parameters});
        fleet.write(&format!("db/actions/{name}.yaml"), action)?;
        let policy = json!({"name": name, "resource_ref": format!("db.{name}"), "policy_type": LOCK});
        fleet.write(&format!("db/policies/{name}.yaml"), policy)?;
    }
    let steps = json!([{"name": "ask", "approve": {"title": "Go?"}}, {"name": "migrate", "action": "db.migrate"}]);
    fleet.locked_steps("roll", json!({"steps": steps}))?;
    fleet.st2("pack install ./db")?;
    fleet.st2("pack install ./ops")?;
    assert_has(
        fleet.outcome(&fleet.ana, "ops.roll", json!({"hosts": ["web1"]})).await?,
        "is that of a registered host",
    );

    let id = fleet.ana.run("ops.roll", json!({"hosts": ["host:web2"]})).await?;
    fleet.approve().await?;
    assert_eq!((fleet.status(&id).await, fleet.reached()), (json!("succeeded"), "1".to_owned()));

    // This run reserves web1, and waits for web2.
    let id = fleet.ana.run("ops.roll", json!({"hosts": ["host:web2"]})).await?;
    fleet.question().await?;
    let both = fleet.admin.run("db.both", json!({})).await?;
    fleet.until_waiting(&both, "host web2").await;
    fleet.approve().await?;
    assert_has(fleet.admin.finished(&id, TEST_TIMEOUT).await, "This task needs host web1, but the run that has it");
    assert_eq!((fleet.status(&both).await, fleet.reached()), (json!("succeeded"), "12".to_owned()));
    Ok(())
}
