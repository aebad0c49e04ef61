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
/// Longer than the engine caches an idle workflow.
const SETTLING_TIME: Duration = Duration::from_secs(75);
const IDLE_TIME: Duration = Duration::from_secs(60);

pub async fn run(bench: &Bench) -> Result<()> {
    let count = std::env::var("SQUALL_TEST_WAITS").map_or(Ok(WORKFLOWS), |count| count.parse())?;
    crate::packs::write_flows(&bench.packs())?;
    let (server, mut client) = bench.start().await?;
    super::register(&mut client, "flows").await?;
    let (idle_mb, idle_percent) = idle_cost(&server).await;
    println!("idle node: {idle_mb:.1} MB resident, {idle_percent:.2} % of a core");
    let report = async |server: &Server, when: &str| {
        sleep(SETTLING_TIME).await;
        let (mb, percent) = idle_cost(server).await;
        let (mb, percent) = (mb - idle_mb, percent - idle_percent);
        println!("{count} waiting workflows, {when}: {mb:+.1} MB (target: 50), {percent:+.2} % of a core (target: 1)");
    };
    // The node has closed the idle connection.
    start_workflows(Client::connect(&client.access).await?, count).await?;
    report(&server, "after their start").await;
    drop(server);
    let (server, client) = bench.start().await?;
    // A node that starts checks each workflow once.
    sleep(Duration::from_millis(count)).await;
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

/// Returns the resident memory in MB, and the processor time in percent of a core.
async fn idle_cost(server: &Server) -> (f64, f64) {
    let before = server.cpu_time();
    sleep(IDLE_TIME).await;
    (server.resident_mb(), 100.0 * server.cpu_time().saturating_sub(before).div_duration_f64(IDLE_TIME))
}
