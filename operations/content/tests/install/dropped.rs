//! Resources whose files a version has dropped.

use content::RegisterOptions;
use model::{Id, ResourceOrigin};

use super::*;

const HOOK: &str = "name: old\nurl: orders\nsender: github\nsecret_keys: [orders]\n";
const SENSOR: &str = "class_name: Watch\nentry_point: watch.py\ntrigger_types: [{name: seen}]\n";

impl Bench {
    /// Installs a pack, and returns its changes with single spaces.
    async fn changes(&self, source: &Path, options: RegisterOptions) -> Vec<String> {
        let request = InstallRequest { options, ..request(source, true) };
        let installed = install(&self.context, &request, &CancellationToken::new()).await.unwrap();
        let lines = installed.plans[0].resources.lines();
        lines.iter().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")).collect()
    }

    async fn names<T: Resource>(&self) -> String {
        let rows = self.rows::<T>(&Query::eq("pack", "p").order(store::Order::Asc("name"))).await;
        Vec::from_iter(rows.as_array().unwrap().iter().map(|row| row["name"].as_str().unwrap())).join(" ")
    }

    /// Copies a rule as a client would, with its `metadata_file`.
    async fn copy_rule(&self, reference: &str) {
        let services = &self.context.services;
        let rule = services.store.find_first::<Rule>(&Query::eq("ref", reference)).await.unwrap().unwrap().doc;
        let id = Id::fresh(services.now().saturating_add(Duration::from_secs(2)));
        let copy = Rule { id, name: "copy".to_owned(), reference: "p.copy".to_owned(), ..rule };
        services.store.insert(&copy).await.unwrap();
    }
}

#[tokio::test]
async fn dropped_resources_are_removed_unless_they_are_kept() {
    let bench = Bench::new().await;
    let more = [MORE, &[("webhooks/old.yaml", HOOK), ("sensors/watch.yaml", SENSOR)]].concat();
    let (large, small) = (bench.draft("large", &more), bench.draft("small", &[]));
    assert_eq!(bench.changes(&large, RegisterOptions::default()).await.len(), 11);
    assert_eq!(bench.changes(&large, RegisterOptions::default()).await, [""; 0]);
    bench.used().await;
    let keep = RegisterOptions { keep_removed: true, keep_disabled: true, ..RegisterOptions::default() };
    assert_eq!(bench.changes(&small, keep).await.last().unwrap(), "kept disabled rule p.steady");
    assert_eq!(bench.names::<Rule>().await, "eager steady timed");
    let expected = [
        "removed trigger p.news",
        "removed trigger p.seen",
        "removed sensor p.Watch",
        "removed action p.more",
        "removed rule p.eager",
        "removed rule p.timed",
        "removed alias p.a",
        "removed policy p.say.limit",
        "removed webhook p.old",
        "enabled again rule p.steady",
    ];
    assert_eq!(bench.changes(&small, RegisterOptions::default()).await, expected);
    assert_eq!([bench.names::<Rule>().await, bench.names::<Action>().await], ["steady", "say"]);
    let left = bench.everything().await;
    assert!(["aliases", "policies", "sensors", "trigger types"].iter().all(|kind| left[kind] == json!([])), "{left}");
    assert_eq!([bench.names::<Trigger>().await, bench.names::<model::WebhookSettings>().await], ["", ""]);
}

#[tokio::test]
async fn renamed_resources_take_the_places_of_the_old_ones() {
    let bench = Bench::new().await;
    let dir = bench.draft("one", &[MORE, &[("webhooks/old.yaml", HOOK)]].concat());
    bench.install(&dir, &CancellationToken::new()).await.unwrap();
    let before = bench.everything().await;
    for (file, name) in [("rules/steady", "steady"), ("policies/a", "say.limit"), ("webhooks/old", "old")] {
        let file = dir.join(format!("{file}.yaml"));
        write(&file.with_file_name("new.yaml"), &std::fs::read_to_string(&file).unwrap().replacen(name, "new", 1));
        std::fs::remove_file(file).unwrap();
    }
    for file in ["actions/more", "triggers/news", "rules/eager"] {
        std::fs::remove_file(dir.join(format!("{file}.yaml"))).unwrap();
    }
    assert!(matches!(bench.stopped(&dir).await, InstallError::Stopped));
    let undone = bench.everything().await;
    for kind in ["actions", "policies", "trigger types", "content"] {
        assert_eq!(undone[kind], before[kind], "{kind}");
    }
    assert_eq!(bench.names::<Rule>().await, "eager steady timed");

    let timers = Query::eq("type", "core.st2.IntervalTimer");
    let running = bench.rows::<Trigger>(&timers).await;
    bench.install(&dir, &CancellationToken::new()).await.unwrap();
    let names =
        [bench.names::<Rule>().await, bench.names::<Policy>().await, bench.names::<model::WebhookSettings>().await];
    assert_eq!(names, ["new timed", "new", "new"]);
    assert_eq!(bench.rows::<Trigger>(&timers).await, running, "the timer of the renamed rule keeps its schedule");
}

#[tokio::test]
async fn copies_and_resources_of_invalid_files_stay() {
    let bench = Bench::new().await;
    let (services, own) = (&bench.context.services, bench.dir.path().join("packs/p"));
    std::fs::rename(bench.draft("one", MORE), &own).unwrap();
    let strict = RegisterRequest { packs: Some(vec!["p".to_owned()]), kinds: None, fail_on_failure: true };
    register(services, &strict).await.unwrap();
    bench.copy_rule("p.eager").await;
    for file in ["rules/eager.yaml", "triggers/news.yaml", "actions/more.yaml"] {
        std::fs::remove_file(own.join(file)).unwrap();
    }
    write(&own.join("rules/timed.yaml"), "name: [");
    let before = bench.everything().await;
    register(services, &strict).await.unwrap_err();
    assert_eq!(bench.everything().await, before);

    let lenient = RegisterRequest { fail_on_failure: false, ..strict };
    register(services, &RegisterRequest { kinds: Some(vec![Kind::Rule]), ..lenient.clone() }).await.unwrap();
    assert_eq!([bench.names::<Rule>().await, bench.names::<Action>().await], ["copy steady timed", "more say"]);
    let warnings = register(services, &lenient).await.unwrap().warnings;
    assert_eq!([bench.names::<TriggerType>().await, bench.names::<Action>().await], ["news", "say"]);
    assert!(warnings.len() == 2 && warnings.iter().all(|warning| warning.contains("p.copy")), "{warnings:?}");
}

#[tokio::test]
async fn nothing_is_removed_on_a_guessed_origin() {
    // Release 0.1.1 has no records. Release 0.2.0 has true ones, and guessed ones for copies from other packs.
    for (has_records, file) in [(false, "rules/other.yaml"), (true, "rules/other.yaml"), (true, "rules/steady.yaml")] {
        let bench = Bench::new().await;
        let (services, own) = (&bench.context.services, bench.dir.path().join("packs/p"));
        std::fs::rename(bench.draft("one", MORE), &own).unwrap();
        let request = RegisterRequest { packs: Some(vec!["p".to_owned()]), kinds: None, fail_on_failure: true };
        register(services, &request).await.unwrap();
        bench.copy_rule("p.eager").await;
        let mut copy = services.store.find_first::<Rule>(&Query::eq("ref", "p.copy")).await.unwrap().unwrap();
        copy.doc.metadata_file = file.to_owned();
        let guess = json!({"id": copy.id, "pack": "p", "kind": "rule", "name": "copy", "file": file, "enabled": true});
        services.store.update(copy).await.unwrap();
        services.store.insert(&serde_json::from_value::<ResourceOrigin>(guess).unwrap()).await.unwrap();
        for origin in services.store.ids(ResourceOrigin::COLLECTION, &Query::all()).await.unwrap() {
            if !has_records || origin == Id::of_content(b"verified pack:p") {
                services.store.remove::<ResourceOrigin>(origin).await.unwrap();
            }
        }
        std::fs::remove_file(own.join("rules/eager.yaml")).unwrap();
        let before = bench.everything().await;
        let planned =
            content::registration::register::dry_run(services, &request, &RegisterOptions::default()).await.unwrap();
        assert_eq!(bench.everything().await, before);
        assert_eq!(register(services, &request).await.unwrap(), planned);
        assert!(planned.warnings.concat().contains("rule p.copy"), "{planned:?}");

        std::fs::remove_file(own.join("rules/timed.yaml")).unwrap();
        register(services, &request).await.unwrap();
        assert_eq!(bench.names::<Rule>().await, if has_records { "copy steady" } else { "copy eager steady" });
    }
}
