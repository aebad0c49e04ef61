//! The packages: the same programs give the same files on every machine, and administrators' commands work.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::repo::Repo;
use e2e::{Node, NodeOptions, binary, wheels};

/// Makes packages in `out`, with temporary files in `temporary`, and returns their contents by name.
fn pack(programs: &Path, umask: &str, temporary: &Path, out: &Path) -> Result<BTreeMap<String, Vec<u8>>> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/dist.sh");
    let has_rpm = Command::new("rpmbuild").arg("--version").output().is_ok();
    let made = Command::new("sh")
        .args(["-c", &format!("umask {umask} && exec \"$@\""), "sh", script, "deb", "tarball"])
        .args(has_rpm.then_some("rpm"))
        .env("DIST_BINARIES", programs)
        .env("DIST_NATIVE_ST2", binary("st2"))
        .env("DIST_OUT", out)
        .env("DIST_FAST", "1")
        .env("SOURCE_DATE_EPOCH", "1700000000")
        .env("TMPDIR", temporary)
        .output()?;
    ensure!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    let mut files = BTreeMap::new();
    for entry in std::fs::read_dir(out)? {
        let entry = entry?;
        files.insert(entry.file_name().to_string_lossy().into_owned(), std::fs::read(entry.path())?);
    }
    Ok(files)
}

#[test]
fn packages_depend_on_neither_umask_nor_file_system() -> Result<()> {
    if Command::new("dpkg-deb").arg("--version").output().is_err() {
        reference::skip(reference::Missing::Program("dpkg-deb"));
        return Ok(());
    }
    let dir = tempfile::tempdir()?;
    let at = |name: &str| dir.path().join(name);
    // Small programs in the place of the real ones.
    std::fs::create_dir(at("programs"))?;
    for name in ["squall", "st2"] {
        std::fs::copy("/bin/true", at("programs").join(name))?;
    }
    // The second one is in memory, where directories have other sizes.
    let in_memory = tempfile::tempdir_in("/dev/shm")?;
    std::fs::create_dir(at("temporary"))?;
    let one = pack(&at("programs"), "022", &at("temporary"), &at("one"))?;
    let two = pack(&at("programs"), "002", in_memory.path(), &at("two"))?;
    ensure!(one.len() >= 4, "{:?}", one.keys());
    for (name, content) in &one {
        ensure!(two.get(name).context("the second run made other files")? == content, "{name} differs");
    }
    for name in one.keys().filter(|name| name.ends_with(".deb")) {
        ensure!(Command::new("dpkg-deb").arg("-x").arg(at("one").join(name)).arg(at("root")).status()?.success());
    }
    for package in ["squall", "squall-cli"] {
        let notices = std::fs::read_to_string(at(&format!("root/usr/share/doc/{package}/THIRD-PARTY-NOTICES")))?;
        ensure!(notices.contains("\ncrate tokio ") && notices.contains("Tokio Contributors"), "{package}");
    }
    Ok(())
}

#[test]
fn no_package_is_made_of_an_incomplete_layout() -> Result<()> {
    let dir = tempfile::tempdir()?;
    // This client fails when it is asked for its completions.
    for name in ["squall", "st2"] {
        std::fs::copy("/bin/false", dir.path().join(name))?;
    }
    let out = dir.path().join("out");
    let made = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/dist.sh"))
        .arg("tarball")
        .env("DIST_BINARIES", dir.path())
        .env("DIST_OUT", &out)
        .env("SOURCE_DATE_EPOCH", "1700000000")
        .output()?;
    ensure!(!made.status.success() && std::fs::read_dir(out)?.next().is_none(), "{made:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn unoptimized_program_is_packaged_with_the_web_ui_and_the_manual() -> Result<()> {
    if !nix::unistd::geteuid().is_root() {
        reference::skip(reference::Missing::Root);
        return Ok(());
    }
    let (dir, port) = (tempfile::tempdir()?, servers::free_port());
    // The repository's files are hidden from the node.
    let script = r#"../scripts/dist.sh tarball && cat "$DIST_OUT"/squall-*.tar.gz | tar -xzi -C "$DIST_OUT" &&
        mount -t tmpfs none ../web/dist &&
        exec "$(find "$DIST_OUT" -path '*/bin/squall')" dev --data-dir "$DIST_OUT/data" --listen "127.0.0.1:$0""#;
    let _node = tokio::process::Command::new("unshare")
        .args(["--mount", "sh", "-c", script, &port.to_string()])
        .env("DIST_BINARIES", binary("squall").with_file_name(""))
        .env("DIST_OUT", dir.path())
        .envs([("DIST_FAST", "1"), ("SQUALL_CONTENT__BASE_REQUIREMENTS", "[]")])
        .kill_on_drop(true)
        .spawn()?;
    let api = e2e::Api::anonymous(&format!("http://127.0.0.1:{port}"));
    api.until_healthy("ready", std::time::Duration::from_secs(300)).await;
    for (path, expected) in [("/", "<script"), ("/manual/", "<main")] {
        let page = reqwest::Client::builder()
            .no_proxy()
            .build()?
            .get(format!("{}{path}", api.base))
            .header("accept", "text/html")
            .send()
            .await?
            .text()
            .await?;
        ensure!(page.contains(expected), "{path}: {page}");
    }
    Ok(())
}

/// Copies StackStorm's commands for administrators to where the packages install them, relative to each other.
pub fn install_commands(prefix: &Path) -> Result<()> {
    let (programs, library) = (prefix.join("bin"), prefix.join("lib/squall"));
    std::fs::create_dir_all(&programs)?;
    std::fs::create_dir_all(&library)?;
    for entry in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/packages/bin"))? {
        let entry = entry?;
        let is_sourced = entry.path().extension().is_some_and(|extension| extension == "sh");
        let directory = if is_sourced { &library } else { &programs };
        std::fs::copy(entry.path(), directory.join(entry.file_name()))?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn administrators_fetch_packs_and_build_their_virtualenvs() -> Result<()> {
    let dir = tempfile::tempdir()?;
    install_commands(dir.path())?;
    let env = wheels::offline_pip_variables(&dir.path().join("wheels")).await?;
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    let programs = binary("st2").parent().context("a program is in a directory")?.to_owned();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH")?);
    let run = async |command: &str, arguments: &[&str]| -> Result<String> {
        let mut command = Command::new(dir.path().join("bin").join(command));
        command.args(arguments).env("PATH", &path).env("HOME", dir.path());
        command.env("ST2_BASE_URL", &node.base).env("ST2_AUTH_TOKEN", &api.token);
        let done = tokio::task::spawn_blocking(move || command.output()).await??;
        let text = [done.stdout, done.stderr].concat();
        Ok(String::from_utf8_lossy(&text).into_owned())
    };
    let repo = Repo::pack(dir.path().join("tidy"), "tidy", "1.0.0", "hello")?;
    let fetched = run("st2-pack-download", &[&repo.source()]).await?;
    ensure!(node.data_dir.join("packs/tidy/pack.yaml").is_file(), "{fetched}");
    ensure!(api.get("/v1/packs/tidy").await.is_err(), "it isn't registered");
    let registered = run("st2-register-content", &["--register-pack", "tidy"]).await?;
    ensure!(api.get("/v1/packs/tidy").await.is_ok(), "{registered}");
    let built = run("st2-pack-setup-virtualenv", &["tidy"]).await?;
    ensure!(built.contains("succeeded"), "{built}");
    ensure!(run("st2-pack-download", &[]).await?.contains("usage"));
    Ok(())
}

/// Runs a command of [`install_commands`] that needs no node. Returns its exit code and what it has written.
fn run_without_node(prefix: &Path, command: &str, arguments: &[&str]) -> Result<(Option<i32>, String)> {
    let squall = binary("squall");
    let programs = squall.parent().context("a program is in a directory")?;
    let path = format!("{}:{}", programs.display(), std::env::var("PATH")?);
    let done = Command::new(prefix.join("bin").join(command)).args(arguments).env("PATH", path).output()?;
    Ok((done.status.code(), String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned()))
}

#[test]
fn administrators_check_configurations_of_packs() -> Result<()> {
    let dir = tempfile::tempdir()?;
    install_commands(dir.path())?;
    let (schema, config) = (dir.path().join("config.schema.yaml"), dir.path().join("weather.yaml"));
    std::fs::write(&schema, "---\ntoken:\n  type: string\n  required: true\nretries:\n  type: integer\n")?;
    let schema = format!("--schema-path={}", schema.display());
    let file = config.display().to_string();
    let check = |text: &str| {
        std::fs::write(&config, text)?;
        let arguments =
            ["--config-file", "/etc/st2/st2.conf", schema.as_str(), "--config-path", file.as_str(), "--verbose"];
        run_without_node(dir.path(), "st2-validate-pack-config", &arguments)
    };
    assert_eq!(check("---\ntoken: secret\n")?, (Some(0), format!("The configuration {file} is valid\n")));
    let (code, text) = check("---\ntoken: secret\nretries: many\n")?;
    assert_eq!(code, Some(1), "{text}");
    assert!(text.contains("attribute \"retries\" in config for pack \"weather\""), "{text}");
    let (code, text) = run_without_node(dir.path(), "st2-validate-pack-config", &[schema.as_str()])?;
    assert!(code == Some(2) && text.starts_with("usage"), "{text}");
    Ok(())
}

#[test]
fn commands_without_a_job_in_squall_say_so_and_succeed() -> Result<()> {
    let dir = tempfile::tempdir()?;
    install_commands(dir.path())?;
    for (command, reason) in [
        ("st2-bootstrap-rmq", "queues"),
        ("st2-track-result", "workflows"),
        ("st2-submit-debug-info", "st2-self-check"),
        ("st2-migrate-db-dict-field-values", "databases"),
        ("st2-drop-st2exporter-marker-collections", "databases"),
        ("st2-purge-traces", "executions"),
    ] {
        let (code, text) = run_without_node(dir.path(), command, &["--config-file", "/etc/st2/st2.conf"])?;
        assert_eq!(code, Some(0), "{command}: {text}");
        assert!(text.starts_with("nothing to do: ") && text.contains(reason), "{command}: {text}");
    }
    Ok(())
}

#[test]
fn purging_by_action_deletes_nothing() -> Result<()> {
    let dir = tempfile::tempdir()?;
    install_commands(dir.path())?;
    let arguments = ["--timestamp", "2026-01-31T00:00:00.000000Z", "--action-ref", "core.local"];
    let (code, text) = run_without_node(dir.path(), "st2-purge-executions", &arguments)?;
    assert!(code == Some(1) && text.contains("not by action"), "{text}");
    let (code, text) = run_without_node(dir.path(), "st2-purge-executions", &["--timestamp"])?;
    assert!(code == Some(1) && text.contains("usage:"), "{text}");
    Ok(())
}
