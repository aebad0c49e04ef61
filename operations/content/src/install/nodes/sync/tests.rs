//! Tests of deploying packs.

use std::path::Path;
use std::sync::Arc;

use domain::{ClusterNodes, Feature, Parts, Rbac, Services, Settings};
use model::{Execution, PackNodeStatus, PendingRegistration};
use serde_json::json;
use store::Store;
use store::sqlite::{SqliteOptions, SqliteStore};

use super::*;
use crate::install::{Progress, edit};
use crate::registration::upsert::upsert;
use crate::revisions::activation::SHIPPED;
use crate::revisions::bundle;

/// The node runs `run_sync` as a task, so its future must be `Send`.
#[test]
fn following_can_be_a_task() {
    fn task<F: Future<Output = ()> + Send + 'static>(_role: impl FnOnce(CancellationToken) -> F) {}
    let role = |context: InstallContext| {
        task(|cancel| async move {
            run_sync(&context, cancel).await;
        });
    };
    let _: fn(InstallContext) = role;
}

#[derive(Debug)]
struct Named(&'static str);

impl ClusterNodes for Named {
    fn name(&self) -> &str {
        self.0
    }

    fn supports(&self, _: Feature) -> bool {
        true
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }
}

/// Node that checks its packs only when the test says so.
struct Node {
    context: InstallContext,
    work: SyncState,
    dir: tempfile::TempDir,
}

impl Node {
    fn new(store: &Arc<dyn Store>, name: &'static str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let packs = dir.path().join("packs");
        std::fs::create_dir(&packs).unwrap();
        let settings = Settings { pack_dirs: vec![packs], base_path: dir.path().to_owned(), ..Settings::default() };
        let services = Services::new(Parts {
            nodes: Some(Arc::new(Named(name))),
            ..Parts::single_node(store.clone(), settings, Rbac::Off)
        });
        let context = InstallContext {
            services,
            python: None,
            environment: Vec::new(),
            user: None,
            progress: Progress::default(),
        };
        Self { context, work: SyncState::default(), dir }
    }

    /// Checks the packs until there is nothing to do.
    async fn sync_once(&mut self) {
        loop {
            sync_once(&self.context, &mut self.work).await.unwrap();
            let Some(done) = self.work.running.join_next().await else { return };
            self.work.ended(done);
        }
    }

    fn place(&self, pack: &str) -> std::path::PathBuf {
        self.dir.path().join("packs").join(pack)
    }

    /// Returns the text of the pack's file on this node.
    fn text(&self, pack: &str) -> Option<String> {
        std::fs::read_to_string(self.place(pack).join("word")).ok()
    }

    /// Puts a local override in the pack's place.
    fn put_by_hand(&self, pack: &str, text: &str) {
        let place = self.place(pack);
        if place.symlink_metadata().is_ok() {
            std::fs::remove_file(&place).unwrap();
        }
        write(&place, text);
    }

    async fn publish(&self, text: &str, change: impl FnOnce(&mut PackDeployment)) -> PackDeployment {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), text);
        self.publish_directory(dir.path(), change).await
    }

    async fn publish_directory(&self, dir: &Path, change: impl FnOnce(&mut PackDeployment)) -> PackDeployment {
        let bytes = bundle::write(dir).unwrap();
        let mut deployment = activation::new_deployment(&self.context.services, "p", &bytes, "file:///p");
        change(&mut deployment);
        self.context.services.store.put_blob(deployment.content, bytes).await.unwrap();
        upsert(&self.context.services, &Query::eq("pack", "p"), deployment.clone()).await.unwrap();
        deployment
    }

    async fn said(&self, pack: &str) -> Option<String> {
        let reports = node_status::of_pack(&self.context.services, pack).await.unwrap();
        let own: Vec<PackNodeStatus> = reports.into_iter().filter(|report| report.node == name(self)).collect();
        own[0].error.clone()
    }
}

fn name(node: &Node) -> &str {
    node.context.services.nodes.as_ref().unwrap().name()
}

fn write(dir: &Path, text: &str) {
    std::fs::create_dir_all(dir).unwrap();
    std::fs::write(dir.join("word"), text).unwrap();
}

async fn store(dir: &Path) -> Arc<dyn Store> {
    Arc::new(SqliteStore::open(SqliteOptions::new(dir.join("store.db"))).await.unwrap())
}

#[tokio::test]
async fn local_override_survives_until_next_install() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Node::new(&store(dir.path()).await, "a");
    let installed = node.publish("one", |_| ()).await;
    node.sync_once().await;
    assert_eq!((node.text("p").as_deref(), node.said("p").await), (Some("one"), None));

    node.put_by_hand("p", "mine");
    node.sync_once().await;
    assert_eq!(node.text("p").as_deref(), Some("mine"));
    assert_eq!(node.said("p").await.as_deref(), Some(node_status::LOCAL_OVERRIDE_TEXT));
    // A change of a file through the API of another node is not an installation.
    node.publish("two", |deployment| deployment.installed_at = installed.installed_at).await;
    node.sync_once().await;
    assert_eq!(node.text("p").as_deref(), Some("mine"));
    // A link to a checkout is a local override, too.
    let checkout = dir.path().join("checkout");
    std::fs::rename(node.place("p"), &checkout).unwrap();
    std::os::unix::fs::symlink(&checkout, node.place("p")).unwrap();
    node.sync_once().await;
    assert_eq!(std::fs::read_link(node.place("p")).unwrap(), checkout);

    node.publish("three", |_| ()).await;
    node.sync_once().await;
    assert_eq!((node.text("p").as_deref(), node.said("p").await), (Some("three"), None));
    assert_eq!(std::fs::read_to_string(checkout.join("word")).unwrap(), "mine");
    let shelves = std::fs::read_dir(node.dir.path().join("packs/.content/.replaced")).unwrap();
    assert_eq!(shelves.count(), 1, "the link can be had back");
    // Without the local override, the installed pack comes back.
    node.put_by_hand("p", "mine");
    std::fs::remove_dir_all(node.place("p")).unwrap();
    node.sync_once().await;
    assert_eq!(node.text("p").as_deref(), Some("three"));
}

#[tokio::test]
async fn local_override_is_replaced_only_by_successful_install() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Node::new(&store(dir.path()).await, "b");
    node.put_by_hand("p", "mine");
    let registering = PendingRegistration { since: node.context.services.now(), ..PendingRegistration::default() };
    let begun = |deployment: &mut PackDeployment| deployment.registering = Some(registering.clone());
    node.publish("one", begun).await;
    node.sync_once().await;
    assert_eq!(node.text("p").as_deref(), Some("mine"));
    // The installing node undoes the installation.
    change::withdraw(&node.context.services, "p").await.unwrap();
    node.sync_once().await;
    assert_eq!(node.text("p").as_deref(), Some("mine"));

    let deployment = node.publish("one", begun).await;
    node.sync_once().await;
    node.publish("one", |registered| registered.installed_at = deployment.installed_at).await;
    node.sync_once().await;
    assert_eq!((node.text("p").as_deref(), node.said("p").await), (Some("one"), None));
    // The pack is removed: the old local override doesn't come back.
    change::withdraw(&node.context.services, "p").await.unwrap();
    node.sync_once().await;
    assert!(node.place("p").symlink_metadata().is_err());
}

#[tokio::test]
async fn virtualenvs_stay_while_an_action_runs_that_began_days_ago() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::new(&store(dir.path()).await, "a");
    let services = &node.context.services;
    let unused = node.dir.path().join("virtualenvs/.envs/a.1");
    std::fs::create_dir_all(&unused).unwrap();
    let long_ago = std::time::SystemTime::now() - Duration::from_secs(25 * 3600);
    std::fs::File::open(&unused).unwrap().set_modified(long_ago).unwrap();
    let run = |runner: &str| {
        let (id, start) =
            (Id::fresh(services.now()), services.now().saturating_sub(Duration::from_secs(3 * 24 * 3600)));
        let run = json!({
            "id": id, "liveaction_id": Execution::liveaction_of(id), "status": "running", "action": "p.watch",
            "action_is_workflow": false, "runner_type": runner, "action_snapshot": id, "runner_snapshot": id,
            "log": [], "start_timestamp": start,
        });
        serde_json::from_value::<Execution>(run).unwrap()
    };
    let python = run("python-script");
    services.store.insert_fixture(&python).await.unwrap();
    // This one waits for a person's response.
    services.store.insert_fixture(&run("inquirer")).await.unwrap();
    assert!(expiry::overdue(services).await.unwrap().is_empty() && unused.exists());
    services.store.remove::<Execution>(python.id).await.unwrap();
    assert_eq!(expiry::overdue(services).await.unwrap().len(), 1);
}

#[tokio::test]
async fn files_in_the_place_of_a_shipped_pack_stay_when_the_api_writes_into_it_elsewhere() {
    let dir = tempfile::tempdir().unwrap();
    let store = store(dir.path()).await;
    let (mut one, mut two) = (Node::new(&store, "a"), Node::new(&store, "b"));
    one.put_by_hand("p", "mine");
    two.publish("cloned", |deployment| deployment.source = SHIPPED.to_owned()).await;
    for node in [&mut one, &mut two] {
        node.sync_once().await;
    }
    assert_eq!((one.text("p").as_deref(), two.text("p").as_deref()), (Some("mine"), Some("cloned")));
    // On that node the API shows and edits the local files.
    let services = &one.context.services;
    assert!(edit::begin(services, "p").await.unwrap().is_none());
    assert_eq!(activation::directory(services, "p").await.unwrap(), Some(one.place("p")));
}

/// Fake interpreter that creates virtualenvs with itself in them.
const PYTHON: &str = r#"#!/bin/sh
case "$*" in
*sys.version*) echo 3.12 ;;
"-m venv "*) for directory; do :; done; mkdir -p "$directory/bin" && cp "$0" "$directory/bin/python" ;;
esac
"#;

#[tokio::test]
async fn a_pack_without_its_virtualenv_is_not_there() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Node::new(&store(dir.path()).await, "a");
    let python = dir.path().join("python");
    std::fs::write(&python, PYTHON).unwrap();
    std::fs::set_permissions(&python, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    node.context.python = Some(python);
    // This setting prevents the use of uv.
    node.context.environment = vec![("PIP_NO_INDEX".to_owned(), "1".to_owned())];
    let pack = dir.path().join("pack");
    write(&pack, "one");
    std::fs::write(pack.join("requirements.txt"), "skies\n").unwrap();
    let deployment = node.publish_directory(&pack, |_| ()).await;
    let virtualenv = node.dir.path().join("virtualenvs/p");
    for gone in [virtualenv.clone(), virtualenv.join("bin/python")] {
        deploy_pack(&node.context, &deployment).await.unwrap();
        assert!(node_status::is_done(&node.context.services, &deployment).await.unwrap());
        std::fs::remove_file(gone).unwrap();
        assert!(!node_status::is_done(&node.context.services, &deployment).await.unwrap());
    }
}
