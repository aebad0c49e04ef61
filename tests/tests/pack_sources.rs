//! Sources of packs, and packs that are rejected and change nothing.

/// The SSH server that the tests of the remote runners use, too.
#[allow(dead_code, clippy::unwrap_used)]
use std::collections::BTreeSet;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use e2e::file_server::{serve, serve_tls};
use e2e::repo::{Repo, echo_action, manifest, write};
use e2e::{Api, Node, NodeOptions};
use serde_json::{Value, json};
use test_support::{quick_or_full, sshd};

/// Creating a virtualenv is slow on a busy machine.
const TEST_TIMEOUT: Duration = Duration::from_secs(400);

/// Installs packs and returns the execution.
async fn install(api: &Api, packs: &[&str], more: Value) -> Result<Value> {
    let mut parameters = json!({"packs": packs});
    for (name, value) in more.as_object().into_iter().flatten() {
        parameters[name] = value.clone();
    }
    let id = api.run("packs.install", parameters).await?;
    Ok(api.finished(&id, TEST_TIMEOUT).await)
}

async fn installed(api: &Api, packs: &[&str]) -> Result<Value> {
    let done = install(api, packs, json!({})).await?;
    assert_eq!(done["status"], "succeeded", "{packs:?}: {}", done["result"]);
    Ok(done)
}

async fn said(api: &Api, action: &str) -> Result<Value> {
    let id = api.run(action, json!({})).await?;
    Ok(api.finished(&id, TEST_TIMEOUT).await["result"]["stdout"].clone())
}

#[tokio::test(flavor = "multi_thread")]
async fn from_everywhere() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let www = dir.path().join("www");
    let repo = Repo::pack(www.join("tools"), "tools", "1.0.0", "one")?;
    repo.git(&["tag", "v1.0.0"])?;
    let first = repo.git(&["rev-parse", "HEAD"])?;
    repo.write("actions/say.yaml", &echo_action("dev"))?;
    repo.git(&["checkout", "--quiet", "-b", "dev"])?;
    repo.commit("dev")?;
    repo.write("actions/say.yaml", &echo_action("feature"))?;
    repo.git(&["checkout", "--quiet", "-b", "feature/loud"])?;
    repo.commit("feature")?;
    repo.git(&["checkout", "--quiet", "main"])?;
    repo.write("actions/say.yaml", &echo_action("two"))?;
    repo.write("pack.yaml", &manifest("tools", "2.0.0", ""))?;
    repo.commit("two")?;
    repo.git(&["update-server-info"])?;
    let base = serve(www.clone())?;
    let index = json!({"packs": {
        "tools": {"name": "tools", "version": "1.0.0", "repo_url": format!("{base}/tools/.git")},
        "gone": {"name": "gone", "version": "1.0.0", "repo_url": format!("{base}/gone/.git")},
    }});
    std::fs::write(www.join("index.json"), index.to_string())?;
    let urls = json!(["file:///nowhere/index.json", format!("{base}/index.json")]).to_string();
    let own = nix::unistd::Group::from_gid(nix::unistd::getgid())?.context("a group")?;
    let env =
        vec![("SQUALL_CONTENT__INDEX_URLS".to_owned(), urls), ("SQUALL_CONTENT__PACK_GROUP".to_owned(), own.name)];
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;

    let file = repo.source();
    let http = format!("{base}/tools/.git");
    for (source, version, word) in [
        (file.clone(), "2.0.0", "two"),
        (format!("{file}=1.0.0"), "1.0.0", "one"),
        (format!("{file}=v1.0.0"), "1.0.0", "one"),
        (format!("{file}=dev"), "1.0.0", "dev"),
        (format!("{file}={first}"), "1.0.0", "one"),
        (http.clone(), "2.0.0", "two"),
        (format!("{http}=dev"), "1.0.0", "dev"),
        (format!("{http}=feature/loud"), "1.0.0", "feature"),
        ("tools".to_owned(), "1.0.0", "one"),
        ("tools=main".to_owned(), "2.0.0", "two"),
    ] {
        let done = installed(&api, &[&source]).await?;
        assert_eq!(done["result"]["output"]["packs_list"], json!(["tools"]), "{source}");
        assert_eq!(api.get("/v1/packs/tools").await?["version"], version, "{source}");
        assert_eq!(said(&api, "tools.say").await?, word, "{source}");
    }
    // The same commit gives the same revision, however often it is fetched; changes to its files are undone.
    installed(&api, &[&file]).await?;
    let actions = node.data_dir.join("packs/tools/actions");
    let mode = std::fs::metadata(&actions)?.permissions().mode();
    assert_eq!(mode & 0o2070, 0o2070, "it is the group's: {mode:o}");
    std::fs::write(actions.join("say.yaml"), echo_action("edited by hand"))?;
    installed(&api, &[&file]).await?;
    assert_eq!(said(&api, "tools.say").await?, "two");
    let before = api.get("/v1/packs/tools/nodes").await?;
    installed(&api, &[&format!("{file}=main")]).await?;
    let after = api.get("/v1/packs/tools/nodes").await?;
    assert_eq!(before["content"], after["content"]);
    assert_eq!(after["nodes"][0]["state"], "ready");
    assert_eq!(after["nodes"].as_array().map(Vec::len), Some(1));

    // A plain directory, and several packs at once, one of which can't be fetched.
    let plain = dir.path().join("plain");
    write(&plain, "pack.yaml", &manifest("plain", "1.0.0", ""))?;
    write(&plain, "actions/say.yaml", &echo_action("plain"))?;
    let plain = plain.display().to_string();
    let done = installed(&api, &[&plain, "gone", &format!("{file}=1.0.0"), "unheard_of"]).await?;
    let output = &done["result"]["output"];
    assert_eq!(output["packs_list"], json!(["plain", "tools"]));
    let warnings = output["warning_list"].to_string();
    assert!(warnings.contains("gone") && warnings.contains("No record of the \\\"unheard_of\\\" pack"), "{warnings}");
    assert_eq!(said(&api, "plain.say").await?, "plain");

    let unknown = install(&api, &[&format!("{file}=9.9.9")], json!({})).await?;
    assert_eq!(unknown["status"], "failed");
    let text = unknown["result"].to_string();
    assert!(text.contains("is not a valid version, hash, tag or branch") && text.contains("1.0.0"), "{text}");

    // Another revision of a single action, while the pack stays the same.
    let id = api.run("packs.uninstall", json!({"packs": ["tools", "plain"]})).await?;
    assert_eq!(api.finished(&id, TEST_TIMEOUT).await["status"], "succeeded");
    for pack in ["tools", "plain"] {
        assert!(api.get(&format!("/v1/packs/{pack}")).await.is_err());
        assert!(api.get(&format!("/v1/actions/{pack}.say")).await.is_err());
        assert!(std::fs::symlink_metadata(node.data_dir.join("packs").join(pack)).is_err());
    }
    for system in ["core", "packs", "linux", "chatops"] {
        let id = api.run("packs.uninstall", json!({"packs": [system]})).await?;
        assert_eq!(api.finished(&id, TEST_TIMEOUT).await["status"], "failed");
        assert_eq!(api.get(&format!("/v1/packs/{system}")).await?["ref"], system);
    }
    Ok(())
}

/// git runs the machine's `ssh`, with its settings and keys.
#[tokio::test(flavor = "multi_thread")]
async fn over_ssh() -> Result<()> {
    let Some(sshd) = sshd::Sshd::start() else { return Ok(()) };
    let dir = tempfile::tempdir()?;
    let repo = Repo::pack(dir.path().join("tools"), "tools", "1.0.0", "one")?;
    repo.git(&["checkout", "--quiet", "-b", "dev"])?;
    repo.write("actions/say.yaml", &echo_action("dev"))?;
    repo.commit("dev")?;
    repo.git(&["checkout", "--quiet", "main"])?;
    let (user, port) = (&sshd.user, sshd.port);
    let known = format!("[127.0.0.1]:{port} {}", std::fs::read_to_string(sshd.at("host.pub"))?);
    std::fs::write(sshd.at("known"), known)?;
    let config = format!(
        "Host packs.example\n  HostName 127.0.0.1\n  Port {port}\nHost *\n  IdentityFile {}\n  IdentitiesOnly yes\n  \
         UserKnownHostsFile {}\n  StrictHostKeyChecking yes\n",
        sshd.key().display(),
        sshd.at("known").display()
    );
    std::fs::write(sshd.at("client"), config)?;
    let ssh = format!("ssh -F {}", sshd.at("client").display());
    let node = Node::start_with(NodeOptions { env: vec![("GIT_SSH_COMMAND".to_owned(), ssh)] }).await?;
    let api = node.admin().await?;
    let path = repo.path.display();
    for (source, word) in [
        (format!("ssh://{user}@127.0.0.1:{port}{path}"), "one"),
        (format!("{user}@packs.example:{path}=dev"), "dev"),
        (format!("ssh://{user}@packs.example{path}=main"), "one"),
    ] {
        installed(&api, &[&source]).await?;
        assert_eq!(said(&api, "tools.say").await?, word, "{source}");
    }
    // Without an accepted key it fails, and doesn't wait for a password.
    std::fs::write(sshd.at("authorized"), "")?;
    let refused = install(&api, &[&format!("{user}@packs.example:{path}")], json!({})).await?;
    assert_eq!(refused["status"], "failed");
    assert!(refused["result"].to_string().contains("Permission denied"), "{}", refused["result"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn over_https_with_an_authority_of_ones_own_and_a_token() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let repo = Repo::pack(dir.path().join("tools"), "tools", "1.0.0", "one")?;
    repo.git(&["update-server-info"])?;
    let authority = dir.path().join("authority.pem");
    let base = serve_tls(dir.path().to_owned(), &authority)?;
    let node = Node::start().await?;
    let api = node.admin().await?;
    let source = format!("{}/tools/.git=main", base.replace("://", "://SECRET-TOKEN@"));
    let unknown = install(&api, &[&source], json!({})).await?;
    assert_eq!(unknown["status"], "failed");
    assert!(unknown["result"].to_string().contains("certificate"), "{}", unknown["result"]);

    let settings = json!({"proxy_ca_bundle_path": authority});
    api.call(reqwest::Method::PUT, "/v1/configs/packs", Some(&settings)).await?;
    let done = installed(&api, &[&source]).await?;
    assert_eq!(said(&api, "tools.say").await?, "one");
    // The user name for the login is not shown, and not distributed with the pack.
    let nodes = api.get("/v1/packs/tools/nodes").await?;
    let output = api.get_raw(&format!("/v1/executions/{}/output", done["id"].as_str().unwrap_or_default())).await?;
    let config = std::fs::read_to_string(node.data_dir.join("packs/tools/.git/config"))?;
    for (what, text) in [
        ("a failure", unknown.to_string()),
        ("the execution", done.to_string()),
        ("the nodes", nodes.to_string()),
        ("the output", output.text),
        ("the repository", config.clone()),
        ("the log", node.log()),
    ] {
        assert!(!text.contains("SECRET"), "{what}: {text}");
    }
    assert!(config.contains(&format!("url = {base}/tools/.git\n")), "{config}");
    let shown = format!("{}/tools/.git", base.replace("://", "://********@"));
    assert_eq!(nodes["source"], shown);
    assert_eq!(done["parameters"]["packs"], json!([format!("{shown}=main")]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_action_at_another_revision() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let repo = Repo::new(dir.path().join("ages"))?;
    repo.write("pack.yaml", &manifest("ages", "1.0.0", ""))?;
    repo.write("actions/word.yaml", "name: word\nrunner_type: local-shell-script\nentry_point: word.sh\n")?;
    repo.write("actions/word.sh", "#!/bin/sh\necho old\n")?;
    repo.write("actions/calc.yaml", "name: calc\nrunner_type: python-script\nentry_point: calc.py\n")?;
    let python = "from st2common.runners.base_action import Action\nfrom words import WORD\n\n\n\
                  class Calc(Action):\n    def run(self):\n        return WORD\n";
    repo.write("actions/calc.py", python)?;
    repo.write("actions/lib/__init__.py", "")?;
    repo.write("actions/lib/words.py", "WORD = 'old'\n")?;
    repo.commit("one")?;
    repo.git(&["tag", "v1.0.0"])?;
    let first = repo.git(&["rev-parse", "--short", "HEAD"])?;
    repo.write("actions/word.sh", "#!/bin/sh\necho new\n")?;
    repo.write("actions/lib/words.py", "WORD = 'new'\n")?;
    repo.commit("two")?;
    let node = Node::start().await?;
    let api = node.admin().await?;
    installed(&api, &[&repo.source()]).await?;
    for (version, word) in
        [(None, "new"), (Some("v1.0.0"), "old"), (Some(first.as_str()), "old"), (Some("main"), "new")]
    {
        for (action, pointer) in [("ages.word", "/result/stdout"), ("ages.calc", "/result/result")] {
            let parameters = version.map_or(json!({}), |version| json!({"content_version": version}));
            let id = api.run(action, parameters).await?;
            let execution = api.finished(&id, TEST_TIMEOUT).await;
            assert_eq!(
                execution.pointer(pointer),
                Some(&json!(word)),
                "{action} at {version:?}: {}",
                execution["result"]
            );
        }
    }
    for version in ["no-such", "--help", "HEAD; id"] {
        let id = api.run("ages.word", json!({"content_version": version})).await?;
        let execution = api.finished(&id, TEST_TIMEOUT).await;
        let text = execution["result"].to_string();
        assert_eq!(execution["status"], "failed", "{text}");
        assert!(
            text.contains("Failed to create git worktree for pack") && text.contains("Invalid content_version"),
            "{text}"
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn dependencies_come_first_and_conflicts_are_told() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let base = Repo::pack(dir.path().join("stackstorm-base"), "base", "1.0.0", "base")?;
    base.git(&["tag", "v1.0.0"])?;
    base.write("pack.yaml", &manifest("base", "1.1.0", ""))?;
    base.commit("more")?;
    base.git(&["tag", "v1.1.0"])?;
    let middle = Repo::pack(dir.path().join("middle"), "middle", "1.0.0", "middle")?;
    middle.write("pack.yaml", &manifest("middle", "1.0.0", &format!("dependencies: ['{}=1.0.0']\n", base.source())))?;
    middle.commit("needs")?;
    let top = Repo::pack(dir.path().join("top"), "top", "1.0.0", "top")?;
    let needs = format!("dependencies: [core, '{}']\n", middle.source());
    top.write("pack.yaml", &manifest("top", "1.0.0", &needs))?;
    // Its rule needs a trigger type from a pack on which it depends.
    top.write("rules/r.yaml", "name: r\nenabled: true\ntrigger: {type: base.happened}\naction: {ref: top.say}\n")?;
    top.commit("needs")?;
    base.git(&["checkout", "--quiet", "v1.0.0"])?;
    base.write("triggers/happened.yaml", "name: happened\npayload_schema: {type: object}\n")?;
    base.commit("trigger")?;
    base.git(&["tag", "--force", "v1.0.0"])?;
    let node = Node::start().await?;
    let api = node.admin().await?;
    let alone = install(&api, &[&top.source()], json!({"skip_dependencies": true})).await?;
    println!("without what it depends on: {} {}", alone["status"], alone["result"]);
    let done = installed(&api, &[&top.source()]).await?;
    let list: BTreeSet<&str> =
        done["result"]["output"]["packs_list"].as_array().context("a list")?.iter().filter_map(Value::as_str).collect();
    assert_eq!(list, BTreeSet::from(["base", "middle", "top"]), "{}", done["result"]);
    assert_eq!(api.get("/v1/packs/base").await?["version"], "1.0.0");
    let other = Repo::pack(dir.path().join("other"), "other", "1.0.0", "other")?;
    other.write("pack.yaml", &manifest("other", "1.0.0", &format!("dependencies: ['{}=1.1.0']\n", base.source())))?;
    other.commit("needs")?;
    let conflict = install(&api, &[&other.source()], json!({})).await?;
    assert_eq!(conflict["status"], "failed");
    assert!(conflict["result"].to_string().contains("version 1.0.0 is installed"), "{}", conflict["result"]);
    assert!(api.get("/v1/packs/other").await.is_err());
    assert_eq!(api.get("/v1/packs/base").await?["version"], "1.0.0");
    Ok(())
}

/// Returns everything that an installation could change.
async fn everything(api: &Api, node: &Node) -> Result<Value> {
    let mut found = json!({});
    for path in ["packs", "actions", "rules", "sensortypes", "triggertypes", "actionalias", "policies", "configs"] {
        found[path] = api.get(&format!("/v1/{path}?limit=-1")).await?;
    }
    for below in ["packs", "packs/.content", "virtualenvs", "virtualenvs/.envs"] {
        let entries = std::fs::read_dir(node.data_dir.join(below)).into_iter().flatten().flatten();
        let names = entries.map(|entry| {
            let target = std::fs::read_link(entry.path()).map(|target| target.display().to_string());
            format!("{} {}", entry.file_name().to_string_lossy(), target.unwrap_or_default())
        });
        // Staged packs are removed in the background.
        let names: BTreeSet<String> =
            names.filter(|name| ![".staging", ".envs"].iter().any(|own| name.starts_with(own))).collect();
        found[format!("below {below}")] = json!(names);
    }
    Ok(found)
}

/// Creates a pack in this directory that must be rejected.
type Make = fn(&Path) -> Result<()>;

#[tokio::test(flavor = "multi_thread")]
async fn rejected_install_changes_nothing() -> Result<()> {
    let hostile: &[(&str, Make, &str)] = &[
        ("no manifest", |_| Ok(()), "missing the manifest"),
        (
            "a ref that leads elsewhere",
            |p| write(p, "pack.yaml", &manifest("../evil", "1.0.0", "")),
            "is not a valid pack ref",
        ),
        ("a system pack's ref", |p| write(p, "pack.yaml", &manifest("core", "9.0.0", "")), "system pack"),
        ("no version", |p| write(p, "pack.yaml", &manifest("bad", "1.0", "")), "semver"),
        ("a broken action", |p| write(p, "actions/a.yaml", "name: a\nrunner_type: no-such\n"), "no-such"),
        ("a key that isn't known", |p| write(p, "rules/a.yaml", "name: a\nno_such_key: 1\n"), "no_such_key"),
        ("broken YAML", |p| write(p, "actions/a.yaml", "name: [\n"), "a.yaml"),
        ("a YAML bomb", |p| write(p, "actions/a.yaml", &bomb()), "aliases"),
        ("deep YAML", |p| write(p, "actions/a.yaml", &format!("name: {}", "[".repeat(100_000))), "a.yaml"),
        (
            "an object of YAML's",
            |p| write(p, "actions/a.yaml", "name: !!python/object/apply:os.system [id]\n"),
            "a.yaml",
        ),
        ("a link to elsewhere", |p| Ok(symlink("/etc/passwd", p.join("leak"))?), "points outside the pack"),
        (
            "a manifest elsewhere",
            |p| {
                std::fs::remove_file(p.join("pack.yaml"))?;
                Ok(symlink("../../../../etc/hostname", p.join("pack.yaml"))?)
            },
            "points outside the pack",
        ),
        ("a file that fills the disk", |p| Ok(std::fs::File::create(p.join("big"))?.set_len(1 << 40)?), "bytes"),
        ("directories without end", |p| Ok(std::fs::create_dir_all(p.join("a/".repeat(60)))?), "nested deeper"),
        ("a pipe", |p| Ok(nix::unistd::mkfifo(&p.join("pipe"), nix::sys::stat::Mode::S_IRWXU)?), "not a file"),
        (
            "for another StackStorm",
            |p| write(p, "pack.yaml", &manifest("bad", "1.0.0", "stackstorm_version: '>=9.0.0'\n")),
            "requires StackStorm",
        ),
        ("requirements that aren't there", |p| write(p, "requirements.txt", "./no-such-package\n"), "requirements"),
    ];
    let dir = tempfile::tempdir()?;
    // uv rejects the requirements at once, and pip after many seconds.
    let with_uv = e2e::wheels::offline_pip_variables(&dir.path().join("wheels")).await?;
    let node = Node::start_with(NodeOptions { env: quick_or_full(with_uv, Vec::new()) }).await?;
    let api = node.admin().await?;
    let good = Repo::pack(dir.path().join("good"), "bad", "0.1.0", "kept")?;
    for is_there in [false, true] {
        if is_there {
            installed(&api, &[&good.source()]).await?;
        }
        let before = everything(&api, &node).await?;
        for (number, (name, make, expected)) in hostile.iter().enumerate() {
            let pack = dir.path().join(format!("{is_there}-{number}"));
            if *name != "no manifest" {
                write(&pack, "pack.yaml", &manifest("bad", "1.0.0", ""))?;
            } else {
                std::fs::create_dir_all(&pack)?;
            }
            make(&pack)?;
            let done = install(&api, &[&pack.display().to_string()], json!({})).await?;
            let text = done["result"].to_string();
            assert_eq!(done["status"], "failed", "{name}: {text}");
            assert!(text.contains(expected), "{name}: {text}");
            let now = everything(&api, &node).await?;
            for (what, before) in before.as_object().context("an object")? {
                assert_eq!(now.get(what), Some(before), "{name}: {what}");
            }
        }
    }
    assert_eq!(said(&api, "bad.say").await?, "kept");
    // Small to fetch but large to write: 300 MB of zeros.
    let bomb = Repo::pack(dir.path().join("bomb"), "bomb", "1.0.0", "boom")?;
    std::fs::File::create(bomb.path.join("zeros"))?.set_len(300 << 20)?;
    bomb.git(&["-c", "core.compression=1", "add", "-A"])?;
    bomb.commit("zeros")?;
    let done = install(&api, &[&bomb.source()], json!({})).await?;
    assert!(done["result"].to_string().contains("more than 268435456 bytes"), "{}", done["result"]);
    assert!(api.get("/v1/packs/bomb").await.is_err());
    Ok(())
}

/// Returns a small text that expands to a billion words.
fn bomb() -> String {
    let mut text = "name: a\nrunner_type: noop\na: &a [x, x, x, x, x, x, x, x, x, x]\n".to_owned();
    for (one, two) in "abcdefgh".chars().zip("bcdefghi".chars()) {
        let items = vec![format!("*{one}"); 10].join(", ");
        text.push_str(&format!("{two}: &{two} [{items}]\n"));
    }
    text
}
