//! Backups of a single node. Those of clusters are tested in `jepsen/tests/operators/backups.rs`.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use crate::host::{Node, squall, succeed};

const PACK_SECRET: &str = "secret-of-the-pack";
const KEY_SECRET: &str = "secret-of-the-datastore";

/// Temporary directory with the data of a node that has a secret key and a pack with a secret configuration.
struct Bench {
    dir: tempfile::TempDir,
    data: PathBuf,
    archive: String,
}

impl Bench {
    async fn start() -> (Self, Node) {
        let dir = tempfile::tempdir().unwrap();
        let (data, archive) = (dir.path().join("data"), dir.path().join("backup.tar.gz").display().to_string());
        let pack = data.join("packs/shop");
        fs::create_dir_all(&pack).unwrap();
        fs::write(pack.join("pack.yaml"), "name: shop\ndescription: d\nversion: 1.0.0\nauthor: a\n").unwrap();
        fs::write(pack.join("config.schema.yaml"), "token: {type: string, secret: true}\n").unwrap();
        let node = Node::start(&data);
        call(&data, "POST", "/packs/register", json!({"packs": ["shop"]})).await;
        call(&data, "PUT", "/configs/shop", json!({"token": PACK_SECRET})).await;
        call(&data, "PUT", "/keys/password", json!({"name": "password", "value": KEY_SECRET, "secret": true})).await;
        (Self { dir, data, archive }, node)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn key(&self) -> String {
        self.data.join("datastore-key.json").display().to_string()
    }
}

async fn call(data: &Path, method: &str, path: &str, body: Value) -> Value {
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let variables = succeed(data, &["env"]);
    let variable = |name: &str| variables.lines().find_map(|line| line.split_once(name)).unwrap().1;
    let client = reqwest::Client::builder().tls_certs_only([]).no_proxy().build().unwrap();
    let request = client.request(method.parse().unwrap(), format!("{}{path}", variable("ST2_API_URL=")));
    let request = if body.is_null() { request } else { request.json(&body) };
    let reply = request.header("X-Auth-Token", variable("ST2_AUTH_TOKEN=")).send().await.unwrap();
    assert!(reply.status().is_success(), "{method} {path}: {}", reply.text().await.unwrap());
    reply.json().await.unwrap()
}

async fn assert_has_secrets(data: &Path) {
    let _node = Node::start(data);
    assert_eq!(call(data, "GET", "/keys/password?decrypt=true", Value::Null).await["value"], KEY_SECRET);
    let config = call(data, "GET", "/configs/shop?show_secrets=true", Value::Null).await;
    assert_eq!(config["values"]["token"], PACK_SECRET);
}

/// Runs a command that must fail, and checks its message.
fn fail(data: &Path, arguments: &[&str], message: &str) {
    let output = squall(data, arguments);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success(), "{arguments:?} succeeded");
    assert!(errors.contains(message), "{arguments:?}: {errors}");
}

/// Returns the decompressed archive, unless gzip finds it damaged.
fn unpacked(archive: &str) -> Option<Vec<u8>> {
    let output = Command::new("gzip").args(["-dc", archive]).output().unwrap();
    output.status.success().then_some(output.stdout)
}

fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap();
    let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[tokio::test]
async fn a_running_node_is_backed_up_without_its_secrets_in_plaintext() {
    let (bench, node) = Bench::start().await;
    let Bench { data, archive, .. } = &bench;
    let password = fs::read_to_string(data.join("admin-password")).unwrap();
    // As a killed backup leaves it.
    fs::create_dir_all(format!("{archive}.squall-part/copies")).unwrap();
    succeed(data, &["backup", archive]);
    assert_eq!(names(bench.dir.path()), ["backup.tar.gz", "data", "data.log"]);
    assert_eq!(fs::metadata(archive).unwrap().permissions().mode() & 0o777, 0o600);

    let content = unpacked(archive).unwrap();
    let has = |part: &[u8]| content.windows(part.len()).any(|window| window == part);
    assert!(has(b"config.schema.yaml"));
    let files = ["action-token-secret", "datastore-key.json"].map(|name| fs::read(data.join(name)).unwrap());
    for secret in [PACK_SECRET.as_bytes(), KEY_SECRET.as_bytes(), password.trim().as_bytes(), &files[0], &files[1]] {
        assert!(!has(secret), "{}", String::from_utf8_lossy(secret));
    }

    call(data, "PUT", "/keys/password", json!({"name": "password", "value": "later"})).await;
    succeed(data, &["restore", archive, "--dry-run"]);
    fail(data, &["restore", archive], "stop it first");
    drop(node);
    // The directory is a link, as it could be a mount point.
    let link = bench.path("link");
    symlink(data, &link).unwrap();
    succeed(&link, &["restore", archive]);
    assert!(link.is_symlink());
    assert_eq!(fs::read_to_string(data.join("admin-password")).unwrap(), password);
    assert_has_secrets(data).await;

    let previous = data.join(names(data).iter().find(|name| name.starts_with("before-restore-")).unwrap());
    let _node = Node::start(&previous);
    assert_eq!(call(&previous, "GET", "/keys/password", Value::Null).await["value"], "later");
}

#[tokio::test]
async fn damaged_archives_change_nothing() {
    let (bench, node) = Bench::start().await;
    let Bench { data, archive, .. } = &bench;
    succeed(data, &["backup", archive]);
    drop(node);
    let (whole, content, before) = (fs::read(archive).unwrap(), unpacked(archive).unwrap(), names(data));
    for place in (1..=8).map(|eighth| whole.len() * eighth / 8 - 6) {
        let mut flipped = whole.clone();
        flipped[place] ^= 4;
        for damaged in [&flipped[..], &whole[..place]] {
            fs::write(archive, damaged).unwrap();
            // Within a run of equal bytes, a flipped bit can leave the content as it is.
            if unpacked(archive).as_ref() != Some(&content) {
                fail(data, &["restore", archive], "is damaged or incomplete");
            }
        }
    }
    fs::write(archive, "text").unwrap();
    fail(data, &["restore", archive], "is not a Squall backup");
    assert_eq!(names(data), before);
    assert_has_secrets(data).await;
}

#[tokio::test]
async fn another_node_needs_the_key() {
    let (bench, _node) = Bench::start().await;
    let Bench { data, archive, .. } = &bench;
    succeed(data, &["backup", archive]);
    let other = bench.path("other");
    fail(&other, &["restore", archive], "--key");
    drop(Node::start(&other));
    fail(&other, &["restore", archive], "--key");
    let own = other.join("datastore-key.json").display().to_string();
    fail(&other, &["restore", archive, "--key", &own], "can't read the secrets");
    succeed(&other, &["restore", archive, "--without-secrets"]);
    assert!(other.join("packs/shop/pack.yaml").exists());
    succeed(&other, &["restore", archive, "--key", &bench.key()]);
    assert_has_secrets(&other).await;

    succeed(data, &["backup", archive, "--with-key"]);
    succeed(&bench.path("new"), &["restore", archive]);
    assert_has_secrets(&bench.path("new")).await;
}

/// Format 1 is the data directory as it is, without the key and without what a node makes again.
#[tokio::test]
async fn archives_of_format_1_restore() {
    let (bench, node) = Bench::start().await;
    let Bench { data, archive, .. } = &bench;
    drop(node);
    let left_out =
        ["raft", "sdk", "system-packs", "registered-content", "addresses.json", "api.sock", "datastore-key.json"];
    let members = names(data).into_iter().filter(|name| !left_out.contains(&name.as_str()));
    assert!(Command::new("tar").args(["-czf", archive]).args(members).current_dir(data).status().unwrap().success());

    let other = bench.path("other");
    drop(Node::start(&other));
    fail(&other, &["restore", archive], "--key");
    fs::remove_file(other.join("datastore-key.json")).unwrap();
    fail(&other, &["restore", archive, "--dry-run"], "--key");
    succeed(&other, &["restore", archive, "--key", &bench.key()]);
    assert_has_secrets(&other).await;
}

#[tokio::test]
async fn no_node_starts_on_half_of_a_restore() {
    let (bench, node) = Bench::start().await;
    let Bench { data, archive, .. } = &bench;
    succeed(data, &["backup", archive]);
    drop(node);
    // As a restore leaves it that is killed while it moves the files.
    fs::write(data.join("restore-incomplete"), r#"{"previous": "before-restore-1", "is_saved": false}"#).unwrap();
    fs::create_dir(data.join("before-restore-1")).unwrap();
    for name in ["htpasswd", "packs"] {
        fs::rename(data.join(name), data.join("before-restore-1").join(name)).unwrap();
    }
    fail(data, &["dev", "--listen", "127.0.0.1:0"], "hasn't finished");
    fail(data, &["backup", archive], "incomplete restore");
    assert!(succeed(data, &["restore", archive]).contains("before-restore-1."));
    assert_has_secrets(&data.join("before-restore-1")).await;

    // As one leaves it that is killed after it has moved the archive's files in.
    fs::write(data.join("restore-incomplete"), r#"{"previous": "before-restore-1", "is_saved": true}"#).unwrap();
    fs::write(data.join("before-restore-1/htpasswd"), "kept").unwrap();
    succeed(data, &["restore", archive]);
    assert_eq!(fs::read_to_string(data.join("before-restore-1/htpasswd")).unwrap(), "kept");
    assert_has_secrets(data).await;
}

#[tokio::test]
async fn files_of_operators_stay_where_they_are() {
    let (bench, node) = Bench::start().await;
    let data = &bench.data;
    let [first, second, key, notes] =
        ["1.tgz", "2.tgz", "old-key.json", "notes"].map(|name| data.join("own").join(name).display().to_string());
    fs::create_dir(data.join("own")).unwrap();
    fs::copy(bench.key(), &key).unwrap();
    fs::write(&notes, "early").unwrap();
    symlink(bench.dir.path(), data.join("packs/linked")).unwrap();
    fail(data, &["backup", &key], "is not a Squall backup");
    succeed(data, &["backup", &first]);
    succeed(data, &["backup", &second]);
    let warnings = String::from_utf8(squall(data, &["backup", &second]).stderr).unwrap();
    assert!(warnings.contains("old-key.json is a key"), "{warnings}");
    assert!(warnings.contains("packs/linked points outside"), "{warnings}");
    drop(node);

    fs::write(&notes, "late").unwrap();
    succeed(data, &["restore", &second]);
    assert_eq!(names(&data.join("own")), ["1.tgz", "2.tgz", "notes", "old-key.json"]);
    assert_eq!(fs::read_to_string(&notes).unwrap(), "late");
    succeed(&bench.path("new"), &["restore", &second, "--key", &key]);
    assert_eq!(names(&bench.path("new/own")), ["notes"]);
}

#[tokio::test]
async fn secrets_of_a_lost_key_are_named_everywhere() {
    let (bench, node) = Bench::start().await;
    let Bench { data, archive, .. } = &bench;
    let said = |arguments: &[&str]| {
        let output = squall(data, arguments);
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    };
    assert!(said(&["doctor"]).contains("ok    secrets"));
    assert!(!said(&["backup", archive]).contains("can't read"));
    drop(node);
    fs::remove_file(bench.key()).unwrap();
    let _node = Node::start(data);
    let doctor = said(&["doctor"]);
    assert!(doctor.contains("FAIL  secrets") && doctor.contains("can't decrypt password"), "{doctor}");
    for arguments in [&["backup", archive][..], &["restore", archive, "--dry-run"]] {
        let text = said(arguments);
        assert!(text.contains("can't read these secrets") && text.contains("again: password"), "{text}");
    }
}

#[tokio::test]
async fn a_private_directory_of_configurations_stays_private() {
    let (bench, _node) = Bench::start().await;
    fs::set_permissions(bench.data.join("configs"), fs::Permissions::from_mode(0o700)).unwrap();
    succeed(&bench.data, &["backup", &bench.archive, "--with-key"]);
    succeed(&bench.path("new"), &["restore", &bench.archive]);
    assert_eq!(fs::metadata(bench.path("new/configs")).unwrap().permissions().mode() & 0o777, 0o700);
}
