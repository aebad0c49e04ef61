//! Installation of packs. One that fails or is stopped leaves files, resources, and people's changes as they were.

mod dropped;
mod foreign_repositories;
mod pinned_tasks;
mod repository_programs;
mod virtualenvs;

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use content::install::installer::download;
use content::install::nodes::sync;
use content::install::{InstallContext, Progress, edit, install, uninstall};
use content::{InstallError, InstallRequest, Kind, RegisterRequest, register};
use domain::{Parts, Rbac, Services, Settings};
use model::{
    Action, ActionAlias, Config, ConfigSchema, Pack, PackDeployment, Policy, Resource, Rule, SensorType, Trigger,
    TriggerType,
};
use serde_json::{Value, json};
use store::{Batch, Query, StoreError, StoreExt};
use test_services::open_store;
use test_support::write;
use tokio_util::sync::CancellationToken;

use crate::common::pack_services;

struct Bench {
    context: InstallContext,
    dir: tempfile::TempDir,
}

impl Bench {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let services = pack_services(dir.path(), Arc::new(open_store(dir.path()).await));
        // Packs that require a virtualenv can't get one.
        let python = Some(PathBuf::from("no-such-python"));
        let context =
            InstallContext { services, python, environment: Vec::new(), user: None, progress: Progress::default() };
        let bench = Self { context, dir };
        let request = RegisterRequest { packs: Some(vec!["core".to_owned()]), kinds: None, fail_on_failure: false };
        content::registration::register::register_trigger_types(&bench.context.services).await.unwrap();
        register(&bench.context.services, &request).await.unwrap();
        bench
    }

    /// Creates a directory with the first version of the pack `p`, and more files.
    fn draft(&self, name: &str, more: &[(&str, &str)]) -> PathBuf {
        let dir = self.dir.path().join("drafts").join(name);
        let first = [
            ("pack.yaml", "ref: p\nname: p\ndescription: d\nversion: 1.0.0\nauthor: a\nemail: a@example.com\n"),
            ("config.schema.yaml", "city: {type: string}\n"),
            ("actions/say.yaml", "name: say\nrunner_type: local-shell-cmd\n"),
            ("rules/steady.yaml", STEADY),
        ];
        for (path, text) in first.iter().chain(more) {
            write(&dir.join(path), text);
        }
        dir
    }

    async fn install(&self, source: &Path, stop: &CancellationToken) -> Result<(), InstallError> {
        install(&self.context, &request(source, false), stop).await.map(drop)
    }

    /// Cancels the installation as soon as it reports that it registers. It can't have ended by then, because
    /// registration waits for the disk before it does anything.
    async fn stopped(&self, source: &Path) -> InstallError {
        let (lines, mut said) = tokio::sync::mpsc::channel(100);
        let context = InstallContext { progress: Progress::to(lines), ..self.context.clone() };
        let bench = Bench { context, dir: tempfile::tempdir().unwrap() };
        let stop = CancellationToken::new();
        let listening = async {
            while !said.recv().await.unwrap().starts_with("registering") {}
            stop.cancel();
        };
        let (outcome, ()) = tokio::join!(bench.install(source, &stop), listening);
        outcome.unwrap_err()
    }

    /// Returns all that the store and the disk contain of the pack.
    async fn everything(&self) -> Value {
        let of_pack = Query::eq("pack", "p");
        let packs = self.dir.path().join("packs");
        // A stopped timer keeps the time at which a rule last started it, which has no effect while it is stopped.
        let stored = self.context.services.store.find_all::<Trigger>(&Query::all()).await.unwrap();
        let triggers: Vec<_> = stored.into_iter().map(|one| Trigger { restarted_at: None, ..one.doc }).collect();
        json!({
            "pack": self.rows::<Pack>(&Query::eq("ref", "p")).await,
            "content": self.rows::<PackDeployment>(&of_pack).await,
            "actions": self.rows::<Action>(&of_pack).await,
            "aliases": self.rows::<ActionAlias>(&of_pack).await,
            "policies": self.rows::<Policy>(&of_pack).await,
            "sensors": self.rows::<SensorType>(&of_pack).await,
            "rules": self.rows::<Rule>(&of_pack).await,
            "trigger types": self.rows::<TriggerType>(&of_pack).await,
            "triggers": triggers,
            "schema": self.rows::<ConfigSchema>(&of_pack).await,
            "config": self.rows::<Config>(&of_pack).await,
            "link": std::fs::read_link(packs.join("p")).ok(),
            "manifest": std::fs::read_to_string(packs.join("p/pack.yaml")).ok(),
        })
    }

    async fn rows<T: Resource>(&self, query: &Query) -> Value {
        let found = self.context.services.store.find_all::<T>(query).await.unwrap();
        found.iter().map(|one| Value::Object(model::resource::to_object(&one.doc))).collect()
    }

    /// Disables the rule and edits the configuration file, as people would.
    async fn used(&self) {
        let store = &self.context.services.store;
        let mut rule = store.find_first::<Rule>(&Query::eq("ref", "p.steady")).await.unwrap().unwrap();
        rule.doc.enabled = false;
        store.update(rule).await.unwrap();
        write(&self.dir.path().join("configs/p.yaml"), "city: Ghent # not yet\n");
    }
}

const STEADY: &str = "name: steady\nenabled: true\ntrigger: {type: core.st2.IntervalTimer, parameters: {unit: hours, \
                      delta: 1}}\naction: {ref: p.say, parameters: {cmd: date}}\n";

/// Files of a second version, all of them valid.
const MORE: &[(&str, &str)] = &[
    ("pack.yaml", "ref: p\nname: p\ndescription: d\nversion: 2.0.0\nauthor: a\nemail: a@example.com\n"),
    ("config.schema.yaml", "city: {type: string}\nzone: {type: string}\n"),
    ("actions/say.yaml", "name: say\nrunner_type: local-shell-cmd\ndescription: louder\n"),
    ("actions/more.yaml", "name: more\nrunner_type: local-shell-cmd\n"),
    ("triggers/news.yaml", "name: news\npayload_schema: {type: object}\n"),
    ("rules/eager.yaml", "name: eager\nenabled: true\ntrigger: {type: p.news}\naction: {ref: p.more}\n"),
    (
        "rules/timed.yaml",
        "name: timed\nenabled: true\ntrigger: {type: core.st2.IntervalTimer, parameters: \
                          {unit: hours, delta: 2}}\naction: {ref: p.more}\n",
    ),
    ("aliases/a.yaml", "name: a\naction_ref: p.say\nformats: [say it]\n"),
    (
        "policies/a.yaml",
        "name: say.limit\nresource_ref: p.say\npolicy_type: action.concurrency\nparameters: \
                         {threshold: 2}\n",
    ),
];

fn request(source: &Path, force: bool) -> InstallRequest {
    let packs = vec![source.display().to_string()];
    InstallRequest { packs, force, timeout: Duration::from_secs(60), ..InstallRequest::default() }
}

#[tokio::test]
async fn a_failed_upgrade_changes_nothing() {
    let bench = Bench::new().await;
    let go_on = CancellationToken::new();
    bench.install(&bench.draft("one", &[]), &go_on).await.unwrap();
    bench.used().await;
    let before = bench.everything().await;
    // Only the plan finds that this trigger doesn't exist.
    let bad = ("rules/lost.yaml", "name: lost\nenabled: true\ntrigger: {type: p.unheard_of}\naction: {ref: p.say}\n");
    let two = bench.draft("two", &[MORE, &[bad]].concat());
    let error = bench.install(&two, &go_on).await.unwrap_err().to_string();
    assert!(error.contains("p.unheard_of"), "{error}");
    assert_eq!(bench.everything().await, before);

    // The same for a pack that the store doesn't know.
    let fresh = Bench::new().await;
    let before = fresh.everything().await;
    fresh.install(&two, &go_on).await.unwrap_err();
    assert_eq!(fresh.everything().await, before);
}

#[tokio::test]
async fn only_rules_that_are_registered_must_be_valid() {
    let bench = Bench::new().await;
    let trigger = "trigger: {type: core.st2.IntervalTimer, parameters: {unit: second, delta: 1}}";
    let rule = |name: &str| format!("name: {name}\n{trigger}\naction: {{ref: p.say}}\n");
    // The last one of several files with the same rule counts.
    let replaced = bench.draft("one", &[("rules/before.yaml", &rule("steady"))]);
    bench.install(&replaced, &CancellationToken::new()).await.unwrap();
    let bad = bench.draft("two", &[("rules/bad.yaml", &rule("bad"))]);
    let actions = InstallRequest { kinds: Some([Kind::Action].into()), ..request(&bad, false) };
    install(&bench.context, &actions, &CancellationToken::new()).await.unwrap();
    bench.install(&bad, &CancellationToken::new()).await.unwrap_err();
}

#[tokio::test]
async fn relative_paths_are_refused_with_what_to_write() {
    let bench = Bench::new().await;
    for path in ["./src", "../content", "~/pack", "src/"] {
        let error = bench.install(Path::new(path), &CancellationToken::new()).await.unwrap_err().to_string();
        assert!(
            error.contains(&format!("\"{path}\" is not an absolute path on the node, such as file:///")),
            "{error}"
        );
    }
}

#[tokio::test]
async fn an_installation_that_is_stopped_while_it_registers_is_taken_back() {
    let bench = Bench::new().await;
    let two = bench.draft("two", MORE);
    let nothing = bench.everything().await;
    assert!(matches!(bench.stopped(&two).await, InstallError::Stopped));
    assert_eq!(bench.everything().await, nothing);
    bench.install(&bench.draft("one", &[]), &CancellationToken::new()).await.unwrap();
    bench.used().await;
    let before = bench.everything().await;
    assert!(matches!(bench.stopped(&two).await, InstallError::Stopped));
    assert_eq!(bench.everything().await, before);
    // With this record, the file would be updated from the store, and what somebody wrote would be lost.
    assert!(!bench.dir.path().join("configs/.synced/p").exists());

    bench.install(&two, &CancellationToken::new()).await.unwrap();
    assert_eq!(bench.everything().await["pack"][0]["version"], "2.0.0");
}

#[tokio::test]
async fn a_pack_that_was_put_there_by_hand_comes_back() {
    let bench = Bench::new().await;
    let own = bench.dir.path().join("packs/p");
    std::fs::rename(bench.draft("one", &[]), &own).unwrap();
    let request = RegisterRequest { packs: Some(vec!["p".to_owned()]), kinds: None, fail_on_failure: true };
    register(&bench.context.services, &request).await.unwrap();
    bench.used().await;
    let before = bench.everything().await;
    assert!(matches!(bench.stopped(&bench.draft("two", MORE)).await, InstallError::Stopped));
    assert_eq!(bench.everything().await, before);
    assert!(own.symlink_metadata().unwrap().is_dir());

    // The same goes for a local override of an installed pack.
    bench.install(&bench.draft("one", &[]), &CancellationToken::new()).await.unwrap();
    std::fs::remove_file(&own).unwrap();
    write(&own.join("pack.yaml"), "mine\n");
    let before = bench.everything().await;
    assert!(matches!(bench.stopped(&bench.draft("two", MORE)).await, InstallError::Stopped));
    assert_eq!(bench.everything().await, before);
    assert_eq!(before["manifest"], "mine\n");
}

#[tokio::test]
async fn an_installation_that_fails_before_it_takes_a_packs_place_leaves_what_is_there() {
    let bench = Bench::new().await;
    let go_on = CancellationToken::new();
    let (one, two) = (bench.draft("one", &[]), bench.draft("two", MORE));
    let own = bench.dir.path().join("packs/p");
    bench.install(&two, &go_on).await.unwrap();
    let revision = own.canonicalize().unwrap();
    uninstall(&bench.context, &["p".to_owned()]).await.unwrap();
    // This prevents the revision from being unpacked again.
    std::fs::remove_dir_all(&revision).unwrap();
    write(&revision, "");
    for is_installed in [false, true] {
        if is_installed {
            bench.install(&one, &go_on).await.unwrap();
            std::fs::remove_file(&own).unwrap();
        }
        write(&own.join("pack.yaml"), "mine\n");
        let before = bench.everything().await;
        let error = bench.install(&two, &go_on).await.unwrap_err().to_string();
        assert!(error.contains("can't unpack the pack"), "{error}");
        assert_eq!(bench.everything().await, before);
        assert_eq!(before["manifest"], "mine\n");
    }
}

#[tokio::test]
async fn a_failed_download_leaves_the_content_that_is_wanted() {
    let bench = Bench::new().await;
    let go_on = CancellationToken::new();
    bench.install(&bench.draft("one", &[]), &go_on).await.unwrap();
    let before = bench.everything().await;
    let bad = bench.draft("bad", &[("requirements.txt", "skies\n")]).display().to_string();
    let good = bench.draft("two", MORE).display().to_string();
    let limit = Duration::from_secs(60);
    let of = |source| InstallRequest { packs: vec![source], timeout: limit, ..InstallRequest::default() };
    let error = download(&bench.context, &of(bad), &go_on).await.unwrap_err().to_string();
    assert!(error.contains("require Python 3"), "{error}");
    assert_eq!(bench.everything().await, before);
    let done = download(&bench.context, &of(good), &go_on).await.unwrap();
    assert_eq!(done, json!({"p": "Success."}));
    let now = bench.everything().await;
    assert!(now["manifest"].as_str().unwrap().contains("2.0.0"));
    assert_eq!(now["actions"], before["actions"]);
}

#[tokio::test]
async fn old_revisions_are_bounded_in_bytes_unless_an_action_may_use_them() {
    let bench = Bench::new().await;
    let (services, hour) = (&bench.context.services, Duration::from_secs(3600));
    // Each has 40 MiB, and was last used that many hours ago.
    let old = [1, 2, 4].map(|hours: u8| {
        let directory = bench.dir.path().join(format!("packs/.content/p/{}", model::Id::of_content(&[hours])));
        std::fs::create_dir_all(&directory).unwrap();
        std::fs::File::create(directory.join("data")).unwrap().set_len(40 << 20).unwrap();
        let used = std::time::SystemTime::now() - hour * u32::from(hours);
        std::fs::File::open(&directory).unwrap().set_modified(used).unwrap();
        directory
    });
    let id = model::Id::fresh(services.now());
    let running = json!({
        "id": id, "liveaction_id": id, "status": "running", "action": "p.say", "action_is_workflow": false,
        "runner_type": "local-shell-cmd", "action_snapshot": id, "runner_snapshot": id, "log": [],
        "start_timestamp": services.now().saturating_sub(hour * 3),
    });
    services.store.insert_fixture(&serde_json::from_value::<model::Execution>(running).unwrap()).await.unwrap();
    bench.install(&bench.draft("one", &[]), &CancellationToken::new()).await.unwrap();
    assert_eq!(old.each_ref().map(|directory| directory.exists()), [true, true, false]);
    services.store.remove::<model::Execution>(id).await.unwrap();
    bench.install(&bench.draft("two", MORE), &CancellationToken::new()).await.unwrap();
    assert_eq!(old.each_ref().map(|directory| directory.exists()), [true, false, false]);
}

#[tokio::test]
async fn panic_in_a_file_operation_is_an_internal_error() {
    let error = content::error::blocking::<()>(|| panic!("a bug")).await.unwrap_err();
    assert!(matches!(error, InstallError::Domain(domain::DomainError::Internal(_))), "{error:?}");
}

#[tokio::test]
async fn dependencies_may_have_refs_unlike_their_addresses() {
    let bench = Bench::new().await;
    let go_on = CancellationToken::new();
    let needed = bench.dir.path().join("drafts/stackstorm-hpe-cfm");
    let manifest = |name: &str| format!("ref: {name}\nname: {name}\ndescription: d\nversion: 1.0.0\nauthor: a\n");
    write(&needed.join("pack.yaml"), &manifest("hpecfm"));
    let needs_it = |name: &str| format!("{}dependencies: ['file://{}']\n", manifest(name), needed.display());
    let one = bench.draft("one", &[("pack.yaml", &needs_it("p"))]);
    let done = install(&bench.context, &request(&one, false), &go_on).await.unwrap();
    assert_eq!(done.packs, ["p", "hpecfm"]);
    // The source of the installed pack is recorded, so it isn't fetched again.
    std::fs::remove_dir_all(&needed).unwrap();
    let two = bench.draft("two", &[("pack.yaml", &needs_it("q"))]);
    let done = install(&bench.context, &request(&two, false), &go_on).await.unwrap();
    assert_eq!(done.packs, ["q"]);
}

#[tokio::test]
async fn with_force_bad_files_are_left_out_and_told() {
    let bench = Bench::new().await;
    let go_on = CancellationToken::new();
    let old = ("actions/old.yaml", "name: old\nrunner_type: mistral-v1\nentry_point: workflows/old.yaml\n");
    // Only registration finds that this trigger doesn't exist.
    let lost = ("rules/lost.yaml", "name: lost\nenabled: true\ntrigger: {type: p.unheard_of}\naction: {ref: p.say}\n");
    let source = bench.draft("one", &[old, lost]);
    let error = install(&bench.context, &request(&source, false), &go_on).await.unwrap_err().to_string();
    assert!(error.contains("actions/old.yaml") && error.contains("--force"), "{error}");
    let done = install(&bench.context, &request(&source, true), &go_on).await.unwrap();
    let warnings = done.to_output()["warning_list"].clone();
    assert!(warnings[0].as_str().unwrap().contains("actions/old.yaml"), "{warnings}");
    assert!(warnings[1].as_str().unwrap().contains("rules/lost.yaml"), "{warnings}");
    let now = bench.everything().await;
    assert_eq!((now["actions"][0]["ref"].as_str(), now["actions"].as_array().unwrap().len()), (Some("p.say"), 1));
    assert_eq!((now["rules"][0]["ref"].as_str(), now["rules"].as_array().unwrap().len()), (Some("p.steady"), 1));
}

#[tokio::test]
async fn files_of_repositories_may_be_executed_and_are_unchanged_for_git() {
    let bench = Bench::new().await;
    let source = bench.draft("one", &[("actions/helper.sh", "#!/bin/sh\n")]);
    let git = |at: &Path, args: &[&str]| {
        let identity = ["-c", "user.name=t", "-c", "user.email=t@t.example", "-c", "safe.directory=*"];
        let done = std::process::Command::new("git").arg("-C").arg(at).args(identity).args(args).output().unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
        String::from_utf8(done.stdout).unwrap()
    };
    git(&source, &["init", "--quiet"]);
    git(&source, &["add", "-A"]);
    git(&source, &["commit", "--quiet", "-m", "1"]);
    bench.install(&source, &CancellationToken::new()).await.unwrap();
    let installed = bench.dir.path().join("packs/p");
    let helper = std::fs::metadata(installed.join("actions/helper.sh")).unwrap();
    assert_eq!(helper.permissions().mode() & 0o100, 0o100);
    assert_eq!(git(&installed, &["status", "--porcelain"]), "");
}

#[tokio::test]
async fn a_change_of_files_that_is_refused_leaves_nothing_in_the_store() {
    let bench = Bench::new().await;
    bench.install(&bench.draft("one", &[]), &CancellationToken::new()).await.unwrap();
    let services = &bench.context.services;
    let read = async || services.store.find_first::<PackDeployment>(&Query::eq("pack", "p")).await.unwrap().unwrap();
    let before = read().await;
    for is_refused in [true, false] {
        let mut draft = edit::begin(services, "p").await.unwrap().unwrap();
        write(&draft.directory().join("actions/more.sh"), "#!/bin/sh\n");
        draft.prepare(services, "ana", ["actions/more.sh".to_owned()].into()).await.unwrap();
        let content = draft.content().unwrap();
        if is_refused {
            // Another change comes first.
            let mut reinstalled = read().await;
            reinstalled.doc.installed_at = services.now();
            services.store.update(reinstalled).await.unwrap();
        }
        let outcome = draft.commit(services, Batch::new()).await;
        assert_eq!(matches!(outcome, Err(StoreError::Stale { .. })), is_refused, "{outcome:?}");
        assert_eq!(services.store.get_blob(content).await.unwrap().is_none(), is_refused);
        assert!(services.store.get_blob(before.content).await.unwrap().is_some());
        if !is_refused {
            draft.complete(services).await.unwrap();
        }
    }
    let new = std::fs::metadata(bench.dir.path().join("packs/p/actions/more.sh")).unwrap();
    assert_eq!(new.permissions().mode() & 0o100, 0o100, "as on every other node");
}

#[tokio::test]
async fn a_node_registers_what_is_installed_though_it_has_something_else_or_nothing() {
    let bench = Bench::new().await;
    let go_on = CancellationToken::new();
    bench.install(&bench.draft("one", &[]), &go_on).await.unwrap();
    let ours = &bench.context.services;
    let other = tempfile::tempdir().unwrap();
    let packs = other.path().join("packs");
    let settings =
        Settings { base_path: other.path().to_owned(), pack_dirs: vec![packs.clone()], ..ours.settings.clone() };
    let (store, bus, coordinator) = (ours.store.clone(), ours.bus.clone(), ours.coordinator.clone());
    let services = Services::new(Parts { bus, coordinator, ..Parts::single_node(store, settings, Rbac::Off) });
    let context = InstallContext { services, ..bench.context.clone() };
    let version = async |packs: Option<Vec<String>>| {
        let request = RegisterRequest { packs, kinds: None, fail_on_failure: true };
        register(&context.services, &request).await.unwrap();
        let pack = bench.everything().await["pack"][0].clone();
        assert_eq!(pack["path"], packs_path(&context), "where it lies once it is active");
        pack["version"].clone()
    };
    let p = || Some(vec!["p".to_owned()]);
    assert_eq!(version(p()).await, "1.0.0");
    assert_eq!(version(None).await, "1.0.0");
    sync::ensure_deployed(&context, "p").await.unwrap();
    assert!(packs.join("p").is_dir());
    bench.install(&bench.draft("two", MORE), &go_on).await.unwrap();
    assert_eq!(version(p()).await, "2.0.0");
}

fn packs_path(context: &InstallContext) -> String {
    context.services.settings.base_path.join("packs/p").display().to_string()
}

/// Fake ssh that writes its process id and a file of the given size in MiB, and then doesn't end.
const SSH: &str = r#"#!/bin/sh
echo $$ >"PID"
for repository in PACKS/.staging-*/.git; do truncate -s SIZEM "$repository/fetched"; done
sleep 600
"#;

#[tokio::test]
async fn a_repository_without_end_is_fetched_neither_beyond_a_packs_size_nor_beyond_the_time_for_it() {
    let mut bench = Bench::new().await;
    let (ssh, pid) = (bench.dir.path().join("ssh"), bench.dir.path().join("pid"));
    let packs = bench.dir.path().join("packs").display().to_string();
    bench.context.environment = vec![("GIT_SSH_COMMAND".to_owned(), ssh.display().to_string())];
    for (size, seconds, reason) in [("300", 60, "more than 268435456 bytes"), ("1", 2, "timed out after 2 s")] {
        let script = SSH.replace("PID", &pid.display().to_string()).replace("PACKS", &packs).replace("SIZE", size);
        write(&ssh, &script);
        std::fs::set_permissions(&ssh, PermissionsExt::from_mode(0o755)).unwrap();
        let request = InstallRequest {
            packs: vec!["ssh://git@packs.example/p".to_owned()],
            timeout: Duration::from_secs(seconds),
            ..request(Path::new(""), false)
        };
        let begun = Instant::now();
        let error = install(&bench.context, &request, &CancellationToken::new()).await.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
        // The helper process of git must be gone as well; otherwise it would go on writing.
        let process = format!("/proc/{}/cmdline", std::fs::read_to_string(&pid).unwrap().trim());
        let is_gone = || std::fs::read(&process).unwrap_or_default().is_empty();
        while !is_gone() {
            assert!(begun.elapsed() < Duration::from_secs(600), "{process}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}
