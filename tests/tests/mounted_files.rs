//! A node whose users, roles, configurations and overrides are in a volume that changes as those of Kubernetes do.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::time::Duration;

use anyhow::Result;
use e2e::{Api, Node, NodeOptions, eventually};
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::TempDir;

const TEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The password is "password".
const ANA: &str = "ana:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=\n";

/// Each entry is a link into `..data`, which is a link to the current version.
struct Volume {
    dir: TempDir,
    files: BTreeMap<&'static str, &'static str>,
    version: u32,
}

impl Volume {
    fn new() -> Result<Self> {
        Ok(Self { dir: tempfile::tempdir()?, files: BTreeMap::new(), version: 0 })
    }

    fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    /// Publishes a version with these changes. An empty text deletes a file.
    fn update(&mut self, changes: &[(&'static str, &'static str)]) -> Result<()> {
        self.files.extend(changes.iter().copied());
        self.files.retain(|_, text| !text.is_empty());
        self.version += 1;
        let (root, version) = (self.dir.path(), format!("..{}", self.version));
        fs::create_dir(root.join(&version))?;
        for (name, text) in &self.files {
            let file = root.join(&version).join(name);
            fs::create_dir_all(file.parent().unwrap())?;
            fs::write(&file, text)?;
            fs::set_permissions(&file, Permissions::from_mode(0o440))?;
        }
        symlink(&version, root.join("..data_tmp"))?;
        fs::rename(root.join("..data_tmp"), root.join("..data"))?;
        for entry in changes.iter().filter_map(|(name, _)| name.split('/').next()) {
            match (root.join(entry).is_symlink(), root.join(&version).join(entry).exists()) {
                (false, true) => symlink(format!("..data/{entry}"), root.join(entry))?,
                (true, false) => fs::remove_file(root.join(entry))?,
                _ => {}
            }
        }
        Ok(())
    }
}

async fn becomes(api: &Api, path: &str, pointer: &str, expected: Value) {
    eventually(&format!("{pointer} of {path} is {expected}"), TEST_TIMEOUT, || async {
        (api.get(path).await.ok()?.pointer(pointer) == Some(&expected)).then_some(())
    })
    .await;
}

async fn metrics(node: &Node, token: &str) -> Result<String> {
    let request = reqwest::Client::builder().no_proxy().build()?.get(format!("{}/metrics", node.base));
    Ok(request.bearer_auth(token).send().await?.error_for_status()?.text().await?)
}

async fn has_errors(node: &Node, count: usize) {
    let line = format!("squall_mounted_file_errors {count}");
    eventually(&line, TEST_TIMEOUT, || async { metrics(node, "scraper").await.ok()?.contains(&line).then_some(()) })
        .await;
}

async fn register_shop(node: &Node, admin: &Api) -> Result<()> {
    let pack = node.data_dir.join("packs/shop");
    fs::create_dir_all(pack.join("actions"))?;
    let manifest = "{ref: shop, name: shop, description: Shop, version: 1.0.0, author: Ana, email: ana@example.org}";
    fs::write(pack.join("pack.yaml"), manifest)?;
    fs::write(pack.join("config.schema.yaml"), "region: {type: string}\npin: {type: string, secret: true}")?;
    fs::write(pack.join("actions/order.yaml"), "{name: order, runner_type: noop}")?;
    admin.post("/v1/packs/register", &json!({"packs": ["shop"]})).await.map(drop)
}

#[tokio::test]
async fn mounted_files_apply_at_the_start_and_when_they_change() -> Result<()> {
    let [mut secrets, mut roles, mut configs, mut overrides] =
        [Volume::new()?, Volume::new()?, Volume::new()?, Volume::new()?];
    secrets.update(&[("admin", "first\n"), ("users", "# none\n"), ("metrics", "scraper\n")])?;
    roles.update(&[("assignments/admin.yaml", "{username: st2admin, roles: [system_admin]}")])?;
    configs.update(&[("shop.yaml", "region: north")])?;
    overrides.update(&[
        ("shop.yaml", "actions: {defaults: {enabled: false}}"),
        ("core.yaml", "actions: {exceptions: {echo: {enabled: false}}}"),
    ])?;
    let env = [
        ("AUTH__ADMIN_PASSWORD_FILE", secrets.path("admin")),
        ("AUTH__HTPASSWD_FILE", secrets.path("users")),
        ("TELEMETRY__METRICS_TOKEN_FILE", secrets.path("metrics")),
        ("RBAC__ENABLE", "true".to_owned()),
        ("RBAC__WATCH", "true".to_owned()),
        ("RBAC__DEFINITIONS_DIR", roles.path("")),
        ("CONTENT__CONFIGS_DIR", configs.path("")),
        ("CONTENT__OVERRIDES_DIR", overrides.path("")),
        // Kubernetes sets these for a Service named squall.
        ("SERVICE_HOST", "127.0.0.1".to_owned()),
        ("PORT_8080_TCP_PORT", "8080".to_owned()),
    ];
    let env = env.map(|(name, value)| (format!("SQUALL_{name}"), value)).into();
    let mut node = Node::start_with(NodeOptions { env }).await?;
    let admin = Api::login(&node.base, "st2admin", "first").await?;
    assert_eq!(admin.get("/v1/actions/core.echo").await?["enabled"], false);
    assert!(metrics(&node, "other").await.is_err());

    // Files apply to a pack that is installed later.
    let ready = admin.health("ready").await?;
    assert!(ready.text.contains("shop.yaml is waiting: the pack isn't installed"), "{}", ready.text);
    becomes(&admin, "/v1/configs/shop", "/values/region", json!("********")).await;
    register_shop(&node, &admin).await?;
    assert_eq!(admin.get("/v1/configs/shop").await?["values"]["region"], "north");
    assert_eq!(admin.get("/v1/actions/shop.order").await?["enabled"], false);

    secrets.update(&[("admin", "second"), ("users", ANA)])?;
    roles.update(&[("assignments/ana.yaml", "{username: ana, roles: [observer]}")])?;
    configs.update(&[("shop.yaml", "region: south")])?;
    overrides.update(&[("core.yaml", "")])?;
    let ana = Api::login(&node.base, "ana", "password").await?;
    becomes(&ana, "/v1/actions/core.echo", "/enabled", json!(true)).await;
    becomes(&admin, "/v1/configs/shop", "/values/region", json!("south")).await;

    // Mistakes are reported, and change nothing.
    roles.update(&[("assignments/ana.yaml", ""), ("assignments/admin.yaml", "")])?;
    configs.update(&[("shop.yaml", "{region: west, pin: 4815162342}"), ("core.yml", "a: b")])?;
    overrides.update(&[("shop.yaml", "action: {defaults: {enabled: true}}")])?;
    let reasons = ["has no definitions", "is not of type", "must end in .yaml", "unknown field `action`"];
    for reason in reasons {
        eventually(reason, TEST_TIMEOUT, || async { node.log().contains(reason).then_some(()) }).await;
    }
    has_errors(&node, reasons.len()).await;
    assert!(!node.log().contains("4815162342"));
    assert_eq!(ana.get("/v1/actions/shop.order").await?["enabled"], false);
    assert_eq!(admin.get("/v1/configs/shop").await?["values"]["region"], "south");
    Api::login(&node.base, "st2admin", "second").await?;
    assert!(Api::login(&node.base, "st2admin", "first").await.is_err());

    // Changes while the node is down apply before it serves.
    node.stop(TEST_TIMEOUT).await?;
    roles.update(&[("assignments/admin.yaml", "{username: st2admin, roles: [system_admin]}")])?;
    configs.update(&[("shop.yaml", "region: west"), ("core.yml", "")])?;
    overrides.update(&[("shop.yaml", "")])?;
    node.restart().await?;
    let admin = admin.at(&node.base);
    assert_eq!(admin.get("/v1/actions/shop.order").await?["enabled"], true);
    assert_eq!(admin.get("/v1/configs/shop").await?["values"]["region"], "west");
    assert_eq!(ana.at(&node.base).call(Method::GET, "/v1/actions", None).await?.status, 403);
    has_errors(&node, 0).await;

    // The configuration of a removed pack is ready for its next installation.
    let removal = admin.post("/v1/packs/uninstall", &json!({"packs": ["shop"]})).await?;
    assert_eq!(admin.finished(removal["execution_id"].as_str().unwrap(), TEST_TIMEOUT).await["status"], "succeeded");
    becomes(&admin, "/v1/configs/shop", "/values/region", json!("********")).await;
    Ok(())
}
