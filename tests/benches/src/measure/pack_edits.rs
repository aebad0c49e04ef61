//! Cost of changing one file of an installed pack, by the size of the pack.

use std::time::{Duration, Instant};

use anyhow::Result;
use http::Method;
use serde_json::json;

use super::Bench;
use crate::load::one;
use crate::stats::Samples;

/// Numbers of actions.
const SIZES: [usize; 3] = [10, 1_000, 10_000];
/// More than the history keeps, so that the removal of old revisions is included.
const EDITS: u64 = 20;

fn action(number: usize, edit: u64) -> String {
    format!(
        "name: a{number}\ndescription: Edit {edit}\nrunner_type: local-shell-cmd\nparameters:\n  cmd: {{default: date}}\n"
    )
}

pub async fn run(bench: &Bench) -> Result<()> {
    let (server, mut client) = bench.start().await?;
    let sources = std::path::absolute(bench.data.path().join("sources"))?;
    for size in SIZES {
        let name = format!("edited{size}");
        let files: Vec<_> = (0..size).map(|number| (format!("actions/a{number}.yaml"), action(number, 0))).collect();
        crate::packs::write(&sources, &name, &files)?;
        let install = json!({"action": "packs.install", "parameters": {"packs": [sources.join(&name)]}});
        let installed = one(&mut client, &install, Duration::ZERO).await?.as_secs_f64();
        let (before, mut times) = (server.cpu_time(), Samples::default());
        for edit in 1..=EDITS {
            let (body, begin) = (json!({"files": {"actions/a0.yaml": action(0, edit)}}), Instant::now());
            client.call(Method::PUT, &format!("/api/v1/packs/{name}/files"), body.to_string()).await?;
            times.add(begin.elapsed());
        }
        let cpu = server.cpu_millis_each(before, EDITS);
        println!(
            "one file of a pack with {size} actions: {cpu:.1} ms of CPU, {}; installed in {installed:.1} s",
            times.summary()
        );
    }
    Ok(())
}
