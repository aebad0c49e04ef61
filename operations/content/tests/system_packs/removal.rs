//! When the resources of deleted files are removed, and what is left of them.

use super::*;

impl Bench {
    /// Gives the pack `acme` an action and a rule with this name, instead of those that it had.
    fn version(&self, name: &str) {
        let action = format!("name: {name}\nrunner_type: noop\nparameters: {{pin: {{type: string, secret: true}}}}");
        self.pack("acme", &[("actions/a.yaml", &action), ("rules/r.yaml", &rule(name))]);
    }

    async fn with_old_version() -> Self {
        let bench = Self::new().await;
        content::registration::register::register_trigger_types(&bench.services).await.unwrap();
        bench.version("old");
        bench.register(&["acme"]).await.unwrap();
        bench
    }

    async fn rules(&self, pack: &str) -> Vec<Rule> {
        let stored = self.services.store.find_all::<Rule>(&Query::eq("pack", pack)).await.unwrap();
        stored.into_iter().map(|rule| rule.doc).collect()
    }
}

fn rule(name: &str) -> String {
    format!(
        "name: {name}\nenabled: true\ntrigger: {{type: core.st2.webhook, parameters: {{url: x}}}}\n\
         action: {{ref: acme.{name}, parameters: {{pin: hunter2}}}}"
    )
}

/// Store that accepts a number of commits, like that of a node that is then killed.
#[derive(Debug)]
struct Dying {
    inner: Arc<dyn Store>,
    accepted: u32,
    seen: AtomicU32,
}

#[async_trait]
impl Intercept for Dying {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>, StoreError> {
        if self.seen.fetch_add(1, Ordering::SeqCst) >= self.accepted {
            return Err(StoreError::Unavailable("killed".to_owned()));
        }
        self.inner.commit(batch).await
    }
}

#[tokio::test]
async fn registration_is_one_commit() {
    let mut bench = Bench::with_old_version().await;
    let (inner, old) = (bench.services.store.clone(), bench.rules("acme").await.remove(0));
    bench.version("new");
    for (accepted, name) in [(0, "old"), (1, "new")] {
        let store = Arc::new(Intercepted(Dying { inner: inner.clone(), accepted, seen: AtomicU32::new(0) }));
        bench.services = Services::new(Parts::single_node(store, bench.services.settings.clone(), Rbac::Off));
        assert_eq!(bench.register(&["acme"]).await.is_ok(), name == "new");
        let actions = inner.find_all::<Action>(&Query::all()).await.unwrap();
        assert_eq!(Vec::from_iter(actions.iter().map(|action| action.name.as_str())), [name]);
        let rules = bench.rules("acme").await;
        assert_eq!(
            Vec::from_iter(rules.iter().map(|rule| (rule.name.as_str(), &rule.trigger))),
            [(name, &old.trigger)]
        );
    }
}

#[tokio::test]
async fn secrets_stay_masked_when_the_action_is_gone() {
    let bench = Bench::with_old_version().await;
    bench.pack("other", &[("rules/old.yaml", &rule("old")), ("rules/new.yaml", &rule("new"))]);
    bench.version("new");
    bench.register(&["acme", "other"]).await.unwrap();
    let assert_masked = async || {
        for rule in bench.rules("other").await {
            let shown = serde_json::json!(domain::rules::to_api(&bench.services, rule, false).await.unwrap());
            assert_eq!(shown["action"]["parameters"]["pin"], model::schema::MASK);
        }
    };
    assert_masked().await;
    content::registration::unregister::unload(&bench.services, &["acme".to_owned()]).await.unwrap();
    assert_masked().await;
}

#[derive(Debug)]
struct Upgrading;

impl ClusterNodes for Upgrading {
    fn name(&self) -> &str {
        "n1"
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }

    fn supports(&self, feature: Feature) -> bool {
        feature.since < Feature::RESOURCE_REMOVAL.since
    }
}

#[tokio::test]
async fn neither_a_start_nor_an_unfinished_upgrade_removes_anything() {
    let bench = Bench::with_old_version().await;
    bench.version("new");
    // A start registers the packs that come with the program, here `acme`.
    let options = BootstrapOptions { system_packs_dir: bench.dir.path().join("packs"), ..bench.options() };
    bootstrap(&bench.services, &options).await.unwrap();
    assert_eq!(bench.rules("acme").await.len(), 2);

    let parts = Parts::single_node(bench.services.store.clone(), bench.services.settings.clone(), Rbac::Off);
    let mixed = Services::new(Parts { nodes: Some(Arc::new(Upgrading)), ..parts });
    let request = RegisterRequest { packs: Some(vec!["acme".to_owned()]), kinds: None, fail_on_failure: true };
    let warnings = register(&mixed, &request).await.unwrap().warnings.concat();
    assert!(warnings.contains("st2 pack register acme"), "{warnings}");
    assert_eq!(bench.rules("acme").await.len(), 2);

    bench.register(&["acme"]).await.unwrap();
    assert_eq!(bench.rules("acme").await.len(), 1);
}
