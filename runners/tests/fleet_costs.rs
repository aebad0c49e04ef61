//! The bytes that the tasks and the approval of a workflow read and store, among few hosts and among many.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use bus::{Bus, Consumer, Job, Queue};
use domain::executions;
use domain::executions::run::post_run::follow_up;
use domain::executions::wait::approval::{self, Decision};
use domain::executions::wait::permits::host_locks;
use model::{Collection, Execution, GrantedPermit, Host, Id, ResourceSnapshot, Status};
use serde_json::{Value, json};
use store::{Document, Query, Result, Store, StoreExt};
use test_services::intercept::{Intercept, Intercepted};
use test_support::{TEST_TIMEOUT, eventually, resources};

use crate::common::Bed;

#[derive(Debug)]
struct Counting(Arc<dyn Store>, Arc<AtomicUsize>);

impl Counting {
    fn count<'a>(&self, documents: impl IntoIterator<Item = &'a Document>) {
        self.1.fetch_add(documents.into_iter().map(|document| document.body.len()).sum(), Ordering::Relaxed);
    }
}

#[async_trait]
impl Intercept for Counting {
    fn inner(&self) -> &dyn Store {
        self.0.as_ref()
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>> {
        self.0.get(collection, id).await.inspect(|found| self.count(found))
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>> {
        self.0.find(collection, query).await.inspect(|found| self.count(found))
    }
}

/// A node whose group `web` has some hosts. The test follows up on tasks one at a time.
struct Fleet {
    bed: Bed,
    read_bytes: Arc<AtomicUsize>,
    tasks: Consumer,
}

impl Fleet {
    async fn start(hosts: usize) -> Self {
        let read_bytes = Arc::<AtomicUsize>::default();
        let wrap = |inner| Arc::new(Intercepted(Counting(inner, read_bytes.clone()))) as Arc<dyn Store>;
        let (bed, _) = Bed::with_workflows(false, wrap).await;
        let now = bed.services.now();
        let mut batch = store::Batch::new();
        for number in 0..hosts {
            batch.insert(&Host { groups: ["web".to_owned()].into(), ..Host::new(&format!("web{number}"), now) });
        }
        bed.services.store.commit(batch).await.unwrap();
        let inquiries = resources::trigger_type("core.st2.generic.inquiry", json!({}));
        domain::triggers::register_type(&bed.services, None, inquiries).await.unwrap();
        bed.add_action("test.ask", approval::RUNNER, "", json!({})).await;
        bed.add_action("test.touch", "noop", "", json!({"host": {"type": "string", "format": "host"}})).await;
        let tasks = bed.bus.consume(Queue::PostRun, 1).await.unwrap();
        Self { bed, read_bytes, tasks }
    }

    /// Adds a workflow with an approval and a second task.
    async fn add_workflow(&self, name: &str, parameters: Value, task: Value) -> String {
        let ask = json!({"action": "test.ask", "input": {"title": "Go?"}, "next": [{"do": "work"}]});
        let definition = json!({"version": 1.0, "input": ["hosts"], "tasks": {"ask": ask, "work": task}});
        let actions = self.bed.directory.path().join("test/actions");
        std::fs::create_dir_all(&actions).unwrap();
        std::fs::write(actions.join(name), format!("{definition:#}")).unwrap();
        let reference = format!("test.{name}");
        self.bed.add_action(&reference, "orquesta", name, parameters).await;
        reference
    }

    async fn question(&self) -> Execution {
        let waiting = Query::eq("action", "test.ask");
        let find = || async {
            let found = self.bed.services.store.find_first::<Execution>(&waiting).await.unwrap()?;
            Some(found.doc).filter(|question| question.status == Status::Pending)
        };
        eventually("the approval is open", find).await
    }

    /// Follows up on the next task, which must have succeeded.
    async fn follow_up(&mut self) {
        let delivery = tokio::time::timeout(TEST_TIMEOUT, self.tasks.next()).await.unwrap().unwrap();
        let Job::Execution { hint: Some(task), .. } = &delivery.job else { panic!("a job without its task") };
        assert_eq!(task.status, Status::Succeeded, "{:?}", task.result);
        follow_up(&self.bed.services, task.clone()).await.unwrap();
        delivery.ack();
    }
}

/// Returns the bytes that five items of an approved workflow read, which has selected and locked all hosts.
async fn bytes_of_items(hosts: usize) -> usize {
    let mut fleet = Fleet::start(hosts).await;
    let with = json!({"items": "<% ctx(hosts).take(10) %>", "concurrency": 1});
    let task = json!({"with": with, "action": "test.touch", "input": {"host": "<% item() %>"}});
    let action = fleet.add_workflow("roll", json!({"hosts": {"type": "array", "format": "host"}}), task).await;
    let run = fleet.bed.request(&action, json!({"hosts": ["group:web"]})).await.id;
    let question = fleet.question().await;
    let permit = |number| GrantedPermit { key: host_locks::key_of(&format!("web{number}")), slot: 0, token: 1 };
    let locked = executions::update(&fleet.bed.services, run, |run, _| {
        run.permits = (0..hosts).map(permit).collect();
        Ok(true)
    });
    assert_eq!(locked.await.unwrap().selection.as_ref().unwrap().hosts.len(), hosts);
    approval::decide(&fleet.bed.services, &question, Decision { approved: true, comment: None }, "bo").await.unwrap();
    let mut totals = Vec::new();
    for _ in 0..8 {
        fleet.follow_up().await;
        totals.push(fleet.read_bytes.load(Ordering::Relaxed));
    }
    totals[7] - totals[2]
}

#[tokio::test]
async fn tasks_read_no_more_with_each_selected_host() {
    let few = bytes_of_items(100).await;
    let many = bytes_of_items(400).await;
    // The last item may have begun its reads.
    assert!(many <= few + few / 2, "{few} and {many} bytes");
}

#[tokio::test]
async fn approval_records_the_hosts_only_if_its_run_may_use_them() {
    let touch = json!({"action": "test.touch", "input": {"host": "host:web1"}});
    let noop = json!({"action": "core.noop"});
    for (case, is_recorded) in [("none", false), ("task", true), ("computed", true), ("child", true), ("parent", true)]
    {
        let fleet = Fleet::start(3).await;
        let idle = fleet.add_workflow("idle", json!({}), noop.clone()).await;
        let touching = fleet.add_workflow("touching", json!({}), touch.clone()).await;
        let action = match case {
            "none" => fleet.add_workflow("outer", json!({}), json!({"action": idle})).await,
            "task" => touching,
            "computed" => fleet.add_workflow("outer", json!({}), json!({"action": "<% 'core.noop' %>"})).await,
            "child" => fleet.add_workflow("outer", json!({}), json!({"action": touching})).await,
            _ => {
                let tasks = json!({"first": {"action": idle, "next": [{"do": "second"}]}, "second": touch});
                let file = fleet.bed.directory.path().join("test/actions/outer");
                std::fs::write(file, json!({"version": 1.0, "tasks": tasks}).to_string()).unwrap();
                fleet.bed.add_action("test.outer", "orquesta", "outer", json!({})).await;
                "test.outer".to_owned()
            }
        };
        fleet.bed.request(&action, json!({})).await;
        fleet.question().await;
        let snapshots = fleet.bed.services.store.find_all::<ResourceSnapshot>(&Query::all()).await.unwrap();
        assert_eq!(snapshots.iter().any(|snapshot| snapshot.body.get("web2").is_some()), is_recorded, "{case}");
    }
}
