//! `st2 apply` with a real node and a Git repository.

use std::process::Command;

use anyhow::Result;
use e2e::repo::{Repo, manifest, write};
use e2e::{Api, Node, binary};
use reqwest::Method;
use serde_json::json;

const RULE: &str = "name: order\nenabled: true\ntrigger: {type: core.st2.webhook, parameters: {url: order}}\n\
                    action: {ref: core.noop}\n";

const SETTINGS: &str = "
configs: {shop: {token: '{{ st2kv.system.token }}'}}
keys: {region: eu, adopted: 2}
roles: [{name: clerk, permission_grants: [{resource_uid: 'pack:shop', permission_types: [action_execute]}]}]
assignments: {ana: [clerk]}
mappings: {sales: [clerk]}
";

struct Project {
    api: Api,
    dir: tempfile::TempDir,
}

impl Project {
    /// Applies the manifest, and checks the exit code and parts of the output.
    #[track_caller]
    fn apply(&self, manifest: &str, options: &[&str], code: i32, expected: &[&str]) {
        write(self.dir.path(), "squall.yaml", manifest).unwrap();
        let mut command = self.api.st2(self.dir.path());
        command.args(["apply", "-f"]).arg(self.dir.path().join("squall.yaml"));
        let output = command.args(options).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{text}");
        assert!(expected.iter().all(|part| text.contains(part)) && !text.contains("hunter2"), "{expected:?}\n{text}");
    }

    async fn exists(&self, path: &str) -> Result<bool> {
        Ok(self.api.call(Method::GET, path, None).await?.status == 200)
    }

    async fn put(&self, path: &str, body: serde_json::Value) -> Result<()> {
        let reply = self.api.call(Method::PUT, path, Some(&body)).await?;
        assert_eq!(reply.status, 200, "{}", reply.text);
        Ok(())
    }
}

// `st2` blocks this thread, so another one has to notice when the node closes an idle connection.
#[tokio::test(flavor = "multi_thread")]
async fn manifest_is_planned_applied_repaired_and_pruned() -> Result<()> {
    let node = Node::start().await?;
    let project = Project { api: node.admin().await?, dir: tempfile::tempdir()? };
    let (api, root) = (&project.api, project.dir.path());
    let tools = Repo::pack(root.join("tools"), "tools", "1.0.0", "one")?;
    tools.git(&["tag", "stable"])?;
    tools.write("pack.yaml", &manifest("tools", "2.0.0", ""))?;
    tools.commit("next")?;
    write(root, "shop/pack.yaml", &manifest("shop", "1.0.0", ""))?;
    write(root, "shop/rules/order.yaml", RULE)?;
    write(root, "shop/README.md", "from git")?;
    write(root, "shop/config.schema.yaml", "token: {type: string, secret: true, required: true}\nsize: {default: 3}")?;
    let full = format!("packs: [{{source: ./shop}}, {{source: '{}', version: stable}}]{SETTINGS}", tools.source());
    project.put("/v1/keys/adopted", json!({"name": "adopted", "value": "1"})).await?;

    // Neither a plan nor a mistake changes anything.
    project.apply(&full, &["--dry-run"], 0, &["+ pack shop", "~ key adopted", "\"token\", which doesn't exist"]);
    project.apply(&full, &[], 1, &["7 to add, 1 to change", "--yes"]);
    project.apply(&full.replace("{{ st2kv.system.token }}", "hunter2"), &["--yes"], 1, &["shop.token is a secret"]);
    project.apply(&full.replace("ana: [clerk]", "ana: [clark]"), &["--yes"], 1, &["\"clark\" doesn't exist"]);
    let huge = "n".repeat(10_000);
    for manifest in ["hosts: {? NAME : {}}", "configs: {? -NAME : {}}", "? NAME\n: 1"] {
        project.apply(&manifest.replace("NAME", &huge), &["--yes"], 1, &["n…n"]);
    }
    project.apply("packs: [{source: ./shop}, {source: ./shop}]", &["--yes"], 1, &["twice"]);
    project.apply(&full.replace("pack:shop", "pack:shpo"), &["--dry-run"], 0, &["clerk has a grant on pack:shpo"]);
    let misleading = "roles: [{name: r, permission_grants: [{permission_types: [inquiry_view]}, \
                      {resource_uid: 'action:core:*', permission_types: [action_view]}]}]";
    project.apply(misleading, &["--dry-run"], 0, &["no wildcards", "also permits responding"]);
    let plain = format!("packs: [{{source: '{}/shop', version: v9}}]", root.display());
    project.apply(&plain, &["--yes"], 1, &["packs[0]", "isn't a Git repository"]);
    assert!(!project.exists("/v1/packs/shop").await? && !project.exists("/v1/keys/region").await?);

    project.apply(&full, &["--yes"], 0, &["Applied: 7 added"]);
    assert_eq!(api.get("/v1/packs/tools").await?["version"], "1.0.0");
    assert_eq!(api.get("/v1/rbac/role_assignments?user=ana").await?[0]["role"], "clerk");
    api.post("/v1/packs/register", &json!({"packs": ["shop"]})).await?;
    let revisions = api.get("/v1/packs/shop/revisions").await?;
    project.apply(&full, &["--prune"], 0, &["No changes."]);
    assert_eq!(api.get("/v1/packs/shop/revisions").await?, revisions);

    // The registration has stored the default of `size`, which isn't a difference.
    project.apply(
        &full.replace("system.token", "system.other"),
        &["--dry-run"],
        0,
        &["config shop\n      token: changed"],
    );

    // Drift is repaired, but what an operator has disabled stays so until its value changes.
    let mut rule = api.get("/v1/rules/shop.order").await?;
    rule["enabled"] = false.into();
    project.put(&format!("/v1/rules/{}", rule["id"].as_str().unwrap()), rule.clone()).await?;
    project.put("/v1/keys/region", json!({"name": "region", "value": "us"})).await?;
    project.put("/v1/packs/shop/files", json!({"files": {"README.md": "edited"}})).await?;
    write(root, "shop/rules/order.yaml", &format!("{RULE}description: new\n"))?;
    project.apply(&full, &["--yes"], 0, &["key region was changed outside", "README.md was changed", "stays disabled"]);
    let rule = api.get("/v1/rules/shop.order").await?;
    assert_eq!((&rule["enabled"], &rule["description"]), (&json!(false), &json!("new")));
    assert_eq!(api.get("/v1/keys/region").await?["value"], "eu");
    project.apply(&full, &["--yes"], 0, &["No changes.", "stays disabled"]);
    api.post("/v1/packs/register", &json!({"packs": ["shop"], "keep_disabled": true})).await?;
    assert_eq!(api.get("/v1/rules/shop.order").await?["enabled"], false);
    project.put("/v1/packs/shop/files", json!({"files": {"README.md": "exported"}})).await?;
    write(root, "shop/README.md", "exported")?;
    project.apply(&full, &["--yes"], 0, &["README.md: the source now has its edit"]);
    assert_eq!(api.get("/v1/packs/shop/drift").await?, json!([]));
    let enabling = format!("{full}overrides: {{shop: {{rules: {{exceptions: {{order: {{enabled: true}}}}}}}}}}");
    project.apply(&enabling, &["--yes"], 0, &["+ overrides shop"]);
    assert_eq!(api.get("/v1/rules/shop.order").await?["enabled"], true);

    // Pruning spares what people and other manifests have created.
    api.post("/v1/actions", &json!({"pack": "tools", "name": "mine", "runner_type": "noop"})).await?;
    project.apply("packs: []", &["--yes", "--prune"], 1, &["the manifest is empty"]);
    project.apply("{name: other, keys: {theirs: x}}", &["--yes", "--prune"], 0, &["0 removed"]);
    project.apply("keys: {last: x}", &["--dry-run"], 0, &["give each its own `name`"]);
    project.apply("keys: {last: x}", &["--yes"], 0, &["pack shop is no longer in the manifest", "0 removed"]);
    project.apply("keys: {last: x}", &["--yes", "--prune"], 0, &["- pack shop", "action tools.mine"]);
    for path in ["packs/shop", "rules/shop.order", "keys/region", "rbac/roles/clerk"] {
        assert!(!project.exists(&format!("/v1/{path}")).await?, "{path}");
    }
    for path in ["actions/tools.mine", "keys/adopted", "keys/theirs"] {
        assert!(project.exists(&format!("/v1/{path}")).await?, "{path}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn several_files_are_merged_and_the_later_one_wins() -> Result<()> {
    let node = Node::start().await?;
    let project = Project { api: node.admin().await?, dir: tempfile::tempdir()? };
    let (api, root) = (&project.api, project.dir.path());
    for (directory, name) in [("shop", "shop"), ("both", "both"), ("prod/audit", "audit")] {
        write(root, &format!("{directory}/pack.yaml"), &manifest(name, "1.0.0", ""))?;
    }
    let base = "packs: [{source: ./shop}, {source: ./both}]\nconfigs: {shop: {db: {host: test, port: 1}}}\n\
                keys: {region: eu}\nroles: [{name: clerk}]";
    let overlay = "packs: [{source: ./audit}, {source: ../both}]\nconfigs: {shop: {db: {host: live}}}\n\
                   keys:\nroles: [{name: clerk, description: live}]";
    write(root, "prod/squall.yaml", overlay)?;
    project.apply(base, &["--yes"], 0, &[]);
    let overlay = root.join("prod/squall.yaml").display().to_string();
    project.apply(base, &["-f", &overlay, "--prune", "--yes"], 0, &["1 added, 2 changed, 0 removed"]);
    assert!(project.exists("/v1/packs/shop").await? && project.exists("/v1/packs/audit").await?);
    assert_eq!(api.get("/v1/configs/shop").await?["values"], json!({"db": {"host": "live", "port": 1}}));

    // Definition files that lack the manifest's role remove it, with a warning.
    let mut command = Command::new(binary("squall"));
    command.args(["rbac", "apply", "--dir"]).arg(root).arg("--data-dir").arg(&node.data_dir).env_remove("ST2_API_URL");
    let warning = String::from_utf8(command.output()?.stderr)?;
    assert!(warning.contains("resources of a manifest were changed or removed (1)"), "{warning}");
    Ok(())
}
