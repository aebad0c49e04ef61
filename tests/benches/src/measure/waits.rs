//! Memory and CPU time that waiting workflows add to an idle node. `SQUALL_TEST_WAITS` sets their number.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::json;
use tokio::time::sleep;

use super::Bench;
use crate::client::Client;
use crate::load::wait_for;
use crate::server::Server;

const WORKFLOWS: u64 = 100_000;
/// Number of workflows that are requested before the node has to catch up.
const BATCH: u64 = 1_000;
const BATCH_TIMEOUT: Duration = Duration::from_secs(600);
const CHECK_TIMEOUT: Duration = Duration::from_secs(1_800);
/// Longer than the engine caches an idle workflow.
const SETTLING_TIME: Duration = Duration::from_secs(75);
const IDLE_TIME: Duration = Duration::from_secs(60);

pub async fn run(bench: &Bench) -> Result<()> {
    let count = std::env::var("SQUALL_TEST_WAITS").map_or(Ok(WORKFLOWS), |count| count.parse())?;
    crate::packs::write_flows(&bench.packs())?;
    let (server, mut client) = bench.start().await?;
    super::register(&mut client, "flows").await?;
    let idle = idle_cost(&server).await;
    println!("idle node: {:.1} MB resident, {:.2} % of a core", idle.resident_mb, idle.cpu_percent);
    let report = async |server: &Server, when: &str| {
        sleep(SETTLING_TIME).await;
        let cost = idle_cost(server).await;
        println!(
            "{count} waiting workflows, {when}: {:+.1} MB (target: 50), {:+.2} % of a core (target: 1); {:+.1} MB \
             without program pages",
            cost.resident_mb - idle.resident_mb,
            cost.cpu_percent - idle.cpu_percent,
            cost.anonymous_mb - idle.anonymous_mb,
        );
    };
    // The node has closed the idle connection.
    start_workflows(Client::connect(&client.access).await?, count).await?;
    report(&server, "after their start").await;
    drop(server);
    let (server, client) = bench.start().await?;
    // A node that starts checks each workflow once. It could be quiet before that check has begun.
    sleep(SETTLING_TIME).await;
    server.wait_until_quiet(CHECK_TIMEOUT).await?;
    let check_seconds = server.cpu_time().as_secs_f64();
    println!("{count} waiting workflows, the check after a restart: {check_seconds:.0} s of the node's CPU time");
    report(&server, "after a restart").await;

    let (mut client, begin) = (Client::connect(&client.access).await?, Instant::now());
    client.post("/api/v1/executions", &json!({"action": "core.signal", "parameters": {"name": "go"}})).await?;
    wait_for(&mut client, "flows.waiting", 1, Duration::from_millis(5)).await?;
    println!("signal to completed workflow among them: {} ms", begin.elapsed().as_millis());
    Ok(())
}

async fn start_workflows(mut client: Client, count: u64) -> Result<()> {
    for started in 1..=count {
        client.post("/api/v1/executions", &json!({"action": "flows.waiting"})).await?;
        if started.is_multiple_of(BATCH) || started == count {
            let begin = Instant::now();
            while client.total("/api/v1/executions?status=delayed&limit=1&include_attributes=id").await? < started {
                ensure!(begin.elapsed() < BATCH_TIMEOUT, "the workflows don't reach their waits");
                sleep(Duration::from_millis(200)).await;
            }
        }
    }
    Ok(())
}

struct IdleCost {
    resident_mb: f64,
    /// Unlike the resident memory, it doesn't shrink when the kernel drops unused pages of the program.
    anonymous_mb: f64,
    /// Processor time in percent of a core.
    cpu_percent: f64,
}

async fn idle_cost(server: &Server) -> IdleCost {
    let before = server.cpu_time();
    sleep(IDLE_TIME).await;
    IdleCost {
        resident_mb: server.resident_mb(),
        anonymous_mb: server.anonymous_mb(),
        cpu_percent: 100.0 * server.cpu_time().saturating_sub(before).div_duration_f64(IDLE_TIME),
    }
}
