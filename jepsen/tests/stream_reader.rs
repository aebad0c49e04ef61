//! A client of a node's event stream.

use std::time::Duration;

use anyhow::{Context, Result};
use e2e::Api;
use serde_json::Value;

const TEST_TIMEOUT: Duration = Duration::from_secs(120);

pub struct StreamReader {
    response: reqwest::Response,
    pub text: String,
}

impl StreamReader {
    pub async fn open(api: &Api, last_event_id: Option<&str>) -> Result<Self> {
        let url = format!("{}/stream/v1/stream?ids=true&view=row&events=st2.execution__*", api.base);
        let client = reqwest::Client::builder().no_proxy().timeout(TEST_TIMEOUT).build()?;
        let mut request = client.get(url).header("X-Auth-Token", &api.token);
        if let Some(id) = last_event_id {
            request = request.header("Last-Event-ID", id);
        }
        Ok(Self { response: request.send().await?.error_for_status()?, text: String::new() })
    }

    /// Reads until the stream has shown both the request and the success of an execution.
    pub async fn until_succeeded(&mut self, id: &str) -> Result<()> {
        while !(self.has_shown(id, "requested") && self.has_shown(id, "succeeded")) {
            let chunk = self.response.chunk().await.with_context(|| format!("{id} is missing: {}", self.text))?;
            self.text += &String::from_utf8_lossy(&chunk.context("the stream has ended")?);
        }
        Ok(())
    }

    fn has_shown(&self, id: &str, status: &str) -> bool {
        let data = self.text.lines().filter(|line| line.contains(id)).filter_map(|line| line.strip_prefix("data: "));
        let mut rows = data.filter_map(|data| serde_json::from_str::<Value>(data).ok());
        rows.any(|row| row["id"] == id && row["status"] == status)
    }

    /// Disconnects, and returns the id of the last complete event.
    pub fn close(self) -> Option<String> {
        self.text.rsplit_once("\n\n")?.0.lines().rev().find_map(|line| line.strip_prefix("id: ")).map(str::to_owned)
    }
}
