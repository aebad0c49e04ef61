//! A node for the tests, and shorthands.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use e2e::{Api, Node, NodeOptions, eventually};
use reqwest::Method;
use serde_json::{Value, json};

pub const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A node, its API, and a directory for files that workflows wait for.
pub struct Bed {
    pub node: Node,
    pub api: Api,
    pub dir: tempfile::TempDir,
}

impl Bed {
    pub async fn new() -> Result<Self> {
        let node = Node::start().await?;
        let api = node.admin().await?.with_examples().await?;
        Ok(Self { node, api, dir: tempfile::tempdir()? })
    }

    /// Starts a node without the examples, with settings as environment variables.
    pub async fn with_settings(settings: &[(&str, &str)]) -> Result<Self> {
        let env = settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let node = Node::start_with(NodeOptions { env }).await?;
        let api = node.admin().await?;
        Ok(Self { node, api, dir: tempfile::tempdir()? })
    }

    /// Creates the workflow `default.<name>`.
    pub async fn workflow(&self, name: &str, runner: &str, parameters: Value, definition: &str) -> Result<()> {
        self.api.post("/v1/actions", &workflow_action(name, runner, &parameters, definition)).await.map(drop)
    }

    /// Creates a file and returns its path.
    pub fn file(&self, name: &str, text: &str) -> Result<PathBuf> {
        let path = self.dir.path().join(name);
        std::fs::write(&path, text)?;
        Ok(path)
    }

    /// Registers the actions of the pack `older`. Its files are given by their paths.
    pub async fn older_pack(&self, files: &[(&str, &str)]) -> Result<()> {
        let pack = self.node.data_dir.join("packs/older");
        std::fs::create_dir_all(pack.join("actions/workflows"))?;
        let metadata = "name: older\nref: older\ndescription: Older\nversion: 1.0.0\nauthor: a\nemail: a@b.cc\n";
        std::fs::write(pack.join("pack.yaml"), metadata)?;
        for (path, text) in files {
            std::fs::write(pack.join(path), text)?;
        }
        self.api.post("/v1/packs/register", &json!({"packs": ["older"], "types": ["actions"]})).await?;
        Ok(())
    }

    pub async fn ends(&self, action: &str, parameters: Value) -> Result<Value> {
        let id = self.api.run(action, parameters).await?;
        Ok(self.api.finished(&id, TEST_TIMEOUT).await)
    }

    /// Starts a workflow that waits until a file is removed.
    pub async fn begins(&self, action: &str, file: &Path) -> Result<String> {
        let known = self.api.get(&format!("/v1/actions/{action}")).await?;
        let mut parameters = json!({"tempfile": path(file)});
        if known["parameters"].get("message").is_some() {
            parameters["message"] = json!("hello");
        }
        self.api.run(action, parameters).await
    }

    pub async fn get(&self, id: &str) -> Value {
        self.api.get(&format!("/v1/executions/{id}")).await.unwrap_or_default()
    }

    pub async fn becomes(&self, id: &str, status: &str) -> Value {
        eventually(&format!("execution {id} becomes {status}"), TEST_TIMEOUT, || async {
            Some(self.get(id).await).filter(|execution| execution["status"] == status)
        })
        .await
    }

    pub async fn set(&self, id: &str, status: &str) -> Result<()> {
        let body = json!({ "status": status });
        let reply = self.api.call(Method::PUT, &format!("/v1/executions/{id}"), Some(&body)).await?;
        anyhow::ensure!(reply.status == 200, "{}", reply.text);
        Ok(())
    }

    /// Returns the child executions in the order in which they started.
    pub async fn children(&self, id: &str) -> Result<Vec<Value>> {
        let list = self.api.get(&format!("/v1/executions/{id}/children")).await?;
        Ok(list.as_array().context("a list")?.clone())
    }
}

/// Returns the body of a request that saves the workflow `default.<name>`.
pub fn workflow_action(name: &str, runner: &str, parameters: &Value, definition: &str) -> Value {
    let file = format!("workflows/{name}.yaml");
    json!({
        "pack": "default", "name": name, "runner_type": runner, "entry_point": file, "parameters": parameters,
        "data_files": [{"file_path": file, "content": definition}],
    })
}

pub fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

pub fn path(path: &Path) -> String {
    path.display().to_string()
}

pub fn is_workflow(execution: &Value) -> bool {
    ["orquesta", "action-chain"].iter().any(|runner| execution["runner"]["name"] == *runner)
}
