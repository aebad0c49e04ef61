//! Every way to change a pack, with a fault at each of its writes in turn: all of it takes effect, or nothing.

use std::path::Path;

use content::install::{edit, history, install, mounted, uninstall};
use content::{InstallRequest, RegisterOptions};
use model::{PackDeployment, PackRemoval, PendingRegistration};
use test_support::quick_or_full;

use super::*;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Way {
    Apply,
    Install,
    RollBack,
    Edit,
    Register,
    Mount,
    Remove,
}

impl Node {
    /// Creates a node with the second manifest, on which an operator has disabled a rule.
    async fn in_use() -> Self {
        let node = Self::new().await;
        node.apply(2).await;
        let mut rule = node.store.find_first::<Rule>(&Query::eq("ref", "shop.steady")).await.unwrap().unwrap();
        rule.doc.enabled = false;
        node.store.update(rule).await.unwrap();
        node
    }

    /// Returns the request for a version of `shop` whose action depends on `number`.
    fn request(&self, number: u32) -> InstallRequest {
        let source = self.manifest(number)["packs"][0]["source"].as_str().unwrap().to_owned();
        write(
            &Path::new(&source).join("actions/a.yaml"),
            &format!("{{name: a, runner_type: noop, description: v{number}}}"),
        );
        InstallRequest { packs: vec![source], ..InstallRequest::default() }
    }

    /// Changes to the state `number`, 1 or 2.
    async fn change(&self, way: Way, number: u32) -> Result<(), Box<dyn std::error::Error>> {
        let (services, manifest) = (&*self.context.services, self.manifest(number));
        let source = manifest["packs"][0]["source"].as_str().unwrap();
        let options = RegisterOptions { keep_disabled: true, ..RegisterOptions::default() };
        let request =
            |pack: &str| RegisterRequest { packs: Some(vec![pack.into()]), kinds: None, fail_on_failure: true };
        let paths = ["pack.yaml", "rules/only1.yaml", "rules/only2.yaml"].map(str::to_owned);
        let copy_to = |directory: &Path, pack: &str| {
            for path in &paths {
                drop(std::fs::remove_file(directory.join(path)));
                if let Ok(text) = std::fs::read_to_string(Path::new(source).join(path)) {
                    write(&directory.join(path), &text.replace("shop", pack));
                }
            }
        };
        match way {
            Way::Apply => unreachable!("the worker carries out runs"),
            Way::Install | Way::RollBack => {
                let mut source = source.to_owned();
                if way == Way::RollBack {
                    source = format!("squall://packs/shop/{}", history::of_pack(services, "shop").await?[0].content);
                }
                let request = InstallRequest { packs: vec![source], options, ..InstallRequest::default() };
                install(&self.context, &request, &CancellationToken::new()).await?;
            }
            Way::Edit => {
                let mut draft = edit::begin(services, "shop").await?.unwrap();
                copy_to(draft.directory(), "shop");
                draft.register(request("shop"), options, Some(paths.clone().into()));
                draft.prepare(services, "ana", paths.into()).await?;
                draft.commit(services, Batch::new()).await?;
                draft.complete(services).await?;
            }
            Way::Register => {
                copy_to(&self.dir.path().join("packs/local"), "local");
                register(services, &request("local")).await?;
            }
            Way::Remove if number == 1 => uninstall(&self.context, &["only2".to_owned()]).await?,
            Way::Remove => {
                let source = manifest["packs"][1]["source"].as_str().unwrap();
                let policy =
                    "{name: p, resource_ref: only2.a, policy_type: action.concurrency, parameters: {threshold: 1}}";
                write(&Path::new(source).join("policies/p.yaml"), policy);
                write(&Path::new(source).join("actions/a.yaml"), "{name: a, runner_type: noop}");
                let request = InstallRequest { packs: vec![source.to_owned()], ..InstallRequest::default() };
                install(&self.context, &request, &CancellationToken::new()).await?;
            }
            Way::Mount => {
                let file = self.dir.path().join("mounted.yaml");
                write(&file, &manifest["overrides"]["core"].to_string());
                mounted::apply_overrides(services, "core", Some(&file)).await?;
            }
        }
        Ok(())
    }

    /// Makes a change with the fault after that many commits, and recovers. Returns whether the change has reported
    /// success, and whether it has met the fault.
    async fn attempt(&self, way: Way, number: u32, commits: i64) -> (bool, bool) {
        let run = if way == Way::Apply { Some(self.enqueue(number, None).await) } else { None };
        self.store.0.remaining.store(commits, Ordering::SeqCst);
        let has_succeeded = match run {
            Some(id) => self.complete(id).await.status == ApplyStatus::Succeeded,
            None => tokio::select! {
                outcome = Box::pin(self.change(way, number)) => outcome.is_ok(),
                () = self.store.0.stopped.notified() => false,
            },
        };
        let has_met_fault = self.store.0.remaining.swap(-1, Ordering::SeqCst) < 0;
        if !has_succeeded && run.is_none() {
            self.recover().await;
        }
        (has_succeeded, has_met_fault)
    }

    /// Lets the journal entries expire, and runs the regular check until they are gone.
    async fn recover(&self) {
        self.context.services.leases.has_expired(&self.shop().await, Duration::ZERO);
        let removals = async || self.store.find_all::<PackRemoval>(&Query::all()).await.unwrap();
        for entry in removals().await {
            self.context.services.leases.has_expired(&entry, Duration::ZERO);
        }
        let is_unfinished = async || self.shop().await.registering.is_some() || !removals().await.is_empty();
        tokio::time::pause();
        tokio::time::advance(Duration::from_secs(30)).await;
        tokio::time::resume();
        let completed = async {
            while is_unfinished().await {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        if is_unfinished().await {
            tokio::select! {
                completed = tokio::time::timeout(TIMEOUT, completed) => completed.unwrap(),
                () = sync::run_sync(&self.context, CancellationToken::new()) => unreachable!(),
            }
        }
    }

    async fn shop(&self) -> model::Versioned<PackDeployment> {
        self.store.find_first(&Query::eq("pack", "shop")).await.unwrap().unwrap()
    }
}

#[tokio::test]
async fn every_change_is_all_or_nothing_after_a_fault_at_any_step() {
    let ways = [Way::Apply, Way::Install, Way::RollBack, Way::Edit, Way::Register, Way::Mount, Way::Remove];
    for (index, fault) in
        [Fault::CrashBefore, Fault::CrashAfter, Fault::Error, Fault::LostResponse].into_iter().enumerate()
    {
        let node = Node::in_use().await;
        node.store.0.fault.set(fault).unwrap();
        // In a quick run, each way meets one of the crashes and one of the errors.
        let step = quick_or_full(2, 1);
        for way in ways.into_iter().skip(index % step).step_by(step) {
            let mut states = Vec::new();
            for number in [1, 2] {
                assert!(node.attempt(way, number, -1).await.0, "{way:?}");
                states.push(node.state().await);
            }
            assert_ne!(states[0], states[1], "{way:?}");
            assert!(states[1][1].as_array().unwrap().contains(&json!(["shop.steady", false])));
            let mut target = 1;
            for commits in 0.. {
                let (has_succeeded, has_met_fault) = node.attempt(way, target, commits).await;
                let (state, case) = (node.state().await, format!("{way:?}, {fault:?} at commit {commits}"));
                assert!(states.contains(&state), "{case}: {state}");
                let has_changed = state == states[target as usize - 1];
                // Only a run can still report its outcome after a fault.
                if has_succeeded || way == Way::Apply {
                    assert_eq!(has_changed, has_succeeded, "{case}");
                }
                if has_changed && way == Way::Remove {
                    assert_eq!(history::of_pack(&node.context.services, "only2").await.unwrap(), [], "{case}");
                    assert!(node.attempt(way, 2, -1).await.0, "{case}");
                } else if has_changed {
                    target = 3 - target;
                }
                if !has_met_fault {
                    assert!(has_succeeded, "{case}");
                    break;
                }
            }
        }
    }
}

#[tokio::test]
async fn interrupted_installation_keeps_the_registered_revision_and_is_no_edit() {
    let (node, stop) = (Node::new().await, CancellationToken::new());
    node.store.0.fault.set(Fault::CrashAfter).unwrap();
    install(&node.context, &node.request(1), &stop).await.unwrap();
    let (first, catalog) = (node.shop().await.content, &node.context.services.catalog);
    for number in [2, 3] {
        let request = node.request(number);
        node.store.0.remaining.store(0, Ordering::SeqCst);
        tokio::select! {
            _ = install(&node.context, &request, &stop) => unreachable!(),
            () = node.store.0.stopped.notified() => catalog.forget::<PackDeployment>(),
        }
        assert_ne!(node.shop().await.content, first);
        assert_eq!(catalog.revision("shop").await.unwrap(), Some(first));
    }
    let warnings = install(&node.context, &node.request(3), &stop).await.unwrap().warnings;
    assert!(!warnings.concat().contains("loses"), "{warnings:?}");
    assert_eq!(catalog.revision("shop").await.unwrap(), Some(node.shop().await.content));
}

#[tokio::test]
async fn concurrent_installations_report_what_they_have_replaced() {
    let (node, stop) = (Node::new().await, CancellationToken::new());
    let replaced = async |number| {
        install(&node.context, &node.request(number), &stop).await.unwrap().plans.remove(0).previous_version
    };
    replaced(1).await;
    let (second, third) = tokio::join!(replaced(2), replaced(3));
    assert_ne!(second, third);
}

#[tokio::test]
async fn failure_that_only_registration_finds_changes_nothing() {
    let node = Node::in_use().await;
    let before = (node.state().await, node.shop().await);
    for name in ["a", "b"] {
        let rest = "resource_ref: core.noop, policy_type: action.concurrency, parameters: {threshold: 1}";
        write(&node.dir.path().join(format!("shop-1/policies/{name}.yaml")), &format!("{{name: {name}, {rest}}}"));
    }
    let error = node.complete(node.enqueue(1, None).await).await.error.unwrap();
    assert!(error.ends_with("Nothing was changed."), "{error}");
    assert_eq!((node.state().await, node.shop().await), before);
}

#[tokio::test]
async fn run_that_release_0_2_0_has_left_is_completed_or_rolled_back() {
    for is_registered in [true, false] {
        let node = Node::in_use().await;
        let (old, before) = (node.state().await, node.shop().await.doc);
        Box::pin(node.change(Way::Install, 1)).await.unwrap();
        let (new, mut now) = (node.state().await, node.shop().await);
        let switches = json!([{"pack": "shop", "kind": "rule", "name": "steady", "enabled": false}]);
        let step = json!({
            "pack": "shop", "content": now.content, "before": before, "was_registered": true, "added": [],
            "switched": switches, "kept": switches,
        });
        let (id, since) = (Id::of_content(b"old"), now.installed_at);
        let run = json!({
            "id": id, "name": "old", "user": "ana", "created_at": since, "status": "applying", "dry_run": false, "node": "",
            "journal": {
                "early": [], "packs": [step], "late": [], "switches": [], "removed_packs": [],
                "record": {"id": id, "name": "old", "resources": []},
            },
        });
        now.doc.registering = (!is_registered).then(|| PendingRegistration { since, ..PendingRegistration::default() });
        node.store.update(now).await.unwrap();
        node.store.insert(&serde_json::from_value::<ApplyRun>(run).unwrap()).await.unwrap();
        assert_eq!(node.complete(id).await.error.is_none(), is_registered);
        assert_eq!(node.state().await, if is_registered { new } else { old });
    }
}
