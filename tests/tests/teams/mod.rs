//! Two teams on a real node: `db`, whose members try things, and `zebra`, which they must not reach.

mod boundaries;
mod deployment;
mod every_route;
mod guidance;
mod nested_runs;
mod notifications;
mod schedules;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::{Api, Node, NodeOptions, binary, eventually};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::process::Command;

const DEADLINE: Duration = Duration::from_secs(60);
const MISSING_SSH_KEY: &str = "/nonexistent/ssh-key";

struct Teams {
    node: Node,
    admin: Api,
    /// Maintainer of `db`.
    ana: Api,
    /// Maintainer of `zebra`.
    zoe: Api,
}

impl Teams {
    async fn start() -> Result<Self> {
        let env = [
            ("SQUALL_RBAC__ENABLE", "true"),
            ("SQUALL_CONTENT__INDEX_URLS", "[]"),
            ("SQUALL_SSH__TEAMS", "[zebra]"),
            ("SQUALL_SSH__KEY_FILE", MISSING_SSH_KEY),
        ];
        let env = env.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let node = Node::start_with(NodeOptions { env }).await?;
        let team = |name: &str, maintainer: &str| {
            json!({
                "name": name, "packs": [name], "keys": [format!("{name}.*")], "webhooks": [format!("{name}/*")],
                "pools": [name], "maintainers": [maintainer], "operators": [format!("{name}_operator")],
            })
        };
        let files = json!({
            "assignments/st2admin.yaml": {"username": "st2admin", "roles": ["admin"]},
            "teams/db.yaml": team("db", "ana"),
            "teams/zebra.yaml": team("zebra", "zoe"),
        });
        write(&node.data_dir.join("rbac"), &files)?;
        let mut apply = Command::new(binary("squall"));
        let output =
            apply.args(["rbac", "apply", "--data-dir"]).arg(&node.data_dir).env_remove("ST2_API_URL").output().await?;
        ensure!(String::from_utf8_lossy(&output.stdout).contains("teams: 2 changed"), "{output:?}");

        node.set_users(&["st2admin", "ana", "zoe", "db_operator"])?;
        let login = |user| Api::login(&node.base, user, node.password());
        let (admin, ana, zoe) = (login("st2admin").await?, login("ana").await?, login("zoe").await?);
        Ok(Self { node, admin, ana, zoe })
    }

    async fn login(&self, user: &str) -> Result<Api> {
        Api::login(&self.node.base, user, self.node.password()).await
    }
}

/// Writes each member of an object to the file of its name.
fn write(root: &std::path::Path, files: &Value) -> Result<()> {
    for (name, content) in files.as_object().context("files by name")? {
        let path = root.join(name);
        std::fs::create_dir_all(path.parent().context("a folder")?)?;
        std::fs::write(path, content.as_str().map_or_else(|| content.to_string(), str::to_owned))?;
    }
    Ok(())
}

/// Runs `st2` in a directory with these files. Returns its output, which is the error if it fails.
async fn st2(api: &Api, arguments: &str, files: &Value) -> Result<String> {
    let dir = tempfile::tempdir()?;
    write(dir.path(), files)?;
    let mut command = Command::new(binary("st2"));
    command.env_clear().env("HOME", dir.path()).env("ST2_BASE_URL", &api.base).env("ST2_AUTH_TOKEN", &api.token);
    let running = command.current_dir(dir.path()).args(arguments.split(' ')).kill_on_drop(true).output();
    let output = tokio::time::timeout(DEADLINE, running).await??;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    ensure!(output.status.success(), "st2 {arguments}: {text}");
    Ok(text)
}

fn pack_manifest(name: &str, version: &str) -> Value {
    json!({"ref": name, "name": name, "description": "A pack.", "version": version, "author": "Somebody"})
}

/// Sends a request such as `PUT /keys/a`, and fails unless the response has the status.
async fn expect(api: &Api, status: u16, request: &str, body: Value) -> Result<Value> {
    let (method, path) = request.split_once(' ').context("a method and a path")?;
    let reply = api.call(method.parse::<Method>()?, &format!("/v1{path}"), (!body.is_null()).then_some(&body)).await?;
    ensure!(reply.status == status, "{request} {body}: {} {}", reply.status, reply.text);
    Ok(reply.json)
}

/// Waits until a list has an entry, and returns its id.
async fn first_id(api: &Api, path: &str) -> String {
    let first = || async { Some(api.get(&format!("/v1{path}")).await.ok()?[0]["id"].as_str()?.to_owned()) };
    eventually(path, DEADLINE, first).await
}
