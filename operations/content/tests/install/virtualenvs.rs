//! Virtualenvs of packs.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use content::install::nodes::{node_status, sync};
use content::install::python::virtualenv::{self, BuildRequest};
use content::install::{BasePackages, InstallContext, InstallRequest, install, uninstall};
use domain::{ClusterNodes, Feature, Parts, Rbac, Services, Settings};
use model::PythonSettings;
use tokio_util::sync::CancellationToken;

use super::{Bench, request, write};

/// Fake interpreter that creates virtualenvs with itself in them. It logs what it is to install, and prints bytes that
/// aren't UTF-8 and a very long line.
const PYTHON: &str = r#"#!/bin/sh
case "$*" in
*sys.version*) echo 3.12 ;;
"-m venv "*) for directory; do :; done; mkdir -p "$directory/bin" && cp "$0" "$directory/bin/python" ;;
*)
    echo "$*" >>"LOG"
    printf 'caf\351\n' && head -c 300000 /dev/zero && echo && echo done || exit 1
    case "$*" in *setuptools*) exit 1 ;; esac
    ;;
esac
"#;

/// Makes `bench` create virtualenvs with [`PYTHON`], and returns the path of its log.
fn with_python(bench: &mut Bench) -> PathBuf {
    let (python, log) = (bench.dir.path().join("python"), bench.dir.path().join("log"));
    write(&python, &PYTHON.replace("LOG", &log.display().to_string()));
    std::fs::set_permissions(&python, PermissionsExt::from_mode(0o755)).unwrap();
    bench.context.python = Some(python);
    // This setting prevents the use of uv.
    bench.context.environment = vec![("PIP_NO_INDEX".to_owned(), "1".to_owned())];
    log
}

#[tokio::test]
async fn virtualenvs_have_setuptools_first_if_it_can_be_had() {
    let mut bench = Bench::new().await;
    let log = with_python(&mut bench);
    let source = bench.draft("one", &[("requirements.txt", "skies\n")]);
    bench.install(&source, &CancellationToken::new()).await.unwrap();
    let log = std::fs::read_to_string(log).unwrap();
    let installed: Vec<&str> = log.lines().collect();
    assert!(installed[0].ends_with(" setuptools<81"), "{log}");
    assert!(installed[1].contains("requirements.txt") && installed.len() == 2, "{log}");
}

#[tokio::test]
async fn packages_of_before_stay_if_those_of_a_new_version_can_not_be_installed() {
    let mut bench = Bench::new().await;
    let log = with_python(&mut bench);
    let virtualenvs = bench.dir.path().join("virtualenvs");
    let old = virtualenvs.join(".envs/old/lib/python3.12/site-packages");
    std::fs::create_dir_all(&old).unwrap();
    std::os::unix::fs::symlink(".envs/old", virtualenvs.join(".base")).unwrap();
    // The interpreter fails to install what has the second name.
    for requirements in [content::install::default_requirements(), vec!["setuptools-of-tomorrow".to_owned()]] {
        let is_default = requirements.len() > 1;
        let packages = BasePackages::new(bench.dir.path(), requirements);
        let found = tokio::select! {
            found = packages.wait_ready() => found,
            () = packages.run_builder(bench.context.clone(), CancellationToken::new()) => None,
        };
        assert_eq!(found, Some(old.canonicalize().unwrap()));
        assert!(packages.describe().unwrap().starts_with("using the previously installed packages"));
        assert!(!is_default || !log.exists(), "those of an earlier version serve at once");
        assert_eq!(std::fs::read_link(virtualenvs.join(".base.old")).unwrap(), Path::new(".envs/old"));
    }
}

#[tokio::test]
async fn a_virtualenv_that_was_made_by_hand_comes_back_if_the_installation_fails() {
    let mut bench = Bench::new().await;
    with_python(&mut bench);
    let own = bench.dir.path().join("virtualenvs/p");
    write(&own.join("bin/python"), "StackStorm's");
    let lost = ("rules/lost.yaml", "name: lost\nenabled: true\ntrigger: {type: p.unheard_of}\naction: {ref: p.say}\n");
    let source = bench.draft("one", &[("requirements.txt", "skies\n"), lost]);
    let error = bench.install(&source, &CancellationToken::new()).await.unwrap_err().to_string();
    assert!(error.contains("p.unheard_of") && !error.contains("could not roll back"), "{error}");
    assert!(own.symlink_metadata().unwrap().is_dir());
    assert_eq!(std::fs::read_to_string(own.join("bin/python")).unwrap(), "StackStorm's");

    std::fs::remove_file(source.join("rules/lost.yaml")).unwrap();
    bench.install(&source, &CancellationToken::new()).await.unwrap();
    assert!(own.symlink_metadata().unwrap().is_symlink());
}

#[tokio::test]
async fn the_virtualenv_of_a_pack_in_another_directory_comes_back_if_the_installation_fails() {
    let mut bench = Bench::new().await;
    with_python(&mut bench);
    let elsewhere = bench.draft("elsewhere", &[("requirements.txt", "seas\n")]);
    let settings = PythonSettings::default();
    let order = BuildRequest::new("p", &elsewhere, &settings);
    virtualenv::ensure(&bench.context, order).await.unwrap();
    let link = bench.dir.path().join("virtualenvs/p");
    let before = std::fs::read_link(&link).unwrap();
    let lost = ("rules/lost.yaml", "name: lost\nenabled: true\ntrigger: {type: p.unheard_of}\naction: {ref: p.say}\n");
    for requirements in ["skies\n", ""] {
        let source = bench.draft("one", &[("requirements.txt", requirements), lost]);
        let error = bench.install(&source, &CancellationToken::new()).await.unwrap_err().to_string();
        assert!(error.contains("p.unheard_of") && !error.contains("could not roll back"), "{error}");
        assert_eq!(std::fs::read_link(&link).unwrap(), before);
    }
}

#[tokio::test]
async fn a_virtualenv_that_is_gone_comes_back_and_that_of_a_removed_pack_stays_for_what_runs_in_it() {
    let mut bench = Bench::new().await;
    with_python(&mut bench);
    let go_on = CancellationToken::new();
    let source = bench.draft("one", &[("requirements.txt", "skies\n")]);
    bench.install(&source, &go_on).await.unwrap();
    let virtualenv = bench.dir.path().join("virtualenvs/p");
    // Installing the same revision repairs it: the link, or the Python that it was made with.
    for gone in [virtualenv.clone(), virtualenv.join("bin/python")] {
        std::fs::remove_file(gone).unwrap();
        bench.install(&source, &go_on).await.unwrap();
        assert!(virtualenv.join("bin/python").is_file());
    }
    let build = virtualenv.canonicalize().unwrap();
    assert!(build.join(".squall-complete").is_file(), "older nodes would delete it");
    uninstall(&bench.context, &["p".to_owned()]).await.unwrap();
    assert!(virtualenv.symlink_metadata().is_err());
    assert!(build.join("bin/python").is_file());
}

#[derive(Debug)]
struct SecondNode {
    is_upgraded: bool,
}

impl ClusterNodes for SecondNode {
    fn name(&self) -> &str {
        "n2"
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }

    fn supports(&self, feature: Feature) -> bool {
        ![Feature::PYTHON_SETTINGS, Feature::SECOND_EDITION].contains(&feature) || self.is_upgraded
    }
}

fn second_node(bench: &Bench, is_upgraded: bool) -> InstallContext {
    let (ours, base_path) = (&bench.context.services, bench.dir.path().join("n2"));
    let settings = Settings { pack_dirs: vec![base_path.join("packs")], base_path, ..ours.settings.clone() };
    let parts = Parts::single_node(ours.store.clone(), settings, Rbac::Off);
    let services = Services::new(Parts { nodes: Some(Arc::new(SecondNode { is_upgraded })), ..parts });
    InstallContext { services, ..bench.context.clone() }
}

#[tokio::test]
async fn second_edition_is_refused_until_all_nodes_know_it() {
    let (bench, go_on) = (Bench::new().await, CancellationToken::new());
    let source = bench.draft("one", &[]);
    let manifest = "{ref: p, name: p, description: d, version: 1.0.0, author: a, edition: 2}";
    std::fs::write(source.join("pack.yaml"), manifest).unwrap();
    let early = install(&second_node(&bench, false), &request(&source, false), &go_on).await.unwrap_err().to_string();
    assert!(early.contains("Edition 2 can't be used until all nodes"), "{early}");
    bench.install(&source, &go_on).await.unwrap();
    assert!(bench.context.services.catalog.behavior("p").await.unwrap().requires_keys);
}

#[tokio::test]
async fn chosen_interpreter_reaches_other_nodes_which_say_if_they_lack_it() {
    let mut bench = Bench::new().await;
    with_python(&mut bench);
    let python = bench.context.python.replace("no-such-python".into()).unwrap();
    let (source, go_on, other) = (bench.draft("one", &[]), CancellationToken::new(), second_node(&bench, true));
    bench.install(&source, &go_on).await.unwrap();
    sync::ensure_deployed(&other, "p").await.unwrap();

    let settings = PythonSettings { python: Some(python.display().to_string()), ..PythonSettings::default() };
    let python_settings = [(source.display().to_string(), settings)].into();
    let chosen = InstallRequest { python_settings, ..request(&source, false) };
    let early = install(&second_node(&bench, false), &chosen, &go_on).await.unwrap_err().to_string();
    assert!(early.contains("until all nodes of the cluster are upgraded"), "{early}");
    install(&bench.context, &chosen, &go_on).await.unwrap();

    let reported = async || node_status::of_pack(&other.services, "p").await.unwrap().pop().unwrap().error;
    std::fs::rename(&python, python.with_extension("away")).unwrap();
    sync::ensure_deployed(&other, "p").await.unwrap_err();
    assert!(reported().await.unwrap().contains(&format!("{} is not usable on node \"n2\"", python.display())));
    std::fs::rename(python.with_extension("away"), &python).unwrap();
    sync::ensure_deployed(&other, "p").await.unwrap();
    assert_eq!(reported().await, None);
    assert!(bench.dir.path().join("n2/virtualenvs/p/bin/python").is_file());
}

#[tokio::test]
async fn output_of_pip_is_reduced_to_the_package_and_a_remedy() {
    let mut bench = Bench::new().await;
    let log = with_python(&mut bench);
    write(&bench.dir.path().join("python"), &PYTHON.replace("echo \"$*\" >>\"LOG\"", &format!("cat {log:?}; exit 1")));
    let source = bench.draft("one", &[("requirements.txt", "lxml==4.6.5\nhttp_parser\n")]);
    for (output, package, options) in [
        ("Collecting http_parser\nFailed to build lxml", "lxml", " --override-requirement lxml"),
        ("ERROR: Failed building wheel for http_parser", "http_parser", " --exclude-requirement http-parser"),
        ("Collecting lxml\nCollecting krb5\nerror: metadata-generation-failed", "krb5", " --python python3.9"),
        ("Could not fetch URL\nERROR: No matching distribution found for lxml==4.6.5", "lxml==4.6.5", ""),
    ] {
        write(&log, output);
        let error = bench.install(&source, &CancellationToken::new()).await.unwrap_err().to_string();
        let summary = format!("Pack \"p\": can't install {package} from its requirements with Python 3.12.");
        let expected = format!("{summary}\nTry: st2 pack install file://{}{options}\n", source.display());
        assert!(error.starts_with(&expected), "{error}");
    }
}
