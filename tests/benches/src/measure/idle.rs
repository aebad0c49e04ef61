//! Time from start to ready, and memory of an idle node.

use std::time::Duration;

use anyhow::Result;

use super::Bench;
use super::packs::descendants;
use crate::stats::Samples;

const STARTS: usize = 10;

pub async fn run(bench: &Bench) -> Result<()> {
    let (mut server, _) = bench.start().await?;
    println!("first start (everything is made) to ready: {:.0} ms", server.start_time.as_secs_f64() * 1e3);
    let mut starts = Samples::default();
    for _ in 0..STARTS {
        drop(server);
        (server, _) = bench.start().await?;
        starts.add(server.start_time);
    }
    println!("start to ready: {}", starts.summary());
    tokio::time::sleep(Duration::from_secs(10)).await;
    println!("idle resident memory, 10 s after the start: {:.1} MB", server.resident_mb());
    println!("idle memory without program pages, 10 s after the start: {:.1} MB", server.anonymous_mb());
    println!("processes of the idle node: {}", descendants(server.pid()).len());
    Ok(())
}
