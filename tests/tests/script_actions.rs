//! Actions that are made from scripts, through the API and with `squall pack add`.

use std::path::Path;
use std::process::Command;

use anyhow::Result;
use e2e::{Api, Node, NodeOptions, binary, repo};
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;
use test_support::sshd::Sshd;

const TEXTS: [&str; 3] = [
    "it's \"a\" $(id) `id` $HOME; * \\n C:\\temp\r\nZoë 日本 😀\n",
    "-n {{ 6 * 7 }} {{ missing }} {% if %} <% 1 %>",
    "${secret:file:a}",
];

/// These print their variables and arguments in hexadecimal, which no mask hides.
const SHELL: &str = "\u{feff}set -u\r\nprintf x\r\n\
    printf '%s|' \"$TEXT\" \"$TOKEN\" \"$STORED\" \"$UNSET\" \"$FLAG\" \"$@\" | od -An -v -tx1 | tr -d ' \\n'";
const PYTHON: &str = "import csv, os, sys\r\ncsv.reader\r\n\
    values = [os.environ[name] for name in 'TEXT TOKEN STORED UNSET FLAG'.split()] + sys.argv[1:]\r\n\
    print('x' + os.fsencode('|'.join(values) + '|').hex())";

fn squall(directory: &Path, arguments: &str, code: i32) -> Result<String> {
    let output = Command::new(binary("squall")).args(arguments.split(' ')).current_dir(directory).output()?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    assert_eq!(output.status.code(), Some(code), "{arguments}: {text}");
    Ok(text)
}

async fn with_pack(node: &Node) -> Result<Api> {
    let api = node.admin().await?;
    api.post("/v1/packs", &json!({"ref": "ops", "edition": 2})).await?;
    Ok(api)
}

async fn stdout(api: &Api, id: &str) -> String {
    let done = api.finished(id, TEST_TIMEOUT).await;
    assert_eq!(done["status"], "succeeded", "{}", done["result"]);
    let mut results = done["result"].as_object().unwrap().values().chain([&done["result"]]);
    results.find_map(|result| result["stdout"].as_str()).unwrap().to_owned()
}

async fn check_values(node: &Node, api: &Api, remote: Value, key: &str) -> Result<()> {
    let parameters = json!([
        {"name": "text"}, {"name": "token", "type": "secret"}, {"name": "stored", "type": "secret", "setting": "stored"},
        {"name": "unset"}, {"name": "flag", "type": "boolean"}, {"name": "long", "passed_as": "--long-one"},
        {"name": "first", "passed_as": "$1"}, {"name": "count", "type": "integer", "default": "0", "passed_as": "$2"},
    ]);
    for (name, script) in [("shell", SHELL), ("csv", PYTHON)] {
        let body = json!({"pack": "ops", "name": name, "script": script, "parameters": parameters, "remote": remote});
        let action = api.post("/v1/actions/scripts", &body).await?;
        assert_eq!(action["parameters"]["timeout"]["default"], 3600);
        let config = json!({"stored": TEXTS[0], "ssh_key": key});
        assert_eq!(api.call(Method::PUT, "/v1/configs/ops", Some(&config)).await?.json["values"]["stored"], "********");
        let reference = format!("ops.{name}");
        for text in TEXTS {
            let given = json!({"text": text, "token": format!("{text}!"), "long": text, "first": text});
            let expected = format!("{text}|{text}!|{}||false|--long-one={text}|{text}|0|", TEXTS[0]);
            let expected = format!("x{}", Vec::from_iter(expected.bytes().map(|byte| format!("{byte:02x}"))).concat());
            let id = api.run(&reference, given).await?;
            assert_eq!(stdout(api, &id).await, expected, "{name}: {text}");
            let again = api.post(&format!("/v1/executions/{id}/re_run"), &json!({})).await?;
            assert_eq!(stdout(api, again["id"].as_str().unwrap()).await, expected, "{name}: {text}");
        }
        for given in [json!({"env": {"A": "1"}}), json!({"sudo": true}), json!({"cwd": "/"}), json!({"hosts": "a"})] {
            assert!(api.run(&reference, given.clone()).await.is_err(), "{given}");
        }
        assert_eq!(api.get(&format!("/v1/actions/{reference}/script")).await?["remote"], remote);
    }
    squall(&node.data_dir, "pack validate --strict packs/ops", 0).map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn values_reach_scripts_on_the_node_unchanged() -> Result<()> {
    let node = Node::start().await?;
    check_values(&node, &with_pack(&node).await?, Value::Null, "").await
}

#[tokio::test(flavor = "multi_thread")]
async fn values_reach_scripts_on_hosts_unchanged() -> Result<()> {
    let Some(sshd) = Sshd::start() else { return Ok(()) };
    let env = vec![("SQUALL_SSH__KNOWN_HOSTS".to_owned(), sshd.at("known_hosts").display().to_string())];
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = with_pack(&node).await?;
    let host = format!("{}@127.0.0.1:{}", sshd.user, sshd.port);
    check_values(&node, &api, json!({"hosts": [host], "key_setting": "ssh_key"}), &std::fs::read_to_string(sshd.key())?)
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn saving_again_loses_nobodys_changes() -> Result<()> {
    let node = Node::start().await?;
    let api = with_pack(&node).await?;
    let (path, actions) = ("/v1/actions/ops.on/script", node.data_dir.join("packs/ops/actions"));
    let mut body = json!({"pack": "ops", "name": "on", "title": "Zoë: \"#1\"", "script": "print('a'"});
    let preview = api.post("/v1/actions/scripts/preview", &body).await?;
    assert!(preview["warnings"][0]["message"].as_str().unwrap().contains("can't compile"), "{preview}");
    let created = api.call(Method::POST, "/v1/actions/scripts", Some(&body)).await?;
    let twice = api.call(Method::POST, "/v1/actions/scripts", Some(&body)).await?;
    assert_eq!((created.status, twice.status, &twice.json["field"]), (201, 409, &json!("name")));

    body["script"] = "echo fixed".into();
    let version = [("If-Match", created.headers["etag"].to_str()?)];
    for status in [200, 412] {
        assert_eq!(api.call_with_headers(Method::PUT, path, &version, Some(&body)).await?.status, status);
    }
    assert_eq!(stdout(&api, &api.run("ops.on", json!({})).await?).await, "fixed");
    assert!(!actions.join("on_script.py").exists());

    let commented = std::fs::read_to_string(actions.join("on.yaml"))? + "# Ask Ana first.\n";
    api.call(Method::PUT, "/v1/packs/ops/files", Some(&json!({"files": {"actions/on.yaml": commented}}))).await?;
    assert!(api.call(Method::PUT, path, Some(&body)).await?.text.contains("by hand"));

    let wrong = json!({"pack": "ops", "name": "../a", "script": " ", "timeout": "60", "remote": {"hosts": ["a b"]}, "parameters": [
        {"name": "password"}, {"name": "path"}, {"name": "a", "type": "integer", "default": "1.5", "passed_as": "$2"},
        {"name": "a", "type": "secret", "default": "x", "passed_as": "--a"},
    ]});
    let preview = api.post("/v1/actions/scripts/preview", &wrong).await?;
    let fields = preview["errors"].as_array().unwrap().iter().map(|error| error["field"].as_str().unwrap());
    assert_eq!(
        Vec::from_iter(fields).join(" ").replace("parameters.", ""),
        "script name 0.name 1.passed_as 2.default 3.name 3.default 3.passed_as 2.passed_as timeout remote.hosts"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn plain_script_under_python_script_is_reported_when_saved() -> Result<()> {
    let node = Node::start().await?;
    let api = with_pack(&node).await?;
    let script = "import sys\nclass Failed(Exception):\n    pass\nsys.exit(0)\n";
    let mut action = json!({"pack": "ops", "name": "purge", "runner_type": "python-script", "entry_point": "purge.py"});
    for files in [
        json!({"actions/purge.yaml": action.to_string(), "actions/purge.py": script}),
        json!({"actions/purge.py": "print(1)"}),
    ] {
        let saved = api.call(Method::PUT, "/v1/packs/ops/files", Some(&json!({"files": files}))).await?;
        assert!(saved.json["warnings"].to_string().contains("missing-class"), "{}", saved.text);
    }
    action["name"] = "other".into();
    let created = api.call(Method::POST, "/v1/actions", Some(&action)).await?;
    assert!(created.headers["x-squall-warnings"].to_str()?.contains("missing-class"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn pack_add_creates_a_pack_and_overwrites_nothing() -> Result<()> {
    let (node, folder) = (Node::start().await?, tempfile::tempdir()?);
    let (api, root, pack) = (node.admin().await?, folder.path(), node.data_dir.join("packs/ops"));
    repo::write(root, "Clean-Up.sh", "\r\n#!/bin/sh\r\ngetopts d: _\r\necho \"$SITE $OPTARG\"\r\n")?;
    assert!(squall(root, "pack add Clean-Up.sh", 1)?.contains("--pack DIR"));
    let add = format!("pack add Clean-Up.sh --pack {} -p site -p days:integer=7 --pass days=-d", pack.display());
    assert!(squall(root, &format!("{add} -p timeout"), 1)?.contains("--param timeout: "));
    assert!(!pack.exists());
    assert!(squall(root, &format!("{add} -p unused="), 0)?.contains("doesn't mention $UNUSED"));
    assert!(squall(root, &add, 1)?.contains("--force"));
    squall(root, &format!("{add} --force --choices site=no,se"), 0)?;
    squall(root, &format!("{add} --name there --remote -p list:file --key-setting ssh_key"), 0)?;
    squall(&pack, "pack validate --strict", 0)?;
    api.post("/v1/packs/register", &json!({"packs": ["ops"], "fail_on_failure": true})).await?;
    assert_eq!(stdout(&api, &api.run("ops.clean_up", json!({"site": "no"})).await?).await, "no 7");
    assert_eq!(api.get("/v1/actions/ops.clean_up/script").await?["parameters"][1]["passed_as"], "-d");
    Ok(())
}

/// Creates `ops.backup` with a schedule, a share for ana, and her as its approver.
async fn offer_backup(node: &Node) -> Result<(Api, Value)> {
    let api = with_pack(node).await?;
    let body =
        json!({"pack": "ops", "name": "backup", "script": "true", "parameters": [{"name": "pin", "type": "secret"}]});
    api.post("/v1/actions/scripts", &body).await?;
    let timer = json!({"type": "core.st2.IntervalTimer", "parameters": {"unit": "days", "delta": 1}});
    let call = json!({"ref": "ops.backup", "parameters": {"pin": "hunter2"}});
    let rule = json!({"pack": "ops", "name": "daily", "enabled": true, "trigger": timer, "action": call});
    api.post("/v1/rules", &rule).await?;
    let policy = json!({
        "name": "ask", "policy_type": "action.approval", "resource_ref": "ops.backup", "parameters": {"users": ["ana"]},
    });
    let files = json!({"files": {"policies/ask.yaml": policy.to_string()}});
    assert_eq!(api.call(Method::PUT, "/v1/packs/ops/files", Some(&files)).await?.status, 200);
    api.post("/v1/users", &json!({"name": "ana"})).await?;
    api.post("/v1/rbac/shares/ops.backup", &json!({"user": "ana"})).await?;
    Ok((api, body))
}

/// Sends a request that must succeed, and returns the warnings in its response's header.
async fn warnings(api: &Api, method: Method, path: &str, body: &Value) -> Result<String> {
    let response = api.call(method, path, Some(body)).await?;
    assert!(response.status < 300, "{}", response.text);
    Ok(response.headers.get("x-squall-warnings").map_or("", |lines| lines.to_str().unwrap()).to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_name_the_schedules_and_approvals_that_they_break() -> Result<()> {
    let node = Node::start().await?;
    let (api, mut body) = offer_backup(&node).await?;
    let path = "/v1/actions/ops.backup/script";
    assert_eq!(warnings(&api, Method::PUT, path, &body).await?, "");
    for (parameter, reason) in [
        (json!({"name": "pw", "required": true}), "there is no parameter pin; pw is required"),
        (json!({"name": "pin", "type": "integer"}), "the value of pin is invalid"),
    ] {
        body["parameters"][0] = parameter;
        let expected = json!([format!("The rule ops.daily can't run ops.backup until you edit it: {reason}.")]);
        assert_eq!(warnings(&api, Method::PUT, path, &body).await?, expected.to_string());
    }
    let disabled = warnings(&api, Method::PUT, "/v1/users/ana/account", &json!({"enabled": false})).await?;
    assert!(disabled.contains("Nobody can approve runs of ops.backup"), "{disabled}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn removing_an_action_ends_its_shares_and_names_what_refers_to_it() -> Result<()> {
    let node = Node::start().await?;
    let (api, body) = offer_backup(&node).await?;
    let (names, unshared) = ("rule ops.daily, policy ops.ask", "no longer shared with: ana");
    let is_shared = async || api.get("/v1/rbac/role_assignments").await.unwrap().to_string().contains("shared:");
    let share = async |name: &str| api.post(&format!("/v1/rbac/shares/ops.{name}"), &json!({"user": "ana"})).await;
    assert!(is_shared().await);
    let deleted = warnings(&api, Method::DELETE, "/v1/actions/ops.backup", &json!({"remove_files": true})).await?;
    assert!(deleted.contains(names) && deleted.contains(unshared), "{deleted}");
    assert!(warnings(&api, Method::POST, "/v1/actions/scripts", &body).await?.contains(names));
    assert!(!is_shared().await);

    share("backup").await?;
    let file = node.data_dir.join("packs/ops/actions/backup.yaml");
    std::fs::write(&file, std::fs::read_to_string(&file)?.replace("name: backup", "name: second"))?;
    let renamed = api.post("/v1/packs/register?changes=true", &json!({"packs": ["ops"]})).await?.to_string();
    for part in ["ops.second replaces ops.backup", "resource_ref: ops.ask", unshared] {
        assert!(renamed.contains(part), "{renamed}");
    }
    assert!(!is_shared().await);

    share("second").await?;
    let third = json!({"pack": "ops", "name": "third", "runner_type": "noop"});
    assert!(warnings(&api, Method::PUT, "/v1/actions/ops.second", &third).await?.contains(unshared));
    assert!(!is_shared().await);

    api.post("/v1/actions", &json!({"pack": "ops", "name": "fourth", "runner_type": "noop"})).await?;
    share("third").await?;
    share("fourth").await?;
    api.finished(&api.run("packs.unload", json!({"packs": ["ops"]})).await?, TEST_TIMEOUT).await;
    assert!(!is_shared().await);
    Ok(())
}
