//! Registration of the system packs, and of packs that ran on StackStorm, in a real store.

#[path = "system_packs/removal.rs"]
mod removal;
#[path = "system_packs/shell_injection.rs"]
mod shell_injection;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use async_trait::async_trait;
use content::{BootstrapOptions, Kind, RegisterRequest, bootstrap, register};
use domain::executions::{self, Call};
use domain::{ClusterNodes, DomainError, Feature, Parts, Rbac, Services};
use model::resource::to_object;
use model::{Action, Object, Resource, Rule, Trigger};
use reference::without_descriptions;
use serde_json::{Value, json};
use store::{Batch, Query, Store, StoreError, StoreExt, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};
use test_services::open_store;
use test_support::write;

use crate::common::{pack_services, workspace};

struct Bench {
    services: Arc<Services>,
    dir: tempfile::TempDir,
}

impl Bench {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        Self { services: pack_services(dir.path(), Arc::new(open_store(dir.path()).await)), dir }
    }

    async fn bootstrapped() -> Self {
        let bench = Self::new().await;
        bootstrap(&bench.services, &bench.options()).await.unwrap();
        bench.register(&["examples"]).await.unwrap();
        bench
    }

    fn options(&self) -> BootstrapOptions {
        BootstrapOptions { system_packs_dir: workspace().join("packs"), data_dir: self.dir.path().to_owned() }
    }

    fn pack(&self, name: &str, files: &[(&str, &str)]) {
        let dir = self.dir.path().join("packs").join(name);
        let manifest = "description: d\nversion: 1.0.0\nauthor: a\n";
        write(&dir.join("pack.yaml"), &format!("name: {name}\n{manifest}"));
        for (path, text) in files {
            write(&dir.join(path), text);
        }
    }

    async fn register(&self, names: &[&str]) -> Result<Object, DomainError> {
        let packs = Some(names.iter().map(|name| (*name).to_owned()).collect());
        let request = RegisterRequest { packs, kinds: None, fail_on_failure: true };
        register(&self.services, &request).await.map(|counts| to_object(&counts.processed))
    }
}

#[tokio::test]
async fn registering_again_writes_nothing() {
    let bench = Bench::bootstrapped().await;
    let before = bench.services.store.find_all::<Action>(&Query::all()).await.unwrap();
    assert!(before.iter().any(|action| action.reference == "core.noop"));
    let rules = bench.services.store.find_all::<Rule>(&Query::all()).await.unwrap();
    let triggers = bench.services.store.find_all::<Trigger>(&Query::all()).await.unwrap();
    std::fs::remove_file(bench.dir.path().join("registered-content")).unwrap();
    bootstrap(&bench.services, &bench.options()).await.unwrap();
    assert_eq!(bench.services.store.find_all::<Action>(&Query::all()).await.unwrap(), before);
    assert_eq!(bench.services.store.find_all::<Rule>(&Query::all()).await.unwrap(), rules);
    assert_eq!(bench.services.store.find_all::<Trigger>(&Query::all()).await.unwrap(), triggers);
}

#[tokio::test]
async fn a_bad_configuration_keeps_only_a_first_start_from_working() {
    let bench = Bench::bootstrapped().await;
    let files = ["overrides/_global.yaml", "configs/core.yaml", "configs/packs.yaml"];
    for (file, text) in files.into_iter().zip(["", "# nothing yet\n", "no_proxy: [a: b"]) {
        write(&bench.services.settings.base_path.join(file), text);
        bootstrap(&bench.services, &bench.options()).await.unwrap();
    }
    let actions = bench.services.store.find_all::<Action>(&Query::all()).await.unwrap();
    assert!(actions.iter().any(|action| action.reference == "core.noop"));
}

/// Three nodes of a cluster start at the same time, each with its own directories and caches.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn nodes_that_start_together_register_the_same_packs() {
    let first = Bench::new().await;
    let mut starts = tokio::task::JoinSet::new();
    let mut dirs = Vec::new();
    for _ in 0..3 {
        let dir = tempfile::tempdir().unwrap();
        let options = BootstrapOptions { data_dir: dir.path().to_owned(), ..first.options() };
        dirs.push(dir);
        let services = Services::new(Parts {
            coordinator: first.services.coordinator.clone(),
            ..Parts::single_node(first.services.store.clone(), first.services.settings.clone(), Rbac::Off)
        });
        starts.spawn(async move { bootstrap(&services, &options).await });
    }
    for start in starts.join_all().await {
        start.unwrap();
    }
    let together: Vec<_> = first.services.store.find_all::<Action>(&Query::all()).await.unwrap();
    let other = Bench::new().await;
    bootstrap(&other.services, &other.options()).await.unwrap();
    let alone = other.services.store.find_all::<Action>(&Query::all()).await.unwrap();
    let refs = |actions: &[model::Versioned<Action>]| -> std::collections::BTreeSet<String> {
        actions.iter().map(|action| action.reference.clone()).collect()
    };
    assert_eq!((together.len(), refs(&together)), (alone.len(), refs(&alone)));
}

/// Store in which the unique keys of every new rule's trigger are taken, by a document that no query finds.
#[derive(Debug)]
struct Occupied {
    inner: Arc<dyn Store>,
    refused: Arc<AtomicU32>,
}

#[async_trait]
impl Intercept for Occupied {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>, StoreError> {
        if batch.writes.iter().any(|write| write.collection().name == Rule::COLLECTION.name) {
            self.refused.fetch_add(1, Ordering::SeqCst);
            let (collection, fields) = (Trigger::COLLECTION.name, "uid".to_owned());
            return Err(StoreError::Duplicate { collection, fields, existing: None });
        }
        self.inner.commit(batch).await
    }
}

#[tokio::test]
async fn permanent_conflict_of_a_rule_ends_its_registration() {
    let mut bench = Bench::bootstrapped().await;
    let (inner, refused) = (bench.services.store.clone(), Arc::new(AtomicU32::new(0)));
    let store = Arc::new(Intercepted(Occupied { inner, refused: refused.clone() }));
    bench.services = Services::new(Parts {
        coordinator: bench.services.coordinator.clone(),
        ..Parts::single_node(store, bench.services.settings.clone(), Rbac::Off)
    });
    let trigger = "trigger: {type: core.st2.webhook, parameters: {url: x}}";
    bench.pack("acme", &[("rules/r.yaml", &format!("name: r\n{trigger}\naction: {{ref: core.noop}}\n"))]);
    let error = bench.register(&["acme"]).await.unwrap_err().to_string();
    assert!(error.contains("duplicate unique keys"), "{error}");
    let refused = refused.load(Ordering::SeqCst);
    assert!((1..=32).contains(&refused), "tried {refused} times");
}

#[tokio::test]
async fn system_packs_are_as_recorded() {
    let Some(shared) = reference::folder() else { return };
    let bench = Bench::bootstrapped().await;
    let mut recorded = Vec::new();
    for group in ["actions", "executions", "extras"] {
        for entry in std::fs::read_dir(shared.join("data/golden").join(group)).unwrap() {
            let text = std::fs::read_to_string(entry.unwrap().path()).unwrap();
            let Ok(exchange) = serde_json::from_str::<Value>(&text) else { continue };
            collect(&without_descriptions(&exchange["response"]["body"]), &mut recorded);
        }
    }
    let mut compared = 0;
    for theirs in recorded
        .iter()
        .filter(|action| ["core", "examples", "linux", "chatops", "packs"].iter().any(|pack| action["pack"] == *pack))
    {
        let reference = theirs["ref"].as_str().unwrap();
        let found = bench.services.store.find_first::<Action>(&Query::eq("ref", reference)).await.unwrap();
        let ours = to_object(&found.unwrap_or_else(|| panic!("{reference} is missing")).doc);
        let mut ours = without_descriptions(&ours.into());
        if reference == "core.http" {
            // The body also takes mappings and lists. Its type stays, because StackStorm's client needs it.
            let added = ours["parameters"]["body"].as_object_mut().unwrap().remove("anyOf");
            assert_eq!(added, Some(json!(["string", "object", "array", "null"].map(|kind| json!({"type": kind})))));
        }
        if reference == "core.sendmail" {
            assert!(ours["parameters"].as_object_mut().unwrap().remove("files").is_some());
        }
        if reference == "packs.install" {
            let added = [
                "keep_removed",
                "keep_disabled",
                "python",
                "override_requirements",
                "exclude_requirements",
                "reset_python",
                "only_packs",
            ];
            ours["parameters"].as_object_mut().unwrap().retain(|name, _| !added.contains(&name.as_str()));
        }
        for (field, value) in theirs.as_object().unwrap() {
            let ours = ours.get(field);
            // Actions that the node implements itself have no file.
            if field == "id" || (native(reference) && field == "entry_point") {
                continue;
            }
            if REPAIRED.contains(&reference) && field == "parameters" {
                assert_ne!(ours, Some(value), "{reference} is as recorded");
            } else if (QUOTED.contains(&reference) || REWRITTEN.contains(&reference)) && field == "parameters" {
                assert_eq!(ours.map(without_command), Some(without_command(value)), "{reference}: {field}");
            } else {
                assert_eq!(ours, Some(value), "{reference}: {field}");
            }
        }
        compared += 1;
    }
    assert!(compared > 100, "{compared} compared");
}

/// Actions whose recorded commands can't work: with any name, with lists of numbers, or without StackStorm's services.
const REPAIRED: [&str; 4] =
    ["examples.winrm_powershell_env", "linux.lsof_pids", "linux.netstat_grep", "packs.restart_component"];

/// Actions whose recorded commands let the shell interpret values.
const QUOTED: [&str; 12] = [
    "core.echo",
    "core.error",
    "linux.cp",
    "linux.file_touch",
    "linux.lsof",
    "linux.mv",
    "linux.netstat",
    "linux.pkill",
    "linux.rm",
    "linux.rsync",
    "linux.scp",
    "linux.vmstat",
];

/// Actions that print the same as the recorded ones, with a command of their own.
const REWRITTEN: [&str; 2] = [
    "examples.local_command_runner_print_to_stdout_and_stderr",
    "examples.remote_command_runner_print_to_stdout_and_stderr",
];

/// Returns `true` if the node implements the action itself, so that it needs no file.
fn native(reference: &str) -> bool {
    ["chatops.format_execution_result", "core.playbook", "linux.wait_for_ssh"].contains(&reference)
        || reference.starts_with("packs.")
            && !REPAIRED.contains(&reference)
            && !["packs.load", "packs.get", "packs.get_config"].contains(&reference)
}

fn without_command(parameters: &Value) -> Value {
    let mut parameters = parameters.clone();
    parameters["cmd"].as_object_mut().unwrap().remove("default");
    parameters
}

/// Collects the actions in a response that have all of their fields.
fn collect(value: &Value, found: &mut Vec<Value>) {
    match value {
        Value::Object(object) => {
            // Overviews contain the runner's parameters as well, so they don't show the action as it was registered.
            let whole = ["ref", "entry_point", "metadata_file", "output_schema", "notify", "parameters"];
            let mixed = object.get("parameters").is_some_and(|p| p.get("kwarg_op").is_some() && p.get("cwd").is_some());
            if whole.iter().all(|field| object.contains_key(*field))
                && !mixed
                && object["name"] == object["uid"].as_str().unwrap_or_default().rsplit(':').next().unwrap_or_default()
            {
                found.push(value.clone());
            }
        }
        Value::Array(items) => items.iter().for_each(|item| collect(item, found)),
        _ => {}
    }
}

/// The files that actions name exist, and those for Python can be parsed.
#[tokio::test]
async fn entry_points_exist_and_compile() {
    let bench = Bench::bootstrapped().await;
    let mut scripts = Vec::new();
    for action in bench.services.store.find_all::<Action>(&Query::all()).await.unwrap() {
        if action.entry_point.is_empty() || native(&action.reference) {
            continue;
        }
        let path = workspace().join("packs").join(&action.pack).join("actions").join(&action.entry_point);
        let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        if action.entry_point.ends_with(".yaml") {
            pycompat::yaml::load(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        } else if action.entry_point.ends_with(".py") {
            scripts.push(path);
        }
    }
    let code = "import ast, sys\nfor path in sys.argv[1:]:\n    ast.parse(open(path, encoding='utf-8').read(), path)";
    match std::process::Command::new("python3").args(["-c", code]).args(&scripts).output() {
        Ok(parsed) => assert!(parsed.status.success(), "{}", String::from_utf8_lossy(&parsed.stderr)),
        Err(_) => reference::skip(reference::Missing::Program("python3")),
    }
}

#[tokio::test]
async fn packs_that_ran_on_stackstorm_register_unchanged() {
    let Some(shared) = reference::folder() else { return };
    let bench = Bench::bootstrapped().await;
    let packs = bench.dir.path().join("packs");
    for (source, name) in [("data/golden-pack", "golden"), ("tools/bench-pack", "bench")] {
        let status = std::process::Command::new("cp").arg("-r").arg(shared.join(source)).arg(packs.join(name)).status();
        assert!(status.unwrap().success());
    }
    let counts = Value::Object(bench.register(&["golden"]).await.unwrap());
    let text = std::fs::read_to_string(shared.join("data/golden/packs/015-register-golden.json")).unwrap();
    let recorded: Value = serde_json::from_str(&text).unwrap();
    let expected = &recorded["response"]["body"];
    for (kind, count) in expected.as_object().unwrap() {
        let expected = match kind.as_str() {
            // The recorded pack had one more action, which an earlier test had created.
            "actions" => continue,
            // StackStorm 3.9 doesn't have `mistral-v2`, `mistral-api`, `approval`, `wait`, `signal`, `remote-reboot` and
            // `remote-copy`.
            "runners" => count.as_u64().unwrap() + 7,
            // Nor `action.window`, `action.approval` and `action.concurrency.host`.
            "policy_types" => count.as_u64().unwrap() + 3,
            _ => count.as_u64().unwrap(),
        };
        assert_eq!(counts[kind], expected, "{kind}: {counts}");
    }
    bench.register(&["bench"]).await.unwrap();
    let rule = bench.services.store.find_first::<Rule>(&Query::eq("ref", "golden.evt_to_echo")).await.unwrap().unwrap();
    assert_eq!(rule.trigger, "golden.evt");
}

#[tokio::test]
async fn errors_name_the_file_and_the_field() {
    let bench = Bench::bootstrapped().await;
    let noop = "name: a\nrunner_type: noop\n";
    for (name, files, expected) in [
        (
            "p1",
            vec![("actions/a.yaml", "runner_type: noop\n")],
            "actions/a.yaml\" from pack \"p1\": 'name' is a required property",
        ),
        ("p2", vec![("actions/a.yaml", "name: a\nrunner_type: nope\n")], "RunnerType nope is not found"),
        ("p3", vec![("actions/a.yaml", "name: a\nrunner_type: noop\ncolour: red\n")], "('colour' was unexpected)"),
        ("p4", vec![("rules/r.yaml", "name: r\ntrigger: {type: x.y}\naction: {ref: core.noop}\n")], "rules/r.yaml"),
        ("p5", vec![("actions/a.yaml", "name: [\n")], "line"),
        (
            "p6",
            vec![("actions/a.yaml", "name: a\nrunner_type: noop\npack: other\n")],
            "field \"pack\" is different: other",
        ),
        ("p7", vec![("actions/a.yaml", "name: a\nrunner_type: python-script\nentry_point: ../../x.py\n")], "outside"),
        ("p8", vec![("config.schema.yaml", ""), ("actions/a.yaml", noop)], "is empty and invalid"),
        (
            "p9",
            vec![("policies/p.yaml", "name: p\nresource_ref: core.noop\npolicy_type: action.nope\n")],
            "doesnt exist (known: action.concurrency, ",
        ),
        (
            "p10",
            vec![("actions/a.yaml", "name: a\nrunner_type: noop\nparameters: {cmd: {position: \"0\"}}\n")],
            "actions/a.yaml\" from pack \"p10\": '0' is not of type 'integer' (field \"cmd.position\")",
        ),
        (
            "p11",
            vec![("actions/a.yaml", "name: a\nrunner_type: noop\ndescription: x\ndescription: y\n")],
            "actions/a.yaml\" from pack \"p11\": line 4, column 1: found duplicate key \"description\"",
        ),
    ] {
        bench.pack(name, &files);
        let error = bench.register(&[name]).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{name}: {error}");
    }
    let error = bench.register(&["nope"]).await.unwrap_err().to_string();
    assert!(error.starts_with("Pack \"nope\" not found on disk"), "{error}");
    // With `fail_on_failure` off, the good files of a bad pack are registered.
    bench.pack("mixed", &[("actions/bad.yaml", "x"), ("actions/good.yaml", noop)]);
    let packs = Some(vec!["mixed".to_owned()]);
    let request = RegisterRequest { packs, kinds: Some(vec![Kind::Action]), fail_on_failure: false };
    let counts = register(&bench.services, &request).await.unwrap().processed;
    assert_eq!(counts.actions, Some(1));
}

#[tokio::test]
async fn duplicate_keys_do_not_break_what_is_registered() {
    let bench = Bench::bootstrapped().await;
    let files = ["actions/a.yaml", "pack.yaml"];
    bench.pack("p", &[(files[0], "name: a\nrunner_type: noop\n")]);
    bench.register(&["p"]).await.unwrap();
    for file in files {
        let path = bench.dir.path().join("packs/p").join(file);
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, format!("{text}description: first\ndescription: last\n")).unwrap();
    }
    bench.register(&["p"]).await.unwrap();
    let action = bench.services.catalog.action("p.a").await.unwrap().unwrap();
    assert_eq!(action.description.as_deref(), Some("last"));
}

#[tokio::test]
async fn errors_name_the_invisible_character_that_caused_them() {
    let bench = Bench::bootstrapped().await;
    for (text, character) in [
        ("name:\u{a0}a\nrunner_type: noop\n", "line 1 has a no-break space (U+00A0)"),
        ("name: a\nrunner_type:\u{a0}noop\nenabled: true\n", "line 2 has a no-break space (U+00A0)"),
        ("name:\u{a0}a\n", "the key 'name' has a no-break space (U+00A0)"),
        ("name\u{a0}: a\nrunner_type: noop\n", "has a no-break space (U+00A0)"),
        ("name: a\n\u{200b}runner_type: noop\n", "has a zero-width space (U+200B)"),
        ("name: a\nrunner_type: noop\nparameters:\n  p:\n    type:\u{a0}string\n", "the key 'type' has a no-break"),
    ] {
        bench.pack("p", &[("actions/a.yaml", text)]);
        let error = bench.register(&["p"]).await.unwrap_err().to_string();
        assert!(error.contains(character), "{text:?}: {error}");
    }
    bench.pack("p", &[("actions/a.yaml", "name: a\nrunner_type: noop\ndescription: 10\u{a0}kB\n")]);
    bench.register(&["p"]).await.unwrap();
}

#[tokio::test]
async fn hidden_files_and_unknown_fields_of_trigger_types_are_skipped() {
    let bench = Bench::bootstrapped().await;
    let sensor =
        "class_name: S\nentry_point: s.py\ntrigger_types:\n- name: t\n  payload_info: [a]\n  payload_schema: {}\n";
    let draft = "name: draft\nrunner_type: noop\n";
    bench.pack("p", &[("sensors/s.yaml", sensor), ("actions/.draft.yaml", draft), ("actions/._a.yaml", "\0\u{5}")]);
    bench.register(&["p"]).await.unwrap();
    assert!(bench.services.catalog.trigger_type("p.t").await.unwrap().is_some());
    assert!(bench.services.catalog.action("p.draft").await.unwrap().is_none());
}

#[tokio::test]
async fn links_that_leave_the_pack_are_refused() {
    let bench = Bench::bootstrapped().await;
    bench.pack("linked", &[("actions/keep.txt", "")]);
    let outside = bench.dir.path().join("outside.yaml");
    std::fs::write(&outside, "name: stolen\nrunner_type: noop\n").unwrap();
    std::os::unix::fs::symlink(&outside, bench.dir.path().join("packs/linked/actions/a.yaml")).unwrap();
    let error = bench.register(&["linked"]).await.unwrap_err().to_string();
    assert!(error.contains("points outside the pack"), "{error}");
}

#[tokio::test]
async fn overrides_and_configurations_are_taken() {
    let bench = Bench::bootstrapped().await;
    bench.pack(
        "p",
        &[
            ("actions/a.yaml", "name: a\nrunner_type: noop\n"),
            ("config.schema.yaml", "size: {type: integer, default: 3}\ntoken: {type: string, secret: true}\n"),
        ],
    );
    write(&bench.dir.path().join("overrides/p.yaml"), "actions: {exceptions: {a: {enabled: false}}}\n");
    write(&bench.dir.path().join("configs/p.yaml"), "token: '{{st2kv.system.t}}'\n");
    bench.register(&["p"]).await.unwrap();
    let action = bench.services.catalog.action("p.a").await.unwrap().unwrap();
    assert!(!action.enabled);
    let config = bench.services.catalog.config("p").await.unwrap().unwrap();
    assert_eq!(config.values["size"], 3);
    assert_eq!(Action::COLLECTION.name, "actions");
    write(&bench.dir.path().join("configs/p.yaml"), "size: big\n");
    let error = bench.register(&["p"]).await.unwrap_err().to_string();
    assert!(error.contains("'big' is not of type 'integer'"), "{error}");
}

/// The nodes of a cluster that is being upgraded from a release that reads hashed tokens, but has no Mistral workflows.
#[derive(Debug)]
struct MixedNodes;

impl ClusterNodes for MixedNodes {
    fn name(&self) -> &str {
        "n1"
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }

    fn supports(&self, feature: Feature) -> bool {
        ![Feature::MISTRAL, Feature::START_POLICIES, Feature::CRONTAB, Feature::FAILURE_TRIGGER, Feature::ROUTES]
            .contains(&feature)
    }
}

#[tokio::test]
async fn upgrade_delays_only_mistral_workflows() {
    let mut bench = Bench::new().await;
    let parts = Parts::single_node(bench.services.store.clone(), bench.services.settings.clone(), Rbac::Off);
    bench.services = Services::new(Parts { nodes: Some(Arc::new(MixedNodes)), ..parts });
    bootstrap(&bench.services, &bench.options()).await.unwrap();
    bench.pack("outside", &[("actions/a.yaml", "name: a\nrunner_type: mistral-api\n")]);
    bench.register(&["examples", "outside"]).await.unwrap();
    for (action, is_registered) in
        [("examples.orquesta-join", true), ("examples.mistral-join", false), ("outside.a", false)]
    {
        let found = bench.services.catalog.action(action).await.unwrap();
        assert_eq!(found.is_some(), is_registered, "{action}");
    }
}

#[tokio::test]
async fn routes_and_notify_are_refused_until_all_nodes_know_them() {
    let mut bench = Bench::bootstrapped().await;
    let upgraded = bench.services.clone();
    let parts = Parts::single_node(upgraded.store.clone(), upgraded.settings.clone(), Rbac::Off);
    let mixed = Services::new(Parts { nodes: Some(Arc::new(MixedNodes)), ..parts });
    bench.pack("ops", &[("routes/a.yaml", "{name: a, chat: {channel: ops}}")]);
    for (services, is_upgraded) in [(mixed, false), (upgraded, true)] {
        bench.services = services.clone();
        let registered = bench.register(&["ops"]).await.map(drop);
        let call = Call::new("ana", "core.notify", to_object(&json!({"route": "ops.a", "subject": "Hello"})));
        let notified = executions::request(&services, call).await.map(drop);
        for outcome in [registered, notified] {
            let is_gated = outcome.map_err(|error| error.to_string().contains("until all nodes"));
            assert_eq!(is_gated, if is_upgraded { Ok(()) } else { Err(true) });
        }
        assert_eq!(services.store.count_all::<model::Route>(&Query::all()).await.unwrap(), u64::from(is_upgraded));
    }
}

#[tokio::test]
async fn upgrade_refuses_policies_and_triggers_that_older_nodes_ignore() {
    let mut bench = Bench::bootstrapped().await;
    let upgraded = bench.services.clone();
    let parts = Parts::single_node(upgraded.store.clone(), upgraded.settings.clone(), Rbac::Off);
    let mixed = Services::new(Parts { nodes: Some(Arc::new(MixedNodes)), ..parts });
    let policy = |rest: &str| ("policies/a.yaml", format!("{{name: a, resource_ref: core.noop, policy_type: {rest}}}"));
    let rule =
        |rest: &str| ("rules/a.yaml", format!("{{name: a, action: {{ref: core.noop}}, trigger: {{type: {rest}}}}}"));
    for (pack, (file, text)) in [
        ("window", policy("action.window, parameters: {timezone: UTC, except: [2027-01-01]}")),
        ("approval", policy("action.approval")),
        ("crontab", rule("core.st2.CronTimer, parameters: {crontab: '@daily'}")),
        ("failures", rule("core.st2.execution.failed")),
    ] {
        bench.pack(pack, &[(file, text.as_str())]);
        for (services, expected) in [(&mixed, 0), (&upgraded, 1)] {
            bench.services = services.clone();
            let error = bench.register(&[pack]).await.err();
            let (store, query) = (&services.store, Query::eq("pack", pack));
            let policies = store.count_all::<model::Policy>(&query).await.unwrap();
            assert_eq!(policies + store.count_all::<model::Rule>(&query).await.unwrap(), expected, "{pack}: {error:?}");
        }
    }
}

#[tokio::test]
async fn old_names_of_runner_types() {
    let bench = Bench::bootstrapped().await;
    let types = bench.services.store.find_all::<model::RunnerType>(&Query::all()).await.unwrap();
    let orchestra = types.iter().find(|one| one.name == "orchestra").unwrap();
    assert_eq!((types.len(), orchestra.uid.as_str()), (22, "runner_type:orchestra"));
    let names = [
        ("run-local", "local-shell-cmd"),
        ("run-local-script", "local-shell-script"),
        ("run-remote", "remote-shell-cmd"),
        ("run-remote-script", "remote-shell-script"),
        ("run-python", "python-script"),
        ("http-runner", "http-request"),
        ("orchestra", "orquesta"),
    ];
    let files = names.map(|(old, _)| (format!("actions/{old}.yaml"), format!("name: {old}\nrunner_type: {old}\n")));
    let files: Vec<(&str, &str)> = files.iter().map(|(path, text)| (path.as_str(), text.as_str())).collect();
    bench.pack("old", &files);
    bench.register(&["old"]).await.unwrap();
    for (old, new) in names {
        let action = bench.services.catalog.action(&format!("old.{old}")).await.unwrap().unwrap();
        assert_eq!(action.runner_type, new);
    }
    bench.pack("older", &[("actions/a.yaml", "name: a\nrunner_type: mistral-v1\n")]);
    let error = bench.register(&["older"]).await.unwrap_err().to_string();
    assert!(error.contains("mistral-v1 is not supported"), "{error}");
}
