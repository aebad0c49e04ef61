//! An action's token has only what the action needs, and reaches nobody else.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use anyhow::Result;
use e2e::ansible::Ansible;
use e2e::eventually;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::{Site, assert_has, fixed, one_task};

const PRINT_TOKEN: &str = "echo token:${ST2_ACTION_AUTH_TOKEN:-none}";
/// Defines `api METHOD PATH [BODY]`, which prints the response and its status.
const API: &str = r#"api() { curl -s --noproxy '*' -w ' %{http_code}\n' -X $1 -H "X-Auth-Token: $ST2_ACTION_AUTH_TOKEN" \
    -H 'Content-Type: application/json' ${3:+-d "$3"} "$ST2_ACTION_API_URL$2"; }
"#;

async fn file(site: &Site, name: &str) -> String {
    let read = || async { std::fs::read_to_string(site.path(name)).ok().filter(|text| text.ends_with('\n')) };
    eventually(name, TEST_TIMEOUT, read).await
}

#[tokio::test(flavor = "multi_thread")]
async fn token_is_masked_and_stays_off_a_host_that_an_operator_chose() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.action("open", "remote-shell-cmd", "", json!({"cmd": fixed(PRINT_TOKEN), "hosts": {"default": "box"}}))?;
    site.workflow("flow", one_task("ops.open", json!({"hosts": "<% ctx(x) %>"})))?;
    let mut found = one_task("ops.open", json!({"hosts": "<% task(find).result.stdout %>"}));
    found["tasks"]["find"] = json!({"action": "ops.find", "next": [{"do": "t"}]});
    site.workflow("found", found)?;
    site.action("find", "local-shell-cmd", "", json!({"cmd": fixed("echo box")}))?;
    site.write("ops/pack.yaml", e2e::repo::manifest("ops", "1.0.0", "untrusted_results: true\n"))?;
    site.write("ops.yaml", "{name: ops, packs: [ops], operators: [ana]}")?;
    site.st2("pack install ./ops")?;
    site.st2("team set ops.yaml")?;
    assert_has(site.outcome(&site.ana, "ops.found", json!({"x": "unread"})).await?, "token:********");
    let chosen = format!("box:{}", site.sshd.port);
    for (action, parameter) in [("ops.open", "hosts"), ("ops.flow", "x")] {
        assert_has(site.outcome(&site.ana, action, json!({parameter: chosen})).await?, "token:none");
        assert_has(site.outcome(&site.admin, action, json!({parameter: chosen})).await?, "token:********");
    }
    assert_has(site.outcome(&site.ana, "ops.open", json!({})).await?, "token:********");
    let id = site.admin.run("core.local", json!({"cmd": "env"})).await?;
    site.admin.finished(&id, TEST_TIMEOUT).await;
    assert_has(site.st2(&format!("execution tail {id}"))?, "ST2_ACTION_AUTH_TOKEN=********\n");
    Ok(())
}

const COUNTER: &str = "\
from st2common.runners.base_action import Action

class Count(Action):
    def run(self):
        keys = self.action_service
        keys.set_value('n', self.config['step'], encrypt=True)
        own = [keys.get_value('n', decrypt=True), len(keys.list_values()), keys.delete_value('n')]
        return own + [refusal(call, name) for call, name in [
            (keys.get_value, 'ops.token'), (keys.get_value, 'db.Count:n'), (keys.delete_value, 'ops.token')
        ]]

def refusal(call, name):
    try:
        return call(name, local=False)
    except Exception as error:
        return str(error).rpartition('permissions: ')[2]
";

#[tokio::test(flavor = "multi_thread")]
async fn new_pack_works_with_its_own_keys_and_nothing_more() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    std::fs::remove_dir_all(site.path("ops"))?;
    site.write("job.sh", "#!/bin/sh\n")?;
    site.write("crontab", "MAILTO=\"\"\n0 3 * * * true\n")?;
    for line in ["pack new ops", "pack add job.sh --pack added", "pack new jobs --from-crontab crontab"] {
        site.squall(line)?;
    }
    site.admin.post("/v1/packs", &json!({"ref": "ui", "edition": 2, "least_permissions": true})).await?;
    for pack in ["ops", "added", "jobs", "data/packs/ui"] {
        let manifest = file(&site, &format!("{pack}/pack.yaml")).await;
        ["edition: 2", "permissions: [own_keys]", "permissions_cover_commands: true"]
            .iter()
            .for_each(|line| assert_has(&manifest, line));
    }
    site.write("ops/config.schema.yaml", "step: {type: string, default: one}")?;
    site.write("ops/actions/count.py", COUNTER)?;
    site.action("count", "python-script", "count.py", json!({}))?;
    site.action("remote", "remote-shell-cmd", "", json!({"cmd": fixed(PRINT_TOKEN), "hosts": fixed("box")}))?;
    site.workflow("there", one_task("core.remote", json!({"cmd": PRINT_TOKEN, "hosts": "box"})))?;
    let others =
        format!("{API}api GET /keys; api GET /keys?prefix=ops.; api GET /keys/ops.A:n?scope=user; api GET /rules");
    site.workflow("here", one_task("core.local", json!({"cmd": others})))?;
    for line in ["pack install ./ops", "key set ops.token a", "key set db.Count:n b", "action share ops.count ana"] {
        site.st2(line)?;
    }
    for user in [&site.admin, &site.ana] {
        let counted = site.outcome(user, "ops.count", json!({})).await?;
        let [view, delete] = ["view", "delete"].map(|verb| format!("[own_keys, key_value_pair_{verb}]"));
        assert_eq!(counted["result"], json!(["one", 1, true, view, view, delete]), "{counted}");
    }
    for action in ["ops.remote", "ops.there"] {
        assert_has(site.outcome(&site.admin, action, json!({})).await?, "token:none");
    }
    let refusals = site.outcome(&site.admin, "ops.here", json!({})).await?.to_string();
    assert_eq!(refusals.matches(" 403").count(), 4, "{refusals}");

    assert!(!site.doctor().contains("rights:"), "{}", site.doctor());
    site.admin.post("/v1/packs", &json!({"ref": "former"})).await?;
    assert_has(
        site.doctor(),
        "act as an administrator when a rule, a schedule or an administrator starts them: former\n",
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn disabled_users_token_only_reads_and_cleans_up() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let approval = site.admin.run("core.approve", json!({"title": "Go?"})).await?;
    let approve =
        format!(r#"api PUT /inquiries/{approval} '{{"id": "{approval}", "response": {{"approved": true}} }}'"#);
    let work = format!(
        "{API}echo >started; until [ -e go ]; do sleep 0.05; done\n\
         (api GET /keys/lock; api GET /keys/lock?decrypt=true; api DELETE /keys/lock; {approve}) >work"
    );
    let undo = format!("{API}({approve}; api DELETE /keys/lock) >undo");
    let task = |cmd: &str| json!({"action": "core.local", "input": {"cmd": cmd, "cwd": site.path("")}});
    site.workflow("flow", json!({"tasks": {"work": task(&work), "undo": task(&undo)}, "finally": ["undo"]}))?;
    for line in ["pack install ./ops", "key set --encrypt lock mine", "rbac assign ana admin"] {
        site.st2(line)?;
    }
    let key = site.ana.post("/v1/apikeys", &json!({"user": "st2admin"})).await?;
    let flow = site.ana.run("ops.flow", json!({})).await?;
    file(&site, "started").await;
    let warnings = site.st2("user disable ana")?;
    site.write("go", "")?;
    assert_eq!(site.admin.finished(&flow, TEST_TIMEOUT).await["status"], "succeeded");
    let responses = file(&site, "work").await + &file(&site, "undo").await;
    let statuses = Vec::from_iter(responses.lines().filter_map(|line| line.rsplit(' ').next()));
    assert_eq!(statuses, ["200", "403", "403", "403", "403", "204"], "{responses}");
    assert_has(warnings, &format!("The API key {}, which ana made for st2admin", key["id"].as_str().unwrap()));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn other_actions_cannot_read_a_playbooks_secrets() -> Result<()> {
    if !nix::unistd::geteuid().is_root() {
        reference::skip(reference::Missing::Root);
        return Ok(());
    }
    // The usual installations are in a home directory, which another user can't enter.
    let ansible = tempfile::Builder::new().permissions(Permissions::from_mode(0o755)).tempdir()?;
    let install = "-m pip --python /usr/bin/python3 install --quiet --no-compile ansible-core==2.14.18 --target";
    let Some(tools) = Ansible::Debian12.path()? else { return Ok(()) };
    assert!(Command::new("python").env("PATH", tools).args(install.split(' ')).arg(ansible.path()).status()?.success());
    let path = format!("{}/bin:/usr/bin:/bin", ansible.path().display());
    let Some(site) = Site::start(&[("PATH", &path), ("SQUALL_SYSTEM__USER", "nobody")]).await? else { return Ok(()) };
    let wait = "echo $ANSIBLE_CALLBACK_PLUGINS >started; until [ -e go ]; do sleep 0.05; done";
    let tasks =
        json!([{"debug": {"msg": format!("{{{{ lookup('pipe', '{wait}') }}}}")}}, {"raw": "test {{ pin }} = 918273"}]);
    site.write("site.yml", json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]))?;
    let login = json!({
        "ansible_port": site.sshd.port, "ansible_user": site.sshd.user,
        "ansible_ssh_args": "-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null",
    });
    let input = json!({
        "playbook": site.path("site.yml"), "inventory": "127.0.0.1,", "extra_vars": login,
        "env": {"HOME": site.path(""), "PYTHONPATH": ansible.path()},
        "secret_vars": {"pin": "918273"}, "vault_password": "sesame", "node_ssh_settings": false,
        "private_key": std::fs::read_to_string(site.sshd.key())?,
    });
    let playbook = site.admin.run("core.playbook", input).await?;
    let plugins = file(&site, "started").await;
    let cmd =
        format!("for name in variables.json vault key; do cat {}/$name; done", plugins.split(':').next().unwrap());
    let spied = site.outcome(&site.admin, "core.local", json!({"cmd": cmd})).await?;
    site.write("go", "")?;
    assert_eq!(spied["stderr"].to_string().matches("Permission denied").count(), 3, "{spied}");
    let ended = site.admin.finished(&playbook, TEST_TIMEOUT).await;
    assert_eq!(ended["status"], "succeeded", "{}", ended["result"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn limited_token_of_an_administrator_has_only_its_permissions() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let permissions = "permissions: [own_keys, execution_view, action_execute, key_value_pair_list]\n";
    site.write("ops/pack.yaml", e2e::repo::manifest("ops", "1.0.0", permissions))?;
    site.action("take", "noop", "", json!({"pin": {"type": "string", "secret": true}}))?;
    site.action("call", "local-shell-cmd", "", json!({}))?;
    for line in ["pack install ./ops", "key set --encrypt pin hunter2", "rbac assign ana observer"] {
        site.st2(line)?;
    }
    let secret = site.admin.run("ops.take", json!({"pin": "hunter2"})).await?;
    let auth = "ST2_ACTION_API_URL=${ST2_ACTION_API_URL%/api/*}/auth/v1; api";
    let requests = [
        (format!("{auth} DELETE /users/ana/tokens"), "403"),
        (format!("{auth} DELETE /users/st2admin/tokens"), "403"),
        ("api GET /users/ana/sessions".to_owned(), "403"),
        (format!("api GET /executions/{secret}?show_secrets=true"), "200"),
        ("api GET /rbac/role_assignments?user=ana".to_owned(), "[] 200"),
        ("api GET /keys?limit=-1".to_owned(), "200"),
        ("api GET /keys?decrypt=true".to_owned(), "403"),
        (r#"api PUT /keys/ops.A:n '{"name": "ops.A:n", "value": "00", "encrypted": true}'"#.to_owned(), "403"),
        (r#"api POST /executions '{"action": "core.noop"}'"#.to_owned(), "201"),
        (r#"api POST /executions '{"action": "core.noop", "user": "ana"}'"#.to_owned(), "403"),
    ];
    let script = Vec::from_iter(requests.iter().map(|(request, _)| format!("({request})"))).join("\n");
    let cmd = format!("{API}{{\n{script}\n}} >{}", site.path("responses"));
    site.outcome(&site.admin, "ops.call", json!({"cmd": cmd})).await?;
    let responses = file(&site, "responses").await;
    assert_eq!(responses.lines().count(), requests.len(), "{responses}");
    for ((request, expected), response) in requests.iter().zip(responses.lines()) {
        assert!(response.ends_with(expected) && !response.contains("hunter2"), "{request}: {response}");
    }
    site.ana.get("/v1/user").await?;
    Ok(())
}

/// Installs the action `NAME.call`, which runs a command with a token that has only these permissions.
fn install_caller(site: &Site, name: &str, permissions: &str) -> Result<()> {
    let manifest = e2e::repo::manifest(name, "1.0.0", &format!("permissions: [{permissions}]\n"));
    site.write(&format!("{name}/pack.yaml"), manifest)?;
    site.write(&format!("{name}/actions/call.yaml"), json!({"name": "call", "runner_type": "local-shell-cmd"}))?;
    site.st2(&format!("pack install ./{name}")).map(drop)
}

/// Sends a request with the token of an administrator's run of `PACK.call`. Returns the response and its status.
async fn send(site: &Site, pack: &str, request: &str, body: Value) -> Result<(String, String)> {
    site.write("body", if body.is_null() { String::new() } else { body.to_string() })?;
    let cmd = format!(r#"{API}api {request} "$(cat {})""#, site.path("body"));
    let result = site.outcome(&site.admin, &format!("{pack}.call"), json!({"cmd": cmd})).await?;
    let (response, status) = result["stdout"].as_str().and_then(|text| text.rsplit_once(' ')).unwrap();
    Ok((response.to_owned(), status.to_owned()))
}

#[tokio::test(flavor = "multi_thread")]
async fn limited_token_leaves_the_maintenance_and_keys_of_others_alone() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    install_caller(&site, "ops", "host_maintain, key_value_pair_list, key_value_pair_set, key_value_pair_delete")?;
    install_caller(&site, "viewer", "key_value_pair_list, key_value_pair_view")?;
    for line in ["rbac assign ana admin", "host set web1 --address 127.0.0.1", "host set web2 --address 127.0.0.2"] {
        site.st2(line)?;
    }
    let (reason, key) = (json!({"reason": "disk"}), json!({"name": "own", "value": "hers", "scope": "user"}));
    for (path, body) in [("/v1/hosts/web1/maintenance", &reason), ("/v1/keys/own", &key)] {
        assert_has(site.ana.call(reqwest::Method::PUT, path, Some(body)).await?.text, "ana");
    }
    for (pack, request, body, expected) in [
        ("ops", "DELETE /hosts/web1/maintenance", Value::Null, "403"),
        ("ops", "PUT /hosts/web1/maintenance", reason.clone(), "403"),
        ("ops", "PUT /hosts/web2/maintenance", reason, "200"),
        ("ops", "DELETE /hosts/web2/maintenance", Value::Null, "200"),
        ("ops", "GET '/keys?scope=user&user=ana'", Value::Null, "403"),
        ("ops", "PUT '/keys/own?user=ana'", key.clone(), "403"),
        ("ops", "DELETE '/keys/own?scope=user&user=ana'", Value::Null, "403"),
        ("ops", "PUT '/keys/own?user=st2admin'", key, "200"),
        ("viewer", "GET '/keys?scope=user&user=ana'", Value::Null, "200"),
    ] {
        let (response, status) = send(&site, pack, request, body).await?;
        assert_eq!(status, expected, "{request}: {response}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn templates_of_a_limited_token_read_only_what_it_may() -> Result<()> {
    const SECRET: &str = "{{ st2kv.system.pin | decrypt_kv | reverse }}";
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    install_caller(&site, "runner", "action_execute, pool_use")?;
    install_caller(&site, "viewer", "action_execute, pool_use, key_value_pair_view")?;
    site.write("ops/config.schema.yaml", "{fixed: {type: string}, keyed: {type: string}, hidden: {secret: true}}")?;
    site.action("take", "noop", "", json!({"x": {"type": "string"}}))?;
    site.action("preset", "noop", "", json!({"x": {"type": "string", "default": SECRET}}))?;
    let notify = |message: String| json!({"on-complete": {"message": message, "routes": ["test"]}});
    let tell = json!({"name": "tell", "runner_type": "noop", "notify": notify(format!("tell {SECRET}"))});
    site.write("ops/actions/tell.yaml", tell)?;
    site.workflow("flow", one_task("ops.take", json!({"x": "<% ctx(x) %>"})))?;
    for line in ["pack install ./ops", "key set --encrypt pin hunter2", "key set plain 2retnuh"] {
        site.st2(line)?;
    }
    let config = json!({"fixed": "2retnuh", "keyed": "{{ st2kv.system.pin | decrypt_kv }}", "hidden": "hunter2"});
    assert_has(site.admin.call(reqwest::Method::PUT, "/v1/configs/ops", Some(&config)).await?.text, "keyed");
    let start = async |pack: &str, body: Value| -> Result<String> {
        let (response, _) = send(&site, pack, "POST /executions", body).await?;
        Ok(match serde_json::from_str::<Value>(&response)?["id"].as_str() {
            Some(id) => site.admin.finished(id, TEST_TIMEOUT).await.to_string(),
            None => response,
        })
    };
    let take = |x: &str| json!({"action": "ops.take", "parameters": {"x": x}});
    let stored = site.admin.get("/v1/keys/pin").await?["value"].take();
    let flow = json!({"action": "ops.flow", "parameters": {"x": "<% st2kv('system.plain') %>"}});
    for (body, readers) in [
        (take(SECRET), ["viewer"].as_slice()),
        (take("{{ st2kv.system.plain }}"), &["viewer"]),
        (take("{{ config_context.keyed | reverse }}"), &["viewer"]),
        (take("{{ config_context.fixed }}"), &["runner", "viewer"]),
        (take("{{ config_context.hidden | reverse }}"), &[]),
        (take(&format!("{{{{ {stored} | decrypt_kv | reverse }}}}")), &[]),
        (json!({"action": "core.noop", "pool": "{{ st2kv.system.plain }}"}), &["viewer"]),
        (json!({"action": "ops.preset"}), &["runner", "viewer"]),
        (flow, &[]),
    ] {
        for pack in ["runner", "viewer"] {
            let outcome = start(pack, body.clone()).await?;
            assert_eq!(outcome.contains("2retnuh"), readers.contains(&pack), "{pack}, {body}: {outcome}");
        }
    }
    assert_has(start("runner", take(SECRET)).await?, "key_value_pair_view");

    for pack in ["runner", "viewer"] {
        start(pack, json!({"action": "core.noop", "notify": notify(format!("{pack} {SECRET}"))})).await?;
    }
    start("runner", json!({"action": "ops.tell"})).await?;
    let notifications = || async {
        let found = site.admin.get("/v1/triggerinstances?trigger=core.st2.generic.notifytrigger").await.ok()?;
        let messages = found.as_array()?.iter().filter_map(|event| event["payload"]["message"].as_str());
        Some(BTreeSet::from_iter(messages.map(str::to_owned))).filter(|messages| messages.len() == 3)
    };
    let expected = [format!("runner {SECRET}"), "viewer 2retnuh".to_owned(), "tell 2retnuh".to_owned()];
    assert_eq!(eventually("all have notified", TEST_TIMEOUT, notifications).await, expected.into());
    Ok(())
}
