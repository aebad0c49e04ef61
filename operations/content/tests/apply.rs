//! Runs of manifests: whatever fails, and wherever the node stops, all of a manifest is applied or none of it.

#[path = "apply/crashes.rs"]
mod crashes;
#[path = "apply/missing_values.rs"]
mod missing_values;

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use content::apply::{NewRun, enqueue, run_worker};
use content::install::nodes::sync;
use content::install::{InstallContext, Progress};
use content::{RegisterRequest, register};
use model::pack::apply::ApplyStatus;
use model::{Action, ApplyRun, Config, Id, KeyValue, Pack, PackOverrides, Resource, Role, Rule};
use serde_json::{Value, json};
use store::sqlite::SqliteStore;
use store::{Batch, Query, Store, StoreError, StoreExt, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};
use test_services::open_store;
use test_support::write;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::common::pack_services;

const TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Debug, Clone, Copy)]
enum Fault {
    CrashBefore,
    CrashAfter,
    Error,
    LostResponse,
}

/// A store at one of whose commits the node stops, or gets an error.
#[derive(Debug)]
struct Faulty {
    inner: SqliteStore,
    /// Number of commits before the fault; negative for none.
    remaining: AtomicI64,
    fault: OnceLock<Fault>,
    stopped: Notify,
}

#[async_trait]
impl Intercept for Faulty {
    fn inner(&self) -> &dyn Store {
        &self.inner
    }

    async fn commit(&self, batch: Batch) -> store::Result<Vec<WriteOutcome>> {
        if self.remaining.fetch_sub(1, Ordering::SeqCst) != 0 {
            return self.inner.commit(batch).await;
        }
        let fault = *self.fault.get().unwrap();
        if matches!(fault, Fault::CrashAfter | Fault::LostResponse) {
            self.inner.commit(batch).await?;
        }
        if matches!(fault, Fault::Error | Fault::LostResponse) {
            return Err(StoreError::Unavailable("injected fault".to_owned()));
        }
        self.stopped.notify_one();
        std::future::pending().await
    }
}

struct Node {
    context: InstallContext,
    store: Arc<Intercepted<Faulty>>,
    dir: tempfile::TempDir,
}

impl Node {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let inner = open_store(dir.path()).await;
        let faulty = Faulty { inner, remaining: (-1).into(), fault: OnceLock::new(), stopped: Notify::new() };
        let node = Self::with_store(dir, Arc::new(Intercepted(faulty)));
        content::registration::register::register_trigger_types(&node.context.services).await.unwrap();
        node.register("core").await;
        node
    }

    fn with_store(dir: tempfile::TempDir, store: Arc<Intercepted<Faulty>>) -> Self {
        let services = pack_services(dir.path(), store.clone());
        let context = InstallContext {
            services,
            python: None,
            environment: Vec::new(),
            user: None,
            progress: Progress::default(),
        };
        Self { context, store, dir }
    }

    async fn register(&self, pack: &str) {
        let request = RegisterRequest { packs: Some(vec![pack.to_owned()]), kinds: None, fail_on_failure: true };
        register(&self.context.services, &request).await.unwrap();
    }

    /// Returns a manifest in which everything depends on `number`, except for the rule `shop.steady`.
    fn manifest(&self, number: u32) -> Value {
        let pack = |name: &str, rules: &[&str]| {
            let dir = self.dir.path().join(format!("{name}-{number}"));
            write(
                &dir.join("pack.yaml"),
                &format!("{{name: {name}, description: d, version: {number}.0.0, author: a}}"),
            );
            for rule in rules {
                let rest = "enabled: true, trigger: {type: core.st2.key_value_pair.update}, action: {ref: core.noop}";
                write(&dir.join(format!("rules/{rule}.yaml")), &format!("{{name: {rule}, {rest}}}"));
            }
            json!({"source": dir})
        };
        let name = format!("only{number}");
        json!({
            "packs": [pack("shop", &["steady", &name]), pack(&name, &["own"])],
            "configs": {"shop": {"number": number}},
            "overrides": {"core": {"actions": {"exceptions": {"echo": {"enabled": number == 1}}}}},
            "keys": {&name: "x"},
            "roles": [{"name": name}],
        })
    }

    async fn enqueue(&self, number: u32, expected_plan: Option<Id>) -> Id {
        let input = json!({"manifest": self.manifest(number), "prune": true, "expected_plan": expected_plan});
        let (id, input) = (Id::fresh(self.context.services.now()), serde_json::from_value(input).unwrap());
        enqueue(&self.context.services, NewRun { id, user: "ana".to_owned(), team: None, input, dry_run: false })
            .await
            .unwrap()
            .id
    }

    /// Runs the worker until the run has completed, and starts it again if the node stops.
    async fn complete(&self, id: Id) -> ApplyRun {
        let completed = async {
            loop {
                let run = self.store.read::<ApplyRun>(id).await.unwrap().unwrap().doc;
                if run.status.is_completed() {
                    return run;
                }
                // Spares the worker its pause after an error.
                self.context.services.publish_change::<ApplyRun>(id);
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        let mut completed = std::pin::pin!(tokio::time::timeout(TIMEOUT, completed));
        loop {
            tokio::select! {
                run = &mut completed => return run.unwrap(),
                () = run_worker(&self.context, CancellationToken::new()) => unreachable!(),
                () = self.store.0.stopped.notified() => {}
            }
            // Writes that were under way end before the node starts again.
            self.store.health_check().await.unwrap();
        }
    }

    async fn apply(&self, number: u32) -> Value {
        assert_eq!(self.complete(self.enqueue(number, None).await).await.error, None);
        self.state().await
    }

    async fn state(&self) -> Value {
        let file = |path: &str| std::fs::read_to_string(self.dir.path().join(path)).ok();
        json!([
            self.rows(|pack: &Pack| json!([pack.reference, pack.version])).await,
            self.rows(|rule: &Rule| json!([rule.reference, rule.enabled])).await,
            self.rows(|config: &Config| json!(config.values)).await,
            self.rows(|overrides: &PackOverrides| json!(overrides.values)).await,
            self.rows(|pair: &KeyValue| json!(pair.name)).await,
            self.rows(|role: &Role| json!(role.name)).await,
            self.is_echo_enabled().await,
            (["packs/shop/pack.yaml", "packs/only1/pack.yaml", "packs/only2/pack.yaml", "configs/shop.yaml"].map(file)),
            self.rows(|policy: &model::Policy| json!(policy.reference)).await,
            self.store.count_all::<Action>(&Query::all()).await.unwrap(),
        ])
    }

    async fn rows<T: Resource>(&self, show: fn(&T) -> Value) -> Vec<Value> {
        let mut rows: Vec<_> =
            self.store.find_all(&Query::all()).await.unwrap().iter().map(|row| show(&row.doc)).collect();
        rows.sort_by_key(Value::to_string);
        rows
    }

    async fn is_echo_enabled(&self) -> bool {
        self.store.find_first::<Action>(&Query::eq("ref", "core.echo")).await.unwrap().unwrap().enabled
    }
}

#[tokio::test]
async fn runs_follow_each_other_and_an_outdated_plan_is_rejected() {
    let node = Node::new().await;
    let expected = node.apply(2).await;
    let (first, second) = (node.enqueue(1, None).await, node.enqueue(2, None).await);
    assert_eq!(node.complete(second).await.error, None);
    assert_eq!(node.state().await, expected);
    let approved = node.complete(first).await.plan.map(|plan| plan.digest);
    assert_eq!(node.complete(node.enqueue(1, approved).await).await.error, None);
    let outdated = node.complete(node.enqueue(1, approved).await).await;
    assert!(outdated.error.unwrap().contains("since the plan was shown"));
}

#[tokio::test]
async fn overrides_hold_whichever_node_registers() {
    let first = Node::new().await;
    let second = Node::with_store(tempfile::tempdir().unwrap(), first.store.clone());
    let [original, copy] = [&first, &second].map(|node| node.dir.path().join("overrides/core.yaml"));
    write(&original, "actions: {exceptions: {echo: {enabled: false}}}");
    first.register("core").await;
    second.register("core").await;
    assert!(!second.is_echo_enabled().await);

    let copied = async {
        while !second.dir.path().join("overrides/.synced/core").exists() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::select! {
        copied = tokio::time::timeout(TIMEOUT, copied) => copied.unwrap(),
        () = sync::run_sync(&second.context, CancellationToken::new()) => unreachable!(),
    }
    // Deleting the copy removes the override, and the outdated original doesn't bring it back.
    std::fs::remove_file(copy).unwrap();
    second.register("core").await;
    first.register("core").await;
    assert!(first.is_echo_enabled().await && original.exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn plan_names_the_mutes_of_renamed_and_pruned_rules() {
    let node = Node::new().await;
    node.apply(1).await;
    let now = node.context.services.now();
    for rule in ["shop.only1", "shop.steady", "only1.own"] {
        let (id, until) = (Id::fresh(now), now.saturating_add(Duration::from_secs(3600)));
        let mute = json!({"id": id, "rule": rule, "reason": "r", "author": "ana", "created_at": now, "until": until});
        domain::rules::flow_control::brakes::mute(&node.context.services, &serde_json::from_value(mute).unwrap())
            .await
            .unwrap();
    }
    let warnings = node.complete(node.enqueue(2, None).await).await.plan.unwrap().warnings;
    let rules = warnings.iter().filter_map(|warning| Some(warning.split_once(" is removed, and its mutes")?.0));
    assert_eq!(Vec::from_iter(rules), ["Rule only1.own", "Rule shop.only1"]);
}
