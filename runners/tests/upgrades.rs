//! Workflows in a cluster whose nodes aren't all upgraded.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use domain::services::ClusterNodes;
use domain::{Feature, Parts, Rbac, Services, Settings};
use model::Status;
use runners::workflows::{ORQUESTA, WorkflowRunner, Workflows};
use runners::{Registry, RunnerOptions, Worker};
use serde_json::json;
use tokio_util::sync::CancellationToken;
use workflow_state::{SqliteOptions, SqliteState};

use crate::common::Bed;

#[derive(Debug, Default)]
struct Nodes {
    are_upgraded: AtomicBool,
    /// Set if the nodes that aren't upgraded run release 0.5.0.
    have_steps: bool,
}

impl ClusterNodes for Nodes {
    fn name(&self) -> &str {
        "n1"
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }

    fn supports(&self, feature: Feature) -> bool {
        feature.since < if self.have_steps { 11 } else { 8 } || self.are_upgraded.load(Ordering::SeqCst)
    }
}

/// Returns a bed whose pool runs workflows as one of these nodes.
async fn bed_among(nodes: Arc<Nodes>) -> Bed {
    let mut bed = Bed::new().await;
    bed.stop_pool().await;
    let settings = Settings { base_path: bed.directory.path().join("base"), ..Settings::default() };
    let parts = Parts::single_node(bed.services.store.clone(), settings, Rbac::Off);
    let services = Services::new(Parts { bus: Arc::new(bed.bus.clone()), nodes: Some(nodes), ..parts });
    let state = SqliteState::open(SqliteOptions::new(bed.directory.path().join("workflow.db"))).await.unwrap();
    let workflows = Workflows::new(&services, Arc::new(state));
    let registry = Registry::default().with(ORQUESTA, Arc::new(WorkflowRunner::Orquesta(workflows.clone())));
    let pool =
        Worker::new(services, RunnerOptions::default(), bed.tokens.clone(), bed.session.subscribe().into(), registry);
    bed.pool = Some(tokio::spawn(async move {
        tokio::join!(pool.run(CancellationToken::new()), workflows.run(CancellationToken::new())).0.unwrap();
    }));
    bed
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_scripts_and_pack_files_are_refused_where_they_would_be_misread() {
    let nodes = Arc::new(Nodes { have_steps: true, ..Nodes::default() });
    let bed = bed_among(nodes.clone()).await;
    let pack = bed.directory.path().join("test");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    bed.add_pack("test", &pack).await;
    bed.add_action("test.flow", "orquesta", "flow.yaml", json!({})).await;
    for (keys, are_upgraded, expected) in [
        ("secret: true", false, "Scripts with secret: true can't be used until all nodes"),
        ("files: {A: pack.yaml}", false, "in the files of a step can't be used until all nodes"),
        ("secret: true", true, "needs the datastore key"),
    ] {
        std::fs::write(pack.join("actions/flow.yaml"), format!("steps: [{{name: a, run: date, {keys}}}]")).unwrap();
        nodes.are_upgraded.store(are_upgraded, Ordering::SeqCst);
        let (status, result) = bed.run("test.flow", json!({})).await;
        assert!(status == Status::Failed && result.to_string().contains(expected), "{keys}: {result}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_workflow_keys_are_refused_until_all_nodes_are_upgraded() {
    let nodes = Arc::new(Nodes::default());
    let bed = bed_among(nodes.clone()).await;
    let pack = bed.directory.path().join("test");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    bed.add_pack("test", &pack).await;
    bed.add_core().await;
    bed.add_action("test.flow", "orquesta", "flow.yaml", json!({})).await;
    for keys in [
        ["", "", ""],
        ["timeout: 1h", "", ""],
        ["on_failure: [b]", "", ""],
        ["finally: [b]", "", ""],
        ["", "timeout: 1h", ""],
        ["", "retry: {until: <% true %>, count: 1}", ""],
        ["", "", "batch: 1"],
        ["", "", "max_failures: 0"],
    ] {
        let [workflow, task, with] = keys;
        let task = format!("{{action: core.noop, with: {{items: <% list() %>, {with}}}, {task}}}");
        let definition = format!("version: 1.0\ntasks: {{a: {task}, b: {task}}}\n{workflow}");
        std::fs::write(pack.join("actions/flow.yaml"), definition).unwrap();
        for are_upgraded in [false, true] {
            nodes.are_upgraded.store(are_upgraded, Ordering::SeqCst);
            let (status, result) = bed.run("test.flow", json!({})).await;
            let is_refused = result.to_string().contains("until all nodes of the cluster are upgraded");
            let expected =
                if are_upgraded || keys == [""; 3] { (Status::Succeeded, false) } else { (Status::Failed, true) };
            assert_eq!((status, is_refused), expected, "{keys:?}: {result}");
        }
    }
}
