//! `core.playbook`, with real versions of Ansible, an sshd and sudo.

use anyhow::Result;
use e2e::ansible::Ansible;
use e2e::eventually;
use e2e::table::{lines, table};
use serde_json::{Value, json};
use test_support::sshd::{PASSWORD, Sshd, USER, drop_connection};

use super::bed::{Bed, TEST_TIMEOUT, path, text};
use super::remote_commands::{alert_on_failures, latest};

/// A node, and an inventory whose hosts `web` and `db` are one sshd.
struct Site {
    bed: Bed,
    sshd: Sshd,
    input: Value,
}

impl Site {
    async fn start(ansible: Ansible, playbook: &str) -> Result<Option<Self>> {
        let sshd = Sshd::with("127.0.0.1", "Subsystem sftp internal-sftp", Some(&format!("{USER} ALL=(ALL) ALL")));
        let (Some(path), Some(sshd)) = (ansible.path()?, sshd) else { return Ok(None) };
        let bed = Bed::with_settings(&[("PATH", &path)]).await?;
        let login = json!({
            "ansible_host": "127.0.0.1", "ansible_port": sshd.port, "ansible_user": USER, "ansible_pipelining": true,
            "ansible_python_interpreter": "/usr/bin/python3",
            "ansible_ssh_common_args": "-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null",
        });
        bed.file(
            "hosts.json",
            &json!({"all": {"hosts": {"web": {}, "db": {}, "spare": {"ansible_port": 1}}, "vars": login}}).to_string(),
        )?;
        bed.file("ansible.cfg", "[ssh_connection]\nssh_args = -o ControlMaster=auto -o ControlPersist=3s")?;
        let input = json!({
            "playbook": bed.file("site.yml", playbook)?, "inventory": "hosts.json", "limit": ["web", "db"],
            "private_key": std::fs::read_to_string(sshd.key())?, "secret_vars": {"ansible_become_password": PASSWORD},
        });
        Ok(Some(Self { bed, sshd, input }))
    }

    /// Waits for the process id in a file beside the playbook.
    async fn pid(&self, name: &str) -> u32 {
        let read = || async { std::fs::read_to_string(self.bed.dir.path().join(name)).ok()?.trim().parse().ok() };
        eventually(name, TEST_TIMEOUT, read).await
    }
}

fn is_running(pid: u32) -> bool {
    std::fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|command| !command.is_empty())
}

const CHECKED: &str = r#"
- hosts: all
  gather_facts: false
  tags: chosen
  tasks:
    - debug: {msg: "{{ ansible_become_password }} {{ ansible_become_password in lookup('file', '/proc/self/cmdline') }}"}
      run_once: true
    - {fail: {msg: hidden-message}, no_log: true, ignore_errors: true, run_once: true}
    - {name: Migrate, fail: {msg: disk full}, when: inventory_hostname == 'db'}
    - {block: [fail: {}], rescue: [{name: Restart, command: "true"}]}
    - name: Configure
      become: true
      lineinfile: {path: "{{ playbook_dir }}/app.conf", line: "{{ item }}", regexp: old}
      loop: ["title = {{ title }}"]
- hosts: all
  gather_facts: false
  tasks: [fail: {msg: not tagged}]
"#;

async fn reports_each_host(ansible: Ansible) -> Result<()> {
    let Some(Site { bed, mut input, sshd: _sshd }) = Site::start(ansible, CHECKED).await? else { return Ok(()) };
    let file = bed.file("app.conf", "old\n")?;
    (input["check"], input["diff"], input["tags"]) = (json!(true), json!(true), json!("chosen"));
    input["extra_vars"] = json!({"title": "{% raw %}{{ 6 * 7 }}{% endraw %}"});
    let ended = bed.ends("core.playbook", input.clone()).await?;
    let (result, hosts) = (&ended["result"], &ended["result"]["hosts"]);
    assert!(ended["status"] == "failed" && result["error"] == "db: Task \"Migrate\" failed: disk full", "{result}");
    assert!(
        hosts["db"]["task"] == "Migrate" && hosts["web"]["succeeded"] == true && hosts["spare"].is_null(),
        "{result}"
    );
    assert_eq!((&result["changed"], &hosts["web"]["tasks"]["rescued"]), (&json!(["web"]), &json!(1)));
    let diff = text(&result["diff"]);
    assert!(
        diff.starts_with("[web] would run, but can't be checked: Restart\n[web] changed: Configure\n--- "),
        "{diff}"
    );
    assert_eq!(diff.matches("\n-old\n+title = {{ 6 * 7 }}\n").count(), 1, "{diff}");
    assert_eq!(std::fs::read_to_string(file)?, "old\n");

    let log = bed.api.text(&format!("/v1/executions/{}/output", text(&ended["id"]))).await?;
    assert!(log.contains("[web] ******** False\n") && log.contains("[db] disk full\n"), "{log}");
    assert!(
        ![PASSWORD, "hidden-message"].iter().any(|secret| format!("{log}{ended}").contains(secret)),
        "{log}{ended}"
    );
    assert_eq!(bed.api.get("/v1/executions?host=db").await?[0]["id"], ended["id"]);
    let shown = table(&bed.api, &text(&ended["id"])).await?;
    assert_eq!(lines(&shown), ["db failed x", "web succeeded +"]);
    assert_eq!(shown["rows"][0]["cause"], "Task \"Migrate\" failed: disk full");

    input["limit"] = json!([]);
    let refused = bed.ends("core.playbook", input).await?;
    assert!(text(&refused["result"]["error"]).starts_with("\"limit\" is empty"), "{refused}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn playbook_reports_each_host() -> Result<()> {
    for ansible in Ansible::tested() {
        reports_each_host(ansible).await?;
    }
    Ok(())
}

const FAILS_ON_DB: &str = "{fail: {}, when: inventory_hostname == 'db'}";

async fn stops_early(ansible: Ansible) -> Result<()> {
    let Some(Site { bed, input, sshd: _sshd }) = Site::start(ansible, "").await? else { return Ok(()) };
    let play = |keys: &str| {
        format!("- {{hosts: 'web,db', gather_facts: false, {keys}, tasks: [{FAILS_ON_DB}, debug: {{}}]}}\n")
    };
    for (playbook, expected) in [
        (play("any_errors_fatal: true"), "web unknown ?"),
        (play("serial: 1").repeat(2), "web unknown ?"),
        (play("serial: 1"), "web succeeded +"),
    ] {
        bed.file("site.yml", &playbook)?;
        let ended = bed.ends("core.playbook", input.clone()).await?;
        assert_eq!(lines(&table(&bed.api, &text(&ended["id"])).await?), ["db failed x", expected], "{playbook}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn host_of_a_playbook_that_stops_early_is_not_done() -> Result<()> {
    for ansible in Ansible::tested() {
        stops_early(ansible).await?;
    }
    Ok(())
}

const VAULTED: &str = r#"
- hosts: all
  gather_facts: false
  vars_files: [vault.yml]
  tasks:
    - {name: Greet, raw: "echo {{ greeting }}", register: said}
    - debug: {msg: "{{ said.stdout | trim }} {{ token | quote }}"}
"#;

async fn checks_its_hosts(ansible: Ansible) -> Result<()> {
    let Some(Site { bed, mut input, sshd }) = Site::start(ansible, VAULTED).await? else { return Ok(()) };
    let (vault, password) = (bed.file("vault.yml", "greeting: hello")?, bed.file("password", "vault key")?);
    let mut encrypt = std::process::Command::new("ansible-vault");
    encrypt.env("PATH", ansible.path()?.unwrap_or_default()).env("LC_ALL", "C.UTF-8");
    assert!(encrypt.args(["encrypt", "--vault-password-file"]).args([password, vault]).output()?.status.success());
    input["vault_passwords"] = json!({"test": "not this key", "prod": "vault key"});
    (input["vault_password"], input["secret_vars"]) = (json!("nor this key"), json!({"token": "it's hidden"}));
    input["limit"] = json!("web,spare");
    input["addresses"] = json!({"spare": "127.0.0.1:1"});
    let first = bed.ends("core.playbook", input.clone()).await?;
    let again = super::reapprovals::rerun(&bed.api, &text(&first["id"]), &json!({"failed_only": true})).await?;
    assert_eq!(bed.becomes(&again, "failed").await["result"]["hosts"]["web"]["ran_in"], first["id"]);
    assert_eq!(lines(&table(&bed.api, &again).await?), ["spare failed x", "web succeeded +"]);
    let result = &first["result"];
    assert!(text(&result["hosts"]["web"]["stdout"]).contains("hello '********'"), "{result}");
    assert!(text(&result["error"]).starts_with("spare: Task \"Greet\" couldn't reach the host"), "{result}");
    assert!(result.get("may_still_run_on").is_none(), "{result}");
    assert_eq!(result["addresses"]["web"], format!("127.0.0.1:{}", sshd.port));

    (input["vault_password"], input["vault_passwords"]) = (json!("vault key"), json!({}));
    let logins = sshd.logins();
    input["addresses"] = json!({"web": "127.0.0.2"});
    for (limit, error) in
        [("web", "web: Its address has changed from 127.0.0.2"), ("all:!dbl", "\"limit\" names \"dbl\"")]
    {
        input["limit"] = limit.into();
        let result = &bed.ends("core.playbook", input.clone()).await?["result"];
        assert!(text(&result["error"]).starts_with(error) && sshd.logins() == logins, "{result}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn playbook_opens_its_vault_and_names_unreachable_moved_and_unknown_hosts() -> Result<()> {
    for ansible in Ansible::tested() {
        checks_its_hosts(ansible).await?;
    }
    Ok(())
}

/// Each process runs until the test's directory is removed. That on `db` can't be found, because `raw` starts it.
const ENDLESS: &str = r#"
- hosts: all
  gather_facts: false
  become: true
  strategy: free
  vars: {wait: "while [ -d {{ playbook_dir }} ]; do sleep 0.5; done"}
  tasks:
    - {raw: "echo $$ >{{ playbook_dir }}/raw; {{ wait }}", when: inventory_hostname == 'db'}
    - shell: setsid sh -c '{{ wait }}' >/dev/null 2>&1 & echo $! >{{ playbook_dir }}/daemon
    - {name: Patch, shell: "trap '' HUP; echo $$ >{{ playbook_dir }}/patch; {{ wait }}"}
"#;

async fn ends_running_tasks(
    ansible: Ansible,
    status: &str,
    stop: impl AsyncFnOnce(&mut Bed, &str) -> Result<()>,
) -> Result<()> {
    let Some(mut site) = Site::start(ansible, ENDLESS).await? else { return Ok(()) };
    let undo = json!({"action": "core.echo", "input": {"message": "<% outcome().may_still_run_on.join(' ') %>"}});
    let tasks = json!({"play": {"action": "core.playbook", "input": site.input}, "undo": undo});
    let definition = json!({"version": 1.0, "tasks": tasks, "finally": ["undo"]});
    site.bed.workflow("site", "orquesta", json!({}), &format!("{definition:#}")).await?;
    alert_on_failures(&site.bed).await?;
    site.bed.api.run("default.site", json!({})).await?;
    let (_, daemon, patch) = (site.pid("raw").await, site.pid("daemon").await, site.pid("patch").await);
    let id = text(&latest(&site.bed, "action=core.playbook").await["id"]);
    stop(&mut site.bed, &id).await?;
    let result = &site.bed.becomes(&id, status).await["result"];
    assert_eq!((is_running(patch), is_running(daemon)), (false, true), "{result}\n{}", site.sshd.log());
    assert_eq!(result["may_still_run_on"], json!(["db"]), "{result}");
    assert_eq!(latest(&site.bed, "rule=alert").await["trigger_instance"]["payload"]["may_still_run_on"], json!(["db"]));
    assert_eq!(latest(&site.bed, "action=core.echo").await["parameters"]["message"], "db");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn canceled_playbook_ends_its_tasks_or_names_their_hosts() -> Result<()> {
    ends_running_tasks(Ansible::Debian12, "canceled", async |bed, id| {
        bed.set(id, "canceled").await?;
        let result = &bed.becomes(id, "canceled").await["result"];
        assert!(result["hosts"]["web"]["task"] == "Patch" && result["user"].is_string(), "{result}");
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn playbook_of_a_killed_node_ends_its_tasks_or_names_their_hosts() -> Result<()> {
    ends_running_tasks(test_support::quick_or_full(Ansible::Debian12, Ansible::Current), "abandoned", async |bed, _| {
        bed.node.kill();
        bed.node.restart().await?;
        bed.api = bed.node.admin().await?;
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn disconnected_task_runs_until_its_playbook_is_stopped() -> Result<()> {
    let Some(mut site) = Site::start(Ansible::Debian12, ENDLESS).await? else { return Ok(()) };
    site.input["limit"] = json!("web");
    let id = site.bed.api.run("core.playbook", site.input.clone()).await?;
    let patch = site.pid("patch").await;
    let commands = site.sshd.commands();
    drop_connection(&patch.to_string());
    eventually("Ansible is back", TEST_TIMEOUT, || async { (site.sshd.commands() > commands).then_some(()) }).await;
    assert!(is_running(patch));
    site.bed.set(&id, "canceled").await?;
    let result = &site.bed.becomes(&id, "canceled").await["result"];
    assert!(!is_running(patch) && result.get("may_still_run_on").is_none(), "{result}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_route_confirms_no_stop() -> Result<()> {
    let Some(mut site) = Site::start(Ansible::Debian12, ENDLESS).await? else { return Ok(()) };
    let config = site.bed.file("ssh_config", "HostName 127.0.0.1")?;
    site.input["limit"] = json!("web");
    site.input["extra_vars"] = json!({"ansible_ssh_extra_args": format!("-F {}", config.display())});
    alert_on_failures(&site.bed).await?;
    let id = site.bed.api.run("core.playbook", site.input.clone()).await?;
    site.pid("patch").await;
    std::fs::write(config, "HostName localhost")?;
    site.bed.set(&id, "canceled").await?;
    assert_eq!(site.bed.becomes(&id, "canceled").await["result"]["may_still_run_on"], json!(["web"]));
    assert_eq!(
        latest(&site.bed, "rule=alert").await["trigger_instance"]["payload"]["may_still_run_on"],
        json!(["web"])
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_ssh_settings_are_defaults() -> Result<()> {
    for ansible in Ansible::tested() {
        let (Some(programs), Some(sshd)) = (ansible.path()?, Sshd::with("127.0.0.1", "", Some(""))) else {
            return Ok(());
        };
        let [config, key, known] = ["ssh_config", "key", "known_hosts"].map(|name| path(&sshd.at(name)));
        let hosts = "Host web\n ProxyJump gate\nHost unknown\n HostKeyAlias unknown";
        std::fs::write(&config, format!("HostName 127.0.0.1\nPort {}\n{hosts}", sshd.port))?;
        std::fs::write(&known, format!("[127.0.0.1]:{} {}", sshd.port, std::fs::read_to_string(sshd.at("host.pub"))?))?;
        let bed = Bed::with_settings(&[
            ("PATH", &programs),
            ("SQUALL_SYSTEM__USER", USER),
            ("SQUALL_SSH__CONFIG_FILE", &config),
            ("SQUALL_SSH__KEY_FILE", &key),
            ("SQUALL_SSH__KNOWN_HOSTS", &known),
            ("SQUALL_SSH__HOST_KEYS", "strict"),
        ])
        .await?;
        bed.file("ansible.cfg", "[ssh_connection]\nssh_args = -o BindAddress=127.0.0.99")?;
        let mut input = json!({
            "playbook": bed.file("site.yml", "[{hosts: all, gather_facts: false, tasks: [raw: id]}]")?,
            "inventory": bed.file("hosts", "web\nunknown\nown ansible_user=ann")?,
        });
        let result = &bed.ends("core.playbook", input.clone()).await?["result"];
        let error = |host: &str| text(&result["hosts"][host]["stderr"]);
        assert!(result["hosts"]["web"]["succeeded"] == true && sshd.logins() == 2, "{result}");
        assert!(error("unknown").contains("Host key verification failed"), "{result}");
        assert!(sshd.log().contains("user ann from 127.0.0.99"), "{result}\n{}", sshd.log());

        // `ssh` includes no file that others can write to.
        std::fs::set_permissions(&config, std::os::unix::fs::PermissionsExt::from_mode(0o666))?;
        input["extra_vars"] = json!({"ansible_connection": "local"});
        let result = &bed.ends("core.playbook", input.clone()).await?["result"];
        assert!(text(&result["error"]).contains(&format!("ssh doesn't read {config}")), "{result}");
        input["node_ssh_settings"] = json!(false);
        assert_eq!(bed.ends("core.playbook", input).await?["status"], "succeeded");
    }
    Ok(())
}
