//! The web UI in Chromium, by way of `web/test/driver.ts`.

use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use e2e::Node;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;

use super::lab::TIMEOUT;

/// The driver's process. It closes the browser and exits when its input ends.
pub struct Browser {
    driver: Child,
    answers: Lines<BufReader<ChildStdout>>,
}

impl Browser {
    pub fn start(node: &Node) -> Result<Self> {
        let mut command = Command::new("../scripts/drive-browser.sh");
        let mut driver =
            command.arg(&node.base).arg(node.password()).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let answers = BufReader::new(driver.stdout.take().context("no pipe")?).lines();
        Ok(Self { driver, answers })
    }

    /// Types texts into an action's form, and runs it.
    pub async fn submit(&mut self, action: &str, fields: Value) -> Result<()> {
        self.ask(json!({"command": "submit", "action": action, "fields": fields})).await
    }

    /// Returns the cells of the table on an execution's page, row by row.
    pub async fn read_cells(&mut self, execution: &str) -> Result<Vec<String>> {
        self.ask(json!({"command": "cells", "execution": execution})).await
    }

    pub async fn download_csv(&mut self, execution: &str) -> Result<String> {
        self.ask(json!({"command": "csv", "execution": execution})).await
    }

    pub async fn close(&mut self) -> Result<()> {
        drop(self.driver.stdin.take());
        let status = timeout(TIMEOUT, self.driver.wait()).await??;
        ensure!(status.success(), "the browser's driver ended with {status}");
        Ok(())
    }

    async fn ask<T: DeserializeOwned>(&mut self, command: Value) -> Result<T> {
        self.driver.stdin.as_mut().context("no pipe")?.write_all(format!("{command}\n").as_bytes()).await?;
        let answer = timeout(TIMEOUT, self.answers.next_line()).await??.context("the browser's driver has ended")?;
        Ok(serde_json::from_str(&answer)?)
    }
}
