//! A team's content acts as the team, whoever starts it. Ana maintains `db`, Bob operates it, and Wim maintains `web`.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::repo::{manifest, write};
use e2e::{Api, Node, NodeOptions, binary, eventually, wheels};
use reqwest::Method;
use serde_json::{Value, json};

const TEST_TIMEOUT: Duration = Duration::from_secs(60);
const EXECUTIONS: &str = "/v1/executions";
/// The output of `db.report`: a setting, two secrets, and their length.
const REPORT: &str = "db1 ******** ******** 31";

struct Bed {
    node: Node,
    admin: Api,
    data: tempfile::TempDir,
}

impl Bed {
    async fn start() -> Result<Self> {
        Self::with_variables(Vec::new()).await
    }

    async fn with_variables(mut env: Vec<(String, String)>) -> Result<Self> {
        let data = tempfile::tempdir()?;
        std::fs::set_permissions(data.path(), PermissionsExt::from_mode(0o755))?;
        // Other interpreters may be in directories that only root can read.
        let settings = [
            ("RBAC__ENABLE", "true"),
            ("RUNNERS__POOLS", "[default, db, web]"),
            ("RUNNERS__PYTHON", "/usr/bin/python3"),
        ];
        env.extend(settings.map(|(name, value)| (format!("SQUALL_{name}"), value.to_owned())));
        let node = Node::start_in(data.path(), NodeOptions { env }).await?;
        node.set_users(&["st2admin", "ana", "bob", "wim"])?;
        for (path, text) in include_str!("files.txt").split("=== ").filter_map(|file| file.split_once('\n')) {
            write(data.path(), path, text)?;
        }
        let bed = Self { admin: node.admin().await?, node, data };
        let applied = bed.squall(&["rbac", "apply"])?;
        bed.admin.get("/v1/teams/db").await.context(applied)?;
        for key in ["db.token", "db.password", "web.token"] {
            bed.set_secret(key).await?;
        }
        for pack in ["web", "db"] {
            write(bed.data.path(), &format!("packs/{pack}/pack.yaml"), &manifest(pack, "1.0.0", ""))?;
            bed.admin.post("/v1/packs/register", &json!({"packs": [pack]})).await?;
        }
        put(&bed.admin, "/v1/configs/db", &json!({"password": "{{ st2kv.system.db.password }}"})).await?;
        Ok(bed)
    }

    fn squall(&self, arguments: &[&str]) -> Result<String> {
        let output = Command::new(binary("squall")).args(arguments).arg("--data-dir").arg(self.data.path()).output()?;
        Ok(String::from_utf8([output.stdout, output.stderr].concat())?)
    }

    async fn login(&self, user: &str) -> Result<Api> {
        Api::login(&self.node.base, user, self.node.password()).await
    }

    async fn set_secret(&self, key: &str) -> Result<Value> {
        let body = json!({"name": key, "value": format!("{key}-value"), "secret": true});
        put(&self.admin, &format!("/v1/keys/{key}"), &body).await
    }

    async fn set_os_user(&self, name: &str) -> Result<()> {
        let mut team = self.admin.get("/v1/teams/db").await?;
        team["os_user"] = json!(name);
        put(&self.admin, "/v1/teams/db", &team).await.map(drop)
    }

    /// Waits until a list has an entry with this value.
    async fn find(&self, path: &str, pointer: &str, value: &str) -> Value {
        eventually(path, TEST_TIMEOUT, || async {
            let list = self.admin.get(path).await.ok()?;
            list.as_array()?.iter().find(|entry| entry.pointer(pointer) == Some(&json!(value))).cloned()
        })
        .await
    }
}

async fn put(api: &Api, path: &str, body: &Value) -> Result<Value> {
    let reply = api.call(Method::PUT, path, Some(body)).await?;
    ensure!(reply.status == 200, "{}", reply.text);
    Ok(reply.json)
}

async fn run(api: &Api, action: &str, parameters: Value) -> Result<Value> {
    Ok(api.finished(&api.run(action, parameters).await?, TEST_TIMEOUT).await)
}

/// Fails unless a request is refused, or its execution fails, for this reason.
async fn refused(api: &Api, path: &str, body: Value, reason: &str) -> Result<()> {
    let mut outcome = api.call(Method::POST, path, Some(&body)).await?.json;
    if let Some(id) = outcome["id"].as_str() {
        outcome = api.finished(id, TEST_TIMEOUT).await;
    }
    ensure!(outcome["status"] != "succeeded" && outcome.to_string().contains(reason), "{body}: {outcome}");
    Ok(())
}

/// Fills a directory with packages and uv for all users. Returns the variables with which a node finds them.
async fn public_packages(directory: &Path) -> Result<Vec<(String, String)>> {
    std::fs::set_permissions(directory, PermissionsExt::from_mode(0o755))?;
    for name in ["six", "driver"] {
        wheels::wheel(directory, name, "1.16.0", "")?;
    }
    let mut variables = wheels::offline_pip_variables(directory).await?;
    let (_, path) = variables.iter_mut().find(|(name, _)| name == "PATH").context("no PATH")?;
    if let Some(uv) = path.rsplit(':').map(|folder| Path::new(folder).join("uv")).find(|uv| uv.is_file()) {
        std::fs::copy(uv, directory.join("uv"))?;
    }
    *path = format!("{}:{path}", directory.display());
    Ok(variables)
}

fn rerun_path(id: &Value) -> String {
    format!("{EXECUTIONS}/{}/re_run", id.as_str().unwrap_or_default())
}

#[tokio::test(flavor = "multi_thread")]
async fn content_has_only_its_teams_rights() -> Result<()> {
    let bed = Bed::start().await?;
    let admin = &bed.admin;
    admin.post("/v1/webhooks/db/probe", &json!({})).await?;
    let fired = bed.find("/v1/executions?action=db.probe", "/status", "succeeded").await;
    assert_eq!(fired["context"]["user"], "team:db");
    for done in [fired, run(admin, "db.probe", json!({})).await?] {
        let seen = &done["result"]["result"];
        assert_eq!((&seen["user"], &seen["keys"]), (&json!("team:db"), &json!(["db.token"])), "{done}");
    }
    for (action, parameters, reason) in [
        ("db.borrow", json!({}), "key_value_pair_view"),
        ("db.pose", json!({}), "key_value_pair_view"),
        ("db.call", json!({"ref": "web.unmask"}), "action_execute"),
        ("db.call", json!({"where": "web"}), "pool_use"),
    ] {
        refused(admin, EXECUTIONS, json!({"action": action, "parameters": parameters}), reason).await?;
    }
    let command = json!({"command": "borrow", "source_channel": "ops", "user": "st2admin"});
    refused(admin, "/v1/aliasexecution/match_and_execute", command, "key_value_pair_view").await?;

    // The sensor sends the other team's event first.
    bed.find("/v1/triggerinstances?trigger=db.seen", "/payload/user", "team:db").await;
    assert_eq!(admin.get("/v1/triggerinstances?trigger=web.deployed").await?, json!([]));

    let ciphertext = bed.set_secret("web.token").await?["value"].clone();
    bed.find("/v1/triggerinstances?trigger=core.st2.key_value_pair.update", "/status", "processed").await;
    assert_eq!(admin.get("/v1/executions?action=core.echo").await?, json!([]));
    bed.set_secret("db.token").await?;
    bed.find("/v1/executions?action=core.echo", "/parameters/message", "db.token").await;

    let ana = bed.login("ana").await?;
    for (source, reason) in
        [("st2kv.system.web.token".to_owned(), "key_value_pair_view"), (ciphertext.to_string(), "may decrypt")]
    {
        put(admin, "/v1/configs/db", &json!({"password": format!("{{{{ {source} }}}}")})).await?;
        refused(&ana, EXECUTIONS, json!({"action": "db.probe"}), reason).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn callers_use_a_teams_secrets_without_seeing_them() -> Result<()> {
    let bed = Bed::start().await?;
    let (ana, bob, wim) = (bed.login("ana").await?, bed.login("bob").await?, bed.login("wim").await?);
    for caller in [&bob, &wim] {
        let report = run(caller, "db.report", json!({})).await?;
        assert_eq!(report["result"]["output"]["text"], REPORT, "{report}");
        let changed = json!({"parameters": {"cmd": "echo $A | rev"}});
        refused(caller, &rerun_path(&report["children"][0]), changed, "acts as team").await?;

        let dump = run(caller, "db.dump", json!({"word": "hi"})).await?;
        assert_eq!((&dump["result"]["stdout"], &dump["pool"]), (&json!("hi ******** 17"), &json!("db")), "{dump}");
        caller.post(&rerun_path(&dump["id"]), &json!({"parameters": {"word": "again"}})).await?;
        for (parameters, reason) in [
            (json!({"word": "{{ st2kv.system.db.token | decrypt_kv | upper }}"}), "key_value_pair_view"),
            (json!({"word": "{{ config_context.password | upper }}"}), "password"),
            (json!({"cmd": "env"}), "Only the maintainers"),
            (json!({"env": {"A": "b"}}), "Only the maintainers"),
        ] {
            refused(caller, EXECUTIONS, json!({"action": "db.dump", "parameters": parameters}), reason).await?;
        }
        refused(caller, EXECUTIONS, json!({"action": "db.dump", "pool": "default"}), "Only the maintainers").await?;
        refused(caller, EXECUTIONS, json!({"action": "db.dump", "pool": "web"}), "pool_use").await?;
    }
    assert_eq!(run(&ana, "db.dump", json!({"cmd": "echo mine"})).await?["result"]["stdout"], "mine");
    let echo = json!({"action": "core.echo", "parameters": {"message": "hi", "env": {"A": "b"}}});
    refused(&bob, EXECUTIONS, echo, "a team needs that action").await?;
    let nested = run(&wim, "web.unmask", json!({})).await?;
    assert_eq!(nested["result"]["output"]["text"], REPORT.to_uppercase(), "{nested}");

    let message = "{{ st2kv.system.db.token | decrypt_kv | upper }}";
    wim.post(EXECUTIONS, &json!({"action": "db.dump", "notify": {"on-complete": {"message": message}}})).await?;
    bed.find("/v1/triggerinstances?trigger=core.st2.generic.notifytrigger", "/payload/message", message).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn code_runs_as_the_teams_os_user() -> Result<()> {
    if !nix::unistd::geteuid().is_root() {
        reference::skip(reference::Missing::Root);
        return Ok(());
    }
    let packages = tempfile::tempdir()?;
    let bed = Bed::with_variables(public_packages(packages.path()).await?).await?;
    let (admin, data) = (&bed.admin, bed.data.path());
    bed.set_os_user("nobody").await?;
    assert_eq!(run(admin, "db.probe", json!({})).await?["result"]["result"]["os_user"], "nobody");
    assert_eq!(run(admin, "db.shell", json!({})).await?["result"]["published"]["user"], "nobody");
    bed.find("/v1/triggerinstances?trigger=db.seen", "/payload/os_user", "nobody").await;
    let report = bed.squall(&["doctor"])?;
    assert!(
        report.contains("the code of db runs as nobody") && report.contains("web has the pool web, but"),
        "{report}"
    );

    // The build fails while only root can read the package.
    write(data, "packs/db/requirements.txt", "driver\n")?;
    for (mode, status) in [(0o600, "failed"), (0o644, "succeeded")] {
        std::fs::set_permissions(
            packages.path().join("driver-1.16.0-py3-none-any.whl"),
            PermissionsExt::from_mode(mode),
        )?;
        let built = run(admin, "packs.setup_virtualenv", json!({"packs": ["db"]})).await?;
        assert_eq!(built["status"], status, "{built}");
    }
    assert_eq!(run(admin, "db.probe", json!({})).await?["result"]["result"]["os_user"], "nobody");

    bed.set_os_user("no-such-user").await?;
    refused(admin, EXECUTIONS, json!({"action": "db.dump"}), "there is no such user").await
}

#[tokio::test(flavor = "multi_thread")]
async fn offering_team_sees_a_rules_execution_but_not_its_event() -> Result<()> {
    let bed = Bed::start().await?;
    let (ana, wim) = (bed.login("ana").await?, bed.login("wim").await?);
    for (name, action) in [("offered", "db.dump"), ("harmless", "core.noop")] {
        let (trigger, action) = (json!({"type": "web.deployed"}), json!({"ref": action}));
        let rule = json!({"pack": "web", "name": name, "enabled": true, "trigger": trigger, "action": action});
        wim.post("/v1/rules", &rule).await?;
    }
    bed.admin.post("/v1/triggerinstances", &json!({"trigger": "web.deployed", "payload": {"note": "private"}})).await?;
    bed.find(EXECUTIONS, "/action/ref", "db.dump").await;
    bed.find(EXECUTIONS, "/action/ref", "core.noop").await;
    for (member, count, sees_payload) in [(ana, 1, false), (wim, 2, true)] {
        let seen = member.get("/v1/executions?trigger_type=deployed").await?;
        assert_eq!(seen.as_array().map(Vec::len), Some(count));
        assert_eq!(seen.to_string().contains("private"), sees_payload, "{seen}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn playbook_needs_uses_and_runs_as_the_teams_os_user_without_the_nodes_agent() -> Result<()> {
    if !nix::unistd::geteuid().is_root() {
        reference::skip(reference::Missing::Root);
        return Ok(());
    }
    let bed = Bed::with_variables([("SSH_AUTH_SOCK".to_owned(), "/nonexistent".to_owned())].into()).await?;
    let (admin, pack) = (&bed.admin, bed.data.path().join("packs/db"));
    // A team can choose the program, through `PATH`. This one reports its rights as its error.
    write(&pack, "ansible-playbook", "#!/bin/sh\necho \"$(id -un) [$SSH_AUTH_SOCK] $(cat \"${2#*@}\")\" >&2; exit 1")?;
    std::fs::set_permissions(pack.join("ansible-playbook"), PermissionsExt::from_mode(0o755))?;
    let input = json!({"playbook": "site.yml", "env": {"PATH": format!("{}:/usr/bin:/bin", pack.display())}});
    let workflow = json!({"version": 1.0, "tasks": {"play": {"action": "core.playbook", "input": input}}});
    write(&pack, "actions/workflows/play.yaml", &workflow.to_string())?;
    write(&pack, "actions/play.yaml", "{name: play, runner_type: orquesta, entry_point: workflows/play.yaml}")?;
    admin.post("/v1/packs/register", &json!({"packs": ["db"]})).await?;
    let denied = run(admin, "db.play", json!({})).await?["result"]["errors"][0]["message"].to_string();
    assert!(["core.playbook", "action_execute", "uses"].iter().all(|word| denied.contains(word)), "{denied}");

    let mut team = admin.get("/v1/teams/db").await?;
    (team["uses"], team["os_user"]) = (json!(["core.playbook"]), json!("nobody"));
    put(admin, "/v1/teams/db", &team).await?;
    let ended = run(admin, "db.play", json!({})).await?;
    assert_eq!(ended["result"]["errors"][0]["result"]["error"], "nobody [] {}", "{ended}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn playbook_gets_the_nodes_key_only_for_listed_teams() -> Result<()> {
    let (Some(path), Some(sshd)) = (e2e::ansible::Ansible::Debian12.path()?, test_support::sshd::Sshd::start()) else {
        return Ok(());
    };
    std::fs::write(sshd.at("ssh_config"), sshd.host_block("*"))?;
    for (teams, status, logins) in [("[]", "failed", 0), ("[\"db\"]", "succeeded", 1)] {
        let files = [("CONFIG_FILE", "ssh_config"), ("KEY_FILE", "key"), ("KNOWN_HOSTS", "known_hosts")];
        let files = files.map(|(key, file)| (format!("SQUALL_SSH__{key}"), sshd.at(file).display().to_string()));
        let bed = Bed::with_variables(
            files.into_iter().chain([("SQUALL_SSH__TEAMS".to_owned(), teams.to_owned())]).collect(),
        )
        .await?;
        let (admin, pack) = (&bed.admin, bed.data.path().join("packs/db"));
        let input = json!({
            "playbook": "site.yml", "inventory": format!("127.0.0.1:{},", sshd.port),
            "env": {"PATH": path, "ANSIBLE_SSH_ARGS": "-C", "ANSIBLE_REMOTE_USER": sshd.user},
        });
        let workflow = json!({"version": 1.0, "tasks": {"play": {"action": "core.playbook", "input": input}}});
        write(&pack, "site.yml", "[{hosts: all, gather_facts: false, tasks: [raw: id]}]")?;
        write(&pack, "actions/workflows/play.yaml", &workflow.to_string())?;
        write(&pack, "actions/play.yaml", "{name: play, runner_type: orquesta, entry_point: workflows/play.yaml}")?;
        admin.post("/v1/packs/register", &json!({"packs": ["db"]})).await?;
        let mut team = admin.get("/v1/teams/db").await?;
        team["uses"] = json!(["core.playbook"]);
        put(admin, "/v1/teams/db", &team).await?;
        let ended = run(admin, "db.play", json!({})).await?;
        assert!(ended["status"] == status && sshd.logins() == logins, "{ended}");
        assert_eq!(ended["result"].to_string().contains("Permission denied (publickey"), logins == 0, "{ended}");
    }
    Ok(())
}
