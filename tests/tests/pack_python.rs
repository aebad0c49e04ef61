//! An operator chooses the interpreter of a pack and overrides its requirements.

use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use e2e::repo::{manifest, write};
use e2e::{Api, Node, NodeOptions, binary, wheels};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(300);

const ACTION: &str = "
import granted
from st2common.runners.base_action import Action
from lib.base import own_lib
try:
    import optional
except ImportError:
    pass
class A(Action):
    def run(self): return [own_lib.VERSION, 'base-packages' in granted.__file__]
";

struct Site {
    node: Node,
    api: Api,
    dir: tempfile::TempDir,
    options: NodeOptions,
}

impl Site {
    /// Starts a node, and writes the pack `shop`. Version 1 of `own_lib` installs, but can't be imported.
    async fn new(requirements: &str) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let (index, pack) = (dir.path().join("wheels"), dir.path().join("shop"));
        wheels::wheel(&index, "six", "1.16.0", "")?;
        wheels::wheel(&index, "granted", "1.0", "")?;
        for (version, text) in [("1", "from os import gone"), ("2", "VERSION = 2"), ("3", "VERSION = 3")] {
            wheels::wheel(&index, "own_lib", version, text)?;
        }
        write(&pack, "pack.yaml", &manifest("shop", "1.0.0", ""))?;
        write(&pack, "requirements.txt", "-r more/base.txt\n")?;
        write(&pack, "more/base.txt", requirements)?;
        write(&pack, "actions/a.yaml", "name: a\nrunner_type: python-script\nentry_point: a.py\n")?;
        write(&pack, "actions/a.py", ACTION)?;
        write(&pack, "actions/lib/base.py", "import own_lib\n")?;
        write(&pack, "actions/far.yaml", "name: far\nrunner_type: remote-shell-script\nentry_point: far.py\n")?;
        write(&pack, "actions/far.py", "import on_other_hosts\n")?;
        let mut env = wheels::offline_pip_variables(&index).await?;
        env.push(("SQUALL_CONTENT__BASE_REQUIREMENTS".to_owned(), "[\"granted\"]".to_owned()));
        let options = NodeOptions { env };
        let node = Node::start_with(options.clone()).await?;
        Ok(Self { api: node.admin().await?, node, dir, options })
    }

    /// Runs `st2`, checks its exit code, and returns its output.
    #[track_caller]
    fn st2(&self, words: &str, code: i32) -> String {
        let mut command = self.api.st2(self.dir.path());
        command.current_dir(self.dir.path()).args(words.split(' '));
        let output = command.output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{text}");
        text
    }

    async fn result(&self) -> Result<Value> {
        let done = self.api.finished(&self.api.run("shop.a", json!({})).await?, TIMEOUT).await;
        assert_eq!(done["status"], "succeeded", "{}", done["result"]);
        Ok(done["result"]["result"].clone())
    }
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in:\n{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_installation_suggests_a_command_that_works() -> Result<()> {
    let site = Site::new("own-lib==0.9  # gone\n").await?;
    let error = site.st2("pack install ./shop", 1);
    let lines: Vec<&str> = error.lines().skip_while(|line| !line.contains("Pack")).collect();
    assert_has(lines[0], "Pack \"shop\": can't install own-lib==0.9 from its requirements with Python 3.");
    assert_eq!(lines[1], "Try: st2 pack install ./shop --override-requirement own-lib");
    assert!(lines.len() <= 6, "{error}");
    let log = site.st2(error.rsplit('`').nth(1).unwrap().trim_start_matches("st2 "), 0);
    assert_has(&log, "installing the requirements of shop");
    site.st2(lines[1].trim_start_matches("Try: st2 "), 0);
    assert_eq!(site.result().await?, json!([3, false]));

    for (options, error) in [
        ("--python bin/python", "neither an absolute path"),
        ("--python python0.1", "python0.1 is not usable on node"),
        ("--python pyhton3", "it isn't in PATH"),
        ("--dry-run --override-requirement six=1.16.0", "Use == for an exact version"),
        ("--override-requirement six=>1", "unknown operator"),
        ("--override-requirement=--no-deps", "is not a package name"),
        ("--override-requirement a@https://me:pw@localhost/a.whl", "can't have credentials"),
        ("--exclude-requirement a>1", "is not a package name"),
        ("--exclude-requirement a_b --override-requirement A.B>1", "is also overridden"),
    ] {
        assert_has(&site.st2(&format!("pack install ./shop {options}"), 1), error);
    }
    let plan = site.st2("pack install ./shop --dry-run --exclude-requirement typo --exclude-requirement Own_Lib", 0);
    assert_has(&plan, "excluding typo has no effect");
    assert_eq!(plan.matches("excluding").count(), 1, "{plan}");
    assert_eq!(site.result().await?, json!([3, false]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn library_that_cannot_be_imported_is_a_warning() -> Result<()> {
    let site = Site::new("own_lib==1\n").await?;
    let output = site.st2("pack install ./shop", 0);
    assert_has(&output, "Warning: Pack \"shop\": actions/lib/base.py can't import own_lib with Python 3.");
    assert_eq!(output.matches("can't import").count(), 1, "{output}");
    let output = site.st2("pack install ./shop --override-requirement own_lib==2", 0);
    assert!(!output.contains("import") && !output.contains("no changes"), "{output}");
    assert_eq!(site.result().await?, json!([2, false]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_survive_updates_rollbacks_and_restores() -> Result<()> {
    let mut site = Site::new("Own.Lib \\\n  ==0.9\n-e git+file:///absent/native.git@v1\n").await?;
    let root = site.dir.path().to_owned();
    write(&root, "python", "#!/bin/sh\nexec python3 \"$@\"\n")?;
    std::fs::set_permissions(root.join("python"), PermissionsExt::from_mode(0o755))?;
    let options = "--override-requirement own_lib<3 --exclude-requirement native";
    site.st2(&format!("pack install file://{0}/shop --python {0}/python {options}", root.display()), 0);
    assert_eq!(site.result().await?, json!([2, true]));
    for (version, options, expected) in [("2.0.0", "", 2), ("3.0.0", " --override-requirement own-lib>2", 3)] {
        write(&root, "shop/pack.yaml", &manifest("shop", version, ""))?;
        site.st2(&format!("pack update shop{options}"), 0);
        assert_eq!(site.result().await?, json!([expected, true]));
    }
    site.st2("pack rollback shop", 0);
    assert_eq!(site.result().await?, json!([2, true]));
    assert_has(&site.st2("pack history shop --json", 0), "own_lib<3");

    site.node.stop(TIMEOUT).await?;
    let (archive, restored) = (root.join("backup.tar"), root.join("restored"));
    for (words, data) in [("backup --with-key", &site.node.data_dir), ("restore", &restored)] {
        let mut command = Command::new(binary("squall"));
        let output = command.args(words.split(' ')).arg(&archive).arg("--data-dir").arg(data).output()?;
        assert!(output.status.success(), "{output:?}");
    }
    site.node = Node::start_in(&restored, site.options.clone()).await?;
    site.api = site.node.admin().await?;
    assert_eq!(site.result().await?, json!([2, true]));
    site.st2("run packs.setup_virtualenv packs=shop", 0);
    assert_eq!(site.result().await?, json!([2, true]));

    write(&root, "shop/more/base.txt", "own_lib\n")?;
    assert_has(&site.st2("pack update shop --reset-python", 0), "--exclude-requirement native -> none");
    assert_eq!(site.result().await?, json!([3, false]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn manifest_declares_the_settings() -> Result<()> {
    let site = Site::new("own_lib>2\n").await?;
    let apply = |fields: &str, code| {
        write(site.dir.path(), "squall.yaml", &format!("packs: [{{source: ./shop, {fields}}}]")).unwrap();
        site.st2("apply -f squall.yaml --yes", code)
    };
    let fields = "python: python3, override_requirements: [own_lib==2]";
    assert_has(&apply(fields, 0), "Python settings: --python python3 --override-requirement own_lib==2");
    assert_eq!(site.result().await?, json!([2, true]));
    assert!(!apply(fields, 0).contains("Python settings"));
    assert_has(&apply("python: ''", 1), "packs[0]: python:");
    assert_has(&apply("python: python0.1", 1), "set `python: \"PATH\"` for the pack in the manifest");
    assert_has(&apply("override_requirements: [own-lib==0.9]", 1), "Try: set `override_requirements: [\"own-lib\"]`");
    assert_has(&apply("", 0), "own_lib==2 -> none");
    assert_eq!(site.result().await?, json!([3, false]));
    Ok(())
}
