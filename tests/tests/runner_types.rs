//! The parameters of runners are those of StackStorm, on which the metadata of packs relies.

use anyhow::Result;
use e2e::Node;
use mongodb::bson::Document;
use reference::without_descriptions;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn parameters_of_all_runners_are_as_recorded() -> Result<()> {
    let Some(shared) = e2e::shared() else { return Ok(()) };
    let dump = std::fs::read(shared.join("data/stackstorm-install/mongodb/st2/runner_type_d_b.bson"))?;
    let node = Node::start().await?;
    let (api, mut rest, mut compared) = (node.admin().await?, dump.as_slice(), 0);
    while !rest.is_empty() {
        let theirs = serde_json::to_value(Document::from_reader(&mut rest)?)?;
        let name = theirs["name"].as_str().unwrap();
        let ours = api.get(&format!("/v1/runnertypes/{name}")).await?;
        let mut expected = theirs.get("runner_parameters").map_or_else(|| json!({}), without_descriptions);
        if name.starts_with("remote-shell-") {
            // Squall's additions are optional, and have no default.
            expected["reuse_connection"] = json!({"type": "boolean"});
            expected["durable"] = json!({"type": "boolean"});
        }
        if name == "remote-shell-cmd" {
            expected["raw"] = json!({"type": "boolean"});
        }
        assert_eq!(without_descriptions(&ours["runner_parameters"]), expected, "{name}");
        compared += 1;
    }
    assert!(compared >= 14, "{compared}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn remote_script_can_fix_its_directory() -> Result<()> {
    let node = Node::start().await?;
    let parameters = json!({"dir": {"default": "/var/tmp", "immutable": true}});
    let action =
        json!({"pack": "default", "name": "a", "runner_type": "remote-shell-script", "parameters": parameters});
    assert_eq!(node.admin().await?.post("/v1/actions", &action).await?["parameters"], parameters);
    Ok(())
}
