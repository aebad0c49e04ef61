//! The messages of routes on their way to real receivers.

mod causes;
mod chat;
mod incidents;
mod mail;
mod restored_workflows;
mod truth;
mod unattended;
mod webhooks;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::repo::{manifest, write};
use e2e::{Api, Node, NodeOptions, eventually};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(90);
/// A text that tries to be a header, markup and a mention.
const HOSTILE: &str = "Grüße\r\nBcc: eve@example.test\n.\n```\n<!channel> @all *bold* [x](http://x.test) <at>Zoe</at>";

/// A node with the pack `ops`.
struct Bed {
    node: Node,
    api: Api,
}

impl Bed {
    async fn start(options: NodeOptions) -> Result<Self> {
        let node = Node::start_with(options).await?;
        write(&node.data_dir, "packs/ops/pack.yaml", &manifest("ops", "1.0.0", ""))?;
        Ok(Self { api: node.admin().await?, node })
    }

    /// Registers routes of one kind, given by their names.
    async fn set_routes(&self, kind: &str, routes: Value) -> Result<()> {
        for (name, settings) in routes.as_object().context("routes")? {
            let route = json!({"name": name, kind: settings});
            write(&self.node.data_dir, &format!("packs/ops/routes/{name}.yaml"), &route.to_string())?;
        }
        self.register().await
    }

    async fn register(&self) -> Result<()> {
        self.api.post("/v1/packs/register", &json!({"packs": ["ops"]})).await.map(drop)
    }

    /// Returns the result of an action that has to succeed.
    async fn run(&self, action: &str, parameters: Value) -> Result<Value> {
        let mut execution = self.api.finished(&self.api.run(action, parameters).await?, TIMEOUT).await;
        ensure!(execution["status"] == "succeeded", "{action}: {}", execution["result"]);
        Ok(execution["result"].take())
    }

    async fn notify(&self, route: &str, subject: &str, text: &str) -> Result<()> {
        self.run("core.notify", json!({"route": route, "subject": subject, "text": text})).await.map(drop)
    }

    /// Sends a sample, and returns its error or "delivered".
    async fn test(&self, route: &str) -> Result<String> {
        let outcome = self.api.post(&format!("/v1/routes/{route}/test"), &json!({})).await?;
        Ok(outcome["error"].as_str().unwrap_or("delivered").to_owned())
    }

    /// Waits for a message whose error contains a text.
    async fn failure(&self, error: &str) -> Value {
        eventually(error, TIMEOUT, || async {
            let has_error = |message: &&Value| message["error"].as_str().is_some_and(|text| text.contains(error));
            self.api.get("/v1/outbox").await.ok()?.as_array()?.iter().find(has_error).cloned()
        })
        .await
    }

    async fn until_metric(&self, line: &str) {
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        eventually(line, TIMEOUT, || async {
            let metrics = client.get(format!("{}/metrics", self.node.base)).send().await.ok()?.text().await.ok()?;
            metrics.lines().any(|found| found == line).then_some(())
        })
        .await;
    }

    async fn kill_and_restart(&mut self) -> Result<()> {
        self.node.kill();
        self.node.restart().await?;
        self.api = self.api.at(&self.node.base);
        Ok(())
    }

    fn st2(&self, arguments: &str) -> Result<String> {
        let home = tempfile::tempdir()?;
        let output = self.api.st2(home.path()).args(arguments.split(' ')).output()?;
        ensure!(output.status.success(), "st2 {arguments}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }
}
