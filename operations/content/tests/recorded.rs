//! Resources that registration stores, compared with recorded answers of StackStorm's API for the same packs; and the
//! time that it takes.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use api::packs::RegisteredCounts;
use content::{BootstrapOptions, RegisterRequest, bootstrap, builtin, register};
use domain::Services;
use model::resource::to_object;
use model::{Action, ActionAlias, ConfigSchema, Object, Policy, Resource, Rule, RunnerType, SensorType, TriggerType};
use reference::without_descriptions;
use serde_json::Value;
use store::{Query, StoreExt};
use test_services::open_store;

use crate::common::{pack_services, workspace};

async fn services(dir: &Path) -> Arc<Services> {
    let services = pack_services(dir, Arc::new(open_store(dir).await));
    let options = BootstrapOptions { system_packs_dir: workspace().join("packs"), data_dir: dir.to_owned() };
    bootstrap(&services, &options).await.unwrap();
    register_pack(&services, "examples").await;
    services
}

async fn register_pack(services: &Services, name: &str) -> RegisteredCounts {
    let request = RegisterRequest { packs: Some(vec![name.to_owned()]), kinds: None, fail_on_failure: true };
    register(services, &request).await.unwrap().processed
}

/// Returns the objects of a recorded response whose packs are registered here, without their descriptions.
fn recorded(shared: &Path, file: &str) -> Vec<Object> {
    let text = std::fs::read_to_string(shared.join("data/golden").join(file)).unwrap();
    let exchange: Value = serde_json::from_str(&text).unwrap();
    let objects = match without_descriptions(&exchange["response"]["body"]) {
        Value::Array(items) => items,
        one => vec![one],
    };
    let ours = |object: &Object| {
        let pack = object.get("pack").and_then(Value::as_str).unwrap_or("core");
        ["core", "examples", "linux", "chatops", "golden", "bench"].contains(&pack)
    };
    let objects = objects.into_iter().filter_map(|object| serde_json::from_value::<Object>(object).ok());
    objects.filter(ours).collect()
}

/// Compares a recorded response with the rows of our store, except for descriptions and the fields that may differ.
async fn compare<T: Resource>(
    services: &Services,
    shared: &Path,
    (file, key): (&str, &'static str),
    differing: &[&str],
    to_api: impl Fn(&T) -> Object,
) {
    let recorded = recorded(shared, file);
    assert!(!recorded.is_empty(), "{file} has nothing to compare");
    for theirs in recorded {
        let name = theirs[key].as_str().unwrap();
        let found = services.store.find_first::<T>(&Query::eq(key, name)).await.unwrap();
        let ours = to_api(&found.unwrap_or_else(|| panic!("{file}: {name} is missing")).doc);
        let ours = without_descriptions(&ours.into());
        for (field, value) in &theirs {
            if field != "id" && !differing.contains(&field.as_str()) {
                assert_eq!(ours.get(field), Some(value), "{file}: {name}: {field}");
            }
        }
        let more: Vec<&String> =
            ours.as_object().unwrap().keys().filter(|field| !theirs.contains_key(*field)).collect();
        assert!(more.iter().all(|field| differing.contains(&field.as_str())), "{file}: {name} has also {more:?}");
    }
}

#[tokio::test]
async fn rows_are_as_recorded() {
    let Some(shared) = reference::folder() else { return };
    let dir = tempfile::tempdir().unwrap();
    let services = services(dir.path()).await;
    for (source, name) in [("data/golden-pack", "golden"), ("tools/bench-pack", "bench")] {
        let target = dir.path().join("packs").join(name);
        let status = std::process::Command::new("cp").arg("-r").arg(shared.join(source)).arg(target).status();
        assert!(status.unwrap().success());
        register_pack(&services, name).await;
    }
    let (services, shared) = (&*services, shared.as_path());

    // The disabled rules of the examples notify other receivers.
    let rule = |rule: &Rule| {
        let Value::Object(mut object) = serde_json::to_value(rule).unwrap() else { panic!("a rule is an object") };
        let reference = object["trigger"].take();
        object["trigger"] = serde_json::json!({"type": reference, "parameters": {}, "ref": reference});
        object
    };
    compare(services, shared, ("rules/001-list.json", "ref"), &["action", "criteria"], rule).await;
    for file in ["rules/005-list-enabled.json", "rules/008-list-user.json"] {
        compare(services, shared, (file, "ref"), &[], rule).await;
    }
    compare(services, shared, ("rules/002-list-pack.json", "ref"), &[], rule).await;

    let alias = to_object::<ActionAlias>;
    compare(services, shared, ("aliases/001-list.json", "ref"), &["ack", "result"], alias).await;
    compare(services, shared, ("aliases/002-list-pack.json", "ref"), &[], alias).await;
    compare(services, shared, ("policies/005-list.json", "ref"), &[], to_object::<Policy>).await;

    // Leaves out the properties that StackStorm doesn't have.
    let trigger_type = |trigger_type: &TriggerType| {
        let mut trigger_type = trigger_type.clone();
        if let Some(Value::Object(parameters)) = trigger_type.parameters_schema.get_mut("properties") {
            parameters.remove("catch_up");
            parameters.remove("crontab");
        }
        if trigger_type.name == "st2.generic.inquiry"
            && let Some(Value::Object(payload)) = trigger_type.payload_schema.get_mut("properties")
        {
            payload.retain(|name, _| name == "id" || name == "route");
        }
        to_object(&trigger_type)
    };
    for file in ["003-triggertypes-get.json", "004-triggertypes-get-golden.json"] {
        // Rows that don't come from a file have no `metadata_file`.
        compare(services, shared, (&format!("triggers/{file}"), "ref"), &["metadata_file"], trigger_type).await;
    }
    let differing = ["artifact_uri", "enabled"];
    compare(services, shared, ("sensors/001-list.json", "ref"), &differing, to_object::<SensorType>).await;
    for mut theirs in recorded(shared, "configs/001-schemas-list.json") {
        for attribute in theirs["attributes"].as_object_mut().unwrap().values_mut() {
            let attribute = attribute.as_object_mut().unwrap();
            // `required: false` has no effect.
            attribute.retain(|name, value| !(name == "required" && *value == false));
        }
        let query = Query::eq("pack", theirs["pack"].as_str().unwrap());
        let ours = services.store.find_first::<ConfigSchema>(&query).await.unwrap().unwrap();
        assert_eq!(without_descriptions(&ours.doc.attributes.into()), theirs["attributes"], "{}", theirs["pack"]);
    }
    for file in ["003-get.json", "004-get-by-id.json"] {
        let runner = to_object::<RunnerType>;
        compare(services, shared, (&format!("runnertypes/{file}"), "name"), &["enabled"], runner).await;
    }
    for mut theirs in recorded(shared, "policies/001-types-list.json") {
        // Squall can also retry abandoned executions.
        if let Some(Value::Array(outcomes)) = theirs["parameters"].pointer_mut("/retry_on/enum") {
            outcomes.push("abandoned".into());
        }
        let ours = builtin::policy_types().into_iter().find(|ours| theirs["ref"] == ours.reference).unwrap();
        let ours = without_descriptions(&to_object(&ours).into());
        for (field, value) in theirs.iter().filter(|(field, _)| *field != "id") {
            assert_eq!(ours.get(field), Some(value), "{}: {field}", theirs["ref"]);
        }
    }
}

/// A rule may refer to a trigger type of a pack whose name comes later.
#[tokio::test]
async fn rules_find_trigger_types_of_all_packs() {
    let dir = tempfile::tempdir().unwrap();
    let services = services(dir.path()).await;
    let manifest = "description: d\nversion: 1.0.0\nauthor: a\n";
    for (path, text) in [
        ("a/pack.yaml", format!("name: a\n{manifest}")),
        ("a/rules/r.yaml", "name: r\ntrigger: {type: b.t}\naction: {ref: core.noop}\n".to_owned()),
        ("b/pack.yaml", format!("name: b\n{manifest}")),
        ("b/triggers/t.yaml", "name: t\n".to_owned()),
        ("bad/pack.yaml", "name: bad\n".to_owned()),
    ] {
        let path = dir.path().join("packs").join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let request = RegisterRequest { packs: None, kinds: None, fail_on_failure: false };
    register(&services, &request).await.unwrap();
    let rule = services.store.find_first::<Rule>(&Query::eq("ref", "a.r")).await.unwrap().unwrap();
    assert_eq!(rule.trigger, "b.t");
    // With `fail_on_failure` a bad pack is an error.
    let request = RegisterRequest { fail_on_failure: true, ..request };
    let error = register(&services, &request).await.unwrap_err().to_string();
    assert!(error.starts_with("Failed to register pack \"bad\": pack.yaml: "), "{error}");
}

#[tokio::test]
async fn the_rest_of_a_pack_goes_on_after_a_bad_file() {
    let dir = tempfile::tempdir().unwrap();
    let services = services(dir.path()).await;
    let echo = "runner_type: local-shell-cmd\n";
    for (path, text) in [
        ("pack.yaml", "name: a\ndescription: d\nversion: 1.0.0\nauthor: a\n".to_owned()),
        ("config.schema.yaml", "colour: {type: no_such_type}\n".to_owned()),
        ("actions/0.yaml", format!("name: [\n{echo}")),
        ("actions/1.yaml", format!("name: none\npack:\n{echo}")),
        ("actions/2.yaml", format!("name: empty\npack: ''\n{echo}")),
        ("actions/3.yaml", format!("name: other\npack: b\n{echo}")),
        // Of several files with the same name, the last valid one in order of path counts.
        ("actions/x.yaml", format!("name: x\ndescription: first\n{echo}")),
        ("actions/x.yml", format!("name: x\ndescription: last\n{echo}")),
        ("actions/y.yaml", format!("name: y\ndescription: sound\n{echo}")),
        ("actions/y.yml", "name: y\nrunner_type: no-such\n".to_owned()),
        ("rules/a.yaml", "name: a\ntrigger: {type: no.such}\naction: {ref: core.noop}\n".to_owned()),
        (
            "rules/b.yaml",
            "name: b\ntrigger: {type: core.st2.webhook, parameters: {url: b}}\naction: {ref: core.noop}\n".to_owned(),
        ),
        ("sensors/s.yaml", "class_name: S\nentry_point: s.py\npack:\n".to_owned()),
    ] {
        let path = dir.path().join("packs/a").join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let request = RegisterRequest { packs: Some(vec!["a".to_owned()]), kinds: None, fail_on_failure: false };
    let counts = register(&services, &request).await.unwrap();
    let skipped = counts.skipped;
    let bad = ["config.schema.yaml", "actions/0.yaml", "actions/3.yaml", "actions/y.yml", "rules/a.yaml"];
    for file in bad {
        assert!(skipped.iter().any(|text| text.contains(file)), "{file}: {skipped:?}");
    }
    assert_eq!(skipped.len(), bad.len(), "{skipped:?}");
    let counts = counts.processed;
    assert_eq!((counts.actions, counts.rules, counts.sensors), (Some(5), Some(1), Some(1)));
    let actions = services.store.find_all::<Action>(&Query::eq("pack", "a")).await.unwrap();
    let mut actions: Vec<_> =
        actions.iter().map(|one| (one.name.as_str(), one.description.as_deref().unwrap_or_default())).collect();
    actions.sort_unstable();
    assert_eq!(actions, [("empty", ""), ("none", ""), ("x", "last"), ("y", "sound")]);
    let request = RegisterRequest { fail_on_failure: true, ..request };
    register(&services, &request).await.unwrap_err();
}

#[tokio::test]
async fn large_packs_register_quickly() {
    let dir = tempfile::tempdir().unwrap();
    let services = services(dir.path()).await;
    let pack = dir.path().join("packs/large");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    std::fs::write(pack.join("pack.yaml"), "name: large\ndescription: d\nversion: 1.0.0\nauthor: a\n").unwrap();
    for index in 0..300 {
        let mut text = format!("name: a{index}\nrunner_type: local-shell-cmd\nparameters:\n");
        for parameter in 0..10 {
            writeln!(text, "  p{parameter}: {{type: string, description: Some text, default: '{index}'}}").unwrap();
        }
        std::fs::write(pack.join(format!("actions/a{index}.yaml")), text).unwrap();
    }
    let started = Instant::now();
    assert_eq!(register_pack(&services, "large").await.actions, Some(300));
    let first = started.elapsed();
    let rows = services.store.find_all::<Action>(&Query::eq("pack", "large")).await.unwrap();
    let started = Instant::now();
    register_pack(&services, "large").await;
    eprintln!("300 actions: {first:?}, unchanged {:?}", started.elapsed());
    assert_eq!(services.store.find_all::<Action>(&Query::eq("pack", "large")).await.unwrap(), rows);
    assert!(first < Duration::from_secs(20), "300 actions took {first:?}");
}
