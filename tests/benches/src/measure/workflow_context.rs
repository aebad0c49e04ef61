//! Memory for a workflow that publishes a large result and carries it through 20 further tasks.

use std::time::Duration;

use anyhow::Result;
use serde_json::json;

use super::Bench;
use crate::load::one;

const MEGABYTES: u32 = 10;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const FILES: [(&str, &str); 4] = [
    ("actions/data.yaml", include_str!("../../packs/context/data.yaml")),
    ("actions/data.py", include_str!("../../packs/context/data.py")),
    ("actions/carry.yaml", include_str!("../../packs/context/carry.yaml")),
    ("actions/workflows/carry.yaml", include_str!("../../packs/context/workflow.yaml")),
];

pub async fn run(bench: &Bench) -> Result<()> {
    for shape in ["text", "lines", "records"] {
        // A new process, because the peak never falls.
        let (server, mut client) = bench.start().await?;
        bench.add_pack(&mut client, "context", &FILES).await?;
        let request = |size: u32| json!({"action": "context.carry", "parameters": {"shape": shape, "size": size}});
        one(&mut client, &request(1_000), POLL_INTERVAL).await?;
        let before = server.resident_mb();
        let took = one(&mut client, &request(MEGABYTES * 1_000_000), POLL_INTERVAL).await?.as_secs_f64();
        let peak = server.peak_mb();
        println!(
            "context of {MEGABYTES} MB, {shape}: {:.1} times its size (resident {before:.0} MB before, {peak:.0} MB at \
             the peak; {took:.1} s)",
            (peak - before) / f64::from(MEGABYTES)
        );
    }
    Ok(())
}
