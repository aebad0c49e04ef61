//! The parts that need a node: watching, the schemas in the API, and warnings of the inspection.

use std::fs::File;
use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use e2e::{Api, binary, eventually, repo};
use serde_json::{Value, json};

use super::run;

const TEST_TIMEOUT: Duration = Duration::from_secs(90);
const PASSWORD: &str = "correct-horse-battery";

#[tokio::test]
async fn node_registers_saved_files_and_serves_schemas_and_warnings() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (pack, log) = (dir.path().join("checkout"), dir.path().join("output"));
    repo::write(&pack, "pack.yaml", &repo::manifest("shop", "1.0.0", ""))?;
    repo::write(&pack, "actions/a.yaml", "name: first\nrunner_type: noop\n")?;
    // Neither a repository nor the node's data keeps the working files from being used.
    repo::write(&pack, ".git/HEAD", "ref: refs/heads/main\n")?;
    let _node = tokio::process::Command::new(binary("squall"))
        .args(["dev", "--listen", "127.0.0.1:0", "--data-dir", "data", "--watch", "."])
        .current_dir(&pack)
        .envs([("SQUALL_ADMIN_PASSWORD", PASSWORD), ("SQUALL_CONTENT__BASE_REQUIREMENTS", "[]")])
        .env("SQUALL_CONTENT__INDEX_URLS", "[]")
        .stdout(File::create(&log)?)
        .kill_on_drop(true)
        .spawn()?;
    let printed = async |part: &str| {
        let output = || std::future::ready(std::fs::read_to_string(&log).ok().filter(|text| text.contains(part)));
        eventually(part, TEST_TIMEOUT, output).await
    };
    printed("Registered the pack shop").await;
    let addresses: Value = serde_json::from_slice(&std::fs::read(pack.join("data/addresses.json"))?)?;
    let base = format!("http://{}", addresses["combined"].as_str().unwrap());
    let api = Api::login(&base, "st2admin", PASSWORD).await?;

    repo::write(&pack, "actions/a.yaml", "name: second\nrunner_type: nop\n")?;
    let text = printed("was not registered").await;
    assert!(text.contains("actions/a.yaml:2:14: error: The runner type \"nop\""), "{text}");
    assert!(!text.contains("squall-watch-"), "{text}");
    assert_eq!(api.get_raw("/v1/actions/shop.first").await?.status, 200);
    repo::write(&pack, "actions/a.yaml", "name: second\nrunner_type: noop\n")?;
    printed("shop.second").await;
    assert_eq!(api.get_raw("/v1/actions/shop.second").await?.status, 200);
    assert_eq!(api.get_raw("/v1/actions/shop.first").await?.status, 404);

    let editor = Api::anonymous(&base);
    let schema: Value = serde_json::from_str(&run(Command::new(binary("squall")).args(["schema", "rule"])).1)?;
    assert_eq!(editor.get("/v1/schemas/rule.json").await?, schema);
    assert_eq!(editor.get("/v1/schemas").await?[0], "pack");
    assert_eq!(editor.get_raw("/v1/schemas/other").await?.status, 404);

    let definition = "version: 1.0\ntasks:\n  ask: {action: core.ask, next: [do: go]}\n  go: {action: core.noop}\n";
    assert_eq!(api.post("/v1/workflows/inspect", &json!(definition)).await?, json!([]));
    let faults = api.post("/v1/workflows/inspect?warnings=true", &json!(definition)).await?;
    assert!(faults[0]["severity"] == "warning" && faults[0]["spec_path"] == "tasks.ask.next[0]", "{faults}");
    repo::write(dir.path(), "flow.yaml", definition)?;
    for strict in [None, Some("--strict")] {
        let mut st2 = Command::new(binary("st2"));
        st2.env("ST2_API_URL", format!("{base}/api/v1")).env("ST2_AUTH_TOKEN", &api.token).env("HOME", dir.path());
        let (has_passed, text) =
            run(st2.args(["workflow", "inspect", "--file", "flow.yaml"]).args(strict).current_dir(dir.path()));
        assert!(has_passed == strict.is_none() && text.contains("tasks.ask.next[0]"), "{text}");
    }
    Ok(())
}
